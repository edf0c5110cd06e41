// What `lockstep status --json` says, as far as other programs go by it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::status {

struct cluster_status {
    struct voter {
        std::string name;
        std::uint32_t votes = 1;
        bool here = false;
        bool can_be_fenced = false;
        bool standby = false;
    };
    struct fencing_device {
        std::string name;
        bool broken = false;
    };
    struct replica {
        std::string node;
        bool primary = false;
        bool current = false; // the record and its engine both say so
        bool connected = false;
        bool able = false;
        std::string trouble{};
        std::string services = "none";
    };
    struct resource {
        std::string name;
        bool recorded = false;
        bool held = false;
        std::string
            promotion; // as in lockstep.conf; empty: this node has no replica, and can't tell
        bool protects = true; // one Primary, protocol C, fencing resource-and-stonith
        std::vector<replica> replicas;
        std::optional<bool> has_all_hosts{}; // of a mesh that this node belongs to
        bool maintenance = false;
        bool was_recorded = false; // also without a majority
    };
    struct fault {
        std::string node;
        std::string part;
        std::string resource; // empty: it concerns the whole node
        std::string text;
        std::string remedy{};
        bool has_ended = false;

        // `kind`: "fault" or "warning".
        std::string line(std::string_view kind) const;
    };

    std::string self;
    bool majority = false;
    bool standby = false;
    std::uint64_t view = 0;
    std::size_t members = 0; // daemons in the group, voters or not
    std::vector<voter> voters;
    std::vector<fencing_device> devices;
    std::vector<resource> resources;
    std::vector<fault> faults{};
    std::vector<std::string> history{}; // a line for each failover, the oldest first
    std::vector<fault> warnings{};      // slow parts, and faults that have just ended
};

// A resource takes about a kibibyte.
constexpr std::size_t cluster_status_bytes_max = std::size_t{32} << 20;

result<cluster_status> parse_cluster_status(std::string_view text);
// From what `lockstep history --json` prints.
result<std::string> history_for_people(std::string_view text);

} // namespace lockstep::status
