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
    target->counters.received_sectors += size / 512;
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
    }
}

template <class X, class Use>
void receiver::with(const wire::header& head, const_byte_span payload, Use use) {
    arrival{peer_, head, payload}.as<X>(use);
}

void receiver::packet(channel which, const wire::header& head, const_byte_span payload) {
    if (!wire::has_earlier_form(head.code, peer_.link.rules)) {
        dispatch(which, head, payload);
        count_writes(head, payload);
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

void receiver::count_writes(const wire::header& head, const_byte_span payload) {
    if (!peer_.link.up || !peer_.link.rules.has_resync_dagtag()) {
        return;
    }
    if (head.code == command::dagtag) {
        with<wire::dagtag>(head, payload,
                           [this](const auto& said) { early_.reached(said.position); });
    } else if (head.code == command::trim || head.code == command::zeroes) {
        with<wire::discard>(
            head, payload, [this](const auto& said) { early_.writes_came(said.size_bytes / 512); });
    }
}

void receiver::dispatch(channel which, const wire::header& head, const_byte_span payload) {
    if (context_.plane->links.packet_received(peer_, which, head, payload)) {
        return;
    }
    if (which == channel::meta) {
        meta_channel(head, payload);
    } else if (peer_.handshake.before_parameters()) {
        during_handshake(head, payload);
    } else {
        data_channel(head, payload);
    }
}

void receiver::during_handshake(const wire::header& head, const_byte_span payload) {
    switch (head.code) {
    case command::connection_features:
        with<wire::connection_features>(head, payload, [&](const auto& features) {
            peer_.handshake.features_received(features, payload);
        });
        return;
    case command::auth_challenge:
        with<wire::auth_challenge>(head, payload, [&](const auto& challenge) {
            peer_.handshake.challenge_received(challenge);
        });
        return;
    case command::auth_response:
        with<wire::auth_response>(head, payload, [&](const auto& response) {
            peer_.handshake.response_received(response);
        });
        return;
    default:
        break;
    }
    if (!peer_.handshake.awaits_proposal()) {
        peer_.handshake.unexpected(head.code);
    } else if (head.code == command::protocol) {
        data_channel(head, payload); // the peer repeats all other packets after its proposal
    }
}

void receiver::data_channel(const wire::header& head, const_byte_span payload) {
    switch (head.code) {
    case command::use_notice:
        with<wire::use_notice>(head, payload, [&](const auto& said) { peer_.use.received = said; });
        return;
    case command::security_notice:
        with<wire::security_notice>(head, payload,
                                    [&](const auto& said) { peer_.security.received(said); });
        return;
    case command::protocol:
    case command::protocol_update:
        with<wire::connection_settings>(head, payload, [&](const auto& settings) {
            if (head.code == command::protocol) {
                peer_.handshake.protocol_received(settings);
            } else {
                peer_.handshake.protocol_update_received(settings);
            }
        });
        return;
    case command::barrier:
        with<wire::barrier>(head, payload,
                            [&](const auto& barrier) { peer_.epochs.barrier_received(barrier); });
        return;
    case command::unplug_remote:
        peer_.epochs.hurry();
        return;
    case command::delay_probe:
    case command::enable_replication:
    case command::dagtag: // these two are for those who have a third node to think of
    case command::peer_dagtag:
        return;
    case command::connection_features:
    case command::auth_challenge:
    case command::auth_response:
        peer_.handshake.unexpected(head.code);
        return;
    default:
        break;
    }
    peer_volume* const target = addressed(head, log_level::info);
    if (target == nullptr) {
        packet_for_missing(head, payload);
        return;
    }
    if (!volume_packet(head, *target, payload)) {
        peer_.protocol_error(std::string(wire::name(head.code)) + " was not expected now");
    }
}

// The peer has not heard yet that the volume is gone, and waits for an answer.
void receiver::packet_for_missing(const wire::header& head, const_byte_span payload) {
    switch (head.code) {
    case command::trim:
    case command::zeroes:
        with<wire::discard>(head, payload, [&](const auto& discard) {
            peer_.writes.refuse(head.volume, discard.sector, discard.size_bytes, discard.block_id);
        });
        return;
    case command::data_request:
        with<wire::block_request>(
            head, payload, [&](const auto& request) { peer_.reads.refuse(head.volume, request); });
        return;
    default:
        return;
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

bool receiver::volume_packet(const wire::header& head, peer_volume& target,
                             const_byte_span payload) {
    switch (head.code) {
    case command::sync_param:
    case command::sync_param89:
        with<wire::sync_settings>(head, payload, [&](const auto& settings) {
            peer_.handshake.sync_settings_received(target, settings);
        });
        return true;
    case command::checkpoint:
        with<wire::checkpoint>(head, payload,
                               [&](const auto& said) { checkpoints_.received(target, said); });
        return true;
    case command::scrub_request:
        with<wire::scrub_request>(head, payload,
                                  [&](const auto& said) { scrub::request_received(target, said); });
        return true;
    case command::scrub_reply:
        with<wire::scrub_reply>(head, payload,
                                [&](const auto& said) { scrub::reply_received(target, said); });
        return true;
    case command::trim:
    case command::zeroes:
        with<wire::discard>(head, payload, [&](const auto& discard) {
            peer_.writes.discard_received(target, head.code, discard);
        });
        return true;
    case command::data_request:
        with<wire::block_request>(
            head, payload, [&](const auto& request) { peer_.reads.requested(target, request); });
        return true;
    case command::rs_data_request:
    case command::rs_thin_req:
        with<wire::block_request>(head, payload, [&](const auto& request) {
            peer_.resync.block_requested(target, request, head.code == command::rs_thin_req);
        });
        return true;
    case command::csum_rs_request:
        with<wire::digest_request>(head, payload, [&](const auto& request) {
            peer_.resync.checksum_received(target, request);
        });
        return true;
    case command::ov_request:
        with<wire::block_request>(
            head, payload, [&](const auto& request) { peer_.verify.requested(target, request); });
        return true;
    case command::ov_reply:
        with<wire::digest_request>(
            head, payload, [&](const auto& reply) { peer_.verify.reply_received(target, reply); });
        return true;
    case command::bitmap:
    case command::compressed_bitmap:
        peer_.exchange.packet_received(target, head.code, payload);
        return true;
    case command::out_of_sync:
        with<wire::block_range>(head, payload, [&](const auto& range) {
            peer_.writes.out_of_sync_received(target, range);
        });
        return true;
    case command::rs_deallocated:
        with<wire::block_range>(head, payload, [&](const auto& range) {
            peer_.resync.deallocated_received(target, range);
        });
        return true;
    default:
        return false;
    }
}

void receiver::meta_channel(const wire::header& head, const_byte_span payload) {
    peer_.keepalive.meta_received();
    switch (head.code) {
    case command::ping:
        peer_.lease.peer_asked();
        peer_.link.send_empty(channel::meta, 0, command::ping_ack);
        return;
    case command::ping_ack:
        peer_.keepalive.ping_answered();
        return;
    case command::delay_probe:
    case command::peer_ack: // these two tell of a third node
    case command::peers_in_sync:
    case command::twopc_yes: // answers that the control plane does not wait for
    case command::twopc_no:
    case command::twopc_retry:
    case command::state_chg_reply:
    case command::conn_st_chg_reply:
        return;
    case command::confirm_stable:
        with<wire::confirm_stable>(
            head, payload, [&](const auto& writes) { peer_.sent.confirmed_stable(writes); });
        return;
    case command::barrier_ack:
        with<wire::barrier_ack>(
            head, payload, [&](const auto& ack) { peer_.transfers.barrier_acknowledged(ack); });
        return;
    default:
        break;
    }
    peer_volume* const target = addressed(head, log_level::info);
    // What the peer had sent before it removed its volume answers nothing any more.
    if (target == nullptr || target->lacks_it()) {
        return;
    }
    with<wire::block_ack>(head, payload,
                          [&](const auto& ack) { acknowledgement(head, *target, ack); });
}

void receiver::acknowledgement(const wire::header& head, peer_volume& target,
                               const wire::block_ack& ack) {
    peer_.conflicts.sequence_seen(target, ack.sequence);
    switch (head.code) {
    case command::recv_ack:
    case command::write_ack:
    case command::superseded:
    case command::retry_write:
        peer_.sent.acknowledged(target.own, head.code, ack);
        return;
    case command::rs_write_ack:
    case command::neg_ack:
        if (ack.block_id == wire::block_id_resync) {
            peer_.resync.write_acknowledged(target, ack, head.code == command::rs_write_ack);
        } else {
            peer_.sent.acknowledged(target.own, head.code, ack);
        }
        return;
    case command::neg_dreply:
        read_path_.refused(target, ack);
        return;
    case command::neg_rs_dreply:
    case command::rs_cancel:
    case command::rs_cancel_ahead:
        peer_.resync.refused(target, ack, head.code != command::neg_rs_dreply);
        return;
    case command::rs_is_in_sync:
        peer_.resync.in_sync_received(target, ack);
        return;
    case command::ov_result:
        peer_.verify.result_received(target, ack);
        return;
    default:
        peer_.protocol_error(std::string(wire::name(head.code)) + " was not expected now");
    }
}

} // namespace lockstep::replica
