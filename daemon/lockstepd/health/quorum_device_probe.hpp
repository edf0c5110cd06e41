// Reports a quorum device that is not connected, or that would vote too late for a failover.
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/config/cluster_settings.hpp"
#include "daemon/services/steps/program_slot.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::probes {

class quorum_device_probe {
public:
    explicit quorum_device_probe(qb_loop_t* loop) : slot_(loop) {}

    // The argument identifies the connection to the device; 0 means none.
    void connected(std::uint64_t connection) { connection_ = connection; }
    bool is_connected() const { return connection_ != 0; }
    std::optional<supervision::fault> poll(const corosync::quorum_options& quorum);

private:
    void ask_for_release();

    services::program_slot slot_;
    std::uint64_t connection_ = 0;
    std::uint64_t asked_for_ = 0; // the connection
    bool may_be_slow_ = false;
};

} // namespace lockstep::probes
