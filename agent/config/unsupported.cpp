#include "agent/config/unsupported.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "kernel/options/topology.hpp"

namespace lockstep::config {

std::vector<error> unsupported_options(const resource& owner) {
    std::vector<const connection*> own;
    for (const connection& each : owner.connections) {
        if (std::ranges::count(each.ends, owner.me, &connection::end::host) != 0) {
            own.push_back(&each);
        }
    }
    const option* const quorum = find_last_option(owner.resource_options, "quorum");
    if (owner.me == nullptr || (own.size() < 2 && (quorum == nullptr || quorum->value == "off"))) {
        return {};
    }
    std::vector<error> found;
    for (const options::restriction& row : options::restrictions()) {
        for (const connection* each : own) {
            const option* given = find_last_option(each->net_options, row.option);
            given = given != nullptr ? given : find_last_option(owner.net_options, row.option);
            if (given == nullptr) {
                continue;
            }
            if (const auto judged = options::check_topology(options::topology::mesh, row.option,
                                                            given->value.value_or("yes"));
                !judged) {
                found.push_back({fmt::format("in resource {}: {}", owner.name, judged.error().what),
                                 given->at.text(), judged.error().remedy});
                break;
            }
        }
    }
    return found;
}

} // namespace lockstep::config
