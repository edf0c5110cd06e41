#include "kernel/replica/core/peer/receiver.hpp"

#include "kernel/replica/core/application/read_path.hpp"
#include "kernel/replica/core/integrity/checkpoints.hpp"
#include "kernel/replica/core/integrity/digests.hpp"
#include "kernel/replica/core/peer/arrival.hpp"
#include "kernel/replica/core/resource_context.hpp"
#include "kernel/replica/core/scrub/scrub.hpp"

namespace lockstep::replica {

using wire::command;

receiver::receiver(peer& from, read_path& reads, replica::checkpoints& tracker)
    : peer_(from), context_(from.context), read_path_(reads), checkpoints_(tracker), early_(from) {}

void receiver::malformed(channel which, const error& what) {
    context_.log(log_level::error, "protocol error from the peer: " + what.text());
    // DRBD goes to StandAlone for a command that the meta connection has not, else connects again
    // (drbd_receiver.c, drbdd() and drbd_ack_receiver()).
    if (which == channel::meta && peer_.link.input(which).refused_command()) {
        peer_.disconnect_at_once("the peer uses another protocol");
        return;
    }
    peer_.protocol_error(what.what);
}

void receiver::stop() {
    early_.link_lost();
    data_.reset();
    skipping_ = false;
}

peer_volume* receiver::addressed(const wire::header& head, log_level severity) {
    peer_volume* const found = peer_.find(head.volume);
    if (found == nullptr) {
        context_.log(severity, std::string(wire::name(head.code)) + " for volume " +
                                   std::to_string(head.volume) +
                                   ", which is not configured here; ignored");
    }
    return found;
}

bool receiver::place_data(wire::packet_stream& stream) {
    const std::uint32_t size = stream.data_bytes();
    peer_volume* target = peer_.find(stream.head().volume);
    if (target == nullptr && size > 0) {
        skipping_ = true;
        stream.skip_data();
        return true;
    }
    if (target != nullptr && !peer_.requests.can_take()) {
        return false;
    }
    if (size == 0) {
        skipping_ = false;
        stream.place_data({});
        return true;
    }
    data_ = context_.memory.peer.allocate(size);
    if (!data_) {
        return false;
    }
    stream.place_data(data_.bytes().first(size));
    return true;
}

bool receiver::data_intact(const wire::packet_stream& stream, const_byte_span data) {
    const const_byte_span given = stream.data_digest();
    if (given.empty()) {
        return true;
    }
    const wire::digest own = digest_of(peer_.handshake.integrity_algorithm(), data);
    return wire::make_digest(given) == own;
}

void receiver::data_packet(wire::packet_stream& stream) {
    const std::uint32_t written = stream.head().code == command::data ? stream.data_bytes() : 0;
    dispatch_data(stream);
    if (peer_.link.up && peer_.link.rules.has_resync_dagtag()) {
        early_.writes_came(written / 512);
    }
}

void receiver::dispatch_data(wire::packet_stream& stream) {
    const wire::header head = stream.head();
    buffer_ref data = std::move(data_);
    data_.reset();
    peer_volume* const target = addressed(head, log_level::warning);
    const bool skipped = std::exchange(skipping_, false);
    if (target == nullptr) {
        data_for_missing(stream);
        return;
    }
    if (skipped) {
        return;
    }
    const auto fixed =
        wire::decode<wire::data_header>(head.code, stream.data_fixed_part(), peer_.link.rules);
    if (!fixed) {
        malformed(channel::data, fixed.error());
        return;
    }
    const std::uint32_t size = stream.data_bytes();
    if (!data_intact(stream, const_byte_span(data.bytes()).first(size))) {
        context_.log(log_level::error, *target,
                     "digest mismatch in " + std::string(wire::name(head.code)) + " at sector " +
                         std::to_string(fixed->sector));
        peer_.protocol_error("data was damaged on its way (data-integrity-alg)");
        return;
    }
    if (target->lacks_it()) {
        return; // an answer from before it removed its volume
    }
    target->counters.received_sectors += wire::carries_blocks(head.code) ? size / 512 : 0;
    if (head.code == command::data) {
        peer_.writes.write_received(*target, *fixed, size, std::move(data));
    } else if (context_.plane->links.data_received(*target, head.code, *fixed, data)) {
        return;
    } else if (head.code == command::scrub_data) {
        scrub::data_received(*target, *fixed, std::move(data));
    } else if (head.code == command::data_reply) {
        read_path_.reply_received(*target, *fixed, size, data);
    } else if (head.code == command::rs_data_reply) {
        peer_.resync.reply_received(*target, *fixed, size, std::move(data));
    } else if (head.code == command::rs_compare_request) {
        peer_.resync.block_hashes_received(*target, *fixed, data.bytes().first(size));
    } else if (head.code == command::remote_log_ranges) {
        target->crash_marks.log_received(fixed->block_id, data.bytes().first(size));
    }
}

void receiver::packet(channel which, const wire::header& head, const_byte_span payload) {
    if (!wire::has_earlier_form(head.code, peer_.link.rules)) {
        dispatch(which, head, payload);
        count_writes({peer_, head, payload});
        return;
    }
    const auto earlier = wire::to_earlier_form(head.code, payload, peer_.link.rules);
    if (!earlier) {
        malformed(which, earlier.error());
        return;
    }
    wire::header earlier_head = head;
    earlier_head.code = earlier->code;
    if (!early_.keep(earlier_head, *earlier)) {
        dispatch(which, earlier_head, earlier->payload());
    }
}

void receiver::count_writes(const arrival& packet) {
    if (!peer_.link.up || !peer_.link.rules.has_resync_dagtag()) {
        return;
    }
    if (packet.head.code == command::dagtag) {
        packet.as<wire::dagtag>([this](const auto& said) { early_.reached(said.position); });
    } else if (packet.head.code == command::trim || packet.head.code == command::zeroes) {
        packet.as<wire::discard>(
            [this](const auto& said) { early_.writes_came(said.size_bytes / 512); });
    }
}

void receiver::dispatch(channel which, const wire::header& head, const_byte_span payload) {
    const arrival packet{peer_, head, payload};
    if (context_.plane->links.packet_received(packet, which)) {
        return;
    }
    if (which == channel::data && peer_.handshake.before_parameters()) {
        during_handshake(packet);
    } else if (!(which == channel::meta ? meta_channel(packet) : data_channel(packet))) {
        peer_.protocol_error(std::string(wire::name(head.code)) + " was not expected now");
    }
}

void receiver::during_handshake(const arrival& packet) {
    const command code = packet.head.code;
    if (code == command::connection_features) {
        packet.as<wire::connection_features>(
            [&](const auto& said) { peer_.handshake.features_received(said, packet.payload); });
    } else if (code == command::auth_challenge) {
        packet.to(peer_.handshake, &handshake::challenge_received);
    } else if (code == command::auth_response) {
        packet.to(peer_.handshake, &handshake::response_received);
    } else if (!peer_.handshake.awaits_proposal()) {
        peer_.handshake.unexpected(code);
    } else if (code == command::protocol) {
        data_channel(packet); // the peer repeats all other packets after its proposal
    }
}

bool receiver::data_channel(const arrival& packet) {
    switch (packet.head.code) {
    case command::use_notice:
        return packet.as<wire::use_notice>([&](const auto& said) { peer_.use.received = said; });
    case command::copy_notice:
        return packet.to(peer_.copies, &copy_notices::received);
    case command::security_notice:
        return packet.to(peer_.security, &link_security::received);
    case command::protocol:
        return packet.to(peer_.handshake, &handshake::protocol_received);
    case command::protocol_update:
        return packet.to(peer_.handshake, &handshake::protocol_update_received);
    case command::barrier:
        return packet.to(peer_.epochs, &peer_epochs::barrier_received);
    case command::unplug_remote:
        peer_.epochs.hurry();
        return true;
    case command::delay_probe:
    case command::enable_replication:
    case command::dagtag: // these two are for those who have a third node to think of
    case command::peer_dagtag:
        return true;
    case command::connection_features:
    case command::auth_challenge:
    case command::auth_response:
        peer_.handshake.unexpected(packet.head.code);
        return true;
    default:
        if (peer_volume* const target = addressed(packet.head, log_level::info)) {
            return volume_packet(packet, *target);
        }
        packet_for_missing(packet);
        return true;
    }
}

// The peer has not heard yet that the volume is gone, and waits for an answer.
void receiver::packet_for_missing(const arrival& packet) {
    const wire::header& head = packet.head;
    if (head.code == command::trim || head.code == command::zeroes) {
        packet.as<wire::discard>([&](const auto& said) {
            peer_.writes.refuse(head.volume, said.sector, said.size_bytes, said.block_id);
        });
    } else if (head.code == command::data_request) {
        packet.as<wire::block_request>(
            [&](const auto& said) { peer_.reads.refuse(head.volume, said); });
    }
}

void receiver::data_for_missing(const wire::packet_stream& stream) {
    const wire::header& head = stream.head();
    if (head.code != command::data) {
        return;
    }
    const auto fixed =
        wire::decode<wire::data_header>(head.code, stream.data_fixed_part(), peer_.link.rules);
    if (fixed) {
        peer_.writes.refuse(head.volume, fixed->sector, stream.data_bytes(), fixed->block_id);
    }
}

bool receiver::volume_packet(const arrival& packet, peer_volume& target) {
    const command code = packet.head.code;
    switch (code) {
    case command::sync_param:
    case command::sync_param89:
        return packet.to(peer_.handshake, &handshake::sync_settings_received, target);
    case command::checkpoint:
        return packet.to(checkpoints_, &checkpoints::received, target);
    case command::remote_log_order:
        return packet.to(target.held_log, &held_log::order_received);
    case command::scrub_request:
        return packet.for_volume(scrub::request_received);
    case command::scrub_reply:
        return packet.for_volume(scrub::reply_received);
    case command::trim:
    case command::zeroes:
        return packet.as<wire::discard>(
            [&](const auto& said) { peer_.writes.discard_received(target, code, said); });
    case command::data_request:
        return packet.to(peer_.reads, &peer_reads::requested, target);
    case command::rs_data_request:
    case command::rs_thin_req:
        return packet.as<wire::block_request>([&](const auto& said) {
            peer_.resync.serve_request(target, {said, {}}, code == command::rs_thin_req);
        });
    case command::csum_rs_request:
        return packet.to(peer_.resync, &resync_runner::checksum_received, target);
    case command::ov_request:
        return packet.to(peer_.verify, &online_verify::requested, target);
    case command::ov_reply:
        return packet.to(peer_.verify, &online_verify::reply_received, target);
    case command::bitmap:
    case command::compressed_bitmap:
        peer_.exchange.packet_received(target, code, packet.payload);
        return true;
    case command::out_of_sync:
        return packet.to(peer_.writes, &peer_writes::out_of_sync_received, target);
    case command::log_hint:
        return packet.for_volume(peer_writes::log_hint_received);
    case command::rs_deallocated:
        return packet.to(peer_.resync, &resync_runner::deallocated_received, target);
    default:
        return false;
    }
}

bool receiver::meta_channel(const arrival& packet) {
    peer_.keepalive.meta_received();
    switch (packet.head.code) {
    case command::ping:
        peer_.lease.peer_asked();
        peer_.link.send_empty(channel::meta, 0, command::ping_ack);
        return true;
    case command::ping_ack:
        peer_.keepalive.ping_answered();
        return true;
    case command::delay_probe:
    case command::peer_ack: // these two tell of a third node
    case command::peers_in_sync:
    case command::twopc_yes: // answers that the control plane does not wait for
    case command::twopc_no:
    case command::twopc_retry:
    case command::state_chg_reply:
    case command::conn_st_chg_reply:
        return true;
    case command::confirm_stable:
        return packet.to(peer_.sent, &sent_writes::confirmed_stable);
    case command::barrier_ack:
        return packet.as<wire::barrier_ack>(
            [&](const auto& ack) { peer_.transfers.barrier_acknowledged(ack); });
    default:
        break;
    }
    bool is_known = true;
    // What the peer had sent before it removed its volume answers nothing any more.
    if (peer_volume* const target = addressed(packet.head, log_level::info);
        target != nullptr && !target->lacks_it()) {
        is_known = volume_answer(packet, *target);
    }
    return is_known;
}

bool receiver::volume_answer(const arrival& packet, peer_volume& target) {
    bool is_known = true;
    switch (packet.head.code) {
    case command::remote_log_receipt:
        return packet.to(target.remote_log, &remote_log::receipt_received);
    case command::rs_equal_blocks:
        return packet.to(peer_.resync, &resync_runner::equal_blocks_received, target);
    case command::lag_notice:
        return packet.to(target.lag, &lag_meter::notice_received);
    default:
        packet.as<wire::block_ack>(
            [&](const auto& ack) { is_known = acknowledgement(packet.head.code, target, ack); });
        return is_known;
    }
}

bool receiver::acknowledgement(command code, peer_volume& target, const wire::block_ack& ack) {
    peer_.conflicts.sequence_seen(target, ack.sequence);
    switch (code) {
    case command::rs_write_ack:
    case command::neg_ack:
        if (ack.block_id == wire::block_id_resync) {
            peer_.resync.write_acknowledged(target, ack, code == command::rs_write_ack);
            return true;
        }
        [[fallthrough]];
    case command::recv_ack:
    case command::write_ack:
    case command::stable_ack:
    case command::superseded:
    case command::retry_write:
        peer_.sent.acknowledged(target.own, code, ack);
        return true;
    case command::neg_dreply:
        read_path_.refused(target, ack);
        return true;
    case command::neg_rs_dreply:
    case command::rs_cancel:
    case command::rs_cancel_ahead:
        peer_.resync.refused(target, ack, code != command::neg_rs_dreply);
        return true;
    case command::rs_is_in_sync:
        peer_.resync.in_sync_received(target, ack);
        return true;
    case command::ov_result:
        peer_.verify.result_received(target, ack);
        return true;
    default:
        return false;
    }
}

} // namespace lockstep::replica
