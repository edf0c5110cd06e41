// The engines of this node for Prometheus, in its text format. Where drbd-reactor's exporter has a
// metric it has the same name and labels here, so that its dashboards and rules hold.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/status/verdict.hpp"
#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::monitoring {

struct node_view {
    std::vector<control::snapshot> resources;
    std::vector<std::string> silent; // whose engines run, and do not answer
    std::string version;
    status::daemon_answer daemon{};
    // Seconds since 1970, or 0 if the files can't be read. None: no connection uses TLS.
    std::optional<std::int64_t> certificate_expiry = std::nullopt;
};

std::string metrics_text(const node_view& now);

// Text between the quotes of a label.
std::string label_text(std::string_view any);

} // namespace lockstep::monitoring
