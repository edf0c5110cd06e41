// What status and explain say about a node whose stored state is, or may be, from an old image.
#pragma once

#include <vector>

#include "daemon/resource/node_situation.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::daemon {

// The members that do not vote for that reason, while there is no majority.
std::vector<supervision::node_fault> distrusted_votes(const node_situation& node);

// The resources whose last node in sync has returned with an older state.
std::vector<supervision::node_fault> lost_current_copies(const node_situation& node);

} // namespace lockstep::daemon
