// Runs the arbiter on the daemon's loop: gives it a clock, timers and the state directory.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "daemon/arbiter/arbiter.hpp"
#include "daemon/lockstepd/environment.hpp"

namespace lockstep::daemon {

class arbiter_host final : arbiter::arbiter_ports {
public:
    // What the arbiter needs of other parts. None may call the arbiter before it has returned.
    struct hooks {
        std::function<void(const arbiter::message&)> broadcast;
        std::function<void(const std::string&)> committed; // empty: the cluster's record
        std::function<void(const std::string&, arbiter::engine_command)> command;
        std::function<void(const std::string&, client_number, arbiter::fence_answer)> answer;
        std::function<void(arbiter::node_id)> fence;
    };

    arbiter_host(const node_environment& env, const std::optional<arbiter::ledger_state>& kept,
                 hooks calls);

    arbiter::arbiter& get() { return arbiter_; }

private:
    void broadcast(const arbiter::message& what) override { calls_.broadcast(what); }
    void store(const arbiter::ledger_state& state) override;
    void committed(const std::string& resource) override;
    void cluster_committed() override { calls_.committed({}); }
    void command(const std::string& resource, arbiter::engine_command what) override {
        calls_.command(resource, what);
    }
    void answer(const std::string& resource, std::uint64_t request,
                arbiter::fence_answer with) override {
        calls_.answer(resource, request, with);
    }
    void keep_dropped(const std::string& resource, bool dropped) override;
    void fence(arbiter::node_id node) override { calls_.fence(node); }
    void set_timer(arbiter::instant when) override;
    arbiter::instant now() const override { return boot_time(); }
    void problem(const std::string& what) override;
    std::string name_of(arbiter::node_id node) const override { return env_.cluster.name_of(node); }

    const node_environment& env_;
    const hooks calls_;
    std::map<std::string, bool> dropped_; // links whose state is not on the disk yet
    loop_timer timer_;
    loop_timer store_again_;
    arbiter::arbiter arbiter_;
};

} // namespace lockstep::daemon
