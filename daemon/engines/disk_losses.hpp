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

#include "daemon/engines/event_lines.hpp"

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
    // Another stream begins, with what exists.
    void begin() { begins_ = true; }
    void take(const event_line& event, wall_time now);
    std::vector<disk_loss> all() const;
    // Those that this has not returned yet.
    std::vector<disk_loss> news();

private:
    struct volume {
        std::string disk;
        std::string peer_disk;
        std::string replication;
        bool was_there = false; // a disk, ever
        bool was_good = false;  // UpToDate, since it was attached
        bool is_behind = false; // until it was resynced
        bool is_lost = false;
        bool is_told = false;
        std::optional<wall_time> since;
    };
    using name = std::pair<std::string, std::uint32_t>;

    static void take_disk(volume& known_volume, const std::string& word, bool exists);
    static void take_replication(volume& known_volume, const std::string& word);
    static bool is_lost(const volume& known_volume);

    bool begins_ = false;
    std::map<name, volume> volumes_;
};

} // namespace lockstep::engines
