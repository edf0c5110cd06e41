// The state of open_tracker.hpp for one volume.
#pragma once

#include <optional>

#include "kernel/replica/api/ports.hpp"

namespace lockstep::replica {

struct device_use {
    // A request has passed since the device was last found closed, so the kernel may cache data.
    bool may_be_open = false;
    // That cache may differ from the volume. All requests fail until the device is closed.
    bool is_stale = false;
    bool is_revoked = false;              // stale by a forced demotion
    bool had_writer = false;              // another node was Primary at the last look
    std::optional<std::uint64_t> version; // of the cached data; see secondary_view

    std::uint32_t pending = 0;      // requests, held ones too
    std::uint64_t traffic = 0;      // bytes read, plus one for each other request
    std::uint64_t traffic_seen = 0; // at the start of the last pause or probe
    bool is_probing = false;
    bool wants_probe = false;
    std::uint64_t probe_offset = 0;
    instant pause = 0;
    instant next_probe = 0;

    bool is_searching = false; // for a writer
    bool wants_search = false;
    instant only_readers_until = 0; // the result of the last search expires

    bool is_in_use() const { return may_be_open && !is_stale; }
};

} // namespace lockstep::replica
