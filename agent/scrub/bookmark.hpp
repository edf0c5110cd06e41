// Where an interrupted scrub of a resource continues.
#pragma once

#include <cstdint>
#include <filesystem>

#include "kernel/base/error.hpp"

namespace lockstep::scrub {

struct bookmark {
    std::uint32_t volume = 0;
    std::uint64_t sector = 0;
    std::uint64_t differing = 0; // blocks before that place
};

// A missing or damaged file means the beginning, so it need not be written durably.
bookmark read_bookmark(const std::filesystem::path& file);
result<> write_bookmark(const std::filesystem::path& file, const bookmark& place);

} // namespace lockstep::scrub
