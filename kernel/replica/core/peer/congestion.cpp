#include "kernel/replica/core/peer/congestion.hpp"

#include <fmt/format.h>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

congestion::congestion(peer& with) : peer_(with) {}

void congestion::entered(app_request& write) {
    write.at[peer_.id].counted_in_flight = true;
    peer_.of(*write.target).application_in_flight_sectors += write.sectors();
}

void congestion::left(app_request& write) {
    if (write.at[peer_.id].counted_in_flight) {
        write.at[peer_.id].counted_in_flight = false;
        peer_.of(*write.target).application_in_flight_sectors -= write.sectors();
    }
}

void congestion::tick(peer_volume& target) {
    if (target.state.connection != connection::ahead) {
        return;
    }
    if (target.application_in_flight_sectors == 0 && target.counters.unacked == 0) {
        peer_.context.plane->syncs.start_source(target);
        return;
    }
    target.resync_timer.arm(peer_.context.now() + ahead_time);
}

std::string buffer_is_full(const peer_volume& target) {
    const resource_context& context = target.own.context;
    const std::uint64_t limit = target.peer.link.buffer_bytes();
    std::uint64_t bytes = 0;
    target.peer.each_volume(
        [&bytes](const peer_volume& each) { bytes += each.application_in_flight_sectors * 512; });
    if (limit != 0 && (bytes >= limit ||
                       context.application_pool.in_use() >= context.memory.buffered_requests_max)) {
        return fmt::format("the send buffer is full with {} KiB (buffer-size)", bytes / 1024);
    }
    return {};
}

std::string threshold_reached(const peer_volume& target, const options::net_options& net) {
    if (net.congestion_fill_sectors != 0 &&
        target.application_in_flight_sectors >= net.congestion_fill_sectors) {
        return fmt::format("{} KiB in flight (congestion-fill)",
                           target.application_in_flight_sectors / 2);
    }
    if (std::string why = buffer_is_full(target); !why.empty()) {
        return why;
    }
    if (target.own.disk->log != nullptr && target.own.disk->log->used() >= net.congestion_extents) {
        return fmt::format("{} extents in use (congestion-extents)", target.own.disk->log->used());
    }
    return {};
}

} // namespace lockstep::replica
