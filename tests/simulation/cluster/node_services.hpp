// The services of a resource on a node, which take a while to start and to stop. They live on when
// the daemon dies: the next one finds out by looking whether they run.
#pragma once

#include <cstdint>
#include <functional>

#include "daemon/resource/node_ports.hpp"
#include "simulation/world/pair_world.hpp"

namespace lockstep::simulation {

// On the machine itself.
struct service_programs {
    bool run = false;
    bool are_broken = false; // they die, and do not start
    std::function<void()> on_death;
};

class node_services final : public daemon::service_set {
public:
    // What the resource is told; when its daemon runs.
    struct calls {
        std::function<void()> running;
        std::function<void()> stopped;
        std::function<void(const services::chain_failure&)> failed;
        std::function<void()> synced;
    };

    node_services(event_queue& events, random_source& random, service_programs& programs,
                  calls tell);
    ~node_services() override;
    node_services(const node_services&) = delete;
    node_services& operator=(const node_services&) = delete;

    void start(arbiter::instant not_before) override;
    void stop() override;
    void pause() override { ++*asked_; }
    void hold_starts(bool is_held) override;
    // These worlds have one resource, and nobody restarts it. relations_test.cpp covers that.
    void restart(std::size_t /*step*/) override { start(0); }
    void sync() override;
    services::chain_facts facts() const override;

private:
    void give_up(services::verb during);
    void go(services::chain_state through, services::chain_state to, instant from);

    event_queue& events_;
    random_source& random_;
    service_programs& programs_;
    const calls tell_;
    services::chain_state state_ = services::chain_state::unknown;
    bool are_starts_held_ = false;
    arbiter::instant not_before_ = 0; // of the last start()
    const std::shared_ptr<std::uint64_t> asked_ = std::make_shared<std::uint64_t>(0); // how often
};

} // namespace lockstep::simulation
