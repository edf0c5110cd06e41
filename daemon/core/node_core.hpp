// All decisions of lockstepd on one node, without I/O. The host gives it one event at a time
// (events.hpp), and carries out the effects that it returns (daemon/resource/effects.hpp).
// lockstepd and the simulator are the two hosts.
//
//   node_core ── request_router   the commands of administrators and of the engines' handlers
//             ── version_follower the installation of the files that the cluster has chosen
//             ── node_notes       the history, maintenance
//             ── cluster_health   the findings of all nodes' probes
//             ── local_resources  each resource's state: whether this node should be Primary
//             ── arbiter          the record of the majority: whether this node may be Primary
//
// Each part calls only those below it. The arbiter answers through this class.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "daemon/core/cluster_health.hpp"
#include "daemon/core/events.hpp"
#include "daemon/core/node_notes.hpp"
#include "daemon/core/request_router.hpp"
#include "daemon/core/version_follower.hpp"

namespace lockstep::daemon {

// What a daemon finds when it starts.
struct core_start {
    corosync::cluster_settings cluster;
    std::optional<arbiter::ledger_state> ledger{}; // none: there is no file
    supervision::kept_notes notes{};
    bool is_standby = false;
    file_places files{};
    std::uint64_t seed = 0; // random
    arbiter::instant now = 0;
    installed_version files_installed{};
};

class node_core final : arbiter::arbiter_ports {
public:
    explicit node_core(core_start from);

    // `unix_ms` only dates the history.
    std::vector<effect> handle(const event& what, arbiter::instant now, std::int64_t unix_ms = 0);

    // For the host's probes and for status.
    const node_situation& node() const { return node_; }
    const arbiter::ledger& book() const { return node_.arbiter.book(); }
    const local_resources& resources() const { return resources_; }
    const cluster_health& health() const { return health_; }
    const node_notes& notes() const { return notes_; }
    const version_follower& versions() const { return versions_; }
    const fence_peer_calls& fence_peer() const { return requests_.fence_peer; }

private:
    void take(const events::configured& what);
    void take(const events::cluster_configured& what);
    void take(const events::members_changed& what);
    void take(const events::message_received& what);
    void take(const events::corosync_changed& what);
    void take(const events::device_connected& what);
    void take(const events::link_reported& what);
    void take(const events::fenceable_changed& what);
    void take(const events::node_fenced& what);
    void take(const events::engine_reported& what) { resources_.engine(what.resource, what.facts); }
    void take(const events::engines_listed& /*what*/) { resources_.engines_listed(); }
    void take(const events::services_reported& what);
    void take(const events::probed& what);
    void take(const events::request_received& what);
    void take(const events::client_left& what) { requests_.left(what.who); }
    void take(const events::ledger_stored& what);
    void take(const events::command_ended& what) { node_.out.command_ended(what.number, what.how); }
    void take(const events::task_ended& what) { node_.out.task_ended(what.number, what.output); }
    void take(const events::timer_expired& what);
    void received(node_id from, const arbiter::message& what);
    void received(node_id from, const supervision::message& what);
    void received(node_id from, const apply::message& what);
    void follow_maintenance(const std::string& resource);
    void pass_on_changes();

    // arbiter_ports
    void broadcast(const arbiter::message& what) override;
    void store(const arbiter::ledger_state& state) override;
    void committed(const std::string& resource) override;
    void cluster_committed() override;
    void command(const std::string& resource, arbiter::engine_command what) override;
    void answer(const std::string& resource, std::uint64_t request,
                arbiter::fence_answer with) override;
    void keep_dropped(const std::string& resource, bool dropped) override;
    void fence(node_id node) override { requests_.fencing.fence(node); }
    void set_timer(arbiter::instant when) override { arbiter_due_ = when; }
    arbiter::instant now() const override { return node_.out.now(); }
    void problem(const std::string& what) override { node_.out.problem(what); }
    std::string name_of(node_id node) const override { return node_.cluster.name_of(node); }

    node_situation node_;
    local_resources resources_{node_};
    node_notes notes_;
    cluster_health health_{node_, resources_, notes_.maintenance()};
    version_follower versions_;
    request_router requests_;

    // The arbiter must not be called before it has returned, so its news wait here until then.
    std::deque<std::function<void()>> after_arbiter_;
    node_set last_in_corosync_; // it outlasts a restart of corosync
    std::int64_t unix_ms_ = 0;
    arbiter::instant last_heartbeat_ = 0; // when the last delivered one of this node was sent
    arbiter::instant arbiter_due_ = arbiter::never;
    arbiter::instant store_again_at_ = arbiter::never;
    arbiter::instant pass_on_at_ = arbiter::never;
    arbiter::instant timer_ = arbiter::never; // as the host was told
};

} // namespace lockstep::daemon
