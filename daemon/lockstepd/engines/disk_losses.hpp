// Which volumes have lost their disk, or a part of it, as the events of all engines say. Sans I/O.
//
// A disk that was there and is Failed or Diskless is lost, also one that somebody has detached: the
// events are the same. So is one that became Inconsistent (on-io-error pass_on) though nothing is
// resynced to it. Not lost is what has never been there, and what only lacks a resync.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "daemon/lockstepd/engines/resource_view.hpp"

namespace lockstep::engines {

using wall_time = std::chrono::system_clock::time_point;

struct disk_loss {
    std::string resource;
    std::uint32_t volume = 0;
    std::string disk;               // DRBD's word: Diskless, Failed, Inconsistent
    std::optional<wall_time> since; // none: it was so before this was looked at

    friend bool operator==(const disk_loss&, const disk_loss&) = default;
};

class disk_losses {
public:
    // After `view` has taken `event`.
    void follow(const resource_view& view, const event_line& event, wall_time now);
    std::vector<disk_loss> all() const;
    // Those that this has not returned yet.
    std::vector<disk_loss> news();

private:
    struct volume {
        state::disk disk = state::disk::diskless;
        bool is_detaching = false;
        std::map<std::uint32_t, state::connection> replication; // by the peer's node id
        bool was_there = false;                                 // a disk, ever
        bool was_good = false;                                  // UpToDate, since it was attached
        bool is_behind = false;                                 // until it was resynced
        bool is_lost = false;
        bool is_told = false;
        std::optional<wall_time> since;
    };
    using name = std::pair<std::string, std::uint32_t>;

    // `now`: none if the resource was only listed, so that the time of a change is not known.
    void observe(const std::string& resource, const control::snapshot* status,
                 std::optional<wall_time> now);
    static void follow_disk(volume& known, state::disk now);
    static void follow_replication(volume& known, const control::snapshot& status,
                                   std::uint32_t number);
    static bool is_lost(const volume& known, const control::snapshot& status, std::uint32_t number);
    static disk_loss loss_of(const name& of, const volume& known);

    std::map<name, volume> volumes_;
};

} // namespace lockstep::engines
