#include "daemon/lockstepd/health/quorum_device_probe.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/cluster/corosync/device_connection.hpp"

namespace lockstep::probes {

// A qnetd before 3.0.1 needs up to this time to notice a dead node, whatever the node asks for.
constexpr std::uint32_t old_device_notices_within_ms = 20'000;

static supervision::fault lost_device(const std::string& host) {
    const bool is_local = corosync::is_device_client_down();
    return {"quorum-device", "",
            fmt::format("the quorum device {} is not connected{}", host,
                        is_local ? ", because corosync-qdevice does not run" : ""),
            is_local ? "Run systemctl start corosync-qdevice there"
                     : "Run corosync-qdevice-tool -s there, and check corosync-qnetd on that host",
            supervision::severity::degraded};
}

// The protocol has no version, but the option "keep active partition" came with the same release.
void quorum_device_probe::ask_for_release() {
    slot_.run({{"corosync-qdevice-tool", "-s", "-v"}, {}, {}, std::chrono::seconds(10)},
              [this](const services::program_slot::program_end& end) {
                  const auto says = [&end](const char* line) {
                      return end.printed.find(line) != std::string::npos;
                  };
                  may_be_slow_ =
                      !says("KAP Tie-breaker:\tEnabled") && !says("KAP Tie-breaker:\tDisabled");
                  if (!says("State:\t\t\tConnected")) {
                      asked_for_ = 0; // the handshake has not ended, or the question has failed
                  }
              });
}

std::optional<supervision::fault>
quorum_device_probe::poll(const corosync::quorum_options& quorum) {
    if (quorum.device.empty()) {
        return std::nullopt;
    }
    if (!is_connected()) {
        return lost_device(quorum.device_host);
    }
    if (quorum.device_sync_timeout_ms > old_device_notices_within_ms) {
        return std::nullopt;
    }
    if (std::exchange(asked_for_, connection_) != connection_) {
        ask_for_release();
    }
    if (!may_be_slow_) {
        return std::nullopt;
    }
    return supervision::fault{
        "quorum-device",
        "",
        "corosync's sync_timeout may end before the quorum device has noticed a dead node, "
        "because corosync-qdevice reports no qnetd of 3.0.1 or later",
        fmt::format("Run lockstep add-quorum-device {} again, which raises it", quorum.device_host),
        supervision::severity::failed,
        "slow-quorum-device"};
}

} // namespace lockstep::probes
