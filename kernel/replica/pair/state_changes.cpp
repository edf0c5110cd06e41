#include "kernel/replica/pair/state_changes.hpp"

#include <algorithm>

#include <fmt/compile.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/machinery/state_log.hpp"
#include "kernel/replica/pair/change_notes.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/invariants.hpp"
#include "kernel/state/attach_state.hpp"

namespace lockstep::replica {

// What a Negotiating disk becomes if the peer is lost, so without what the peer vouches for. Empty:
// a Primary can't use it.
std::optional<state::transition_context::negotiated_disks>
state_changes::without_peer(const volume& target) {
    if (target.disk == nullptr || target.state.disk != disk::negotiating) {
        return std::nullopt;
    }
    const std::uint64_t own = target.disk->super.uuids.current;
    state::volume_state alone = at_peer(target).whole_state();
    alone.peer_disk = disk::unknown;
    if (target.state.role == role::primary &&
        (notes(target).peer_is_ahead ||
         !state::may_attach_generation(alone, notes(target).effective_generation, own))) {
        return std::nullopt;
    }
    const disk worth =
        state::worth_alone(notes(target).negotiated_disk, notes(target).effective_generation, own);
    alone.peer_disk = notes(at_peer(target)).negotiated_peer_disk;
    const bool may_have_caught_up =
        state::peer_may_catch_up(alone, target.disk->generation(), target.options.fencing);
    // A source without a disk concludes that its target is Outdated. The target may never have
    // stored that, so it must be fenced like an unknown peer.
    const bool was_concluded = notes(at_peer(target)).is_behind &&
                               alone.peer_disk == disk::outdated &&
                               !target.disk->super.has(format::md_flag::peer_out_dated);
    return state::transition_context::negotiated_disks{
        notes(target).peer_is_ahead ? std::min(worth, disk::outdated) : worth,
        may_have_caught_up || was_concluded ? disk::unknown : alone.peer_disk};
}

state::transition_context state_changes::context(const volume* about) const {
    state::transition_context facts;
    facts.net_configured = peer_of(all_).has_net;
    facts.allow_two_primaries = peer_of(all_).net.allow_two_primaries;
    facts.verify_algorithm_set = !peer_of(all_).net.verify_alg.empty();
    facts.protocol_version = peer_of(all_).link.rules.version >= wire::version_min
                                 ? peer_of(all_).link.rules.version
                                 : wire::version_max;
    facts.suspend_without_data =
        all_.resource_options.on_no_data_accessible == options::on_no_data::suspend_io;
    facts.handshake_state_sent = pair_of(all_).handshake.state_sent();
    if (about != nullptr) {
        facts.fencing = about->disk != nullptr && about->state.disk > disk::diskless
                            ? about->options.fencing
                            : options::fencing::dont_care;
        facts.fence_disks = about->options.fencing == options::fencing::resource_and_stonith;
        facts.device_in_use = all_.access.in_use(*about);
        facts.negotiating = without_peer(*about);
        facts.negotiates_when_connected =
            notes(at_peer(*about)).handshake_sent && !at_peer(*about).lacks_it();
        facts.peer_lacks_volume = at_peer(*about).presence == peer_presence::missing;
        facts.primary_may_refuse = notes(at_peer(*about)).primary_may_refuse;
        facts.own_behind = notes(at_peer(*about)).own_behind;
        facts.peer_behind = notes(at_peer(*about)).is_behind;
        facts.was_only_consistent = notes(*about).was_only_consistent;
        facts.peer_may_have_caught_up =
            notes(at_peer(*about)).handshake_sent && may_catch_up(at_peer(*about));
        facts.target_has_all = is_sync_source(at_peer(*about).state.connection) &&
                               about->disk != nullptr && about->disk->bits.weight() == 0;
    }
    for (const auto& [number, other] : all_.volumes) {
        if (other.get() != about && at_peer(*other).state.peer_role == role::primary) {
            facts.other_volume_peer_primary = true;
        }
    }
    return facts;
}

verdict state_changes::try_change(const volume& target, const state_change& wanted,
                                  state::change_kind kind) const {
    return state::change(at_peer(target).whole_state(), wanted, kind, context(&target)).code;
}

// Who is promoted without its peer declares all disks UpToDate that are Consistent. While it waited
// for that, one may have been exchanged for an empty one, or outdated.
static bool declares_old_data_good(const volume& target, const state_change& wanted) {
    const disk now = target.state.disk;
    return (now == disk::negotiating || now == disk::inconsistent || now == disk::outdated) &&
           state::apply(at_peer(target).whole_state(), wanted).disk == disk::up_to_date;
}

verdict state_changes::try_change_all(const state_change& wanted, state::change_kind kind) const {
    verdict result =
        state::change(pair_of(all_).common_state(), wanted, kind, context(nullptr)).code;
    if (all_.volumes.empty()) {
        return result;
    }
    result = verdict::nothing_to_do;
    for (const auto& [number, each] : all_.volumes) {
        const verdict one = try_change(*each, wanted, kind);
        if (one < verdict::success) {
            return one;
        }
        if (declares_old_data_good(*each, wanted)) {
            marker("promotion-meets-old-disk");
            return verdict::no_up_to_date_disk;
        }
        if (one != verdict::nothing_to_do) {
            result = one;
        }
    }
    return result;
}

verdict state_changes::change(volume& target, const state_change& wanted, state::change_kind kind) {
    const auto changed =
        state::change(at_peer(target).whole_state(), wanted, kind, context(&target));
    if (changed.accepted() && changed.code != verdict::nothing_to_do) {
        std::vector<moved> together{{&target, at_peer(target).whole_state(), changed.state}};
        for (auto& [number, other] : all_.volumes) {
            if (const state::volume_state now = at_peer(*other).whole_state();
                other.get() != &target) {
                together.push_back({other.get(), now, now});
            }
        }
        apply(together);
    }
    return changed.code;
}

verdict state_changes::change_all(const state_change& wanted, state::change_kind kind) {
    if (kind != state::change_kind::hard) {
        const verdict refused = try_change_all(wanted, kind);
        if (refused < verdict::success) {
            return refused;
        }
    }
    if (all_.volumes.empty()) {
        const auto changed =
            state::change(pair_of(all_).common_state(), wanted, kind, context(nullptr));
        if (changed.accepted() && changed.code != verdict::nothing_to_do) {
            all_.common = changed.state.own();
            peer_of(all_).common = changed.state.towards_peer();
            all_.world.changed();
        }
        return changed.code;
    }
    // All are judged by what was before any of them changed.
    verdict result = verdict::nothing_to_do;
    std::vector<moved> together;
    for (auto& [number, each] : all_.volumes) {
        const auto changed =
            state::change(at_peer(*each).whole_state(), wanted, kind, context(each.get()));
        const bool moves = changed.accepted() && changed.code != verdict::nothing_to_do;
        together.push_back({each.get(), at_peer(*each).whole_state(),
                            moves ? changed.state : at_peer(*each).whole_state()});
        if (changed.code != verdict::nothing_to_do) {
            result = changed.code;
        }
    }
    if (result != verdict::nothing_to_do) {
        apply(together);
    }
    return result;
}

// What one volume changes of what all share, all have.
void state_changes::share(std::vector<moved>& together) {
    state::volume_state shared = together.front().before;
    // A volume that the peer does not have yet knows no role of the peer; the others do.
    const bool some_connected = std::ranges::any_of(
        together, [](const moved& each) { return each.after.connection >= connection::connected; });
    for (const moved& each : together) {
        const auto take = [&each](auto field, state::volume_state& into) {
            if (each.before.*field != each.after.*field) {
                into.*field = each.after.*field;
            }
        };
        take(&state::volume_state::role, shared);
        if (!some_connected || each.after.connection >= connection::connected) {
            take(&state::volume_state::peer_role, shared);
        }
        take(&state::volume_state::suspended_user, shared);
        take(&state::volume_state::suspended_no_data, shared);
        take(&state::volume_state::suspended_fencing, shared);
    }
    const auto copy_own = [&shared](state::own_part& to) {
        to.role = shared.role;
        to.suspended_user = shared.suspended_user;
        to.suspended_no_data = shared.suspended_no_data;
        to.suspended_fencing = shared.suspended_fencing;
    };
    for (moved& each : together) {
        copy_own(each.after);
        each.after.peer_role = shared.peer_role;
    }
    copy_own(all_.common);
    peer_of(all_).common.peer_role = shared.peer_role;
}

void state_changes::apply(std::vector<moved>& together) {
    const role role_before = all_.common.role;
    share(together);
    // The first is the one that was asked for; below Connected all have the same.
    const connection now = together.front().after.connection;
    peer_of(all_).common.connection =
        now < connection::connected ? now : connection::wf_report_params;
    for (const moved& each : together) {
        each.target->state = each.after.own();
        at_peer(*each.target).state = each.after.towards_peer();
    }
    if (role_before != all_.common.role) {
        all_.world.role_changed(all_.common.role);
    }
    pair_of(all_).continuity.look();
    for (const moved& each : together) {
        if (each.before == each.after) {
            continue;
        }
        log_change(at_peer(*each.target), each.before, each.after);
        at_change(*each.target, each.before, each.after);
        all_.defer(each.target->while_present(
            [this, each](volume& found) { after_change(found, each.before, each.after); }));
    }
    all_.defer([this] {
        if (const char* const broken = pair::broken_local_invariant(all_)) {
            check_failed(broken, __FILE__, __LINE__);
        }
    });
    all_.world.changed();
}

void state_changes::at_change(volume& target, const state::volume_state& before,
                              const state::volume_state& after) {
    if (sends_data(before) != sends_data(after) ||
        sends_out_of_sync(before) != sends_out_of_sync(after)) {
        peer_of(all_).transfers.close_current();
        pair_of(all_).acks.lose_count();
    }
    note_change(target, before, after);
    pair_of(all_).generations.at_change(target, before, after);
    notes(at_peer(target)).probe.at_change(before, after);
    pair_of(all_).resyncs.at_change(at_peer(target), before, after);
    peer_of(all_).verify.at_change(at_peer(target), before, after);
    if (peer_of(all_).is_numbered()) {
        pair_of(all_).reports.at_change(at_peer(target), before, after);
    }
}

void state_changes::ask_for_comparison(peer_volume& target) {
    notes(target).owes_comparison = true;
    pair_of(all_).sizes.send(target, 0, 0);
    send_uuids(target);
    send_state(target);
}

// A disk that is being attached is none yet: the in-kernel DRBD answers with its UUIDS when a disk
// appears, and not once more when it can be compared.
void state_changes::send_state(peer_volume& target) {
    // Without our UUIDS the peer would connect and compare nothing.
    const bool follows_uuids = notes(target).handshake_due || notes(target).hears_first;
    if (target.peer.link.up && !target.peer.handshake.before_parameters() && !follows_uuids) {
        state::volume_state told = target.whole_state();
        if (told.disk == disk::attaching || notes(target).numbered.disk_is_untold) {
            told.disk = disk::diskless;
        }
        notes(target).last_sent_peer_disk = told.peer_disk;
        target.peer.link.send(channel::data, target.number, wire::command::state,
                              wire::state_word{target.peer.is_numbered()
                                                   ? state::pack_numbered(told)
                                                   : state::pack(told)});
    }
}

void state_changes::send_uuids(peer_volume& target, std::uint64_t extra_flags) {
    if (!target.peer.link.up || target.peer.handshake.before_parameters() ||
        !target.own.has_disk(disk::negotiating)) {
        return;
    }
    all_.checkpoints.introduce(target);
    const local_disk& own = *target.own.disk;
    const handshake& shake = target.peer.handshake;
    pair::peer_volume_facts& sent = notes(target);
    sent.last_sent_bits = own.bits.weight();
    sent.last_sent_unbroken = pair_of(all_).handshake.tells_of_unbroken_sync(target);
    sent.last_sent_stayed = pair_of(all_).handshake.tells_of_staying(target);
    namespace flag = wire::uuid_flag;
    const bool has_differences =
        target.peer.link.rules.checks_integrity && own.super.has(format::md_flag::has_differences);
    wire::uuids out =
        with_generation(own.generation(), {.bits_set = sent.last_sent_bits, .flags = extra_flags});
    out.flags |= shake.discard_my_data() ? flag::discard_my_data : 0;
    out.flags |= target.own.crashed_primary ? flag::crashed_primary : 0;
    out.flags |= has_no_own_changes(target) && shake.peer_is_lockstep() ? flag::idle : 0;
    out.flags |= sent.last_sent_unbroken ? flag::unbroken_sync : 0;
    out.flags |= has_differences ? flag::has_differences : 0;
    out.flags |= sent.last_sent_stayed ? flag::stayed : 0;
    out.flags |= own_disk_state(target.own) == disk::inconsistent ? flag::inconsistent : 0;
    if (target.peer.is_numbered()) {
        pair_of(target.peer.all).reports.send_uuids(target, out);
    } else {
        target.peer.link.send(channel::data, target.number, wire::command::uuids, out);
    }
}

namespace {

struct pair_states final : state_rules {
    verdict change(volume& target, const state_change& wanted,
                   state::change_kind kind) const override {
        return pair_of(*target.owner).states.change(target, wanted, kind);
    }

    verdict change(peer_volume& there, const state_change& wanted,
                   state::change_kind kind) const override {
        return change(there.own, wanted, kind);
    }

    verdict change(resource_context& all, const state_change& wanted,
                   state::change_kind kind) const override {
        return pair_of(all).states.change_all(wanted, kind);
    }
};

} // namespace

const state_rules& pair::rules_for_states = pair_states{};

} // namespace lockstep::replica
