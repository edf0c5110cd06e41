// The services of a resource on a node, which take a while to start and to stop. They live on when
// the daemon dies: the next one finds out by looking whether they run.
#pragma once

#include <cstdint>
#include <functional>

#include "daemon/resource/effects.hpp"
#include "daemon/services/steps/step_sequence.hpp"
#include "simulation/world/pair_world.hpp"

namespace lockstep::simulation {

// On the machine itself.
struct service_programs {
    bool run = false;
    bool are_broken = false; // they die, and do not start
    std::function<void()> on_death;
};

class node_services {
public:
    // `ended`: an order has come to its end, or they have failed.
    node_services(event_queue& events, random_source& random, service_programs& programs,
                  std::function<void()> ended);
    ~node_services();
    node_services(const node_services&) = delete;
    node_services& operator=(const node_services&) = delete;

    void carry_out(const daemon::effects::order_services& order);
    services::chain_facts facts() const;

private:
    void start(arbiter::instant not_before);
    void give_up(services::verb during);
    void go(services::chain_state through, services::chain_state to, instant from);

    event_queue& events_;
    random_source& random_;
    service_programs& programs_;
    const std::function<void()> ended_;
    services::verb failed_during_ = services::verb::start;
    services::chain_state state_ = services::chain_state::unknown;
    bool are_starts_held_ = false;
    arbiter::instant not_before_ = 0; // of the last start()
    const std::shared_ptr<std::uint64_t> asked_ = std::make_shared<std::uint64_t>(0); // how often
};

} // namespace lockstep::simulation
