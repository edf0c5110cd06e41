// All that the placement depends on. Each daemon derives it from the same messages in the same
// order. It is a plain value, so a caller can edit a copy to ask what would happen.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/arbiter/message.hpp"
#include "daemon/placement/choice.hpp"

namespace lockstep::placement {

using service_state = arbiter::report::service_state;

// From the report of one member; see arbiter::report::entry.
struct replica {
    node_id node = 0;
    bool is_able = false;
    std::uint32_t rank = 0;
    bool is_primary = false;
    service_state services = service_state::none;
    bool is_doubted = false; // a standby with a warning, such as a failed start
    bool is_pinned = false;
};

struct resource_input {
    std::string name;
    arbiter::resource_record record;
    std::vector<replica> replicas{};
    arbiter::placement_rules rules{};

    const replica* on(node_id node) const;
    // The daemons may promote it without a request.
    bool is_placed() const { return rules.is_automatic && !record.held; }
};

struct cluster_input {
    std::vector<resource_input> resources; // sorted by name
    node_set members;
    bool all_reported = true; // every member has said what it has since it is one

    std::optional<std::size_t> index_of(std::string_view name) const;
    std::optional<node_id> online_primary(std::size_t resource) const;
    cluster_input without(node_id lost) const;
};

} // namespace lockstep::placement
