#include "kernel/engine_snapshots.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/control/binding/commands.hpp"
#include "kernel/format/undo_file.hpp"

namespace lockstep::engine {

// Each one adds a copy to the first write of a block.
constexpr std::ptrdiff_t snapshots_max = 4;

snapshots::snapshots(host::event_loop& loop, host::volume_disks& disks, host::claims& claims,
                     host::log_queue& log)
    : loop_(loop), disks_(disks), claims_(claims), log_(log) {
    claims_.remove_abandoned("undo-");
    claims_.remove_abandoned("snapshot-");
}

result<> snapshots::check(const control::request& what, const control::snapshot& now) const {
    if (now.volumes.empty() || open_.contains(what.snapshot_id)) {
        return fail(now.volumes.empty() ? "the resource has no volume" : "this snapshot exists");
    }
    for (const control::volume_snapshot& each : now.volumes) {
        if (each.state.disk != state::disk::up_to_date) {
            return fail(fmt::format("volume {} is {} on this node", each.volume,
                                    state::name(each.state.disk)),
                        {}, "use a node whose disks are UpToDate");
        }
    }
    if (std::ranges::count_if(
            open_, [](const auto& each) { return each.second.failure.empty(); }) >= snapshots_max) {
        return fail(
            fmt::format("this node has {} snapshots of the resource already", snapshots_max), {},
            "unmount one; losetup lists those with a file system");
    }
    return {};
}

void snapshots::take(const control::request& what, const control::snapshot& now, on_reply done) {
    if (const auto allowed = check(what, now); !allowed) {
        done(control::to_reply(allowed.error()));
        return;
    }
    const std::uint64_t id = what.snapshot_id;
    open_snapshot& made = open_[id] = {{}, now.volumes.size(), std::move(done)};
    const auto ready = [this, id] {
        if (open_snapshot& it = open_.at(id); --it.unready == 0 && it.failure.empty()) {
            std::exchange(it.taken, {})({});
        }
    };
    for (const control::volume_snapshot& each : now.volumes) {
        made.volumes.push_back(static_cast<replica::volume_number>(each.volume));
        disks_.start_snapshot(made.volumes.back(),
                              {id + each.volume, each.size_sectors, what.room_mib, ready,
                               [this, id](const std::string& why) { failed(id, why); }});
    }
    log_.put(host::log_severity::info, fmt::format("Snapshot {:016x} begins", id));
    loop_.set_timer(sweep_, loop_.now());
}

// A gate calls this, so the gates are removed later.
void snapshots::failed(std::uint64_t id, const std::string& why) {
    if (std::string& failure = open_.at(id).failure; failure.empty()) {
        failure = why;
        log_.put(host::log_severity::warning,
                 fmt::format("Snapshot {:016x} has failed, and replication goes on: {}", id, why));
        loop_.set_timer(sweep_, loop_.now());
    }
}

void snapshots::remove_gates(std::uint64_t id, open_snapshot& of) {
    for (const replica::volume_number each : std::exchange(of.volumes, {})) {
        disks_.end_snapshot(each, id + each);
    }
    if (of.taken) {
        std::exchange(of.taken, {})(
            control::to_reply(fail(of.failure.empty() ? "it was ended" : of.failure).value()));
    }
}

result<> snapshots::end(std::uint64_t id) {
    auto found = open_.extract(id);
    if (!found) {
        return fail("the engine was replaced");
    }
    remove_gates(id, found.mapped());
    log_.put(host::log_severity::info, fmt::format("Snapshot {:016x} has ended", id));
    return found.mapped().failure.empty() ? result<>{} : fail(found.mapped().failure);
}

void snapshots::sweep() {
    std::vector<std::uint64_t> unused;
    for (auto& [id, each] : open_) {
        if (!each.failure.empty()) {
            remove_gates(id, each);
        }
        if (const std::string claim = format::snapshot_claim(id); claims_.take(claim, 0)) {
            claims_.release(claim);
            unused.push_back(id);
        }
    }
    for (const std::uint64_t each : unused) {
        [[maybe_unused]] const auto was_valid = end(each); // the log has any failure
    }
    if (!open_.empty()) {
        loop_.set_timer(sweep_, loop_.now() + host::second);
    }
}

} // namespace lockstep::engine
