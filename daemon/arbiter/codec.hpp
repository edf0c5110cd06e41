// The bytes of messages and of the state on disk: big-endian, with a checksum over all of it. What
// does not decode exactly is an error that names the part.
//
// Head: "LSTP", u8 what it is ('M' or 'S'), u8 format, u16 zero, u32 bytes of the body, then the
// body and its crc32c with that of the head.
#pragma once

#include <vector>

#include "daemon/arbiter/message.hpp"
#include "kernel/base/bytes.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::arbiter {

// The newest that this version writes, and the oldest that it reads. A test builds daemons of a
// later version, to have both in one cluster.
#ifndef LOCKSTEP_CODEC_FORMAT
#define LOCKSTEP_CODEC_FORMAT 6
#endif
constexpr std::uint8_t codec_format = LOCKSTEP_CODEC_FORMAT;
constexpr std::uint8_t codec_format_oldest = 1;
// It has one more kind of change. The state is the same, and stays one that older versions read.
constexpr std::uint8_t codec_format_of_mesh = 2;
// It adds the messages of daemon/supervision, and changes nothing here.
constexpr std::uint8_t codec_format_of_supervision = 3;
// It adds hello::offers_device.
constexpr std::uint8_t codec_format_of_quorum_device = 4;
// It also adds the rules in reports, the change set_configuration, and the messages for
// notifications, restarts and the distribution of files.
constexpr std::uint8_t codec_format_of_relations = 4;
// It adds the kinds of trouble and the pauses to reports, and create_resource::resets_wishes.
constexpr std::uint8_t codec_format_of_reasons = 5;
// It also adds hello::claims_fencing and the sole voter, and its daemons derive their times from
// corosync's token.
constexpr std::uint8_t codec_format_of_two_nodes = 5;
// It adds the positions to hello, and its daemons do not count a restored node.
constexpr std::uint8_t codec_format_of_positions = 6;
// A new format of messages that leaves the stored state as it is must raise the bound here.
constexpr std::uint8_t state_format(std::uint8_t of_group = codec_format) {
    return of_group <= codec_format_of_positions ? 1 : of_group;
}
// Names of resources, as drbd.conf allows them, and lists: more is not believed.
constexpr std::size_t name_bytes_max = 127;
constexpr std::size_t entries_max = 10'000;
// A longer text of a trouble loses its last clauses; in older formats one over name_bytes_max.
constexpr std::size_t reason_bytes_max = 1000;

// `format`: one that all who are to read it know; see ledger::format().
std::vector<std::byte> encode(const message& what, std::uint8_t format = codec_format);
result<message> decode_message(const_byte_span bytes);

std::vector<std::byte> encode(const ledger_state& state, std::uint8_t format = state_format());
result<ledger_state> decode_state(const_byte_span bytes);

} // namespace lockstep::arbiter
