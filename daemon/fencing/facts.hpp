// What is known of fencing, for whoever shows it.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace lockstep::fencing {

using unix_time = std::int64_t; // seconds

struct device_facts {
    enum class health : std::uint8_t { unknown, good, broken };

    std::string name;
    std::string agent;
    health is = health::unknown;        // as the last monitor found it
    std::optional<unix_time> monitored; // when that was
    std::string complaint;              // what is wrong, with what to do about it; empty: nothing
};

struct last_fencing {
    unix_time when = 0; // its end
    bool done = false;
    std::string how; // as in `outcome`
    std::string text;
};

struct node_facts {
    std::uint32_t node = 0;
    std::string name;
    std::vector<std::string> methods; // of our own devices: "power: left-pdu right-pdu"
    bool pacemaker = false;           // its fencer has a device for the node
    bool at_work = false;             // it is being fenced
    std::optional<last_fencing> last; // since the daemon's start
    std::set<std::string> pacemaker_devices{};
    bool has_working_method = false; // none of its devices is broken
};

struct fencing_facts {
    std::string source;          // the file that names the devices; empty: none does
    bool pacemaker_runs = false; // its fencer answers here
    std::vector<device_facts> devices;
    std::vector<node_facts> nodes; // all of the cluster
};

} // namespace lockstep::fencing
