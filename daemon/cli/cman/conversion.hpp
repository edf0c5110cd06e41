// A cluster of cman and rgmanager, as corosync and Pacemaker have it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "daemon/cli/cman/agents.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::cman {

struct conversion {
    std::string corosync;               // corosync.conf
    std::string crm;                    // for `crm configure load update FILE`
    std::vector<std::string> notes;     // what a person has to see to, a sentence each
    std::vector<std::string> pointless; // what nothing needs any more, a few words each
};

// Of a cluster.conf. `file`: for messages only. An error names the place.
result<conversion> convert(std::string_view text, const std::string& file,
                           const pacemaker_here& here);

} // namespace lockstep::cman
