#include "kernel/replica/pair/state_changes.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/compile.h>
#include <fmt/format.h>

#include "kernel/replica/pair/change_notes.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/plane.hpp"
#include "kernel/replica/state_log.hpp"
#include "kernel/state/attach_state.hpp"

namespace lockstep::replica {

using state::connection;
using state::disk;
using state::role;
using state::verdict;

// What a Negotiating disk becomes if the peer is lost, so without what the peer vouches for. Empty:
// a Primary can't use it.
std::optional<state::transition_context::negotiated_disks>
state_changes::without_peer(const volume& target) {
    if (target.disk == nullptr || target.state.disk != disk::negotiating) {
        return std::nullopt;
    }
    const std::uint64_t own = target.disk->super.uuids.current;
    state::volume_state alone = target.at_peer.whole_state();
    alone.peer_disk = disk::unknown;
    if (target.state.role == role::primary &&
        (target.pair->peer_is_ahead ||
         !state::may_attach_generation(alone, target.pair->effective_generation, own))) {
        return std::nullopt;
    }
    const disk worth =
        state::worth_alone(target.pair->negotiated_disk, target.pair->effective_generation, own);
    alone.peer_disk = target.at_peer.pair->negotiated_peer_disk;
    const bool may_have_caught_up =
        state::peer_may_catch_up(alone, target.disk->generation(), target.options.fencing);
    return state::transition_context::negotiated_disks{
        target.pair->peer_is_ahead ? std::min(worth, disk::outdated) : worth,
        may_have_caught_up ? disk::unknown : alone.peer_disk};
}

state::transition_context state_changes::context(const volume* about) const {
    state::transition_context facts;
    facts.net_configured = all_.peer.has_net;
    facts.allow_two_primaries = all_.peer.net.allow_two_primaries;
    facts.verify_algorithm_set = !all_.peer.net.verify_alg.empty();
    facts.protocol_version = all_.peer.link.rules.version >= wire::version_min
                                 ? all_.peer.link.rules.version
                                 : wire::version_max;
    facts.suspend_without_data =
        all_.resource_options.on_no_data_accessible == options::on_no_data::suspend_io;
    facts.handshake_state_sent = all_.pair->handshake.state_sent();
    if (about != nullptr) {
        facts.fencing = about->disk != nullptr && about->state.disk > disk::diskless
                            ? about->options.fencing
                            : options::fencing::dont_care;
        facts.fence_disks = about->options.fencing == options::fencing::resource_and_stonith;
        facts.device_in_use = all_.access.in_use(*about);
        facts.negotiating = without_peer(*about);
        facts.negotiates_when_connected =
            about->at_peer.pair->handshake_sent && !about->at_peer.lacks_it();
        facts.peer_lacks_volume = about->at_peer.presence == peer_presence::missing;
        facts.primary_may_refuse = about->at_peer.pair->primary_may_refuse;
        facts.own_behind = about->at_peer.pair->own_behind;
        facts.peer_behind = about->at_peer.pair->is_behind;
        facts.was_only_consistent = about->pair->was_only_consistent;
        facts.peer_may_have_caught_up =
            about->at_peer.pair->handshake_sent && may_catch_up(about->at_peer);
        facts.target_has_all = is_sync_source(about->at_peer.state.connection) &&
                               about->disk != nullptr && about->disk->bits.weight() == 0;
    }
    for (const auto& [number, other] : all_.volumes) {
        if (other.get() != about && other->at_peer.state.peer_role == role::primary) {
            facts.other_volume_peer_primary = true;
        }
    }
    return facts;
}

verdict state_changes::try_change(const volume& target, const state::state_change& wanted,
                                  state::change_kind kind) const {
    return state::change(target.at_peer.whole_state(), wanted, kind, context(&target)).code;
}

// Who is promoted without its peer declares all disks UpToDate that are Consistent. While it waited
// for that, one may have been exchanged for an empty one, or outdated.
static bool declares_old_data_good(const volume& target, const state::state_change& wanted) {
    const disk now = target.state.disk;
    return (now == disk::negotiating || now == disk::inconsistent || now == disk::outdated) &&
           state::apply(target.at_peer.whole_state(), wanted).disk == disk::up_to_date;
}

verdict state_changes::try_change_all(const state::state_change& wanted,
                                      state::change_kind kind) const {
    verdict result = state::change(all_.common_state(), wanted, kind, context(nullptr)).code;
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
            return verdict::no_up_to_date_disk;
        }
        if (one != verdict::nothing_to_do) {
            result = one;
        }
    }
    return result;
}

// A handler or a store that the pair began may end after it has become a mesh.
static bool is_retired(const machinery& all) {
    return all.plane != &pair::plane();
}

verdict state_changes::change(volume& target, const state::state_change& wanted,
                              state::change_kind kind) {
    if (is_retired(all_)) {
        return all_.plane->states.change(target, wanted, kind);
    }
    const auto changed =
        state::change(target.at_peer.whole_state(), wanted, kind, context(&target));
    if (changed.accepted() && changed.code != verdict::nothing_to_do) {
        apply(target, changed);
    }
    return changed.code;
}

verdict state_changes::change(peer_volume& target, const state::state_change& wanted,
                              state::change_kind kind) {
    if (is_retired(all_)) {
        return all_.plane->states.change(target, wanted, kind);
    }
    return change(target.own, wanted, kind);
}

verdict state_changes::change_all(const state::state_change& wanted, state::change_kind kind) {
    if (is_retired(all_)) {
        return all_.plane->states.change_all(all_, wanted, kind);
    }
    if (kind != state::change_kind::hard) {
        const verdict refused = try_change_all(wanted, kind);
        if (refused < verdict::success) {
            return refused;
        }
    }
    if (all_.volumes.empty()) {
        const auto changed = state::change(all_.common_state(), wanted, kind, context(nullptr));
        if (changed.accepted() && changed.code != verdict::nothing_to_do) {
            all_.common = changed.state.own();
            all_.peer.common = changed.state.towards_peer();
            all_.world.changed();
        }
        return changed.code;
    }
    // All are judged by what was before any of them changed.
    verdict result = verdict::nothing_to_do;
    std::vector<moved> together;
    for (auto& [number, each] : all_.volumes) {
        const auto changed =
            state::change(each->at_peer.whole_state(), wanted, kind, context(each.get()));
        const bool moves = changed.accepted() && changed.code != verdict::nothing_to_do;
        together.push_back({each.get(), each->at_peer.whole_state(),
                            moves ? changed.state : each->at_peer.whole_state()});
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
    all_.peer.common.peer_role = shared.peer_role;
}

void state_changes::apply(volume& target, const state::change_result& changed) {
    std::vector<moved> together;
    together.push_back({&target, target.at_peer.whole_state(), changed.state});
    for (auto& [number, other] : all_.volumes) {
        if (other.get() != &target) {
            together.push_back(
                {other.get(), other->at_peer.whole_state(), other->at_peer.whole_state()});
        }
    }
    apply(together);
}

void state_changes::apply(std::vector<moved>& together) {
    const role role_before = all_.common.role;
    share(together);
    // The first is the one that was asked for; below Connected all have the same.
    const connection now = together.front().after.connection;
    all_.peer.common.connection = now < connection::connected ? now : connection::wf_report_params;
    for (const moved& each : together) {
        each.target->state = each.after.own();
        each.target->at_peer.state = each.after.towards_peer();
    }
    if (role_before != all_.common.role) {
        all_.world.role_changed(all_.common.role);
    }
    all_.pair->continuity.look();
    for (const moved& each : together) {
        if (each.before == each.after) {
            continue;
        }
        log_change(each.target->at_peer, each.before, each.after);
        at_change(*each.target, each.before, each.after);
        const volume_number number = each.target->number;
        all_.defer([this, number, before = each.before, after = each.after] {
            if (volume* found = all_.find(number)) {
                after_change(*found, before, after);
            }
        });
    }
    all_.world.changed();
}

void state_changes::at_change(volume& target, const state::volume_state& before,
                              const state::volume_state& after) {
    if (sends_data(before) != sends_data(after) ||
        sends_out_of_sync(before) != sends_out_of_sync(after)) {
        all_.peer.transfers.close_current();
        all_.pair->acks.lose_count();
    }
    note_change(target, before, after);
    all_.pair->generations.at_change(target, before, after);
    target.at_peer.probe.at_change(before, after);
    all_.pair->resyncs.at_change(target.at_peer, before, after);
    all_.peer.verify.at_change(target.at_peer, before, after);
    if (all_.peer.is_numbered()) {
        all_.pair->reports.at_change(target.at_peer, before, after);
    }
}

void state_changes::ask_for_comparison(peer_volume& target) {
    target.pair->owes_comparison = true;
    all_.pair->sizes.send(target, 0, 0);
    send_uuids(target);
    send_state(target);
}

// A disk that is being attached is none yet: the in-kernel DRBD answers with its UUIDS when a disk
// appears, and not once more when it can be compared.
void state_changes::send_state(peer_volume& target) {
    // Without our UUIDS the peer would connect and compare nothing.
    const bool follows_uuids = target.pair->handshake_due || target.pair->hears_first;
    if (target.peer.link.up && !target.peer.handshake.before_parameters() && !follows_uuids) {
        state::volume_state told = target.whole_state();
        if (told.disk == disk::attaching || target.pair->numbered.disk_is_untold) {
            told.disk = disk::diskless;
        }
        target.pair->last_sent_peer_disk = told.peer_disk;
        target.peer.link.send(channel::data, target.number, wire::command::state,
                              wire::state_word{target.peer.is_numbered()
                                                   ? state::pack_numbered(told)
                                                   : state::pack(told)});
    }
}

void state_changes::send_uuids(peer_volume& target, std::uint64_t extra_flags) {
    if (!target.peer.link.up || target.peer.handshake.before_parameters() ||
        target.own.disk == nullptr || target.own.state.disk < disk::negotiating) {
        return;
    }
    all_.checkpoints.introduce(target);
    const auto generation = target.own.disk->generation();
    wire::uuids out;
    out.current = generation.current;
    out.bitmap = generation.bitmap;
    out.history1 = generation.history[0];
    out.history2 = generation.history[1];
    target.pair->last_sent_bits = target.own.disk->bits.weight();
    out.bits_set = target.pair->last_sent_bits;
    out.flags = extra_flags;
    if (target.peer.handshake.discard_my_data()) {
        out.flags |= wire::uuid_flag::discard_my_data;
    }
    if (target.own.crashed_primary) {
        out.flags |= wire::uuid_flag::crashed_primary;
    }
    if (has_no_own_changes(target) && target.peer.handshake.peer_is_lockstep()) {
        out.flags |= wire::uuid_flag::idle;
    }
    target.pair->last_sent_unbroken =
        target.peer.all.pair->handshake.tells_of_unbroken_sync(target);
    if (target.pair->last_sent_unbroken) {
        out.flags |= wire::uuid_flag::unbroken_sync;
    }
    if (target.peer.link.rules.checks_integrity &&
        target.own.disk->super.has(format::md_flag::has_differences)) {
        out.flags |= wire::uuid_flag::has_differences;
    }
    target.pair->last_sent_stayed = target.peer.all.pair->handshake.tells_of_staying(target);
    if (target.pair->last_sent_stayed) {
        out.flags |= wire::uuid_flag::stayed;
    }
    if (target.own.state.disk == disk::negotiating
            ? target.own.pair->negotiated_disk == disk::inconsistent
            : target.own.state.disk == disk::inconsistent) {
        out.flags |= wire::uuid_flag::inconsistent;
    }
    if (target.peer.is_numbered()) {
        target.peer.all.pair->reports.send_uuids(target, out);
    } else {
        target.peer.link.send(channel::data, target.number, wire::command::uuids, out);
    }
}

} // namespace lockstep::replica
