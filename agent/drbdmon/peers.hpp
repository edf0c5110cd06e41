// A volume is shown once for each peer, by the views of its resource.
#pragma once

#include <algorithm>
#include <string>

#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::drbdmon {

// Nothing for a pair, whose peer needs no name.
inline std::string peer_suffix(const control::snapshot& view) {
    return view.is_mesh && view.named_peer() != nullptr ? ":" + view.named_peer()->name : "";
}

inline const control::volume_snapshot& same_volume(const control::snapshot& view,
                                                   const control::volume_snapshot& as) {
    const auto found =
        std::ranges::find(view.volumes, as.volume, &control::volume_snapshot::volume);
    return found != view.volumes.end() ? *found : as;
}

} // namespace lockstep::drbdmon
