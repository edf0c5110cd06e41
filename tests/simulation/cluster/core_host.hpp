// Hosts the daemon's core (daemon/core/node_core.hpp) in a test, as lockstepd does on a node: the
// group of tests/unit/arbiter carries its messages, and has its disk. A subclass adds the clock,
// the engines and the services.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "daemon/core/node_core.hpp"
#include "unit/arbiter/group.hpp"

namespace lockstep::simulation {

// The nodes are called n1, n2 and so on.
corosync::cluster_settings cluster_of(arbiter::node_id self, arbiter::node_id nodes);

class core_host : public arbiter::test::whole_daemon {
public:
    using on_answer = std::function<void(const daemon::answer&)>;

    core_host(arbiter::test::member& its, corosync::cluster_settings cluster)
        : member_(its), cluster_(std::move(cluster)) {}

    const daemon::node_core* core() const { return core_.get(); } // null: it does not run
    const arbiter::ledger* book() const override { return core_ ? &core_->book() : nullptr; }
    const daemon::local_resource* resource(const std::string& name) const;
    // These do nothing while it does not run.
    void post(const daemon::event& what);
    daemon::client_number ask(const daemon::request& what, on_answer answered = {});
    void give_up(daemon::client_number who);

protected:
    virtual arbiter::instant now() const = 0;
    // Never, if the daemon ends before.
    virtual void call_at(arbiter::instant when, std::function<void()> what) = 0;
    virtual void started() = 0; // it posts the configuration
    virtual void stopped() {}
    virtual void carry_out(const daemon::effects::run_command& order) = 0;
    virtual void carry_out(const daemon::effects::order_services& order) = 0;
    virtual void carry_out(const daemon::effects::run_task& order); // all succeed at once
    virtual void carry_out(const daemon::effects::fence& /*order*/) {}
    virtual void carry_out(const daemon::effects::log& /*order*/) {}
    virtual void carry_out(const daemon::effects::state_changed& /*news*/) {}
    virtual daemon::installed_version files_on_disk() const { return {}; }
    void carry_out(const daemon::effects::send& order);
    void carry_out(const daemon::effects::store_ledger& order) { member_.store(order.state); }
    void carry_out(const daemon::effects::store_dropped_link& order) {
        dropped_[order.resource] = order.is_dropped;
    }
    void carry_out(const daemon::effects::store_notes& order) { notes_ = order.notes; }
    void carry_out(const daemon::effects::set_timer& order);
    void carry_out(const daemon::effects::reply& order);

    arbiter::test::member& member() const { return member_; }
    bool has_dropped_link(const std::string& resource) { return dropped_[resource]; }

private:
    void start(std::uint64_t seed) override;
    void stop() override;
    void configured(const arbiter::node_set& members) override;
    void delivered(arbiter::node_id from, const arbiter::message& what) override;
    void delivered(arbiter::node_id from, const std::any& other) override;
    void stored() override { post(daemon::events::ledger_stored{}); }

    arbiter::test::member& member_;
    const corosync::cluster_settings cluster_;

    // On the disk.
    std::map<std::string, bool> dropped_;
    supervision::kept_notes notes_;
    bool is_standby_ = false;

    std::unique_ptr<daemon::node_core> core_;
    std::deque<daemon::effect> effects_;
    std::uint64_t timers_set_ = 0;
    daemon::client_number last_client_ = 0;
    std::map<daemon::client_number, on_answer> clients_;
};

} // namespace lockstep::simulation
