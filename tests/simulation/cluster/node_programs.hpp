// The programs of a node with an engine that lockstepd does not run itself: drbdadm, which carries
// out its commands, and `lockstep fence-peer`, which the engine calls. Each takes its time, may
// fail, and lives on when the daemon dies.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "agent/daemon_client/request.hpp"
#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/lockstepd/engines/engine_commands.hpp"
#include "simulation/world/world.hpp"

namespace lockstep::simulation {

class node_programs {
public:
    // What the handlers ask of the daemon. Told only while it is there.
    struct daemon_calls {
        std::function<bool()> is_up;
        std::function<void(std::uint64_t request, const daemon::request& what)> ask;
        std::function<void(std::uint64_t request)> give_up;
    };

    node_programs(world& in, unsigned side, daemon_calls daemon);

    // drbdadm, one after the other. Of a daemon that has ended nobody hears.
    void run(engines::command what, engines::engine_commands::on_end ended);
    // What the daemon answers to a handler.
    void answer(std::uint64_t request, arbiter::fence_answer with);
    // Handlers ask the next one again.
    void daemon_ended();
    void engine_ended();
    void power_lost() { ++boot_; }

    // The engine has called a handler: whether one of these does it.
    bool handler_started(const replica::helper_call& call);
    void handler_ended(std::uint64_t id);
    void hang_next_handler(bool hangs) { next_handler_hangs_ = hangs; }
    void restart_handlers();
    bool has_hung_handler() const { return hung_handler_ && handlers_.contains(*hung_handler_); }

private:
    struct order {
        engines::command what;
        engines::engine_commands::on_end ended;
    };
    struct handler {
        std::uint64_t engine = 0; // incarnation
        std::string reason;
        std::uint64_t link = 0;               // that it is about
        std::optional<std::uint64_t> request; // that the daemon has
    };

    void begin();
    void carry_out(std::uint64_t number, engines::command what);
    void tell_each_connection(engines::command what, const replica::on_outcome& ended);
    void tell_engine(engines::command what, replica::on_outcome ended);
    void end(std::uint64_t number, const engines::command_end& how);
    void at_engine(std::function<void()> what);
    void handler_asks(std::uint64_t id);
    void after(instant delay_max, std::function<void()> what);
    node& engine() const { return *world_.nodes[side_]; }

    world& world_;
    const unsigned side_;
    const daemon_calls daemon_;
    std::uint64_t boot_ = 0;

    std::deque<order> orders_;
    std::optional<order> under_way_;
    std::uint64_t number_ = 0; // of it
    unsigned tries_ = 0;

    std::map<std::uint64_t, handler> handlers_; // by the engine's number
    std::uint64_t last_request_ = 0;
    bool next_handler_hangs_ = false;
    std::optional<std::uint64_t> hung_handler_;
};

} // namespace lockstep::simulation
