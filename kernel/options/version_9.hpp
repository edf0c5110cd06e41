// The options as DRBD 9 groups them: those of table.hpp, some of which belong to another object
// there, and those that only 9 has. Source: `drbdsetup xml-help` of drbd-utils 9.22.
#pragma once

#include "kernel/options/table.hpp"

namespace lockstep::options {

enum class object : std::uint8_t { resource, connection, peer_device, disk };

// The section of a row is where an engine has the option, if find() knows it there.
std::span<const option_row> rows(object of);
const option_row* find(object of, std::string_view name);

// A normalised text as an engine takes it: 9 has rates without a limit.
std::string for_engine(const option_row& row, const std::string& text);

// discard-granularity belongs to the device, so a node without a disk has it too. 0: no discards.
inline constexpr std::uint32_t discard_granularity_bytes_max = 128U << 20U;
const option_row& discard_granularity_row();
result<std::uint32_t> parse_discard_granularity(std::string_view text);

} // namespace lockstep::options
