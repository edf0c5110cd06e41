#include "simulated_probes.hpp"

#include "agent/status/verdict.hpp"
#include "daemon/core/cluster_faults.hpp"
#include "daemon/core/status.hpp"
#include "kernel/control/binding/resource_target.hpp"

namespace lockstep::simulation {

const daemon::local_resource* simulated_probes::resource_on(unsigned id) {
    return cluster_.at(id + 1).resource(daemon_process::resource_name);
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
        if (!cluster_.daemon_up(id + 1)) {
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
    supervision::node_health health;
    if (age(injected[id].system_disk_hangs) > 10 * second) {
        health.faults.push_back({"system-disk", "", "writes hang"});
    }
    if (resource_on(id) == nullptr) {
        cluster_.at(id + 1).post(daemon::events::probed{.health = health});
        return;
    }
    const daemon::local_resource& resource = *resource_on(id);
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
    health.faults.insert(health.faults.end(), found.faults.begin(), found.faults.end());
    health.takeovers[resource.name()].is_checked = true;
    cluster_.at(id + 1).post(daemon::events::probed{
        {{resource.name(), {found.obstacle, found.disk_hangs}}}, unreachable, {}, {}, health});
    for (const supervision::remedy& each : found.remedies) {
        cluster_.engines.say(id, each.reason);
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
    const daemon::node_core* const core = cluster_.at(id + 1).core();
    if (core == nullptr || injected[id].daemon_hangs != arbiter::never) {
        return false;
    }
    const daemon::host_status host{[](const std::string& /*resource*/) { return std::nullopt; }};
    return status::verdict_of({daemon::status_of(*core, host)}, daemon_process::resource_name,
                              std::nullopt)
        .is_safe();
}

} // namespace lockstep::simulation
