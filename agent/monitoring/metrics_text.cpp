#include "agent/monitoring/metrics_text.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <set>
#include <unordered_map>

#include <fmt/format.h>

#include "kernel/control/protocol/promotion.hpp"
#include "kernel/control/protocol/state_words.hpp"

namespace lockstep::monitoring {

namespace {

using control::snapshot;
using control::volume_snapshot;

constexpr std::array<std::string_view, 3> roles = {"Unknown", "Primary", "Secondary"};
constexpr std::array<std::string_view, 10> connections = {
    "StandAlone",     "Disconnecting", "Unconnected", "Timeout",    "BrokenPipe",
    "NetworkFailure", "ProtocolError", "TearDown",    "Connecting", "Connected"};
constexpr std::array<std::string_view, 10> disks = {
    "Diskless",     "Attaching", "Detaching", "Failed",     "Negotiating",
    "Inconsistent", "Outdated",  "DUnknown",  "Consistent", "UpToDate"};

constexpr std::string_view services_help =
    "Whether all services of the resource run on an online node";

constexpr std::uint64_t kib = 1024;
constexpr std::uint64_t sector = 512;
constexpr std::uint64_t bytes_per_bit = 4096;

// All samples of a metric stand together, below what it means.
class metrics {
public:
    void gauge(std::string_view name, std::string_view help, const std::string& labels,
               auto value) {
        add(name, help, "gauge", labels, fmt::to_string(value));
    }
    void flag(std::string_view name, std::string_view help, const std::string& labels, bool value) {
        add(name, help, "gauge", labels, value ? "1" : "0");
    }
    void counter(std::string_view name, std::string_view help, const std::string& labels,
                 std::uint64_t value) {
        add(name, help, "counter", labels, fmt::to_string(value));
    }
    // One sample for each word; the present one is 1.
    void word(std::string_view name, std::string_view help, const std::string& labels, auto& words,
              std::string_view now) {
        std::string& samples = samples_of(name, help, "gauge");
        const std::string before = fmt::format("{0}{{{1},{0}=\"", name, labels);
        for (const std::string_view each : words) {
            samples.append(before).append(each).append(each == now ? "\"} 1\n" : "\"} 0\n");
        }
    }

    std::string text() const {
        std::size_t size = 0;
        for (const auto& [name, samples] : samples_) {
            size += samples.size();
        }
        std::string all;
        all.reserve(size);
        for (const std::string_view name : order_) {
            all += samples_.at(name);
        }
        return all;
    }

private:
    std::string& samples_of(std::string_view name, std::string_view help, std::string_view type) {
        std::string& samples = samples_[name];
        if (samples.empty()) {
            order_.push_back(name);
            samples = fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name, help, type);
        }
        return samples;
    }

    void add(std::string_view name, std::string_view help, std::string_view type,
             const std::string& labels, const std::string& value) {
        std::string& samples = samples_of(name, help, type);
        samples += name;
        if (!labels.empty()) {
            samples.append("{").append(labels).append("}");
        }
        samples.append(" ").append(value).append("\n");
    }

    std::vector<std::string_view> order_;
    std::unordered_map<std::string_view, std::string> samples_;
};

void add_resource(metrics& to, const snapshot& from, const std::string& name) {
    const control::promotion chance = control::promotion_of(from);
    to.word("drbd_resource_role", "Role of the resource on this node", name, roles,
            state::name(from.role));
    to.flag("drbd_resource_suspended", "Whether I/O is suspended", name, from.suspended());
    to.flag("drbd_resource_forceiofailures", "Whether I/O fails until the demotion", name,
            from.fails_io);
    to.flag("drbd_resource_maypromote", "Whether this node can be promoted", name, chance.possible);
    to.gauge("drbd_resource_promotionscore", "Promotion score of this node", name, chance.score);
}

void add_peer_device(metrics& to, const control::peer_device_snapshot& from,
                     const std::string& peer) {
    const std::string labels = fmt::format("{},volume=\"{}\"", peer, from.volume);
    to.gauge("drbd_peerdevice_outofsync_bytes", "Data that is out of sync with the peer", labels,
             from.out_of_sync_kib * kib);
    to.counter("drbd_peerdevice_sent_bytes", "Data sent to the peer", labels, from.sent_kib * kib);
    to.counter("drbd_peerdevice_received_bytes", "Data received from the peer", labels,
               from.received_kib * kib);
    to.gauge("lockstep_peerdevice_lag_bytes",
             "Writes that the Secondary of the two has not flushed", labels, from.lag_bytes);
    to.gauge("lockstep_peerdevice_lag_seconds", "Age of the oldest of those writes", labels,
             from.lag_ms / 1000);
    to.gauge("lockstep_peerdevice_pending", "Requests that the peer has not answered", labels,
             from.pending);
    to.gauge("lockstep_peerdevice_unacked", "Requests of the peer that are not answered yet",
             labels, from.unacked);
    to.gauge("lockstep_peerdevice_resync_left_bytes", "Total size of the running resync or verify",
             labels, from.progress.running ? from.progress.left_bits * bytes_per_bit : 0);
    to.gauge("lockstep_peerdevice_resync_bytes_per_second", "Speed of the running resync or verify",
             labels, from.progress.running ? from.progress.speed_kib * kib : 0);
}

void add_connection(metrics& to, const control::connection_snapshot& from, bool is_mesh,
                    const std::string& name) {
    // The peer of a pair has no name, and status calls it by these words as well.
    const control::numbered_peer* const named = is_mesh && from.peer ? &*from.peer : nullptr;
    const std::string peer = fmt::format(R"({},conn_name="{}",peer_node_id="{}")", name,
                                         named != nullptr ? label_text(named->name) : "peer",
                                         named != nullptr ? named->node_id : 0);
    for (const control::peer_device_snapshot& each : from.peer_devices) {
        add_peer_device(to, each, peer);
    }
    const control::in_flight sectors = control::in_flight_of(from);
    to.word("drbd_connection_state", "State of the connection", peer, connections,
            control::connection_word(from.state));
    to.flag("drbd_connection_congested", "Whether the send buffer is nearly full", peer,
            from.is_congested());
    to.gauge("drbd_connection_apinflight_bytes", "Writes that are on their way to the peer", peer,
             sectors.application * sector);
    to.gauge("drbd_connection_rsinflight_bytes", "Resync data that is on its way", peer,
             sectors.resync * sector);
}

void add_volume(metrics& to, const volume_snapshot& from, const std::string& name) {
    const std::string labels =
        fmt::format("{},volume=\"{}\",minor=\"{}\"", name, from.volume, from.minor);
    const bool is_diskless = from.state.disk == state::disk::diskless;
    to.word("drbd_device_state", "State of the disk", labels, disks, state::name(from.state.disk));
    to.flag("drbd_device_quorum", "Whether enough nodes are connected", labels, from.has_quorum);
    to.flag("drbd_device_client", "Whether the volume is configured as diskless", labels,
            from.client);
    to.flag("drbd_device_unintentionaldiskless", "Whether the volume has lost its disk", labels,
            is_diskless && !from.client);
    if (from.open_is_known) {
        to.flag("drbd_device_open", "Whether the device is open", labels, from.open);
    }
    to.gauge("drbd_device_size_bytes", "Size of the device", labels, from.size_sectors * sector);
    to.counter("drbd_device_read_bytes_total", "Data read from the local disk", labels,
               from.read_kib * kib);
    to.counter("drbd_device_written_bytes_total", "Data written to the local disk", labels,
               from.written_kib * kib);
    to.counter("drbd_device_alwrites_total", "Writes of the activity log", labels, from.al_writes);
    to.counter("drbd_device_bmwrites_total", "Writes of the bitmap", labels, from.bm_writes);
    to.gauge("drbd_device_upperpending", "Requests of applications that are not answered", labels,
             from.upper_pending);
    to.gauge("drbd_device_lowerpending", "Requests that the local disk has not answered", labels,
             from.lower_pending);
    to.gauge("lockstep_device_logpending", "Writes that wait for the activity log", labels,
             from.log_pending);
    to.flag("drbd_device_alsuspended", "Whether activity log updates are suspended", labels,
            from.al_suspended);
    to.gauge("lockstep_device_disk_silent_seconds", "For how long the disk has not answered",
             labels, static_cast<double>(from.disk_silent_ms) / 1000);
}

void add_cluster(metrics& to, const status::cluster_status& from) {
    const auto label = [](std::string_view key, const std::string& text) {
        return fmt::format("{}=\"{}\"", key, label_text(text));
    };
    to.flag("lockstep_cluster_majority", "Whether the daemon has quorum", "", from.majority);
    to.gauge("lockstep_cluster_view", "Membership number, which grows when daemons join or leave",
             "", from.view);
    to.flag("lockstep_cluster_standby", "Whether this node is on standby", "", from.standby);
    for (const auto& each : from.voters) {
        to.flag("lockstep_cluster_node_here", "Whether the daemon of a node is a member",
                label("node", each.name), each.here);
    }
    for (const auto& each : from.devices) {
        to.flag("lockstep_fencing_device_broken",
                "Whether the last check of the fencing device failed", label("device", each.name),
                each.broken);
    }
    const auto add_parts = [&](const char* name, const char* help, const auto& faults) {
        std::set<std::string> parts;
        for (const auto& each : faults) {
            parts.insert(fmt::format("{},{},{}", label("node", each.node), label("part", each.part),
                                     label("name", each.resource)));
        }
        for (const std::string& each : parts) {
            to.flag(name, help, each, true);
        }
    };
    add_parts("lockstep_cluster_fault", "Present while a part of a node is faulty", from.faults);
    add_parts("lockstep_cluster_warning",
              "Present while a part is slow, and for a minute after its fault", from.warnings);
    for (const auto& each : from.resources) {
        const auto any_is = [&each](auto test) {
            return std::ranges::any_of(each.replicas, test,
                                       &status::cluster_status::replica::services);
        };
        if (each.pacemaker && each.pacemaker->has_service) {
            to.flag("lockstep_cluster_services_running", services_help, label("name", each.name),
                    each.pacemaker->down.empty());
        } else if (!each.maintenance &&
                   any_is([](const std::string& state) { return state != "none"; })) {
            to.flag("lockstep_cluster_services_running", services_help, label("name", each.name),
                    any_is([](const std::string& state) { return state == "running"; }));
        }
    }
}

void add_verdicts(metrics& to, const node_view& now) {
    for (const auto& [resource, verdict] :
         status::verdicts_of(now.daemon, now.resources, now.silent)) {
        const std::string name = fmt::format("name=\"{}\"", label_text(resource));
        to.gauge("lockstep_resource_urgency",
                 "0: healthy, 1: not protected, 2: an administrator must act", name,
                 static_cast<int>(verdict.how));
        if (const auto* const known =
                now.daemon.status ? now.daemon.status->find(resource) : nullptr;
            known != nullptr && known->was_recorded) {
            to.flag("lockstep_cluster_resource_safe",
                    "Whether the resource would survive the loss of each node", name,
                    verdict.after_loss != status::takeover::not_promised);
        }
    }
}

} // namespace

std::string label_text(std::string_view any) {
    std::string safe;
    for (const char each : any) {
        safe += each == '\n'   ? "\\n"
                : each == '"'  ? "\\\""
                : each == '\\' ? "\\\\"
                               : std::string(1, each);
    }
    return safe;
}

std::string metrics_text(const node_view& now) {
    metrics all;
    all.gauge("lockstep_exporter_info", "Version of the exporter",
              fmt::format("version=\"{}\"", label_text(now.version)), 1);
    all.gauge("drbdreactor_up", "Always 1; the dashboard of drbd-reactor lists instances by it", "",
              1);
    all.gauge("drbd_version", "Version of Lockstep, in the place of DRBD's module and tools",
              fmt::format(R"(kmod="{0}",utils="{0}")", label_text(now.version)), 1);
    if (now.certificate_expiry) {
        all.gauge("lockstep_certificate_expiry_timestamp_seconds",
                  "When this node's TLS certificate, CA or CRL expires; 0: it can't be read", "",
                  *now.certificate_expiry);
    }
    all.gauge("drbd_resource_resources", "Number of resources", "",
              now.resources.size() + now.silent.size());
    for (const std::string& each : now.silent) {
        all.flag("lockstep_engine_answers", "Whether the engine of a resource answers",
                 fmt::format("name=\"{}\"", label_text(each)), false);
    }
    for (const snapshot& each : now.resources) {
        const std::string name = fmt::format("name=\"{}\"", label_text(each.resource));
        all.flag("lockstep_engine_answers", "Whether the engine of a resource answers", name, true);
        add_resource(all, each, name);
        for (const control::connection_snapshot& connection : each.connections) {
            if (connection.has_net || (each.is_mesh && connection.has_peer())) {
                add_connection(all, connection, each.is_mesh, name);
            }
        }
        for (const volume_snapshot& volume : each.volumes) {
            add_volume(all, volume, name);
        }
    }
    all.flag("lockstep_daemon_answers", "Whether lockstepd runs here, and answers", "",
             now.daemon.status.has_value());
    if (now.daemon.status) {
        add_cluster(all, *now.daemon.status);
    }
    add_verdicts(all, now);
    return all.text();
}

} // namespace lockstep::monitoring
