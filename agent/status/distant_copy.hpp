// The state of a replica that gets the writes asynchronously, as a local engine sees it. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::status {

// Times are seconds since 1970.
struct distant_copy {
    std::string host{};
    std::int64_t watched_since = 0;  // a state that has this time may be older
    std::int64_t away_since = 0;     // 0: it is connected
    std::int64_t unusable_since = 0; // 0: a takeover would find a consistent state there
    bool is_current = false;         // it gets each write, and lacks only the lag
    std::optional<unsigned> resync_percent{};
    std::uint64_t lag_bytes = 0;
    std::uint64_t lag_ms = 0;
    std::uint64_t out_of_sync_kib = 0;
    state::copy_state reported = state::copy_state::unknown; // by that host, when it was last here

    bool is_well() const { return away_since == 0 && unusable_since == 0 && is_current; }
    // What follows its name: "lags by 0.2 s (12 KiB)".
    std::string state_text() const;
    std::string sentence() const {
        return "The distant copy on " + host + " " + state_text() + ".";
    }

    bool operator==(const distant_copy&) const = default;
};

// The inverse of state::name(); a name of a later release is unknown.
state::copy_state copy_state_called(std::string_view name);

// `hosts` has a bit for the node id of each. `before` is the last result, which has the times.
std::vector<distant_copy> distant_copies_of(const control::snapshot& engine, std::uint32_t hosts,
                                            const std::vector<distant_copy>& before,
                                            std::int64_t now);

} // namespace lockstep::status
