// What a cluster.conf says of totem, the protocol that corosync still speaks: its times, and the
// second way between the nodes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::cman {

struct ring_settings {
    std::map<std::string, std::uint32_t> times;      // "token", in ms and such
    std::map<std::string, std::string> second_names; // of nodes, in another network
    bool uses_all_links = false;                     // at once
    std::string key_file;                            // empty: none was named
    std::string where;                               // <totem>, as FILE:LINE
};

// `file`: for messages only. An error names the place.
result<ring_settings> parse_rings(std::string_view text, const std::string& file);

// Lines for the section totem {}, without what corosync would refuse.
std::string totem_text(const ring_settings& rings, std::size_t nodes,
                       std::vector<std::string>& notes);

} // namespace lockstep::cman
