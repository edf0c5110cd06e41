// Rebuilds the status of a resource from the lines of `drbdsetup events2`, so that Lockstep's
// engine and the in-kernel DRBD are read through the same model. Pure.
//
// A line reports only what has changed, so whatever it leaves out keeps its value. Statistics and
// options are not taken. DRBD 8.4 gives its peer no node id, so that peer gets the id 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "agent/status/event_lines.hpp"
#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::status {

struct reported_resource {
    control::snapshot state;
    std::optional<std::uint32_t> promotion_score; // DRBD 8.4 in the kernel reports none
};

// `event` is about that resource. The caller creates, renames and destroys resources.
void reduce(reported_resource& resource, const event_line& event);

// Reads the output of `drbdsetup events2 --now`. None: it does not list that resource.
result<std::optional<control::snapshot>> parse_listing(std::string_view text,
                                                       std::string_view resource);

} // namespace lockstep::status
