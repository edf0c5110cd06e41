#include "simulated_probes.hpp"

#include "agent/status/verdict.hpp"
#include "daemon/resource/resource_report.hpp"
#include "daemon/supervision/cluster_faults.hpp"
#include "kernel/control/binding/resource_target.hpp"

namespace lockstep::simulation {

daemon::local_resource* simulated_probes::resource_on(unsigned id) {
    return cluster_.at(id + 1).resources() != nullptr
               ? cluster_.at(id + 1).resources()->find("data")
               : nullptr;
}

void simulated_probes::run() {
    std::set<unsigned> isolated;
    arbiter::node_set unreachable;
    for (unsigned id = 0; id < cluster_.size(); ++id) {
        const node_faults& its = injected[id];
        if (age(its.is_cut_off) > 0 || age(its.corosync_is_stopped) > 0 ||
            age(its.daemon_hangs) > 5 * second) {
            isolated.insert(id);
        }
        if (age(its.is_cut_off) > 4 * second) {
            unreachable.insert(id + 1);
        }
    }
    if (std::exchange(isolated_, isolated) != isolated) {
        std::map<node_id, unsigned> parts;
        for (const unsigned each : isolated) {
            parts[each + 1] = each + 1;
        }
        cluster_.split(parts);
    }
    for (unsigned id = 0; id < cluster_.size(); ++id) {
        if (resource_on(id) == nullptr) {
            supervisors_.erase(id);
        } else if (injected[id].daemon_hangs == arbiter::never) {
            examine(id, isolated.contains(id) ? arbiter::node_set{} : unreachable);
        }
    }
}

supervision::engine_sample simulated_probes::sample(unsigned id) {
    node& engine = *cluster_.engine(id + 1);
    if (!engine.alive()) {
        return {std::nullopt, 0, true};
    }
    const replica::resource_status status = engine.status();
    control::snapshot state = control::to_snapshot(status, {});
    state.connections.push_back(control::to_connection(status, only_peer));
    for (unsigned other = 0; other < cluster_.size() && status.peers.values.size() > 1; ++other) {
        if (const auto peer = engine.machine().find_peer(other); peer && *peer != only_peer) {
            state.connections.push_back(control::to_connection(status, *peer));
        }
    }
    state.keeper_fault = injected[id].keeper_is_dead ? "has died" : "";
    control::volume_snapshot& volume = state.volumes.front();
    volume.client = engine.settings().is_client;
    volume.disk_errors = engine.data_disk(0).errors();
    volume.disk_silent_ms =
        engine.data_disk(0).under_way() > 0 ? age(injected[id].disk_hangs) / millisecond : 0;
    return {std::move(state), age(injected[id].engine_hangs)};
}

void simulated_probes::examine(unsigned id, const arbiter::node_set& unreachable) {
    daemon::local_resource& resource = *resource_on(id);
    const supervision::diagnosis found =
        supervisors_.try_emplace(id, "data")
            .first->second.examine(
                sample(id),
                {.is_managed = true,
                 .services_are_stopped = resource.is_free_of_services(),
                 .must_step_down = resource.must_step_down(),
                 .fence_handler = {!cluster_.at(id + 1).programs()->has_hung_handler()},
                 .disk_is_being_probed = cluster_.engine(id + 1)->data_disk(0).faults.hung},
                cluster_.engines.events.now());
    health_[id + 1].faults = found.faults;
    health_[id + 1].unconnected["data"] = supervision::unconnected_peers(resource);
    resource.probed({found.obstacle, false, unreachable, {1, 2, 3, 4, 5}, found.disk_hangs});
    for (const supervision::remedy& each : found.remedies) {
        cluster_.at(id + 1).resources()->node().ports.note(each.reason);
        apply(id, each);
    }
}

void simulated_probes::apply(unsigned id, const supervision::remedy& what) {
    using action = supervision::remedy::action;
    node& engine = *cluster_.engine(id + 1);
    if (what.what == action::kill_engine) {
        injected[id].engine_hangs = arbiter::never;
        injected[id].keeper_is_dead = false;
        cluster_.kill_engine(id + 1);
    } else if (what.what == action::start_engine) {
        cluster_.start_engine(id + 1);
    } else if (what.what == action::restart_fence_handler) {
        cluster_.at(id + 1).programs()->restart_handlers();
    } else if (what.what == action::detach_disk) {
        engine.machine().detach(0, true, [](const replica::outcome&) {});
    } else if (what.what == action::attach_disk && !engine.data_disk(0).faults.dead) {
        engine.attach(0, [](const replica::outcome&) {});
    }
}

bool simulated_probes::says_safe(unsigned id) {
    if (cluster_.at(id + 1).resources() == nullptr || injected[id].daemon_hangs != arbiter::never) {
        return false;
    }
    const daemon::node_situation& here = cluster_.at(id + 1).resources()->node();
    const arbiter::ledger& book = here.arbiter.book();
    const auto* const record = book.committed_resource("data");
    status::cluster_status cluster;
    health_.try_emplace(here.self);
    cluster.self = std::to_string(here.self);
    cluster.majority = book.open();
    for (const auto& [voter, votes] : book.state().cluster.nodes) {
        cluster.voters.push_back({std::to_string(voter), votes, book.members().contains(voter)});
        using dispensable = status::cluster_status::voter::dispensable;
        cluster.voters.back().is_dispensable =
            book.would_decide_without(voter, false) ? dispensable::yes : dispensable::no;
    }
    for (const auto& [where, what] :
         supervision::cluster_faults({here, health_, book.members(), {}, {}})) {
        if (what.level == supervision::severity::failed) {
            cluster.faults.push_back({std::to_string(where), what.part, what.resource, what.text});
        }
    }
    for (const arbiter::node_id each : book.members()) {
        if (age(injected[each - 1].system_disk_hangs) > 10 * second) {
            cluster.faults.push_back({std::to_string(each), "system-disk", "", "writes hang"});
        }
    }
    status::cluster_status::resource resource{
        "data", record != nullptr, record != nullptr && record->held, "self", true, {}};
    for (const auto& [host, said] : here.reports.of("data")) {
        resource.replicas.push_back(
            {std::to_string(host), said.primary,
             said.up_to_date && record != nullptr && record->in_sync.contains(host), said.connected,
             said.able, said.trouble.text(), "none", true});
    }
    if (const auto* const local = resource_on(id); local != nullptr && local->is_mesh()) {
        resource.has_all_hosts = daemon::has_all_hosts(*local);
    }
    resource.was_recorded = true;
    cluster.resources = {resource};
    return status::verdict_of({cluster}, "data", std::nullopt).is_safe();
}

} // namespace lockstep::simulation
