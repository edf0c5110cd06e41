#include "kernel/replica/machinery/resync_order.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica {

namespace {

constexpr int error_cycle = 133;
// How soon a change in another resource is noticed.
constexpr instant poll_time = nanoseconds_per_second / 2;
constexpr std::uint64_t bits_without_turn = 64 << 8; // 64 MiB
constexpr std::uint64_t short_resync_bits = 4 << 18; // 4 GiB
constexpr instant stalled_after = 10 * nanoseconds_per_second;

bool is_busy(const volume& one) {
    return std::ranges::any_of(one.at, [](const peer_volume* each) {
        const state::peer_part& now = each->state;
        return is_running(now.connection) || now.sync_paused_after || now.sync_paused_peer ||
               now.sync_paused_user;
    });
}

const volume* find_minor(const machinery& all, std::int32_t minor) {
    const auto found = std::ranges::find_if(all.volumes, [&](const auto& entry) {
        return static_cast<std::int32_t>(entry.second->minor) == minor;
    });
    return found == all.volumes.end() ? nullptr : found->second.get();
}

} // namespace

resync_order::resync_order(machinery& all) : all_(all), poll_(all.clock, [this] { look(); }) {}

bool resync_order::may_sync(const volume& target) const {
    std::int32_t minor = target.options.resync_after;
    // check() let no cycle in; the count is for what a race of commands might do.
    for (std::size_t steps = 0; minor >= 0 && steps <= all_.volumes.size(); ++steps) {
        const volume* other = find_minor(all_, minor);
        if (other == nullptr) {
            return !all_.world.minor_is_busy(static_cast<std::uint32_t>(minor));
        }
        if (other->state.disk == disk::diskless) {
            return true;
        }
        if (is_busy(*other)) {
            return false;
        }
        minor = other->options.resync_after;
    }
    return true;
}

// A resync that a rate or a long link limits would leave the disk idle in its turn. A Primary's
// own disk is urgent.
bool resync_order::needs_turn(const peer_volume& there) const {
    if (!is_sync_target(there.state.connection) || there.own.disk == nullptr) {
        return false;
    }
    const options::disk_options& given = all_.plane->syncs.options_for(there);
    return !there.state.sync_paused_user && !there.state.sync_paused_peer &&
           there.bits().weight() > bits_without_turn && !limits_rate(given) &&
           given.c_plan_ahead_ds != 0 && there.peer.net.protocol != options::protocol::a &&
           there.own.state.role != role::primary;
}

bool resync_order::has_turn(const volume& target) {
    const auto found = std::ranges::find_if(
        target.at, [this](const peer_volume* each) { return needs_turn(*each); });
    if (found == target.at.end() || !may_sync(target)) {
        end_turn(target);
        return true;
    }
    turn& own = turns_[target.number];
    const std::uint64_t left = (*found)->bits().weight();
    if (std::exchange(own.bits_left, left) != left || !own.is_granted) {
        own.progressed_at = all_.now();
    }
    if (all_.now() >= own.progressed_at + stalled_after) {
        all_.world.end_resync_turn(target.number);
        return true;
    }
    own.is_granted =
        all_.world.take_resync_turn(target.number, (*found)->run.total_bits > short_resync_bits);
    return own.is_granted;
}

void resync_order::end_turn(const volume& target) {
    if (turns_.erase(target.number) != 0) {
        all_.world.end_resync_turn(target.number);
    }
}

bool resync_order::depends_on_others() const {
    return !turns_.empty() || any_volume(all_, [this](const volume& one) {
        return one.disk != nullptr && one.options.resync_after >= 0 &&
               find_minor(all_, one.options.resync_after) == nullptr;
    });
}

void resync_order::show(volume& target) {
    const bool busy = is_busy(target);
    if (busy != target.shown_busy) {
        target.shown_busy = busy;
        all_.world.show_minor_busy(target.minor, busy);
    }
}

void resync_order::look() {
    // Holding one back may let none of the others go, but hold back those that depend on it.
    bool moved = true;
    for (std::size_t rounds = 0; moved && rounds <= all_.volumes.size(); ++rounds) {
        moved = false;
        for (auto& [number, each] : all_.volumes) {
            const bool waits_for_turn = !has_turn(*each);
            if (each->state.disk == disk::diskless &&
                std::ranges::none_of(each->at, [](const peer_volume* there) {
                    return there->state.sync_paused_after;
                })) {
                continue;
            }
            const bool waits_for_minor = !may_sync(*each);
            for (peer_volume* there : each->at) {
                const bool wait = waits_for_minor || (waits_for_turn && needs_turn(*there));
                if (wait != there->state.sync_paused_after) {
                    force_state(*there, state_change{}.with_paused_after(wait));
                    moved = true;
                }
            }
        }
    }
    for (auto& [number, each] : all_.volumes) {
        show(*each);
    }
    if (!depends_on_others()) {
        poll_.cancel();
    } else if (!poll_.armed()) {
        poll_.arm(all_.now() + poll_time);
    }
}

result<> resync_order::check(const volume& target, std::int32_t minor) const {
    for (std::size_t steps = 0; minor >= 0 && steps <= all_.volumes.size(); ++steps) {
        if (minor == static_cast<std::int32_t>(target.minor)) {
            return fail(fmt::format("minor {} would wait for itself", target.minor), {},
                        "Follow the resync-after options of the devices: one of them must be -1.",
                        error_cycle);
        }
        const volume* other = find_minor(all_, minor);
        minor = other == nullptr ? -1 : other->options.resync_after;
    }
    return {};
}

void resync_order::forget(volume& target) {
    end_turn(target);
    if (target.shown_busy) {
        target.shown_busy = false;
        all_.world.show_minor_busy(target.minor, false);
    }
}

} // namespace lockstep::replica
