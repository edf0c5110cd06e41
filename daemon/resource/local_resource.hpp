// One resource on this node: what its engine and its services are, what people and the placement
// want of it, and the steps that follow. What may be is the arbiter's word. Sans I/O.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "daemon/placement/duty.hpp"
#include "daemon/resource/engine_driver.hpp"
#include "daemon/resource/failure_backoff.hpp"
#include "daemon/resource/node_situation.hpp"
#include "daemon/resource/peer_departure.hpp"
#include "daemon/resource/planned_move.hpp"
#include "daemon/resource/service_control.hpp"

namespace lockstep::daemon {

// What the probes of this node, and the reports of the others, have found.
struct probed_facts {
    std::string obstacle; // why the resource should not run here; empty: it may
    bool maintenance = false;
    node_set unreachable; // on the cluster network, for longer than a short disturbance
    node_set leased_addresses;
    bool disk_hangs = false; // also after it was detached for that

    bool operator==(const probed_facts&) const = default;
};

// How far a failed stop or demotion has escalated. The supervisor carries out the last three.
enum class escalation : std::uint8_t {
    none,
    forced_demotion,
    kill_engine,
    watchdog, // this node has no majority that could fence it
    fencing,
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

    // --- what happens ---

    void engine(const arbiter::engine_facts& now);
    void probed(const probed_facts& now);
    // What the arbiter wants of the engine.
    void obey(arbiter::engine_command what);
    void services_run();
    void services_stopped();
    void services_failed(const services::chain_failure& how);
    void services_synced(const result<>& how);
    // The record, the group or what others say has changed.
    void look();
    void timer();

    // --- what people want ---

    void promote(asker who);
    void demote(asker who);
    // They wait for it no longer.
    void forget(asker who);
    // The node is about to leave its peers; or it stays, and may have left this one.
    void depart();
    void stay();
    // Only for a resource that runs(). Without a step, those that are `with` it are restarted too.
    void restart(std::optional<std::size_t> step);
    // Makes changed services take effect now, by a restart if that is necessary.
    void renew_services();
    // The cause of a failure may have been corrected, so the next attempt is made now.
    void end_pause();

    // --- what is known ---

    const std::string& name() const { return terms_.arbitration.name; }
    const resource_terms& terms() const { return terms_; }
    bool is_mesh() const { return terms_.arbitration.is_mesh(); }
    bool has_all_hosts() const; // of a mesh: connected, and with disks that are UpToDate
    const std::optional<arbiter::engine_facts>& engine() const { return engine_; }
    bool is_promoted() const; // the engine, and its device can be used
    bool is_primary() const;  // likewise, and the record says so
    bool is_serving() const { return engine_ && engine_->primary; }
    bool is_free() const;  // neither primary nor serving: the node may go
    bool has_left() const; // nor is it connected
    const arbiter::resource_record* record() const;
    bool is_automatic() const { return terms_.is_automatic(); }
    bool is_pacemakers() const { return terms_.policy.by == promotion::pacemaker; }
    node_set hosts_with_disks() const { return terms_.hosts_with_disks(); }
    bool is_free_of_services() const { return services_.is_free(); }
    const placement::decision& decision() const { return node_.plan.of(name()); }
    placement::choice chosen() const { return decision().chosen; }
    services::chain_facts services() const { return services_.facts(); }
    const service_control& control() const { return services_; }
    bool is_excluded() const { return terms_.policy.excludes(node_.name); }
    // The resource that the start of its services waits for; empty if there is none.
    std::string awaited() const { return node_.relations.awaited(*this, backoff_.has_run()); }
    const std::string& trouble() const {
        return probed_.obstacle.empty() ? trouble_ : probed_.obstacle;
    }
    const std::string& failure() const { return trouble_; } // of the services, or of a role change
    // The services are not known to work here, although the node is eligible again.
    std::string doubt() const;
    // Why the services stay here against a request; empty if they do not.
    std::string cancelled_move() const;
    // The same, or why a node that shuts down has given up its demotion.
    std::string reason_to_stay() const;
    // The hosts of a mesh that the cluster network does not reach, as bits of mesh_facts.
    std::uint32_t unreachable_hosts() const {
        std::uint32_t bits = 0;
        for (const arbiter::mesh_host& each : terms_.arbitration.mesh) {
            bits |= probed_.unreachable.contains(each.node) ? each.bit : 0;
        }
        return bits;
    }
    bool is_in_maintenance() const { return probed_.maintenance; }
    bool must_step_down() const { return duty_.demote; }
    escalation escalated() const { return escalated_; }
    arbiter::report::entry report() const;
    // From the loss of the link until nobody is served by a former primary that nobody has fenced.
    std::chrono::nanoseconds settling_time() const;
    arbiter::instant next_attempt() const { return again_at_; } // after a failure()
    arbiter::instant wakes() const;
    arbiter::instant changed_at() const { return changed_at_; } // here, or in another node's report

    // --- for related resources ---

    bool is_healthy() const;
    bool wants_services() const { return wants_services_; }
    bool holds_services() const; // they run, or have not stopped yet
    bool is_to_stop() const;     // also if it has not looked at that yet
    bool runs() const;
    bool has_cancelled_move() const { return move_.is_cancelled(); }
    // Its services were to stop only for another resource, and could not.
    const std::string& stop_failure() const { return stop_failure_; }

private:
    placement::local_situation situation() const;
    bool is_able() const;
    bool is_kept() const;
    void serve();
    bool gives_up_stop();
    bool awaits_demotion();
    arbiter::instant settled_at() const;
    void note_unreachable_primary();
    placement::duty with_patience(placement::duty due, const placement::local_situation& now);
    bool is_healthy_primary() const { return is_serving() && is_healthy(); }
    bool is_planned_move() const;
    bool can_cancel_move() const { return is_planned_move() && !node_.is_shutting_down; }
    void follow_planned_move();
    void cancel_move(const std::string& because);
    bool is_giving_up() const;
    void escalate();
    void step_down();
    void stepped_down(const engines::command_end& how);
    void promotion_ended(const engines::command_end& how);
    void wake_at(arbiter::instant& alarm, arbiter::instant when);
    bool is_taken_over() const;
    departure leaving() const;
    void try_again_later(const std::string& because);

    node_situation& node_;
    resource_terms terms_;
    engine_driver driver_;
    std::optional<arbiter::engine_facts> engine_;
    std::set<asker> promoting_;
    std::set<asker> demoting_;
    placement::duty duty_;
    service_control services_;
    bool wants_services_ = false; // duty_.serve, unless a relation or a restart stops them
    bool waits_for_dependents_ = false;
    std::string stop_failure_;
    bool is_stepping_down_ = false;
    arbiter::instant demotion_shows_by_ = 0;
    bool could_not_step_down_ = false; // and is not tried again before a while
    peer_departure departure_;
    std::string trouble_; // why it can't run here for now
    std::string forced_;  // precedes the reported trouble after a forced demotion
    planned_move move_;
    failure_backoff backoff_;
    probed_facts probed_;
    escalation escalated_ = escalation::none;
    bool has_served_ = false;       // since the services were last stopped
    bool has_seen_primary_ = false; // on any node, since this daemon started
    unsigned failed_promotions_ = 0;
    arbiter::instant changed_at_ = 0;
    arbiter::instant promoted_at_ = 0;
    arbiter::instant hesitant_until_ = arbiter::never; // see with_patience()
    arbiter::instant hesitation_alarm_ = arbiter::never;

    // --- when something is due ---

    arbiter::instant again_at_ = arbiter::never;      // after a trouble
    arbiter::instant patient_until_ = arbiter::never; // without a majority
    arbiter::instant demote_again_at_ = arbiter::never;
    // In a mesh: its disk has been UpToDate a moment ago.
    arbiter::instant reconciled_by_ = arbiter::never;
};

} // namespace lockstep::daemon
