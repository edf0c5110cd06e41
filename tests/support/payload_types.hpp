// Which structure a packet's payload has, for code that treats all packets alike.
#pragma once

#include "kernel/wire/integrity_payloads.hpp"
#include "kernel/wire/mesh_payloads.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::support {

template <class X>
struct payload_type {
    using type = X;
};

// PING, PING_ACK, UNPLUG_REMOTE, INITIAL_*: nothing.
struct no_payload {};
// BITMAP, COMPRESSED_BITMAP: see kernel/wire/bitmap_transfer.hpp.
struct bitmap_payload {};

// BECOME_SYNC_*, WSAME; and what is only read in another form: kernel/wire/earlier_form.hpp.
struct unused_payload {};

// Every command of DRBD 8.4, ascending.
inline constexpr wire::command all_commands[] = {
    wire::command::data,
    wire::command::data_reply,
    wire::command::rs_data_reply,
    wire::command::barrier,
    wire::command::bitmap,
    wire::command::become_sync_target,
    wire::command::become_sync_source,
    wire::command::unplug_remote,
    wire::command::data_request,
    wire::command::rs_data_request,
    wire::command::sync_param,
    wire::command::protocol,
    wire::command::uuids,
    wire::command::sizes,
    wire::command::state,
    wire::command::sync_uuid,
    wire::command::auth_challenge,
    wire::command::auth_response,
    wire::command::state_chg_req,
    wire::command::ping,
    wire::command::ping_ack,
    wire::command::recv_ack,
    wire::command::write_ack,
    wire::command::rs_write_ack,
    wire::command::superseded,
    wire::command::neg_ack,
    wire::command::neg_dreply,
    wire::command::neg_rs_dreply,
    wire::command::barrier_ack,
    wire::command::state_chg_reply,
    wire::command::ov_request,
    wire::command::ov_reply,
    wire::command::ov_result,
    wire::command::csum_rs_request,
    wire::command::rs_is_in_sync,
    wire::command::sync_param89,
    wire::command::compressed_bitmap,
    wire::command::delay_probe,
    wire::command::out_of_sync,
    wire::command::rs_cancel,
    wire::command::conn_st_chg_req,
    wire::command::conn_st_chg_reply,
    wire::command::retry_write,
    wire::command::protocol_update,
    wire::command::trim,
    wire::command::rs_thin_req,
    wire::command::rs_deallocated,
    wire::command::write_same,
    wire::command::zeroes,
    wire::command::enable_replication,
    wire::command::initial_meta,
    wire::command::initial_data,
    wire::command::connection_features,
};

// What the versions 118 to 122 add.
inline constexpr wire::command numbered_commands[] = {
    wire::command::twopc_prepare,
    wire::command::twopc_abort,
    wire::command::dagtag,
    wire::command::twopc_prepare_resize,
    wire::command::peer_ack,
    wire::command::peers_in_sync,
    wire::command::uuids110,
    wire::command::peer_dagtag,
    wire::command::current_uuid,
    wire::command::twopc_yes,
    wire::command::twopc_no,
    wire::command::twopc_commit,
    wire::command::twopc_retry,
    wire::command::confirm_stable,
    wire::command::rs_cancel_ahead,
    wire::command::disconnect,
    wire::command::rs_dagtag_req,
    wire::command::rs_csum_dagtag_req,
    wire::command::rs_thin_dagtag_req,
    wire::command::ov_dagtag_req,
    wire::command::ov_dagtag_reply,
    wire::command::write_ack_in_sync,
    wire::command::rs_neg_ack,
    wire::command::ov_result_id,
    wire::command::rs_deallocated_id,
};

// Calls visit(payload_type<X>{}) with the structure of a known command.
template <class Visitor>
auto with_payload_type(wire::command code, Visitor&& visit) {
    using enum wire::command;
    switch (code) {
    case data:
    case data_reply:
    case rs_data_reply:
        return visit(payload_type<wire::data_header>{});
    case node_report:
        return visit(payload_type<wire::node_report>{});
    case replica_report:
        return visit(payload_type<wire::replica_report>{});
    case roster:
        return visit(payload_type<wire::roster>{});
    case early_roster:
        return visit(payload_type<wire::early_roster>{});
    case in_step_notice:
        return visit(payload_type<wire::in_step_notice>{});
    case resize_request:
        return visit(payload_type<wire::resize_request>{});
    case resize_reply:
        return visit(payload_type<wire::resize_reply>{});
    case checkpoint:
        return visit(payload_type<wire::checkpoint>{});
    case scrub_request:
        return visit(payload_type<wire::scrub_request>{});
    case scrub_reply:
        return visit(payload_type<wire::scrub_reply>{});
    case forward_grant:
        return visit(payload_type<wire::forward_grant>{});
    case forward_request:
        return visit(payload_type<wire::forward_request>{});
    case forward_reply:
        return visit(payload_type<wire::forward_reply>{});
    case rs_equal_blocks:
        return visit(payload_type<wire::rs_equal_blocks>{});
    case remote_log_order:
        return visit(payload_type<wire::remote_log_order>{});
    case remote_log_receipt:
        return visit(payload_type<wire::remote_log_receipt>{});
    case lag_notice:
        return visit(payload_type<wire::lag_notice>{});
    case copy_notice:
        return visit(payload_type<wire::copy_notice>{});
    case use_notice:
        return visit(payload_type<wire::use_notice>{});
    case forward_data:
    case scrub_data:
    case remote_log_ranges:
    case rs_compare_request:
    case security_notice:
        return visit(payload_type<wire::data_header>{});
    case trim:
    case zeroes:
        return visit(payload_type<wire::discard>{});
    case data_request:
    case rs_data_request:
    case ov_request:
    case rs_thin_req:
        return visit(payload_type<wire::block_request>{});
    case csum_rs_request:
    case ov_reply:
        return visit(payload_type<wire::digest_request>{});
    case recv_ack:
    case write_ack:
    case rs_write_ack:
    case stable_ack:
    case superseded:
    case neg_ack:
    case neg_dreply:
    case neg_rs_dreply:
    case ov_result:
    case rs_is_in_sync:
    case rs_cancel:
    case rs_cancel_ahead:
    case retry_write:
        return visit(payload_type<wire::block_ack>{});
    case out_of_sync:
    case log_hint:
    case rs_deallocated:
        return visit(payload_type<wire::block_range>{});
    case barrier:
        return visit(payload_type<wire::barrier>{});
    case barrier_ack:
        return visit(payload_type<wire::barrier_ack>{});
    case delay_probe:
        return visit(payload_type<wire::delay_probe>{});
    case sync_param:
    case sync_param89:
        return visit(payload_type<wire::sync_settings>{});
    case wire::command::protocol:
    case protocol_update:
        return visit(payload_type<wire::connection_settings>{});
    case wire::command::uuids:
        return visit(payload_type<wire::uuids>{});
    case wire::command::sizes:
        return visit(payload_type<wire::sizes>{});
    case state:
        return visit(payload_type<wire::state_word>{});
    case wire::command::sync_uuid:
        return visit(payload_type<wire::sync_uuid>{});
    case wire::command::auth_challenge:
        return visit(payload_type<wire::auth_challenge>{});
    case wire::command::auth_response:
        return visit(payload_type<wire::auth_response>{});
    case state_chg_req:
    case conn_st_chg_req:
        return visit(payload_type<wire::state_request>{});
    case state_chg_reply:
    case conn_st_chg_reply:
        return visit(payload_type<wire::state_reply>{});
    case wire::command::connection_features:
        return visit(payload_type<wire::connection_features>{});
    case twopc_prepare:
    case twopc_prepare_resize:
    case twopc_commit:
    case twopc_abort:
        return visit(payload_type<wire::twopc_request>{});
    case twopc_yes:
    case twopc_no:
    case twopc_retry:
        return visit(payload_type<wire::twopc_reply>{});
    case wire::command::uuids110:
        return visit(payload_type<wire::uuids110>{});
    case wire::command::current_uuid:
        return visit(payload_type<wire::current_uuid>{});
    case wire::command::dagtag:
        return visit(payload_type<wire::dagtag>{});
    case wire::command::peer_dagtag:
        return visit(payload_type<wire::peer_dagtag>{});
    case wire::command::peers_in_sync:
        return visit(payload_type<wire::peers_in_sync>{});
    case wire::command::peer_ack:
        return visit(payload_type<wire::peer_ack>{});
    case wire::command::confirm_stable:
        return visit(payload_type<wire::confirm_stable>{});
    case bitmap:
    case compressed_bitmap:
        return visit(payload_type<bitmap_payload>{});
    case rs_dagtag_req:
    case rs_csum_dagtag_req:
    case rs_thin_dagtag_req:
    case ov_dagtag_req:
    case ov_dagtag_reply:
    case write_ack_in_sync:
    case rs_neg_ack:
    case ov_result_id:
    case rs_deallocated_id:

    case become_sync_target:
    case become_sync_source:
    case write_same:
    case enable_replication:

        return visit(payload_type<unused_payload>{});
    case frames_follow:
    case unplug_remote:
    case disconnect:
    case ping:
    case ping_ack:
    case initial_meta:
    case initial_data:
        return visit(payload_type<no_payload>{});
    }
    LOCKSTEP_CHECK(!"a command");
}

} // namespace lockstep::support
