// Fences the nodes that the core names, and tells it the outcome and which nodes have a device.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "daemon/config/document.hpp"
#include "daemon/fencing/fencer.hpp"
#include "daemon/lockstepd/environment.hpp"

namespace lockstep::daemon {

class fencing_service {
public:
    using on_end = std::function<void(node_id, const fencing::outcome&)>;

    // `ended` is called after each attempt.
    fencing_service(const node_environment& env, on_end ended)
        : env_(env), ended_(std::move(ended)) {}

    // It must succeed once before anything else is called. Attempts that are under way fail.
    result<> configure(const std::vector<settings::statement>& document);
    void corosync_changed(const node_set& nodes);
    // Tells the core which nodes have a device, because Pacemaker's devices come and go.
    void look_at_devices();

    void fence(const effects::fence& order);

    node_set fenceable_nodes() const;
    fencing::fencer& fencer() const { return *fencer_; } // configure() replaces it

private:
    void fenced(node_id node, const fencing::outcome& how);

    const node_environment& env_;
    const on_end ended_;
    node_set in_corosync_;
    node_set under_way_;
    std::unique_ptr<fencing::fencer> fencer_;
};

} // namespace lockstep::daemon
