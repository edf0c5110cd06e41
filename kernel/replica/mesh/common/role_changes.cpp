#include "kernel/replica/mesh/common/role_changes.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh {

bool reaches_data(const volume& device) {
    return device.has_disk(disk::up_to_date) || any_report(device, [&](const report& received) {
               return reports_up_to_date(received) && !is_overtaken(device, received);
           });
}

static void force_disks(machinery& resource) {
    for (auto& [number, each] : resource.volumes) {
        if (each->has_disk() && !reaches_data(*each)) {
            resource.log(log_level::warning, *each, "Forced to consider local data as UpToDate!");
            declare_up_to_date(*each);
            if (leader_volume* const led = led_volume(*each)) {
                led->set.inherit(0);
            }
        }
    }
}

void promote(machinery& resource, bool force, on_outcome done) {
    role_state& role = role_of(resource);
    if (resource.acts_as_primary()) {
        if (candidacy* const attempt = role.candidacy()) {
            attempt->is_forced |= force;
        }
        // A volume that was added to the leader has no data yet.
        if (force && role.as_leader() != nullptr &&
            protocol_of(resource).permits(operation::force_at_primary).ok) {
            force_disks(resource);
        }
        finish_when_stored(resource, std::move(done));
        return;
    }
    if (const outcome judged = protocol_of(resource).permits(operation::diskless_primary);
        !judged.ok &&
        any_volume(resource, [](const volume& each) { return each.disk == nullptr; })) {
        done(judged);
        return;
    }
    begin_candidacy(resource);
    role.candidacy()->is_forced |= force;
    role.candidacy()->commands.push_back(std::move(done));
}

void begin_candidacy(machinery& resource) {
    if (role_of(resource).begin_candidacy(resource.now())) {
        node_of(resource).fencing.begin_term();
    }
    for (peer* each : resource.peers) {
        each->keepalive.probe();
    }
}

// A dead node is noticed within two pings, first here and then by the others. A disk takes longer.
instant patience_for(const machinery& resource, verdict obstacle) {
    instant longest = obstacle == verdict::in_transient_state ? seconds(30) : 0;
    for (const peer* each : resource.peers) {
        if (each->is_connected()) {
            longest = std::max(longest, deciseconds(std::uint64_t{4} * each->net.ping_timeout_ds));
        }
    }
    return longest;
}

static void become_leader(machinery& resource) {
    node& self = node_of(resource);
    candidacy& attempt = *self.role.candidacy();
    attempt.has_won = true;
    force_disks(resource);
    attempt.is_forced ? self.fencing.overrule() : self.fencing.note_absent_are_fenced();
    for (peer* each : resource.peers) {
        each->handshake.set_discard_my_data(false);
    }
    const std::vector<on_outcome> commands = std::move(attempt.commands);
    const bool takes_over = is_forwarder(resource);
    self.role.become_leader(resource, self.role.own_id());
    publish_role(resource, takes_over);
    if (takes_over) {
        resource.log(log_level::notice, "This Primary now leads the replication");
    }
    for (const on_outcome& done : commands) {
        finish_when_stored(resource, done);
    }
}

void end_candidacy(machinery& resource, verdict result) {
    if (result == verdict::success) {
        become_leader(resource);
        return;
    }
    for (const on_outcome& done : role_of(resource).end_candidacy()) {
        resource.defer([done, result] { done(outcome_of(result)); });
    }
}

static outcome requests_under_way() {
    outcome busy = outcome_of(verdict::device_in_use);
    busy.remedy = "requests are still under way: drbdadm secondary --force fails those "
                  "that are frozen";
    return busy;
}

void announce_forwarder_role(machinery& resource) {
    const bool is_on = is_forwarder(resource);
    resource.log(log_level::info,
                 is_on ? "role( Secondary -> Primary )" : "role( Primary -> Secondary )");
    resource.world.role_changed(is_on ? role::primary : role::secondary);
    resource.world.changed();
}

static void demote_forwarder(machinery& resource, bool force, on_outcome done) {
    node& self = node_of(resource);
    self.pending.add([&self, &resource, force, end = resource.now() + handover_wait_max,
                      done = std::move(done)] {
        if (!is_forwarder(resource)) {
            resource.defer([&resource, force, done] { demote(resource, force, done); });
            return true;
        }
        if (force) {
            self.forwarding.fail_all();
        }
        if (self.forwarding.is_idle()) {
            self.role.end_forwarding();
            announce_forwarder_role(resource);
            if (self.role.candidacy() != nullptr) {
                end_candidacy(resource, verdict::concurrent_change);
            }
            finish_when_stored(resource, done);
        } else if (self.schedule.has_come(end)) {
            resource.defer([done] { done(requests_under_way()); });
        } else {
            self.schedule.poll();
            return false;
        }
        return true;
    });
}

static void demote_when_idle(machinery& resource, bool force, on_outcome done) {
    node& self = node_of(resource);
    resource.demotion_is_forced = force || (resource.demoting() && resource.demotion_is_forced);
    ++resource.demotions;
    self.schedule.changed();
    resource.wait_idle(true, self.schedule.callback([&self, done = std::move(done)](bool is_idle) {
        if (!is_idle) {
            --self.resource.demotions;
            done(requests_under_way());
        } else if (!self.protocol->step_down(done)) {
            self.pending.add([&self, done] { return self.protocol->step_down(done); });
        }
    }));
}

void demote(machinery& resource, bool force, on_outcome done) {
    if (!resource.acts_as_primary()) {
        done(outcome_of(verdict::nothing_to_do));
    } else if (any_volume(resource, [&resource](const volume& each) {
                   return resource.access.in_use(each);
               })) {
        done(outcome_of(verdict::device_in_use));
    } else if (is_forwarder(resource)) {
        demote_forwarder(resource, force, std::move(done));
    } else {
        demote_when_idle(resource, force, std::move(done));
    }
}

void become_secondary(machinery& resource) {
    --resource.demotions;
    role_of(resource).step_down();
    publish_role(resource);
}

void supersede(machinery& resource) {
    if (role_of(resource).as_leader() == nullptr) {
        return;
    }
    role_of(resource).supersede();
    resource.log(log_level::error,
                 "another node has newer data: this Primary serves no I/O until it is demoted");
    protocol_of(resource).superseded();
    if (resource.resource_options.on_suspended_primary_outdated ==
        options::on_outdated_primary::force_secondary) {
        resource.world.demote_by_force();
    }
    resource.world.changed();
}

bool has_forwarder(const machinery& resource) {
    return is_forwarder(resource) ||
           any_node_report(resource, [](const peer&, const wire::node_report& received) {
               return received.forwards;
           });
}

} // namespace lockstep::replica::mesh
