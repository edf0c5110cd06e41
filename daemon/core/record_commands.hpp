// The commands that edit the records: the voting nodes, the resources, holds.
#pragma once

#include <optional>
#include <string>

#include "daemon/core/pending_requests.hpp"

namespace lockstep::daemon {

class record_commands {
public:
    record_commands(node_situation& node, pending_requests& pending)
        : node_(node), pending_(pending) {}

    // Returns false while add-node must wait: the votes of a node that has no record yet would cost
    // the cluster its majority. It withdraws such a change that an older daemon has begun.
    bool prepare(const request& what, std::optional<node_id> node);
    // Whether the records already hold what this init, add-node or create asks for.
    bool is_recorded(const request& what, std::optional<node_id> node) const;
    void change_cluster(client_number who, const request& what, std::optional<node_id> node);
    void create(client_number who, const std::string& resource, std::optional<node_id> member);
    void remove(client_number who, const std::string& resource);
    void set_held(client_number who, const std::string& resource, bool held);

private:
    void change_voters(client_number who, const request& what, std::optional<node_id> node);

    node_situation& node_;
    pending_requests& pending_;
};

} // namespace lockstep::daemon
