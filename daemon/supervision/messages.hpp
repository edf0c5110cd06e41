// What the daemons tell each other about their health, as JSON objects. They are sent only to
// groups that know arbiter::codec_format_of_supervision. Unknown fields are ignored.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "agent/status/distant_copy.hpp"
#include "agent/status/pacemaker_forecast.hpp"
#include "agent/status/passed_rehearsal.hpp"
#include "agent/status/quorum_outlook.hpp"
#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/supervision/service_doubt.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::supervision {

using arbiter::instant;
using arbiter::node_id;
using arbiter::node_set;

constexpr instant millisecond = 1'000'000;
constexpr instant second = 1000 * millisecond;

// Status lists the first as faults, and the others as warnings.
enum class severity : std::uint8_t { failed, degraded, recovered };
constexpr instant recovery_shown_for = 60 * second;

// The faults that another daemon acts on.
enum class fault_cause : std::uint8_t { other, move_cancelled, disk_hangs };

struct fault {
    std::string part;     // one of the words that lockstepd(8) lists
    std::string resource; // empty: it concerns the whole node
    std::string text;
    std::string remedy{};
    severity level = severity::failed;
    std::string kind{}; // of a finding about a service: one of the words that lockstepd(8) lists
    fault_cause cause = fault_cause::other;
    std::uint32_t serial = 0; // it differs from one cancelled move to the next

    bool operator==(const fault&) const = default;
};

struct node_fault {
    node_id node = 0;
    fault what;
};

struct heartbeat {
    instant sent = 0; // by the clock of its sender, who alone reads it
};

// That member does not answer.
struct exclusion {
    node_id node = 0;
};

// What a node with a replica knows about a takeover.
struct takeover_outlook {
    std::string promotion; // as in lockstep.conf
    bool protects = false;
    bool is_checked = false; // the node has checked that it could start the services
    std::optional<status::pacemaker_forecast> pacemaker{};
    std::optional<status::passed_rehearsal> rehearsal{};

    bool operator==(const takeover_outlook&) const = default;
};

// How the fencer of one node would fence another node.
struct fencing_means {
    std::set<std::string> pacemaker_devices{}; // those that Pacemaker's fencer there could use
    bool has_own_method = false;               // all devices of one method work from there

    bool operator==(const fencing_means&) const = default;
};

struct node_health {
    bool standby = false;
    bool needs_fencing = false; // it cannot stop its services
    std::vector<fault> faults;
    std::set<std::string> maintenance;
    std::set<std::string> leased_addresses; // resources whose addresses expire by themselves
    std::map<std::string, std::set<node_id>> unconnected; // the peers that each mesh lacks here
    // Why the faults may lack a finding about the service of a resource; none before release 0.4.0.
    std::map<std::string, std::string> unexamined;
    std::map<std::string, std::uint32_t> settings;     // digests of what must be equal on all nodes
    std::map<std::string, takeover_outlook> takeovers; // by resource; none before release 0.3.0
    std::map<std::string, unsigned> resyncs; // percent, of those that run to or from this node
    // The following are empty before release 0.4.0.
    std::map<std::string, status::quorum_outlook> quorums{}; // those that are not empty
    std::map<std::string, std::vector<status::distant_copy>> distant_copies{};
    std::set<std::string> doubts{};                 // resources; see daemon::service_doubt
    std::map<std::string, fencing_means> fencing{}; // for each other node
    // By resource: a filter silences its addresses so long after the engine's last proof.
    std::map<std::string, std::uint32_t> address_leases_ms{};
    bool lacks_io_uring = false; // an engine there
    // By resource: what the service that runs there takes from its node; none before release 0.5.0.
    std::map<std::string, std::set<std::string>> needs{};

    bool operator==(const node_health&) const = default;
};

struct standby_order {
    node_id node = 0;
    bool standby = false;
};

// It lasts until the hold of the resource ends.
struct maintenance_order {
    std::string resource;
};

struct failover {
    std::int64_t time_ms = 0; // since 1970, when the services ran again
    std::string resource;
    std::string from;
    std::string to;
    std::string cause;
    std::uint64_t takeover_ms = 0; // from the first sign until the old node was stopped or excluded
    std::uint64_t promotion_ms = 0;
    std::uint64_t services_ms = 0;
    bool has_started = true; // else maintenance began before the services ran
};

// --- only for groups that know arbiter::codec_format_of_relations ---

// The node answers with an order_result.
struct restart_order {
    std::uint64_t id = 0;
    node_id node = 0; // 0: the services are down; all nodes end their pauses, and none answers
    std::string resource;
    std::string step; // empty: all
};
struct reboot_order {
    std::uint64_t id = 0;
    node_id node = 0;
};
struct order_result {
    std::uint64_t id = 0;
    std::string problem; // empty: it is done
};

// Something that people are to be told; see notice_queue.hpp.
struct notice {
    std::uint64_t id = 0;
    std::string event;    // one of handlers::cluster_events
    std::string resource; // empty: it concerns a node
    std::string summary;
    std::string text;
    // Several nodes may report that a topic has reached a state. Empty: only one node reports this.
    std::string topic{};
    std::string state{};
};
struct notices {
    std::vector<notice> all;
};
struct notices_handled {
    std::set<std::uint64_t> ids;
    bool are_done = false; // else the next node is to try
};

using message =
    std::variant<heartbeat, exclusion, node_health, standby_order, maintenance_order, failover,
                 restart_order, reboot_order, order_result, notices, notices_handled>;

// The oldest format of a group in which it may be sent.
std::uint8_t format_for(const message& what);

// What a daemon keeps across restarts, besides the record.
struct kept_notes {
    std::set<std::string> maintenance;
    std::deque<failover> history;
    daemon::service_doubts doubts{};
};

constexpr std::size_t text_bytes_max = 1 << 20;

std::string encode(const message& what);
result<message> decode_message(std::string_view text);
std::string encode(const kept_notes& what);
result<kept_notes> decode_notes(std::string_view text);

} // namespace lockstep::supervision
