// Notices a lost link of corosync while another link keeps the nodes together.
#pragma once

#include <map>
#include <vector>

#include "daemon/base/loop/background_call.hpp"
#include "daemon/cluster/corosync/settings_reader.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::probes {

class link_probe {
public:
    explicit link_probe(qb_loop_t* loop) : reading_(loop) {}

    // Once a second. It returns warnings about the links to corosync's other members.
    std::vector<supervision::fault> poll(const corosync::cluster_settings& cluster,
                                         const arbiter::node_set& members);

private:
    daemon::background_call reading_;             // corosync may hang
    std::map<corosync::link, unsigned> down_for_; // polls
};

} // namespace lockstep::probes
