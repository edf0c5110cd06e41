// Fences nodes for the arbiter, the supervisor and administrators, and tells them the outcome.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "daemon/config/document.hpp"
#include "daemon/fencing/fencer.hpp"
#include "daemon/lockstepd/environment.hpp"
#include "daemon/resource/local_resources.hpp"

namespace lockstep::daemon {

class fencing_service {
public:
    using on_end = std::function<void(node_id, const fencing::outcome&)>;

    // `ended` is called after each attempt.
    fencing_service(const node_environment& env, local_resources& resources, on_end ended);

    // It must succeed once before anything else is called. Attempts that are under way fail.
    result<> configure(const std::vector<settings::statement>& document);
    void corosync_changed(const node_set& nodes);
    // Tells the resources which nodes have a device, because Pacemaker's devices come and go.
    void look_at_devices();

    void fence(node_id node);
    void fence_for(client_number who, node_id node);
    // The node cannot stop its services.
    void fence_stuck(node_id node);

    node_set fenceable_nodes() const;
    fencing::fencer& fencer() const { return *fencer_; } // configure() replaces it

private:
    void fenced(node_id node, const fencing::outcome& how);

    const node_environment& env_;
    arbiter::arbiter& arbiter_;
    local_resources& resources_;
    const on_end ended_;
    node_set in_corosync_;
    std::map<node_id, std::vector<client_number>> under_way_; // with the clients that asked
    std::unique_ptr<fencing::fencer> fencer_;
};

} // namespace lockstep::daemon
