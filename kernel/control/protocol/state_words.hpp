// States in the words that status and events2 use: those of later versions of DRBD, which tell the
// connection from the replication. Source: drbd-utils, user/v84/drbdsetup.c.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::control {

std::string_view connection_word(state::connection value);  // "Connecting", "Connected"
std::string_view replication_word(state::connection value); // "Off", "Established", "SyncSource"

std::string suspended_words(const snapshot& from); // "no", "user,fencing"
std::string
resync_suspended_words(const peer_device_snapshot& from);          // "no", "user,peer,dependency"
std::string_view write_ordering_word(char letter);                 // "flush"
std::string blocked_words(const snapshot& from);                   // "no", "upper"
std::string_view open_word(const volume_snapshot& from);           // "no", "yes", "unknown"
std::string_view backing_device_word(const volume_snapshot& from); // "/dev/sdb1", "none"

// How much of a resync or verify is done, with two decimals: "12.34".
std::string percent_done(const progress_snapshot& from);

// Sectors on their way to the peer, of all volumes.
struct in_flight {
    std::uint64_t application = 0;
    std::uint64_t resync = 0;
};
in_flight in_flight_of(const connection_snapshot& from);

// 8.4 has no state Detaching, and shows Failed for it.
std::string_view disk_word(const snapshot& whole, const volume_snapshot& volume);

// `path` is one of those of the named peer.
bool is_established(const connection_snapshot& connection, const network_path& path);

} // namespace lockstep::control
