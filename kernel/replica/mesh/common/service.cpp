#include "kernel/replica/mesh/common/service.hpp"

#include <string>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/quorum.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh {
namespace {

// All current disks are on peers with allow-remote-read no.
bool is_unreadable(const volume& device) {
    node_mask readable = own_bit(device);
    for (const peer_volume* each : device.at) {
        readable |= each->serves_reads ? bit_of(*each) : 0;
    }
    const node_mask in_sync = led_set(device).announced().in_step;
    return in_sync != 0 && (in_sync & readable) == 0;
}

bool demotion_gives_up(const machinery& resource) {
    return resource.demoting() && (resource.demotion_is_forced || is_superseded(resource));
}

service by_policy(const machinery& resource, options::on_no_data policy) {
    return demotion_gives_up(resource) || policy == options::on_no_data::io_error ? service::fails
                                                                                  : service::waits;
}

service superseded_service(const volume& device, bool gives_up) {
    const machinery& resource = *device.owner;
    const options::resource_options& wanted = resource.resource_options;
    if (wanted.on_suspended_primary_outdated == options::on_outdated_primary::force_secondary) {
        return service::fails;
    }
    if (!state_of(device).has_quorum) {
        return by_policy(resource, wanted.on_no_quorum);
    }
    return gives_up ? service::fails : by_policy(resource, wanted.on_no_data_accessible);
}

service leader_service(const volume& device, const leader_volume& led) {
    machinery& resource = *device.owner;
    const options::resource_options& wanted = resource.resource_options;
    if (!state_of(device).has_quorum) {
        return by_policy(resource, expects_peer(resource) ? options::on_no_data::suspend_io
                                                          : wanted.on_no_quorum);
    }
    if (led.lacks_data || led.is_unreadable) {
        return led.gives_up ? service::fails : by_policy(resource, wanted.on_no_data_accessible);
    }
    const wire::roster& set = led.set.announced();
    const bool has_copies = wanted.quorum == options::node_count::off ||
                            is_redundant(device, set.members(), set.in_step);
    const bool is_ready = protocol_of(device).is_confirmed(device) &&
                          led.set.generations_owed() == 0 && led.outdating == 0 && has_copies &&
                          members_have_quorum(device) && !node_of(device).fencing.holds_up(device);
    return is_ready && !(demotion_gives_up(resource) && resource.common.suspended())
               ? service::runs
               : by_policy(resource, options::on_no_data::suspend_io);
}

// Each returns whether the volume waits for data.
bool decide_as_leader(volume& device, leader_volume& led) {
    led.is_unreadable = is_unreadable(device);
    led.gives_up &= led.is_unreadable || led.lacks_data;
    const service next = leader_service(device, led);
    if (led.set.decide(next)) {
        device.owner->writes.state_moved(device);
    }
    if (next == service::runs) {
        led.unserved_generations = {};
        node_of(device).open_writes.clear_marks_in_sync(device);
    }
    return next == service::waits &&
           ((led.lacks_data && led.set.served_generation() != 0) || led.is_unreadable);
}

bool decide_as_superseded(volume& device, superseded::volume_state& own) {
    const service next = superseded_service(device, own.gives_up);
    if (std::exchange(own.service, next) != next) {
        device.owner->writes.state_moved(device);
    }
    return next == service::waits;
}

} // namespace

void decide_service(machinery& resource) {
    role_state& role = role_of(resource);
    if (!role.is_primary()) {
        return;
    }
    state::own_part next = resource.common;
    next.suspended_no_data = false;
    for (auto& [number, each] : resource.volumes) {
        leader_volume* const led = led_volume(*each);
        const bool waits_for_data =
            led != nullptr ? decide_as_leader(*each, *led)
                           : decide_as_superseded(*each, role.as_superseded()->volumes[*each]);
        next.suspended_no_data |= waits_for_data && state_of(*each).has_quorum;
    }
    next.suspended_fencing = node_of(resource).fencing.freezes_io();
    set_suspension(resource, next);
}

void give_up_waiting(volume& device) {
    if (leader_volume* const led = led_volume(device)) {
        led->gives_up = led->lacks_data || led->is_unreadable;
    } else if (const superseded* const self = role_of(device).as_superseded()) {
        self->volumes[device].gives_up = true;
    }
}

void announce_protocol(peer& remote) {
    if (!is_primary(remote) || !remote.link.up || remote.handshake.before_parameters() ||
        remote.handshake.sent_protocol() == remote.net.protocol) {
        return;
    }
    for (auto& [number, each] : remote.all.volumes) {
        if (leader_volume* const led = led_volume(*each)) {
            led->set.require_generation();
            state_of(remote.of(*each)).knows_it_trails = false;
        }
    }
    remote.handshake.send_protocol(wire::command::protocol_update);
}

void log_replica_set(const volume& device, const wire::roster& next) {
    const auto names = [&device](node_mask nodes) {
        std::string text = (nodes & own_bit(device)) != 0 ? "this node" : "";
        for (const peer_volume* each : device.at) {
            if ((nodes & bit_of(*each)) != 0) {
                text += (text.empty() ? "" : ", ") + each->peer.label();
            }
        }
        return text.empty() ? "none" : text;
    };
    device.owner->log(log_level::info, device,
                      fmt::format("Replica set changed: {} in sync; {} resyncing",
                                  names(next.in_step), names(next.recipients & ~next.in_step)));
}

} // namespace lockstep::replica::mesh
