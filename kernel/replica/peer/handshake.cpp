#include "kernel/replica/peer/handshake.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/digests.hpp"
#include "kernel/replica/machinery.hpp"
#include "kernel/replica/mesh/drbd9/meeting.hpp"
#include "kernel/replica/mesh/drbd9/mixed.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/peer/peer_settings.hpp"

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
    : peer_(with), all_(with.all),
      deadline_(all_.clock,
                [this] {
                    peer_.drop_link(state::connection::network_failure,
                                    "the peer did not answer during the handshake" +
                                        std::string(asked_for_secret_ ? where_it_ended() : ""));
                }),
      waiting_deadline_(all_.clock, [this] { let_waiting_go(); }) {}

// DRBD: four times ping-timeout for each packet of the handshake.
instant handshake::patience() const {
    return 4 * deciseconds(peer_.net.ping_timeout_ds);
}

void handshake::when_over(std::function<void()> action) {
    if (!state_sent()) {
        action();
        return;
    }
    waiting_.push_back(std::move(action));
    if (!waiting_deadline_.armed()) {
        waiting_deadline_.arm(all_.now() + patience());
    }
}

void handshake::settle() {
    if (!waiting_.empty() && !state_sent()) {
        let_waiting_go();
    }
}

void handshake::let_waiting_go() {
    waiting_deadline_.cancel();
    for (const auto& action : std::exchange(waiting_, {})) {
        action();
    }
}

void handshake::stop() {
    phase_ = phase::idle;
    deadline_.cancel();
    asked_for_secret_ = false;
    peer_is_lockstep_ = false;
    peer_incarnation_ = 0;
    peer_lease_ms_ = 0;
    peer_rules_ = 0;
    peer_discards_ = false;
    peer_tentative_ = false;
    integrity_.clear();
    early_settings_.reset();
    peer_.each_volume([](peer_volume& each) {
        each.handshake_sent = false;
        each.presence = peer_presence::unknown;
        each.checkpoints = {};
    });
}

void handshake::link_established(bool resolve_conflicts) {
    peer_.link.start(resolve_conflicts);
    peer_.security.link_established();
    phase_ = phase::features;
    deadline_.arm(all_.now() + patience());
    told_stayed_ = all_.continuity.unbroken();
    peer_.offer.send({all_.incarnation, peer_.lease.offered_ms(),
                      rule_survivor_counts | rule_unbroken_sync | rule_stayed_disk |
                          rule_never_synced | rule_unchanged_side | rule_checks_integrity |
                          rule_knows_mesh | rule_knows_mixed | rule_compares_security |
                          (all_.is_mixed() ? rule_is_mixed : 0) | (all_.mesh ? rule_is_mesh : 0) |
                          (told_stayed_ ? has_stayed : 0)});
}

bool handshake::peer_compares_security() const {
    return peer_.link.rules.checks_integrity && (peer_rules_ & rule_compares_security) != 0;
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
            deadline_.arm(all_.now() + patience());
        }
        return;
    }
    peer_.drop_link(state::connection::protocol_error,
                    fmt::format("{} was not expected during the handshake", wire::name(code)));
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
    return phase_ == phase::parameters && !agreed && !all_.volumes.empty()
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
        std::ranges::all_of(all_.volumes, [](const auto& entry) { return entry.first == 0; });
    if (!agreed.has_volumes() && !only_the_first) {
        peer_.disconnect_at_once(fmt::format(
            "the peer speaks protocol version {} at most, which carries volume 0 only: split the "
            "volumes into resources of their own, or upgrade the peer",
            agreed.version));
        return;
    }
    const lockstep_words words = agreement->lockstep.value_or(lockstep_words{});
    peer_is_lockstep_ = agreement->lockstep.has_value();
    peer_incarnation_ = words.incarnation;
    peer_lease_ms_ = words.lease_ms;
    peer_rules_ = words.rules;
    peer_.link.rules = agreed;
    peer_.link.last_data_bytes = std::min(agreed.data_bytes(), max_io_bytes);
    peer_.link.input(channel::data).set_rules(agreed);
    peer_.link.input(channel::meta).set_rules(agreed);
    const std::string lockstep =
        agreed.is_mesh ? fmt::format(" (Lockstep, mesh version {})", agreed.mesh_version)
                       : " (Lockstep)";
    peer_.log(log_level::info,
              fmt::format("Handshake successful: Agreed network protocol version {}{}",
                          agreed.version, peer_is_lockstep_ ? lockstep : ""));
    peer_.log(log_level::info,
              fmt::format("Feature flags enabled on protocol level: {:#x}", agreed.features));
    if (peer_.net.cram_hmac_alg.empty()) {
        authenticated();
        return;
    }
    phase_ = phase::challenge;
    own_challenge_.size = 64;
    for (std::size_t at = 0; at < 64; at += 8) {
        store_big(own_challenge_.bytes.data() + at, all_.world.random_number());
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
    authenticated();
}

// Who is one of a pair until now becomes a node of the mesh, and the two meet again.
void handshake::meet_in_mesh() {
    phase_ = phase::idle;
    peer_.lease.peer_met(peer_is_lockstep_, peer_lease_ms_);
    if (!all_.mesh) {
        all_.defer([this] {
            if (const outcome begun = mesh::begin(all_); !begun.ok) {
                peer_.disconnect_at_once(
                    fmt::format("the peer has more than one peer, or a quorum, and here {}: {}; "
                                "then: drbdadm connect.",
                                begun.text, begun.remedy));
            }
        });
    } else if (peer_.is_numbered()) {
        meet_in_mixed_mesh();
    } else if (peer_.link.rules.is_mesh) {
        phase_ = phase::parameters;
        mesh::set_connection(peer_, state::connection::wf_report_params);
        peer_.keepalive.start();
        send_protocol(command::protocol);
    }
}

// Likewise who has not spoken that language until now.
void handshake::meet_in_mixed_mesh() {
    if (!all_.is_mixed()) {
        all_.defer([this] {
            if (const outcome begun = mixed::begin(all_); !begun.ok) {
                peer_.disconnect_at_once(
                    fmt::format("the peer, or one of its peers, is the in-kernel DRBD 9, and {}: "
                                "{}; then: drbdadm connect.",
                                begun.text, begun.remedy));
            }
        });
    } else if (!peer_is_lockstep_ || (peer_rules_ & rule_is_mixed) != 0) {
        phase_ = phase::parameters;
        mixed::greet(peer_);
        peer_.keepalive.start();
        send_protocol(command::protocol);
    }
}

void handshake::authenticated() {
    if (all_.mesh || (peer_rules_ & rule_is_mesh) != 0) {
        meet_in_mesh();
        return;
    }
    if (!peer_.is_numbered()) {
        enter_parameters();
        return;
    }
    phase_ = phase::proposal;
    deadline_.cancel();
    peer_.connecting.begin();
}

void handshake::enter_parameters(const std::function<void()>& before_volumes) {
    phase_ = phase::parameters;
    peer_.lease.peer_met(peer_is_lockstep_, peer_lease_ms_);
    peer_.link.resume_receiving();
    const auto verdict = all_.states.change_all(
        state::state_change{}.with(state::connection::wf_report_params), state::change_kind::hard);
    if (verdict < state::verdict::success) {
        peer_.drop_link(state::connection::network_failure, state::text(verdict));
        return;
    }
    if (all_.volumes.empty()) {
        peer_.common.connection = state::connection::wf_report_params;
        all_.world.changed();
        deadline_.cancel();
    }
    peer_.keepalive.start();
    send_protocol(command::protocol);
    if (early_settings_) {
        protocol_received(*std::exchange(early_settings_, std::nullopt));
    }
    if (!peer_.link.up) {
        return;
    }
    if (before_volumes) {
        before_volumes();
    }
    peer_.transfers.mark_what_peer_lacks();
    peer_.each_volume([this](peer_volume& each) {
        each.lost_writes |= each.left_unflushed && peer_was_restarted(each);
        if (needs_generation_for_marks(each)) {
            all_.generations.make_new(each.own);
        }
        send_volume(each);
    });
}

// Suspended by hand we have put the generation off, and send nothing again. Between two of the same
// generation the in-kernel DRBD begins no resync, whatever is marked.
bool handshake::needs_generation_for_marks(const peer_volume& target) const {
    const volume& own = target.own;
    const bool keeps_writes = all_.common.suspended_fencing || all_.common.suspended_no_data;
    return !peer_is_lockstep_ && own.new_generation_due && !keeps_writes &&
           own.has_disk(state::disk::up_to_date) &&
           (own.disk->bits.weight() > 0 || all_.sizes.may_grow(target));
}

void handshake::send_volume(peer_volume& target) {
    target.sequence = 0;
    target.peer_sequence = 0;
    send_sync_settings(target);
    all_.sizes.send(target, target.own.size_sectors, 0);
    // Blocks that are marked because the device grows now are to be in our UUIDS.
    target.handshake_due = all_.sizes.may_grow(target) && !target.sizes;
    target.hears_first = peer_.is_numbered()
                             ? peer_.connecting.is_open() && !peer_.connecting.is_initiator()
                             : peer_.link.rules.peer_is_drbd_9;
    if (target.may_catch_up()) {
        store_before_generation(target);
    }
    if (!target.handshake_due) {
        send_generation(target);
    }
}

// Our UUIDS follow the peer's SIZES, which are read when the superblock is stored.
void handshake::store_before_generation(peer_volume& target) {
    target.handshake_due = true;
    read_on_when_stored(target);
}

void handshake::read_on_when_stored(peer_volume& target) {
    peer_.link.pause_data(target.number);
    target.own.disk->store_superblock(
        [this, number = target.number, serial = peer_.link.serial](bool) {
            if (peer_.link.serial == serial) {
                peer_.link.end_pause(number);
            }
        });
}

void handshake::send_added(peer_volume& target) {
    target.presence = peer_presence::silent;
    send_volume(target);
}

// Its STATE follows from ours, which is sent when the two are connected.
void handshake::peer_has(peer_volume& target) {
    const bool was_missing =
        target.presence == peer_presence::missing || target.presence == peer_presence::silent;
    target.presence = peer_presence::there;
    if (was_missing && target.handshake_sent &&
        target.state.connection == state::connection::wf_report_params) {
        target.sequence = 0;
        target.peer_sequence = 0;
        send_sync_settings(target);
        all_.sizes.send(target, target.own.size_sectors, 0);
        all_.states.send_uuids(target);
    }
}

// What was sent for it and is unanswered is as if the peer were lost; the connection goes on. When
// the peer adds it again it hears of ours as of one that it did not have yet.
void handshake::peer_removes(peer_volume& target) {
    all_.log(log_level::info, target, "the peer has removed its volume");
    target.presence = peer_presence::missing;
    target.handshake_due = target.hears_first = false;
    target.handshake_sent = true;
    all_.states.change(target, state::state_change{}.with(state::connection::wf_report_params),
                       state::change_kind::hard);
    all_.defer([this] { all_.states.peer_lacks_volumes(); });
    all_.states.forget_peer_of(target);
    all_.reads.peer_lost(target);
    peer_.transfers.give_up_peer_of(target.own);
    if (target.own.disk != nullptr && target.own.state.disk >= state::disk::inconsistent) {
        target.own.disk->store_bitmap([](bool) {});
    }
}

// A peer that has taken a STATE of ours has sent all that it has before: of what it has not
// mentioned till now it will speak when it is added there.
void handshake::note_missing(const state::volume_state& reported) {
    if (reported.connection < state::connection::connected) {
        return;
    }
    bool some_missing = false;
    peer_.each_volume([&some_missing](peer_volume& each) {
        if (each.presence == peer_presence::unknown) {
            each.presence = peer_presence::missing;
            some_missing = true;
        }
    });
    if (some_missing) {
        all_.defer([this] { all_.states.peer_lacks_volumes(); });
    }
}

void handshake::send_generation(peer_volume& target) {
    target.handshake_due = false;
    if (target.hears_first) {
        return;
    }
    if (peer_.is_numbered() && !target.own.has_disk()) {
        peer_.reports.send_presented(target);
    }
    all_.states.send_uuids(target);
    target.handshake_sent = true;
    all_.states.send_state(target);
    // The peer's UUIDS may be here already. If we refused them and closed before ours had left, the
    // peer would never learn of the split brain.
    if (!peer_.is_numbered() &&
        !peer_.any_volume([](const peer_volume& each) { return each.connected(); })) {
        peer_.link.send_before_reading();
    }
}

bool handshake::tells_of_unbroken_sync(const peer_volume& target) const {
    return (peer_rules_ & rule_unbroken_sync) != 0 && target.own.disk->sync_is_unbroken();
}

bool handshake::tells_of_staying(const peer_volume& target) const {
    return (peer_rules_ & rule_stayed_disk) != 0 && all_.continuity.has_all(target.own);
}

bool handshake::state_sent() const {
    return peer_.any_volume([](const peer_volume& each) {
        return each.handshake_sent && each.may_be_answered() &&
               each.state.connection == state::connection::wf_report_params;
    });
}

bool handshake::comparing() const {
    return state_sent() || peer_.any_volume([](const peer_volume& each) {
        return (each.handshake_due || each.hears_first) && each.may_be_answered() &&
               each.state.connection == state::connection::wf_report_params;
    });
}

// --- settings ---

void handshake::send_protocol(command code) {
    wire::connection_settings out;
    out.wire_protocol = static_cast<std::uint32_t>(peer_.net.protocol);
    out.after_sb_0pri = static_cast<std::uint32_t>(peer_.net.after_sb_0pri);
    out.after_sb_1pri = static_cast<std::uint32_t>(peer_.net.after_sb_1pri);
    out.after_sb_2pri = static_cast<std::uint32_t>(peer_.net.after_sb_2pri);
    out.flags = (discard_my_data_ && !all_.is_mixed() ? wire::protocol_flag::discard_my_data : 0) |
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
    if (why.empty() && !all_.mesh && discard_my_data_ &&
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
    all_.world.changed();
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
