#include "kernel/replica/machinery/waiting_reasons.hpp"

#include <fmt/format.h>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

std::string_view suspension_reason(const volume& target, bool fence_handler_runs) {
    if (target.state.suspended_fencing) {
        return fence_handler_runs ? "waiting for the fence-peer handler"
                                  : "frozen: the fence-peer handler gave no usable answer; "
                                    "connect the peer or use resume-io";
    }
    if (target.state.suspended_no_data) {
        return "frozen: no good copy of the data is reachable; attach a disk, connect the peer or "
               "use resume-io";
    }
    return target.state.suspended_user ? "frozen by suspend-io; use resume-io" : "";
}

std::string operation_reason(const volume& target) {
    const auto any_peer = [&target](auto holds) {
        return std::ranges::any_of(target.at,
                                   [&](const peer_volume* each) { return holds(*each); });
    };
    if (target.failing_handler) {
        return "waiting for the local-io-error handler";
    }
    if (any_peer([](const peer_volume& each) { return each.run.helper_running; })) {
        return "waiting for the before-resync handler";
    }
    if (any_peer([](const peer_volume& each) { return each.state.sync_paused_after; })) {
        return fmt::format("the resync of minor {} goes first (resync-after)",
                           target.options.resync_after);
    }
    if (target.attaching != nullptr) {
        return "reading the metadata";
    }
    if (target.move != nullptr) {
        if (target.move->log_options) {
            return "a new activity log waits for the requests under way";
        }
        return target.move->now == metadata_move_job::phase::draining
                   ? "a change of the size waits for the requests under way"
                   : "the size is changing";
    }
    if (target.context.pauses_for_size(target)) {
        return "the size is changing";
    }
    if (target.state.disk == disk::failed && target.disk != nullptr) {
        return fmt::format("waiting for {} requests of the failed disk",
                           target.disk->outstanding());
    }
    if (!target.waiting_written.empty()) {
        return "waiting for the local disk to complete the peer's writes";
    }
    if (target.prepares_detach) {
        return "a detach waits for the peer's disk to complete all writes";
    }
    return any_peer([](const peer_volume& each) { return each.bitmap_out || each.bitmap_in; })
               ? "exchanging bitmaps"
               : "";
}

} // namespace lockstep::replica
