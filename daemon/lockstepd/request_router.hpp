// Checks the requests of this node's programs, and passes each to the part that answers it.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "daemon/lockstepd/apply_commands.hpp"
#include "daemon/lockstepd/fence_peer_calls.hpp"
#include "daemon/lockstepd/fencing_service.hpp"
#include "daemon/lockstepd/placement_commands.hpp"
#include "daemon/lockstepd/record_commands.hpp"
#include "daemon/lockstepd/remote_orders.hpp"

namespace lockstep::daemon {

class request_router final : public control_user {
public:
    struct parts {
        local_resources& resources;
        const node_supervisor& supervisor;
        pending_requests& pending;
        placement_commands& placement;
        fencing_service& fencing;
        fence_peer_calls& fence_peer;
        remote_orders& orders;
        apply_commands& files;
        std::function<std::string()> status;
        std::function<std::string()> history;
        std::function<result<>()> reload;
        std::function<bool()> is_quorate; // by corosync's count
    };

    request_router(const node_environment& env, parts use);

    void asked(client_number who, const request& what) override;
    void left(client_number who) override;
    void problem(const std::string& what) override;

    // After any change: answers what is done, and takes up what had to wait for a view.
    void look();
    bool has_waiting() const {
        return !early_.empty() || !use_.pending.empty() || use_.files.has_waiting();
    }

private:
    void route(client_number who, const request& what, std::optional<node_id> node);
    void route_to_local(client_number who, const request& what);
    void explain_to(client_number who, const std::string& resource);
    known_of_resource known_of(const std::string& resource) const;
    bool lacks_writes(const std::string& resource) const;

    const node_environment& env_;
    const parts use_;
    arbiter::arbiter& arbiter_;
    record_commands records_;
    std::vector<std::pair<client_number, request>> early_; // asked while a view was formed
};

} // namespace lockstep::daemon
