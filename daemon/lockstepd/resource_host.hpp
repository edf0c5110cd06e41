// Runs the resources of this node on the daemon's loop: gives them timers, commands for their
// engines, and their services.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "daemon/lockstepd/environment.hpp"
#include "daemon/resource/local_resources.hpp"

namespace lockstep::daemon {

class resource_host final : node_ports {
public:
    struct hooks {
        std::function<void()> changed; // see node_ports
        std::function<std::optional<std::uint32_t>(const std::string&)> minor_of;
        std::function<std::optional<std::uint32_t>(const std::string&, std::uint32_t among)>
            primary_peer_of;
    };

    resource_host(const node_environment& env, arbiter::arbiter& arbiter, hooks calls);

    local_resources& get() { return resources_; }

private:
    void run(const std::string& resource, engines::command what,
             engines::engine_commands::on_end ended) override;
    std::unique_ptr<service_set>
    make_services(const std::string& resource,
                  const std::vector<services::service_step>& steps) override;
    void wake_resources_at(arbiter::instant when) override;
    arbiter::instant now() const override { return boot_time(); }
    void changed() override { calls_.changed(); }
    void refuse(asker who, const std::string& why) override { env_.refuse(who, why); }
    void note(const std::string& line) override;
    void problem(const std::string& what) override;

    engines::command_settings command_settings();

    const node_environment& env_;
    const hooks calls_;
    arbiter::instant wakes_ = arbiter::never;
    loop_timer timer_;
    engines::engine_commands commands_;
    local_resources resources_;
};

} // namespace lockstep::daemon
