// The packets: codes, names, sockets and lengths, as one table (packet.cpp), so that a receiver
// can judge a header before it takes a single byte of the payload.
//
// Source: Linux 6.1 drivers/block/drbd/drbd_protocol.h (enum drbd_packet) and the command tables
// of drbd_receiver.c; the same of drbd 9.3.3.
#pragma once

#include <string_view>

#include "kernel/wire/protocol.hpp"

namespace lockstep::wire {

enum class command : std::uint16_t {
    data = 0x00,
    data_reply = 0x01,
    rs_data_reply = 0x02,
    barrier = 0x03,
    bitmap = 0x04,
    become_sync_target = 0x05,
    become_sync_source = 0x06,
    unplug_remote = 0x07,
    data_request = 0x08,
    rs_data_request = 0x09,
    sync_param = 0x0a,
    protocol = 0x0b,
    uuids = 0x0c,
    sizes = 0x0d,
    state = 0x0e,
    sync_uuid = 0x0f,
    auth_challenge = 0x10,
    auth_response = 0x11,
    state_chg_req = 0x12,
    ping = 0x13,
    ping_ack = 0x14,
    recv_ack = 0x15,
    write_ack = 0x16,
    rs_write_ack = 0x17,
    superseded = 0x18,
    neg_ack = 0x19,
    neg_dreply = 0x1a,
    neg_rs_dreply = 0x1b,
    barrier_ack = 0x1c,
    state_chg_reply = 0x1d,
    ov_request = 0x1e,
    ov_reply = 0x1f,
    ov_result = 0x20,
    csum_rs_request = 0x21,
    rs_is_in_sync = 0x22,
    sync_param89 = 0x23,
    compressed_bitmap = 0x24,
    delay_probe = 0x27,
    out_of_sync = 0x28,
    rs_cancel = 0x29,
    conn_st_chg_req = 0x2a,
    conn_st_chg_reply = 0x2b,
    retry_write = 0x2c,
    protocol_update = 0x2d,
    twopc_prepare = 0x2e,
    twopc_abort = 0x2f,
    dagtag = 0x30,
    trim = 0x31,
    rs_thin_req = 0x32,
    rs_deallocated = 0x33,
    write_same = 0x34,
    twopc_prepare_resize = 0x35,
    zeroes = 0x36,
    peer_ack = 0x40,
    peers_in_sync = 0x41,
    uuids110 = 0x42,
    peer_dagtag = 0x43,
    current_uuid = 0x44,
    twopc_yes = 0x45,
    twopc_no = 0x46,
    twopc_commit = 0x47,
    twopc_retry = 0x48,
    confirm_stable = 0x49,
    rs_cancel_ahead = 0x4a,
    disconnect = 0x4b,
    rs_dagtag_req = 0x4c,
    rs_csum_dagtag_req = 0x4d,
    rs_thin_dagtag_req = 0x4e,
    ov_dagtag_req = 0x4f,
    ov_dagtag_reply = 0x50,
    write_ack_in_sync = 0x51,
    rs_neg_ack = 0x52,
    ov_result_id = 0x53,
    rs_deallocated_id = 0x54,
    // DRBD 9 sends it to a peer of 8.4, too: from now on it takes writes during the resync. That is
    // how 8.4 has always done it.
    enable_replication = 0x59,
    // Ours, in a mesh.
    node_report = 0x4c01,
    replica_report = 0x4c02,
    roster = 0x4c03,
    in_step_notice = 0x4c04,
    resize_request = 0x4c05,
    resize_reply = 0x4c06,
    // From mesh version 3.
    forward_grant = 0x4c07,
    forward_request = 0x4c08,
    forward_data = 0x4c09,
    forward_reply = 0x4c0a,
    early_roster = 0x4c0b,
    // Ours, with protocol::checks_integrity.
    checkpoint = 0x4c10,
    scrub_request = 0x4c11,
    scrub_reply = 0x4c12,
    scrub_data = 0x4c13,
    security_notice = 0x4c14,
    use_notice = 0x4c15,
    rs_compare_request = 0x4c16,
    rs_equal_blocks = 0x4c17,
    remote_log_order = 0x4c18,
    remote_log_receipt = 0x4c19,
    remote_log_ranges = 0x4c1a,
    frames_follow = 0x4c1b,
    lag_notice = 0x4c1c,
    copy_notice = 0x4c1d,
    stable_ack = 0x4c1e,
    log_hint = 0x4c1f,
    initial_meta = 0xfff1,
    initial_data = 0xfff2,
    connection_features = 0xfffe,
};

// The two connections of a pair. `fresh` is one that has not yet said which it is: only
// INITIAL_DATA and INITIAL_META are expected there.
enum class socket_kind : std::uint8_t { data, meta, fresh };

// "data" and "meta", as logs call them.
std::string_view name(socket_kind socket);

// DRBD's name: "DATA", "RS_WRITE_ACK". "unknown packet" for a code that is not among them.
std::string_view name(command code);
bool is_known(command code);
bool belongs_on(command code, socket_kind socket);

// True for packets whose payload is application or resync data, which a receiver reads into
// aligned buffers apart from the fixed part: DATA, DATA_REPLY, RS_DATA_REPLY, SCRUB_DATA,
// FORWARD_DATA.
bool carries_blocks(command code);
// Those, and the packets whose long lists travel in the same way.
bool carries_data(command code);

// The least and the greatest length that the header may announce, digests included.
struct length_range {
    std::uint32_t minimum = 0;
    std::uint32_t maximum = 0;
};

// The bytes before data, digest, name or code: 24 for DATA, 28 for TRIM, 1 for COMPRESSED_BITMAP.
// In SYNC_PARAM89, SIZES and others without a variable part it is the whole payload.
std::uint32_t fixed_bytes(command code, const protocol& rules);
length_range lengths(command code, const protocol& rules);

// Is this a command that the agreed version knows, on a socket where it belongs? The error names
// the packet, "unknown packet 0x0025" if it has no name.
result<> check_command(command code, socket_kind socket, const protocol& rules);

// check_command() and check_length().
result<> check_packet(command code, std::uint32_t length, socket_kind socket,
                      const protocol& rules);

// Only the length.
result<> check_length(command code, std::uint64_t length, const protocol& rules);

// The data part of a DATA, DATA_REPLY or RS_DATA_REPLY of this length when a digest of
// `digest_bytes` (0: none) stands before the data. Refuses what is not whole sectors or too much.
// 0 is possible for DATA only: a flush without data, which a peer older than 8.4 could send.
result<std::uint32_t> data_part(command code, std::uint32_t length, std::size_t digest_bytes,
                                const protocol& rules);

} // namespace lockstep::wire
