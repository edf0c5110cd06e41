#include "agent/status/distant_copy.hpp"

#include <algorithm>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "kernel/base/local_time.hpp"

namespace lockstep::status {

namespace {

std::string since_text(std::int64_t time, std::int64_t watched_since) {
    constexpr std::int64_t last_second = 253'402'214'400; // of the year 9999
    return fmt::format("since {:%Y-%m-%d %H:%M:%S}{}",
                       local_time(std::clamp<std::int64_t>(time, 0, last_second)),
                       time == watched_since ? " or earlier" : "");
}

bool is_consistent(const control::peer_device_snapshot& peer) {
    return peer.state.peer_disk >= state::disk::outdated;
}

bool is_connected(const control::peer_device_snapshot& peer) {
    return peer.state.connection >= state::connection::connected;
}

distant_copy copy_behind(const control::connection_snapshot& link, const distant_copy& before,
                         std::int64_t now) {
    const auto since = [now](std::int64_t known) { return known != 0 ? known : now; };
    distant_copy made{.host = link.peer->name, .watched_since = since(before.watched_since)};
    made.reported = link.peer_copy.state;
    if (!std::ranges::all_of(link.peer_devices, is_connected)) {
        made.away_since = since(before.away_since);
        made.unusable_since = before.unusable_since;
    } else if (!state::needs_rollback(made.reported) &&
               !std::ranges::all_of(link.peer_devices, is_consistent)) {
        made.unusable_since = since(before.unusable_since); // release 0.3.0 reports nothing
    }
    if (state::is_unusable(made.reported)) {
        made.unusable_since = link.peer_copy.since != 0
                                  ? static_cast<std::int64_t>(link.peer_copy.since)
                                  : since(before.unusable_since);
    }
    made.is_current = made.away_since == 0;
    for (const control::peer_device_snapshot& each : link.peer_devices) {
        made.is_current &= each.state.peer_disk == state::disk::up_to_date &&
                           each.state.connection != state::connection::ahead;
        made.lag_bytes += each.lag_bytes;
        made.lag_ms = std::max(made.lag_ms, each.lag_ms);
        made.out_of_sync_kib += each.out_of_sync_kib;
        if (each.progress.running && each.state.peer_disk == state::disk::inconsistent) {
            made.resync_percent =
                std::min(made.resync_percent.value_or(100), each.progress.done_permille / 10);
        }
    }
    return made;
}

} // namespace

std::string distant_copy::state_text() const {
    if (is_well()) {
        return fmt::format("lags by {:.1f} s ({} KiB)", static_cast<double>(lag_ms) / 1000,
                           lag_bytes / 1024);
    }
    std::string text;
    if (away_since != 0) {
        text = "has been away " + since_text(away_since, watched_since) + ", ";
    }
    if (unusable_since != 0) {
        text += "has been unusable " + since_text(unusable_since, watched_since) + ", ";
    }
    const bool has_reason = state::is_unusable(reported) || state::needs_rollback(reported);
    return fmt::format("{}and lacks {} KiB{}{}{}", text.empty() ? "has an earlier state, " : text,
                       out_of_sync_kib,
                       resync_percent ? fmt::format(" (resync {} %)", *resync_percent) : "",
                       has_reason ? "; " : "", has_reason ? state::text(reported) : "");
}

state::copy_state copy_state_called(std::string_view name) {
    for (unsigned number = 0; static_cast<unsigned>(state::copy_state_of(number)) == number;
         ++number) {
        if (state::name(state::copy_state_of(number)) == name) {
            return state::copy_state_of(number);
        }
    }
    return state::copy_state::unknown;
}

std::vector<distant_copy> distant_copies_of(const control::snapshot& engine, std::uint32_t hosts,
                                            const std::vector<distant_copy>& before,
                                            std::int64_t now) {
    std::vector<distant_copy> all;
    for (const control::connection_snapshot& link : engine.connections) {
        if (link.peer && (hosts >> link.peer->node_id & 1U) != 0) {
            const auto known = std::ranges::find(before, link.peer->name, &distant_copy::host);
            all.push_back(copy_behind(link, known != before.end() ? *known : distant_copy{}, now));
        }
    }
    return all;
}

} // namespace lockstep::status
