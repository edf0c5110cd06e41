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

std::string threshold_reached(const peer_volume& target, const options::net_options& net) {
    if (net.congestion_fill_sectors != 0 &&
        target.application_in_flight_sectors >= net.congestion_fill_sectors) {
        return fmt::format("{} KiB in flight (congestion-fill)",
                           target.application_in_flight_sectors / 2);
    }
    if (target.own.disk->log != nullptr && target.own.disk->log->used() >= net.congestion_extents) {
        return fmt::format("{} extents in use (congestion-extents)", target.own.disk->log->used());
    }
    return {};
}

} // namespace lockstep::replica
