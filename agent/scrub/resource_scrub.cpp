#include "agent/scrub/resource_scrub.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include <fmt/format.h>

#include "agent/scrub/bookmark.hpp"

namespace lockstep::scrub {

namespace {

using control::snapshot;
using control::volume_snapshot;
using drbdsetup::now_ms;

constexpr std::uint64_t sectors_per_mib = 2048;
constexpr std::int64_t slice_ms_max = 600'000;

std::string host_name(const snapshot& state, std::uint32_t node_id) {
    const auto* const connection = state.connection_to(node_id);
    return connection != nullptr ? connection->peer->name : "this node";
}

std::uint32_t configured_disks(const snapshot& state, const volume_snapshot& volume) {
    std::uint32_t count = volume.client ? 0 : 1;
    for (const control::connection_snapshot& each : state.connections) {
        count += each.peer_device(volume.volume).client ? 0 : 1;
    }
    return count;
}

class scrub_run {
public:
    scrub_run(drbdsetup::engine_client& engine, const snapshot& state, const settings& how)
        : engine_(engine), state_(state), how_(how),
          file_(how.state_directory / ("scrub-" + state.resource)),
          place_(how.from_start ? bookmark{} : read_bookmark(file_)) {}

    int run() {
        if (std::ranges::count(state_.volumes, place_.volume, &volume_snapshot::volume) == 0) {
            place_ = {};
        }
        for (const volume_snapshot& each : state_.volumes) {
            if (const auto done = each.volume >= place_.volume ? scrub_volume(each) : result<>{};
                !done) {
                fmt::print(stderr, "lockstep: {}/{}: the scrub stopped at {} MiB: {}\n",
                           state_.resource, each.volume, place_.sector / sectors_per_mib,
                           done.error().text());
                return exit_incomplete;
            }
        }
        std::error_code ignored;
        std::filesystem::remove(file_, ignored);
        if (place_.differing == 0) {
            fmt::print(
                "{}: {}\n", state_.resource,
                lacks_disk_
                    ? "the compared disks are equal, but not all disks were connected and in sync"
                    : "all disks are equal");
            return lacks_disk_ ? exit_incomplete : exit_equal;
        }
        fmt::print("{0}: {1} KiB differ, and no majority of the disks says which data are right. "
                   "On the node "
                   "with the wrong data, run: drbdadm invalidate --reset-bitmap=no {0}\n",
                   state_.resource, place_.differing * 4);
        return exit_differs;
    }

private:
    void say(const volume_snapshot& volume, const std::string& text) const {
        fmt::print("{}/{}: {}\n", state_.resource, volume.volume, text);
        std::fflush(stdout);
    }

    result<> scrub_volume(const volume_snapshot& volume) {
        if (place_.volume != volume.volume) {
            place_ = {volume.volume, 0, place_.differing};
        } else if (place_.sector != 0) {
            say(volume, fmt::format("continuing at {} MiB", place_.sector / sectors_per_mib));
        }
        const std::int64_t report_every_ms = ::isatty(STDOUT_FILENO) != 0 ? 5'000 : 300'000;
        const std::int64_t began = now_ms();
        const std::uint64_t first = std::min(place_.sector, volume.size_sectors);
        std::int64_t reported = began;
        do {
            if (auto done = scrub_slice(volume); !done) {
                return done;
            }
            if (now_ms() >= reported + report_every_ms || place_.sector == volume.size_sectors) {
                reported = now_ms();
                const auto elapsed_ms = static_cast<std::uint64_t>(reported - began) + 1;
                say(volume,
                    fmt::format("compared {} of {} MiB on {} disks, {} MiB/s",
                                place_.sector / sectors_per_mib,
                                volume.size_sectors / sectors_per_mib, disks_,
                                (place_.sector - first) * 1000 / sectors_per_mib / elapsed_ms));
            }
        } while (place_.sector < volume.size_sectors);
        return {};
    }

    result<> scrub_slice(const volume_snapshot& volume) {
        // Under a rate limit, a slice is the share of a tenth of a second.
        const std::uint64_t mib =
            how_.bytes_per_second == 0
                ? 256
                : std::clamp<std::uint64_t>(how_.bytes_per_second / 10 >> 20U, 1, 256);
        const auto began = std::chrono::steady_clock::now();
        control::request slice;
        slice.what = control::command::scrub;
        slice.minor = volume.minor;
        slice.start_sector = place_.sector;
        slice.stop_sector = std::min(place_.sector + mib * sectors_per_mib, volume.size_sectors);
        const auto said = engine_.ask(slice, now_ms() + slice_ms_max);
        if (!said) {
            return tl::unexpected(said.error());
        }
        for (const auto& [node_id, blocks] : said->scrubbed.repaired) {
            say(volume, fmt::format("repaired {} KiB on {}; check that disk", blocks * 4,
                                    host_name(state_, node_id)));
        }
        if (!said->ok) {
            return fail(said->text, {}, said->remedy);
        }
        disks_ = said->scrubbed.disks;
        lacks_disk_ |= disks_ < configured_disks(state_, volume);
        place_ = {volume.volume, slice.stop_sector, place_.differing + said->scrubbed.differing};
        if (how_.bytes_per_second != 0) {
            std::this_thread::sleep_until(
                began +
                std::chrono::microseconds((mib << 20U) * 1'000'000 / how_.bytes_per_second));
        }
        // The next run must repeat what this one has compared without one of the disks.
        return lacks_disk_ ? result<>{} : write_bookmark(file_, place_);
    }

    drbdsetup::engine_client& engine_;
    const snapshot& state_;
    const settings& how_;
    std::filesystem::path file_;
    bookmark place_;
    std::uint32_t disks_ = 0;
    bool lacks_disk_ = false;
};

} // namespace

bool is_responsible(const snapshot& state) {
    const auto goes_first = [&state](const control::connection_snapshot& each) {
        const bool has_data = !each.peer_devices.empty() &&
                              each.peer_devices.front().state.peer_disk == state::disk::up_to_date;
        const bool is_lower = each.peer ? each.peer->node_id < state.numbered->node_id
                                        : each.peer_address < each.local_address;
        return each.peer_role == state::role::primary || (has_data && is_lower);
    };
    return state.role == state::role::primary ||
           (!state.volumes.empty() && state.volumes.front().state.disk == state::disk::up_to_date &&
            std::ranges::none_of(state.connections, goes_first));
}

int scrub_resource(drbdsetup::engine_client& engine, const snapshot& state, const settings& how) {
    return scrub_run(engine, state, how).run();
}

} // namespace lockstep::scrub
