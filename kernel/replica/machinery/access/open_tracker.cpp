#include "kernel/replica/machinery/access/open_tracker.hpp"

#include <algorithm>
#include <fmt/format.h>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

namespace {

// Each probe costs a process, so the pause grows while a device stays open.
constexpr instant probe_pause_min = milliseconds(10);
constexpr instant probe_pause_after_io = milliseconds(250);
constexpr instant probe_pause_max = seconds(1);
constexpr instant check_time_max = seconds(2);
constexpr std::uint64_t page_bytes_max = 65536;

} // namespace

open_tracker::open_tracker(resource_context& context)
    : context_(context), alarm_(context.clock, [] {}) {}

void open_tracker::note_open(volume& target) {
    device_use& use = target.use;
    if (!std::exchange(use.may_be_open, true)) {
        use.pause = probe_pause_min;
        use.next_probe = context_.now() + use.pause;
        use.traffic_seen = use.is_probing ? use.traffic_seen : use.traffic;
    }
}

void open_tracker::note_closed(volume& target) {
    device_use& use = target.use;
    use.may_be_open = use.is_revoked = use.wants_probe = use.had_writer = false;
    use.wants_search = false;
    use.only_readers_until = 0;
    use.version.reset();
    if (std::exchange(use.is_stale, false)) {
        context_.world.changed();
    }
}

void open_tracker::make_stale(volume& target, std::string_view why) {
    device_use& use = target.use;
    if (std::exchange(use.is_stale, true)) {
        return;
    }
    use.may_be_open = false;
    note_open(target);
    context_.log(log_level::warning, target,
                 fmt::format("I/O fails until all users have closed the device: {}", why));
    context_.world.drop_cache(target.number);
    context_.world.changed();
}

void open_tracker::watch_cache(volume& target, bool allows_writer) {
    device_use& use = target.use;
    const secondary_view view = context_.plane->reads.view(target);
    // allow-two-primaries may be switched off just before the source of a migration is demoted.
    if (allows_writer || (use.had_writer && (view.has_writer || !view.is_readable))) {
        use.had_writer = view.has_writer || (use.had_writer && !view.is_readable);
        use.version.reset();
    } else if (view.has_writer) {
        make_stale(target, "another node is Primary");
    } else if (!view.is_readable) {
        make_stale(target, "this Secondary has lost its quorum or its access to current data");
    } else if (!view.is_local && use.version.value_or(view.version) != view.version) {
        make_stale(target, "another node may have written");
    } else {
        use.had_writer = false;
        use.version = view.version;
    }
}

bool open_tracker::any_in_use() const {
    return std::ranges::any_of(context_.volumes,
                               [](const auto& each) { return each.second->use.is_in_use(); });
}

void open_tracker::check() {
    if (!is_checking()) {
        check_ends_at_ = context_.now() + check_time_max;
    }
    for (auto& [number, each] : context_.volumes) {
        each->use.wants_probe = each->use.may_be_open;
    }
}

void open_tracker::search_writers() {
    for (auto& [number, each] : context_.volumes) {
        each->use.wants_search = each->use.is_in_use();
    }
}

// The result lasts as long as the read of the peer that has asked may wait.
void open_tracker::search_ended(volume& target, bool has_writer) {
    device_use& use = target.use;
    use.is_searching = false;
    if (has_writer || !use.may_be_open) {
        use.only_readers_until = 0;
        return;
    }
    if (context_.now() >= use.only_readers_until) {
        use.pause = probe_pause_min; // a peer waits for the last close
        use.next_probe = context_.now() + use.pause;
    }
    use.only_readers_until =
        context_.now() + deciseconds(context_.resource_options.auto_promote_timeout_ds);
}

bool open_tracker::has_only_readers() {
    instant end = never;
    for (const auto& [number, each] : context_.volumes) {
        end = each->use.is_in_use() ? std::min(end, each->use.only_readers_until) : end;
    }
    if (context_.now() < end && end != never) {
        alarm_.arm_earlier(end);
    }
    return context_.now() < end;
}

bool open_tracker::is_checking() {
    if (check_ends_at_ != 0 && context_.now() < check_ends_at_ &&
        std::ranges::any_of(context_.volumes, [](const auto& each) {
            const device_use& use = each.second->use;
            return use.wants_probe || use.is_probing || use.wants_search || use.is_searching;
        })) {
        alarm_.arm_earlier(check_ends_at_);
        return true;
    }
    check_ends_at_ = 0;
    return false;
}

void open_tracker::start_probes(bool polls) {
    for (auto& [number, each] : context_.volumes) {
        device_use& use = each->use;
        if (use.may_be_open && !use.is_probing && (polls || use.wants_probe || use.is_stale)) {
            start_probe_if_due(*each);
        }
        // A device that the probe finds closed needs no search.
        if (!use.is_probing && !use.is_searching && std::exchange(use.wants_search, false)) {
            use.is_searching = true;
            context_.world.search_writer(number);
        }
    }
}

void open_tracker::start_probe_if_due(volume& target) {
    device_use& use = target.use;
    if (use.wants_probe || context_.now() >= use.next_probe) {
        const bool was_idle = std::exchange(use.traffic_seen, use.traffic) == use.traffic;
        if ((std::exchange(use.wants_probe, false) || was_idle) && use.pending == 0) {
            use.is_probing = true;
            // A page that users rarely read: not at either end of the device.
            use.probe_offset = target.size_sectors * 317 / page_bytes_max * page_bytes_max;
            context_.world.probe_device(target.number, use.probe_offset);
            return;
        }
        use.pause = use.is_stale ? probe_pause_min : std::min(use.pause, probe_pause_after_io);
        use.next_probe = context_.now() + use.pause;
    }
    alarm_.arm_earlier(use.next_probe);
}

void open_tracker::probe_ended(volume& target, bool is_closed, std::uint64_t bytes_read) {
    device_use& use = target.use;
    // Any other request comes from a user who has opened the device since.
    if (std::exchange(use.is_probing, false) && is_closed &&
        use.traffic == use.traffic_seen + bytes_read) {
        note_closed(target);
        return;
    }
    use.traffic_seen += bytes_read;
    use.pause =
        std::min(use.pause + use.pause / 4, use.is_stale ? probe_pause_after_io : probe_pause_max);
    use.next_probe = context_.now() + use.pause;
}

bool open_tracker::may_be_probe(const volume& target, const io_request& request) {
    return target.use.is_probing && request.op == io_request::operation::read &&
           request.offset - target.use.probe_offset < 4096 && request.size <= page_bytes_max;
}

} // namespace lockstep::replica
