#include "daemon/lockstepd/health/resource_watch.hpp"

#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "daemon/base/log/log.hpp"
#include "daemon/lockstepd/health/network_probe.hpp"
#include "daemon/services/steps/address_network.hpp"
#include "kernel/base/local_time.hpp"

namespace lockstep::probes {

using action = supervision::remedy::action;

constexpr arbiter::instant carrier_patience = 2900 * supervision::millisecond;
constexpr arbiter::instant idle_after = 60 * supervision::second;
constexpr const char* see_log =
    "See journalctl -u lockstepd there; lockstepd tries again by itself";
// `drbdadm up` and `adjust` take several steps.
constexpr unsigned mismatches_before_reload = 2;

resource_watch::resource_watch(qb_loop_t* loop, daemon::descriptor_set& sockets,
                               const std::string& resource, std::string drbdadm,
                               engines::engine_commands& commands, pacemaker_probe& pacemaker)
    : resource_(resource), drbdadm_(std::move(drbdadm)), commands_(commands), pacemaker_(pacemaker),
      engine_(sockets, resource), supervisor_(resource), attach_(loop) {}

supervision::probe_priority resource_watch::priority(arbiter::instant now) const {
    using enum supervision::probe_priority;
    return engine_.is_suspect() ? suspect : now < active_at_ + idle_after ? active : idle;
}

void resource_watch::examine(const daemon::local_resource& resource,
                             supervision::engine_context context) {
    context.is_pacemakers = resource.is_pacemakers();
    context.is_managed = context.is_pacemakers
                             ? pacemaker_.is_managed(resource_)
                             : resource.is_automatic() && !resource.is_in_maintenance();
    context.services_are_stopped = resource.is_free_of_services();
    context.must_step_down = resource.must_step_down();
    context.forced_demotion_failed = resource.escalated() == daemon::escalation::kill_engine;
    context.disk_is_being_probed = is_attaching_;
    for (const auto& [volume, path] : resource.terms().disks) {
        if (resource.engine() && !resource.engine()->up_to_date &&
            ::access(path.c_str(), F_OK) != 0) {
            context.missing_disks[volume] = path;
        }
    }
    found_ = supervisor_.examine(engine_.sample(), context, daemon::boot_time());
    examine_interfaces(resource);
    examine_settings(resource);
    note_peer_addresses(resource.terms().arbitration);
    note_distant_copies(resource.terms());
    if (const arbiter::trouble& failure = resource.pause().cause()) {
        const bool is_of_engine = failure.what == arbiter::trouble::kind::promotion_failed ||
                                  failure.what == arbiter::trouble::kind::demotion_failed;
        found_.faults.push_back({is_of_engine ? "engine" : "service", resource_,
                                 failure.text_of_cause(), remedy_until(resource.pause().until())});
    } else if (resource.doubt()) {
        found_.faults.push_back(
            {"service", resource_, resource.doubt().text(),
             fmt::format("Correct the cause, then show that the service runs there: "
                         "lockstep evict {} --to {}",
                         resource_, resource.node_name()),
             supervision::severity::degraded});
    } else {
        examine_steps(resource);
    }
    // The steps and the interfaces of services are examined only in the resource's turn.
    if (engine_.take_change() || !found_.faults.empty() ||
        !resource.terms().policy.services.empty()) {
        note_activity(daemon::boot_time());
    }
    for (const supervision::remedy& each : found_.remedies) {
        daemon::log_error(fmt::format("resource {}: {}", resource_, each.reason));
        apply(each);
    }
}

// The time is computed once, because each change of a fault is logged and sent to all nodes.
std::string resource_watch::remedy_until(arbiter::instant attempt) {
    if (attempt == arbiter::never) {
        return see_log;
    }
    if (attempt_.first != attempt) {
        const arbiter::instant left = attempt - std::min(attempt, daemon::boot_time());
        attempt_ = {attempt,
                    std::time(nullptr) + static_cast<std::time_t>(left / supervision::second)};
    }
    return fmt::format("See journalctl -u lockstepd there; lockstepd tries again at {:%T}, or at "
                       "once after lockstep reload there",
                       local_time(attempt_.second));
}

void resource_watch::examine_steps(const daemon::local_resource& resource) {
    for (const services::step_facts& each : resource.services().steps) {
        // A restart may begin and end between two examinations.
        const bool was_restarted =
            std::exchange(restarts_[each.name], each.restarts) < each.restarts;
        if (resource.is_primary() && !each.problem.empty() &&
            (was_restarted || each.state != services::step_state::running) &&
            !resource.is_in_maintenance()) {
            found_.faults.push_back(
                {"service", resource_, each.name + " has failed: " + each.problem, see_log});
        } else if (!each.obstacle.empty()) {
            found_.faults.push_back({"service", resource_,
                                     "lockstepd cannot check " + each.name + ": " + each.obstacle,
                                     "Check memory and the limits of lockstepd there",
                                     supervision::severity::degraded});
        } else if (!each.progress.empty()) {
            found_.faults.push_back({"service", resource_,
                                     "the start of " + each.name + " waits: " + each.progress,
                                     "If that lasts, correct the server or its check",
                                     supervision::severity::degraded, "start-waits"});
        } else if (each.was_slow) {
            found_.faults.push_back(
                {"service", resource_,
                 "the monitor of " + each.name + " was unusually slow within the last minute",
                 supervision::check_load, supervision::severity::recovered});
        }
        if (each.lease_was_restarted) {
            found_.faults.push_back(
                {"address-lease", resource_,
                 "lockstep-address was restarted for " + each.name + " within the last minute",
                 "If it recurs, see journalctl -u lockstepd there",
                 supervision::severity::recovered});
        }
    }
}

void resource_watch::examine_interfaces(const daemon::local_resource& resource) {
    const auto& steps = resource.terms().policy.services;
    const auto lost = std::ranges::find_if(steps, [&](const services::service_step& each) {
        return each.address && resource.terms().has_disk &&
               !services::has_carrier(services::interface_of(*each.address));
    });
    carrier_lost_ =
        lost == steps.end() ? arbiter::never : std::min(carrier_lost_, daemon::boot_time());
    if (lost != steps.end() && daemon::boot_time() >= carrier_lost_ + carrier_patience) {
        const std::string interface = services::interface_of(*lost->address);
        found_.obstacle =
            interface.empty()
                ? fmt::format("no interface is in the network of the service address {}",
                              lost->address->address)
                : fmt::format("the interface {} of the service address has no link", interface);
        found_.faults.push_back(
            {"client-network", resource_, found_.obstacle, "Check its cable and its switch port"});
    }
}

static bool has_quorum_option(const control::snapshot& state) {
    return state.numbered && std::ranges::any_of(state.numbered->settings, [](const auto& each) {
               return each.name == "quorum" && each.value != "off";
           });
}

static bool is_distant(const control::connection_snapshot& connection,
                       const daemon::resource_terms& terms) {
    return connection.peer && std::ranges::any_of(terms.arbitration.mesh, [&](const auto& host) {
               return host.is_distant && host.bit == 1U << connection.peer->node_id;
           });
}

static std::string mismatch_of(const control::snapshot& state,
                               const daemon::resource_terms& terms) {
    const std::size_t peers = std::max<std::size_t>(terms.arbitration.mesh.size(), 1);
    if (state.connections.size() != peers) {
        return fmt::format("the engine has {} hosts, but drbd.conf has {}",
                           state.connections.size() + 1, peers + 1);
    }
    const bool is_synchronous =
        terms.is_distant ||
        std::ranges::all_of(state.connections, [&](const control::connection_snapshot& each) {
            return !each.has_net || each.net.protocol == options::protocol::c ||
                   is_distant(each, terms);
        });
    const bool is_exclusive =
        state.is_mesh ? has_quorum_option(state)
                      : state.numbered || std::ranges::all_of(state.volumes, [](const auto& each) {
                            return !each.attached ||
                                   each.disk.fencing == options::fencing::resource_and_stonith;
                        });
    return terms.protects && !(is_synchronous && is_exclusive)
               ? "the engine runs without the protocol, fencing or quorum that drbd.conf sets"
               : "";
}

void resource_watch::examine_settings(const daemon::local_resource& resource) {
    const auto& state = engine_.sample().state;
    const std::string mismatch = state ? mismatch_of(*state, resource.terms()) : "";
    mismatches_ = mismatch.empty() ? 0 : mismatches_ + 1;
    wants_reload_ |= mismatches_ == mismatches_before_reload;
    if (mismatches_ > mismatches_before_reload) {
        found_.faults.push_back(
            {"configuration", resource_, mismatch, "Run drbdadm adjust and lockstep reload there"});
    }
}

void resource_watch::note_distant_copies(const daemon::resource_terms& terms) {
    std::uint32_t hosts = 0;
    for (const arbiter::mesh_host& each : terms.arbitration.mesh) {
        hosts |= each.is_distant && each.has_disk && !terms.is_distant ? each.bit : 0;
    }
    if (const auto& state = engine_.sample().state) {
        distant_copies_ =
            status::distant_copies_of(*state, hosts, distant_copies_, std::time(nullptr));
    }
}

std::string host_of(const std::string& address) {
    const std::size_t begin = address.find(':') + 1;
    std::string host = address.substr(begin, address.rfind(':') - begin);
    std::erase_if(host, [](char each) { return each == '[' || each == ']'; });
    return host;
}

void resource_watch::note_peer_addresses(const arbiter::resource_settings& hosts) {
    const auto& state = engine_.sample().state;
    if (!state) {
        return;
    }
    for (const control::connection_snapshot& connection : state->connections) {
        arbiter::node_id node = hosts.peer;
        for (const arbiter::mesh_host& each : hosts.mesh) {
            if (connection.peer && each.bit == 1U << connection.peer->node_id) {
                node = each.node;
            }
        }
        if (connection.has_net && node != 0) {
            std::erase_if(peer_addresses_,
                          [node](const auto& each) { return each.second == node; });
            peer_addresses_[host_of(connection.peer_address)] = node;
        }
    }
}

void resource_watch::apply(const supervision::remedy& what) {
    control::request request;
    switch (what.what) {
    case action::kill_engine:
        return engine_.kill_engine();
    case action::kill_keeper:
        return engine_.kill_keeper();
    case action::start_engine:
        return commands_.run(resource_, engines::command::adjust,
                             [name = resource_](const engines::command_end& how) {
                                 if (!how.good()) {
                                     daemon::log_error(
                                         fmt::format("resource {}: drbdadm adjust has failed: {}",
                                                     name, how.complaint));
                                 }
                             });
    case action::tell_pacemaker:
        return pacemaker_.report_failure(resource_);
    case action::attach_disk:
        return attach_when_readable(what.volume);
    case action::detach_disk:
        // Not through the command queue, where an earlier command may wait for this disk.
        request.what = control::command::detach;
        request.minor = what.volume.minor;
        request.force = true;
        return engine_.send(request);
    case action::restart_fence_handler:
        request.what = control::command::restart_fence_handlers;
        return engine_.send(request);
    }
}

// An attach to a hung disk would hold the lock of the minor, and so block role changes.
void resource_watch::attach_when_readable(const control::volume_snapshot& volume) {
    constexpr const char* script = R"(for disk in "$1" "$2"; do
        dd if="$disk" of=/dev/null iflag=direct bs=4096 count=1 status=none || exit
    done; exec "$3" attach "$4")";
    is_attaching_ = true;
    attach_.run({{"/bin/sh", "-c", script, "attach", volume.backing_device,
                  volume.meta_index == "internal" ? volume.backing_device : volume.meta_device,
                  drbdadm_, fmt::format("{}/{}", resource_, volume.volume)},
                 {},
                 {},
                 std::chrono::hours(24)},
                [this](const services::program_slot::program_end& end) {
                    is_attaching_ = false;
                    if (end.how.exit_code != 0) {
                        daemon::log_error(fmt::format("resource {}: the disk was not attached: {}",
                                                      resource_, end.how.text()));
                    }
                });
}

} // namespace lockstep::probes
