// What one engine's own count says about the quorum of a mesh after the loss of another host. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::status {

// It is empty for a pair, for an engine before release 0.4.0, and if any one host may fail.
struct quorum_outlook {
    std::set<std::string> needed{};    // the loss of any one of these hosts would end the quorum
    std::set<std::string> absent{};    // configured hosts whose votes are missing
    std::set<std::uint32_t> removed{}; // node ids that still count, because nobody ran forget-peer
    // All missing hosts have left gracefully, so a Primary keeps its quorum if others do so too.
    bool is_absence_excused = false;

    bool operator==(const quorum_outlook&) const = default;
};

// `names` overrides the engine's names of the hosts, by node id.
quorum_outlook quorum_outlook_of(const control::snapshot& engine,
                                 const std::map<std::uint32_t, std::string>& names = {});

// Sentences that name the missing votes and the remedy; empty if none is missing.
std::string missing_votes_text(const quorum_outlook& outlook, const std::string& resource);

} // namespace lockstep::status
