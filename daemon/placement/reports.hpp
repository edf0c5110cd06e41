// What the daemons of a group have said of their resources.
#pragma once

#include <map>
#include <string>

#include "daemon/arbiter/message.hpp"
#include "daemon/arbiter/record.hpp"

namespace lockstep::placement {

using arbiter::node_id;
using arbiter::node_set;

class reports {
public:
    using of_nodes = std::map<node_id, arbiter::report::entry>;

    // Each of them tells anew all that it has. What was known of those that stay holds until then.
    void configured(const node_set& members);
    void received(node_id from, const arbiter::report& what);

    // Every member has said all of it since the group has these members.
    bool complete() const { return awaited_.empty(); }
    // By the nodes that serve the resource.
    const of_nodes& of(const std::string& resource) const;
    bool has_joint_rules() const { return joint_entries_ != 0; }
    // It grows with each change.
    std::uint64_t revision() const { return revision_; }

private:
    void forget(node_id node);

    std::uint64_t revision_ = 0;
    node_set members_;
    node_set awaited_;
    std::map<std::string, of_nodes> all_;
    std::size_t joint_entries_ = 0; // of all_
};

} // namespace lockstep::placement
