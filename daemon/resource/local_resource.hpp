// One resource on this node. After each event, look() takes the goal from the placement and from
// the administrator's requests, moves the state (resource_state.hpp), and does what that state
// needs: it asks the arbiter for the Primary role, starts or stops the services, or demotes the
// engine. Only the arbiter decides whether a promotion is safe. Sans I/O.
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>

#include "daemon/resource/address_wait.hpp"
#include "daemon/resource/engine_driver.hpp"
#include "daemon/resource/failure_pause.hpp"
#include "daemon/resource/node_situation.hpp"
#include "daemon/resource/peer_departure.hpp"
#include "daemon/resource/planned_move.hpp"
#include "daemon/resource/resource_state.hpp"
#include "daemon/resource/service_control.hpp"
#include "daemon/resource/stop_escalation.hpp"

namespace lockstep::daemon {

// What the probes of this node, and the reports of the others, have found.
struct probed_facts {
    std::string obstacle; // why the resource should not run here; empty: it may
    bool maintenance = false;
    node_set unreachable; // on the cluster network, for longer than a short disturbance
    address_leases leased_addresses;
    bool disk_hangs = false; // also after it was detached for that

    bool operator==(const probed_facts&) const = default;
};

// A majority that is lost for less than this is not missed by services: a view is formed anew
// whenever a daemon comes or goes, and corosync may be restarted.
constexpr arbiter::instant majority_patience = 5'000'000'000;

class local_resource {
public:
    local_resource(node_situation& node, resource_terms terms);
    ~local_resource();
    local_resource(const local_resource&) = delete;
    local_resource& operator=(const local_resource&) = delete;

    // Services that run go on as they are, and are the new ones when they are started next.
    void configure(resource_terms terms);
    void configure_devices(const node_set& fenceable);

    // --- events ---

    void engine(const arbiter::engine_facts& now);
    void probed(const probed_facts& now);
    // `has_ended`: the last order has led to this state, or the services have failed.
    void services_reported(const services::chain_facts& now, bool has_ended);
    // The record, the group or another node's report has changed.
    void look();
    void timer();
    engine_driver& driver() { return driver_; } // it takes the arbiter's commands

    // --- requests ---

    void promote(client_number who);
    void demote(client_number who);
    // That client waits no longer.
    void forget(client_number who);
    // The node is about to leave its peers; or it stays, and may have left this one.
    void depart();
    void stay();
    // Only for a resource that runs(). Without a step, those that are `with` it are restarted too.
    void restart(std::optional<std::size_t> step);
    // Makes changed services take effect now, by a restart if that is necessary.
    void renew_services();
    // The cause of a failure may have been corrected, so the next attempt is made now.
    void end_pause();

    // --- settings and state ---

    const std::string& name() const { return terms_.arbitration.name; }
    const std::string& node_name() const { return node_.name; }
    const resource_terms& terms() const { return terms_; }
    bool is_mesh() const { return terms_.arbitration.is_mesh(); }
    bool is_automatic() const { return terms_.is_automatic(); }
    bool is_pacemakers() const { return terms_.policy.by == promotion::pacemaker; }
    bool is_excluded() const { return terms_.policy.excludes(node_.name); }
    const probed_facts& probed() const { return probed_; }
    bool is_in_maintenance() const { return probed_.maintenance; }
    const resource_state& state() const { return state_; }
    bool must_step_down() const { return state_.goal() == resource_goal::demote; }
    escalation escalated() const { return escalation_.stage(); }
    const arbiter::resource_record* record() const; // the committed one
    const placement::decision& decision() const { return node_.plan.of(name()); }
    placement::choice chosen() const { return decision().chosen; }
    arbiter::instant wakes() const;
    arbiter::instant changed_at() const { return changed_at_; } // here, or in another node's report

    // --- the engine ---

    const std::optional<arbiter::engine_facts>& engine() const { return engine_; }
    bool is_serving() const { return engine_ && engine_->primary; }
    bool is_promoted() const; // is_serving(), and the device can be used
    bool is_primary() const;  // is_promoted(), and the record says so
    bool is_free() const;     // the engine is Secondary and no service runs, so the node may go
    bool has_left() const;    // is_free(), and not connected

    // --- the services ---

    const service_control& control() const { return services_; }
    bool is_free_of_services() const { return services_.is_free(); }
    const services::chain_facts& services() const { return services_.facts(); }
    bool wants_services() const { return services_goal_ == services_goal::run; }
    bool waits_for_dependents() const {
        return services_goal_ == services_goal::stop_after_dependents;
    }
    bool holds_services() const; // they run, or have not stopped yet
    bool is_to_stop() const;     // also if it has not looked at that yet
    bool runs() const;
    // The resource that the start of its services waits for; empty if there is none.
    std::string awaited() const { return node_.relations.awaited(*this, pause_.has_run()); }
    // From the loss of the link until nobody is served by a former primary that nobody has fenced.
    std::chrono::nanoseconds settling_time() const;

    // --- failures ---

    bool is_able() const; // to be Primary and to run the services. The placement goes by this.
    bool is_healthy() const;
    const failure_pause& pause() const { return pause_; }
    arbiter::trouble trouble() const; // a probe's finding, or else the cause of the pause
    // The services are not known to work here, although the node is eligible again.
    arbiter::trouble doubt() const;
    bool has_cancelled_move() const { return move_.is_cancelled(); }
    // The move for which the services stay here against a request; null if they do not.
    const planned_move* cancelled_move() const;
    // Its services were to stop only for another resource, and could not.
    const std::optional<std::string>& stop_failure() const { return stop_failure_; }

private:
    enum class services_goal : std::uint8_t { stop, run, stop_after_dependents };

    void take(resource_event event);
    bool is_to_serve() const { return state_.goal() == resource_goal::serve; }
    departure leaving() const;
    placement::local_situation situation() const;
    resource_goal with_patience(resource_goal due, const placement::local_situation& now);
    void follow_goal(resource_goal next, bool was_asked);
    void note_unreachable_primary();
    void check_invariants() const;

    void serve();
    void services_failed(const services::chain_failure& how);
    bool gives_up_stop();
    void pause_for(arbiter::trouble cause);
    void promotion_ended(const arbiter::command_end& how);

    bool is_kept() const;
    bool is_planned_move() const;
    bool can_cancel_move() const { return is_planned_move() && !node_.is_shutting_down; }
    void follow_planned_move();
    void cancel_move(const std::string& because);
    bool is_giving_up() const;
    void step_down();
    void stepped_down(const arbiter::command_end& how);
    void escalate();
    void forced_demotion_begins(arbiter::trouble::force how);
    void forced_demotion_ended();

    node_situation& node_;
    resource_terms terms_;
    engine_driver driver_;
    service_control services_;

    // What it has been told.
    std::optional<arbiter::engine_facts> engine_;
    probed_facts probed_;
    std::set<client_number> promoting_;
    std::set<client_number> demoting_;
    arbiter::instant changed_at_ = 0;
    arbiter::instant promoted_at_ = 0;
    bool has_seen_primary_ = false; // on any node, since this daemon started

    resource_state state_;
    services_goal services_goal_ = services_goal::stop;
    planned_move move_;
    peer_departure departure_;
    std::optional<std::string> stop_failure_;
    failure_pause pause_;
    unsigned failed_promotions_ = 0;
    stop_escalation escalation_;

    // These delay the change of an input, in any state.
    arbiter::instant goal_waits_until_ = arbiter::never; // see with_patience()
    arbiter::instant reconciled_by_ = arbiter::never;    // a mesh's disk was UpToDate a moment ago
};

} // namespace lockstep::daemon
