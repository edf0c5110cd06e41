// Describes how a node and its peers have diverged, and how to repair that.
#pragma once

#include "agent/snapshot/undo_image.hpp"
#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::divergence {

struct host_names {
    std::string own;
    std::string peer; // of a pair, whose engine does not know it
};

bool has_split_brain(const control::snapshot& state);
std::string describe_divergence(const control::snapshot& state, const host_names& names);
std::string describe_undo_file(const control::snapshot& state,
                               const control::volume_snapshot& volume,
                               const snapshots::undo_image& image);

} // namespace lockstep::divergence
