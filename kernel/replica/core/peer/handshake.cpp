#include "kernel/replica/core/peer/handshake.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/core/integrity/digests.hpp"
#include "kernel/replica/core/peer/peer_settings.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using wire::command;

namespace {

// Among nodes with numbers it covers the id of the one that answers.
wire::digest response_to(const wire::auth_challenge& challenge, const peer& with,
                         std::uint32_t pair_ids::*who) {
    std::array<std::byte, sizeof challenge.bytes + 4> text{};
    byte_writer to(text);
    to.put_bytes(challenge.view());
    if (with.is_numbered()) {
        to.put((*with.node_ids).*who);
    }
    return hmac_of(with.net.cram_hmac_alg, with.net.shared_secret,
                   const_byte_span(text).first(to.written()));
}

} // namespace

handshake::handshake(peer& with)
    : peer_(with), context_(with.context), deadline_(context_.clock, [this] {
          peer_.reconnect("the peer did not answer during the handshake" +
                          std::string(asked_for_secret_ ? where_it_ended() : ""));
      }) {}

// DRBD: four times ping-timeout for each packet of the handshake.
instant handshake::patience() const {
    return 4 * deciseconds(peer_.net.ping_timeout_ds);
}

void handshake::stop() {
    phase_ = phase::idle;
    deadline_.cancel();
    asked_for_secret_ = false;
    lockstep_.reset();
    peer_discards_ = false;
    peer_tentative_ = false;
    integrity_.clear();
    early_settings_.reset();
    peer_.use.link_lost(context_.now(), peer_.net);
    peer_.each_volume([](peer_volume& each) {
        each.presence = peer_presence::unknown;
        each.checkpoints = {};
    });
}

void handshake::link_established(bool resolve_conflicts) {
    peer_.link.start(resolve_conflicts);
    peer_.security.link_established();
    phase_ = phase::features;
    deadline_.arm(context_.now() + patience());
    own_rules_ =
        rule_follows_backlog | rule_survivor_counts | rule_unbroken_sync | rule_stayed_disk |
        rule_never_synced | rule_unchanged_side | rule_checks_integrity | rule_knows_mesh |
        rule_knows_mixed | rule_compares_security | rule_knows_use_notice | rule_compares_blocks |
        rule_holds_remote_log | rule_decompresses | rule_knows_lag_notice | rule_knows_copy_notice |
        rule_knows_stable_ack | rule_knows_log_hint | context_.plane->links.offered_rules(peer_);
    peer_.offer.send({context_.incarnation, peer_.lease.offered_ms(), own_rules_});
}

bool handshake::peer_knows(std::uint64_t rule) const {
    return peer_.link.up && peer_.link.rules.checks_integrity && (peer_rules() & rule) != 0;
}

void handshake::unexpected(command code) {
    if (phase_ == phase::idle) {
        return; // one of the two is about to take up the language of the other
    }
    if (phase_ == phase::challenge) {
        // As in DRBD only who has the secret gives up. The other one waits for it to come again.
        peer_.disconnect_at_once(fmt::format(
            "this node has cram-hmac-alg {} and a shared-secret, and the peer has no cram-hmac-alg "
            "(it sent {} instead of a challenge). Set both in its net section as they are here, "
            "then there: drbdadm adjust; here: drbdadm connect.",
            peer_.net.cram_hmac_alg, wire::name(code)));
        return;
    }
    if (code == command::auth_challenge && peer_.net.cram_hmac_alg.empty()) {
        asked_for_secret_ = true; // it closes the connection when it hears that there is no answer
        if (!deadline_.armed()) {
            deadline_.arm(context_.now() + patience());
        }
        return;
    }
    peer_.protocol_error(fmt::format("{} was not expected during the handshake", wire::name(code)));
}

std::string_view handshake::where_it_ended() const {
    if (authenticates()) {
        return " during the authentication: do shared-secret and cram-hmac-alg agree?";
    }
    if (asked_for_secret_) {
        return ": it asks for authentication, and this node has no cram-hmac-alg and no "
               "shared-secret. Set both in the net section as they are there, then here: drbdadm "
               "adjust; there, where it has been given up: drbdadm connect.";
    }
    const bool agreed = peer_.any_volume([](const peer_volume& each) { return each.connected(); });
    return phase_ == phase::parameters && !agreed && !context_.volumes.empty()
               ? " during the handshake: its log may say why"
               : std::string_view{};
}

void handshake::features_received(const wire::connection_features& features,
                                  const_byte_span payload) {
    if (phase_ != phase::features) {
        unexpected(command::connection_features);
        return;
    }
    const auto agreement = peer_.offer.received(features, payload);
    if (!agreement) {
        return;
    }
    const wire::protocol& agreed = agreement->rules;
    const bool only_the_first =
        all_volumes(context_, [](const volume& each) { return each.number == 0; });
    if (!agreed.has_volumes() && !only_the_first) {
        peer_.disconnect_at_once(fmt::format(
            "the peer speaks protocol version {} at most, which carries volume 0 only: split the "
            "volumes into resources of their own, or upgrade the peer",
            agreed.version));
        return;
    }
    lockstep_ = agreement->lockstep;
    peer_.link.rules = agreed;
    peer_.link.last_data_bytes = std::min(agreed.data_bytes(), max_io_bytes);
    peer_.link.input(channel::data).set_rules(agreed);
    peer_.link.input(channel::meta).set_rules(agreed);
    const std::string lockstep =
        agreed.is_mesh ? fmt::format(" (Lockstep, mesh version {})", agreed.mesh_version)
                       : " (Lockstep)";
    peer_.log(log_level::info,
              fmt::format("Handshake successful: Agreed network protocol version {}{}",
                          agreed.version, peer_is_lockstep() ? lockstep : ""));
    peer_.log(log_level::info,
              fmt::format("Feature flags enabled on protocol level: {:#x}", agreed.features));
    if (peer_.net.cram_hmac_alg.empty()) {
        context_.plane->links.authenticated(peer_);
        return;
    }
    phase_ = phase::challenge;
    own_challenge_.size = 64;
    for (std::size_t at = 0; at < 64; at += 8) {
        store_big(own_challenge_.bytes.data() + at, context_.world.random_number());
    }
    peer_.link.send(channel::data, 0, command::auth_challenge, own_challenge_);
}

void handshake::challenge_received(const wire::auth_challenge& challenge) {
    if (phase_ != phase::challenge) {
        unexpected(command::auth_challenge);
        return;
    }
    if (challenge == own_challenge_) {
        peer_.disconnect_at_once("the peer presented our own challenge to us");
        return;
    }
    phase_ = phase::response;
    wire::auth_response response;
    response.hmac = response_to(challenge, peer_, &pair_ids::own);
    peer_.link.send(channel::data, 0, command::auth_response, response);
}

void handshake::response_received(const wire::auth_response& response) {
    if (phase_ != phase::response) {
        unexpected(command::auth_response);
        return;
    }
    const auto right = response_to(own_challenge_, peer_, &pair_ids::peer);
    if (!(response.hmac == right)) {
        const std::string differs =
            response.hmac.size != right.size
                ? fmt::format("the peer uses another cram-hmac-alg than {}",
                              peer_.net.cram_hmac_alg)
                : fmt::format("with cram-hmac-alg {} the peer's shared-secret or algorithm differs "
                              "from ours",
                              peer_.net.cram_hmac_alg);
        peer_.disconnect_at_once(
            "Authentication of peer failed: " + differs +
            ". Set the same values in both net sections, then on both nodes: drbdadm adjust.");
        return;
    }
    peer_.log(log_level::info, fmt::format("Peer authenticated using {} bytes HMAC", right.size));
    context_.plane->links.authenticated(peer_);
}

void handshake::enter(handshake_phase next) {
    phase_ = next;
    if (next == phase::proposal) {
        deadline_.cancel();
    } else {
        peer_.lease.peer_met(peer_is_lockstep(), lockstep_ ? lockstep_->lease_ms : 0);
    }
}

void handshake::exchange_settings() {
    peer_.keepalive.start();
    send_protocol(command::protocol);
    // Data may follow before the peer's settings have arrived, which must name the same algorithm.
    integrity_ = peer_.net.data_integrity_alg;
    if (early_settings_) {
        protocol_received(*std::exchange(early_settings_, std::nullopt));
    }
}

void handshake::read_on_when_stored(peer_volume& target) {
    peer_.link.pause_data(target.number);
    target.own.disk->store_superblock(peer_.while_connected(
        [this, number = target.number](bool) { peer_.link.end_pause(number); }));
}

// --- settings ---

void handshake::send_protocol(command code) {
    sent_protocol_ = peer_.net.protocol;
    wire::connection_settings out;
    out.wire_protocol = static_cast<std::uint32_t>(peer_.net.protocol);
    out.after_sb_0pri = static_cast<std::uint32_t>(peer_.net.after_sb_0pri);
    out.after_sb_1pri = static_cast<std::uint32_t>(peer_.net.after_sb_1pri);
    out.after_sb_2pri = static_cast<std::uint32_t>(peer_.net.after_sb_2pri);
    out.flags = (discard_my_data_ && (own_rules_ & rule_is_mixed) == 0
                     ? wire::protocol_flag::discard_my_data
                     : 0) |
                (tentative_ ? wire::protocol_flag::dry_run : 0);
    out.two_primaries = peer_.net.allow_two_primaries ? 1 : 0;
    out.integrity = wire::make_algorithm_name(peer_.net.data_integrity_alg);
    peer_.link.send(channel::data, 0, code, out);
}

void handshake::send_sync_settings(peer_volume& target) {
    wire::sync_settings out;
    out.rate_kib = target.own.options.resync_rate_kib;
    out.verify = wire::make_algorithm_name(peer_.net.verify_alg);
    out.checksum = wire::make_algorithm_name(peer_.net.csums_alg);
    out.plan_ahead_ds = target.own.options.c_plan_ahead_ds;
    out.delay_target_ds = target.own.options.c_delay_target_ds;
    out.fill_target_sectors = target.own.options.c_fill_target_sectors;
    out.max_rate_kib = target.own.options.c_max_rate_kib;
    peer_.link.send(channel::data, target.number, wire::sync_settings_command(peer_.link.rules),
                    out);
}

bool handshake::settings_fit(const wire::connection_settings& settings) {
    std::string why = first_difference(peer_.net, settings, peer_.link.rules);
    if (why.empty() && (own_rules_ & rule_is_mesh) == 0 && discard_my_data_ &&
        (settings.flags & wire::protocol_flag::discard_my_data) != 0) {
        why = "incompatible discard-my-data settings: given on both nodes, so that neither would "
              "keep its data. Connect again, and give it only where changes are to be lost: "
              "drbdadm connect --discard-my-data; on the other node: drbdadm connect.";
    }
    if (!why.empty()) {
        peer_.disconnect_at_once(why);
    }
    return why.empty();
}

void handshake::protocol_received(const wire::connection_settings& settings) {
    if (awaits_proposal()) {
        early_settings_ = settings;
        return;
    }
    if (!settings_fit(settings)) {
        return;
    }
    // From here on pings tell whether the peer lives; a volume that it does not have stays alone.
    deadline_.cancel();
    peer_discards_ = (settings.flags & wire::protocol_flag::discard_my_data) != 0;
    peer_tentative_ = (settings.flags & wire::protocol_flag::dry_run) != 0;
    adopt_settings(settings);
}

void handshake::adopt_settings(const wire::connection_settings& settings) {
    received_protocol_ = static_cast<options::protocol>(settings.wire_protocol);
    integrity_ = settings.integrity.view();
    const auto size = digest_size(integrity_);
    if (!size) {
        peer_.disconnect_at_once(size.error().text());
        return;
    }
    peer_.link.input(channel::data).set_digest_bytes(*size);
}

void handshake::protocol_update_received(const wire::connection_settings& settings) {
    // Not compared: it switches this node too.
    auto net = taken_over(peer_.net, settings);
    if (!net) {
        peer_.disconnect_at_once(net.error().text());
        return;
    }
    peer_.net = std::move(*net);
    adopt_settings(settings);
    context_.plane->links.net_options_changed(peer_);
    context_.world.changed();
}

void handshake::sync_settings_received(peer_volume& target, const wire::sync_settings& settings) {
    const bool connecting = !target.connected();
    const auto differs = [&](std::string_view own, std::string_view theirs, const char* what) {
        if (own == theirs || !connecting) {
            return false;
        }
        peer_.disconnect_at_once(fmt::format("different {} settings. me=\"{}\" peer=\"{}\". {}",
                                             what, own, theirs, way_out_of_difference()));
        return true;
    };
    const auto& rules = peer_.link.rules;
    if (rules.has_verify()) {
        if (differs(peer_.net.verify_alg, settings.verify.view(), "verify-alg")) {
            return;
        }
        if (digest_size(settings.verify.view())) {
            peer_.net.verify_alg = settings.verify.view();
        }
    }
    if (rules.has_checksum_resync()) {
        if (differs(peer_.net.csums_alg, settings.checksum.view(), "csums-alg")) {
            return;
        }
        if (digest_size(settings.checksum.view())) {
            peer_.net.csums_alg = settings.checksum.view();
        }
    }
    if (rules.has_node_ids() || rules.is_mesh) {
        return; // each node has rates of its own
    }
    target.own.options.resync_rate_kib = settings.rate_kib;
    if (rules.has_resync_controller()) {
        target.own.options.c_plan_ahead_ds = settings.plan_ahead_ds;
        target.own.options.c_delay_target_ds = settings.delay_target_ds;
        target.own.options.c_fill_target_sectors = settings.fill_target_sectors;
        target.own.options.c_max_rate_kib = settings.max_rate_kib;
    }
    peer_.resync.options_changed(target);
}

} // namespace lockstep::replica
