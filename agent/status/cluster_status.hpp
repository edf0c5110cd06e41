// The state of the cluster. lockstepd builds it (daemon/core/status.hpp), and other programs read
// it from what `lockstep status --json` prints.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/status/distant_copy.hpp"
#include "agent/status/health.hpp"
#include "agent/status/pacemaker_forecast.hpp"
#include "agent/status/passed_rehearsal.hpp"
#include "agent/status/quorum_outlook.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::status {

struct cluster_status {
    struct voter {
        // Whether the other nodes could decide without it, by the arbiter's own count.
        enum class dispensable : std::uint8_t { unknown, no, if_fenced, yes };

        std::string name;
        std::uint32_t votes = 1;
        bool here = false;
        bool can_be_fenced = false;
        bool standby = false;
        dispensable is_dispensable = dispensable::unknown;
        bool is_fencing_confirmed = false; // can_be_fenced is the answer of the other nodes
        std::uint32_t id = 0;
        bool lacks_io_uring = false;
    };
    struct fencing_device {
        std::string name;
        bool broken = false;
        std::string complaint{};
    };
    struct replica {
        std::string node;
        bool primary = false;
        bool current = false; // the record and its engine both say so
        bool connected = false;
        bool able = false;
        std::string trouble{};
        std::string services = "none";
        bool is_checked = false; // it has checked that it could take over
        bool is_running = true;  // its engine
        bool is_up_to_date = false;
        std::optional<unsigned> resync_percent{};
        std::string unexamined{}; // of a Primary: why it cannot say yet what its service does
        quorum_outlook quorum{};
        bool is_in_doubt = false;   // its trouble is a failure of the services, which a start ends
        std::string trouble_kind{}; // one of the words that lockstep(8) lists
        bool was_forced = false;    // its engine has just been demoted by force
        std::uint32_t id = 0;
        std::optional<passed_rehearsal> rehearsal{};
    };
    struct record {
        std::string primary; // empty: none
        std::vector<std::string> in_sync;
        bool is_held = false;
        bool is_moving = false;
    };
    struct step {
        std::string name;
        std::string state;
        std::string problem;
    };
    struct resource {
        std::string name;
        bool recorded = false;
        bool held = false;
        std::string promotion; // as in lockstep.conf; empty: no online node has said
        bool protects = true;  // one Primary, protocol C, fencing resource-and-stonith
        std::vector<replica> replicas;
        std::optional<bool> has_all_hosts{}; // of a mesh that this node belongs to
        bool maintenance = false;
        bool was_recorded = false; // also without a majority
        std::optional<record> last_record{};
        std::optional<pacemaker_forecast> pacemaker{};
        std::vector<distant_copy> distant_copies{};
        std::vector<std::string> needs{}; // the resources that it is `with` or `after`
        std::vector<std::string> apart{};
        // These three are given only where relations or the spread take part in the placement.
        std::string group{};             // the first resource of its group
        std::string successor{};         // where it would run after the loss of the Primary
        std::string takeover_obstacle{}; // or else why it would not
        // These are about this node.
        std::optional<health> engine{};
        std::vector<step> steps{};
        std::vector<std::string> explanations{};
    };
    struct fault {
        std::string node;
        std::string part;
        std::string resource; // empty: it concerns the whole node
        std::string text;
        std::string remedy{};
        bool has_ended = false;
        std::string kind{}; // of a finding about a service, as lockstepd(8) lists them

        // `level`: "fault" or "warning".
        std::string line(std::string_view level) const;
    };

    std::string self;
    bool majority = false;
    bool standby = false;
    std::uint64_t view = 0;
    std::size_t members = 0; // daemons in the group, voters or not
    std::vector<voter> voters;
    std::vector<fencing_device> devices;
    std::vector<resource> resources; // sorted by name
    std::vector<fault> faults{};
    std::vector<std::string> history{}; // a line for each failover, the oldest first
    std::vector<fault> warnings{};      // slow parts, and faults that have just ended
    std::string watchdog{};             // a sentence about it; empty: none is armed
    bool leaves = false;                // this node has been told to leave its peers
    std::string quorum_device{};        // why the vote of the configured one does not count
    bool counts_quorum_device = false;

    const resource* find(std::string_view name) const;
};

// A resource takes about a kibibyte.
constexpr std::size_t cluster_status_bytes_max = std::size_t{32} << 20;

result<cluster_status> parse_cluster_status(std::string_view text);
// From what `lockstep history --json` prints.
result<std::string> history_for_people(std::string_view text);

} // namespace lockstep::status
