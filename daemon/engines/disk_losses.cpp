#include "daemon/engines/disk_losses.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace lockstep::engines {

namespace {

constexpr std::string_view up_to_date = "UpToDate";
constexpr std::string_view inconsistent = "Inconsistent";

bool is_without_disk(std::string_view disk) {
    return disk == "Diskless" || disk == "Failed" || disk == "Detaching";
}

// Where this node is to get blocks from the peer.
bool is_of_target(std::string_view replication) {
    constexpr std::array<std::string_view, 6> words = {"StartingSyncT", "WFBitMapT",   "WFSyncUUID",
                                                       "SyncTarget",    "PausedSyncT", "Behind"};
    return std::ranges::find(words, replication) != words.end();
}

} // namespace

void disk_losses::take(const event_line& event, wall_time now) {
    const bool exists = event.action == event_action::exists;
    if (exists && std::exchange(begins_, false)) {
        // What is told again keeps its time.
        for (auto& [of, known_volume] : volumes_) {
            known_volume.disk.clear();
        }
    }
    if (event.action == event_action::destroy && event.object == event_object::resource) {
        std::erase_if(volumes_,
                      [&](const auto& each) { return each.first.first == event.resource; });
    }
    if (exists && event.object == event_object::none) {
        std::erase_if(volumes_, [](const auto& each) { return each.second.disk.empty(); });
    }
    if (!event.volume) {
        return;
    }
    const name of{event.resource, *event.volume};
    if (event.action == event_action::destroy && event.object == event_object::device) {
        volumes_.erase(of);
        return;
    }
    volume& known_volume = volumes_[of];
    if (const std::string* const word = event.field("disk")) {
        take_disk(known_volume, *word, exists);
    }
    if (const std::string* const word = event.field("peer-disk")) {
        known_volume.peer_disk = *word;
    }
    if (const std::string* const word = event.field("replication")) {
        take_replication(known_volume, *word);
    }
    const bool lost = is_lost(known_volume);
    if (lost && !known_volume.is_lost && !exists) {
        known_volume.since = now;
    } else if (!lost) {
        known_volume.since.reset();
        known_volume.is_told = false;
    }
    known_volume.is_lost = lost;
}

void disk_losses::take_disk(volume& known_volume, const std::string& word, bool exists) {
    const bool is_another = is_without_disk(known_volume.disk) && !is_without_disk(word);
    known_volume.disk = word;
    if (is_another) {
        known_volume.was_good = known_volume.is_behind = false;
    }
    known_volume.was_there |= exists || !is_without_disk(word);
    if (word == up_to_date) {
        known_volume.was_good = true;
        known_volume.is_behind = false;
    }
}

void disk_losses::take_replication(volume& known_volume, const std::string& word) {
    known_volume.replication = word;
    // Without a source it waits for one, and is behind still.
    known_volume.is_behind =
        is_of_target(word) || (known_volume.is_behind && word != "Established");
}

bool disk_losses::is_lost(const volume& known_volume) {
    if (is_without_disk(known_volume.disk)) {
        return known_volume.was_there;
    }
    const bool only_peer_is_good =
        known_volume.replication == "Established" && known_volume.peer_disk == up_to_date;
    return known_volume.disk == inconsistent && !known_volume.is_behind &&
           (known_volume.was_good || only_peer_is_good);
}

std::vector<disk_loss> disk_losses::all() const {
    std::vector<disk_loss> lost;
    for (const auto& [of, known_volume] : volumes_) {
        if (known_volume.is_lost) {
            lost.push_back({of.first, of.second, known_volume.disk, known_volume.since});
        }
    }
    return lost;
}

std::vector<disk_loss> disk_losses::news() {
    std::vector<disk_loss> lost;
    for (auto& [of, known_volume] : volumes_) {
        if (known_volume.is_lost && !std::exchange(known_volume.is_told, true)) {
            lost.push_back({of.first, of.second, known_volume.disk, known_volume.since});
        }
    }
    return lost;
}

} // namespace lockstep::engines
