#include "daemon/pacemaker/fence_handlers/participants.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <sstream>
#include <vector>

#include <fmt/format.h>

namespace lockstep::fence_handlers {

namespace {

constexpr unsigned nodes_max = 32;

std::vector<std::string> words_of(const std::string& text) {
    std::istringstream from(text);
    std::vector<std::string> words;
    for (std::string each; from >> each;) {
        words.push_back(each);
    }
    return words;
}

// The first name that Pacemaker knows. A host may have several in drbd.conf.
std::string known_name(const std::vector<std::string>& names, const cib::configuration& cluster) {
    for (const std::string& each : names) {
        if (const auto* const node = cluster.node_of_host(each)) {
            return node->name;
        }
    }
    return names.empty() ? std::string() : names.front();
}

// All bits are set where it is none, and for a mask none is.
template <class Number>
Number number_of(const std::string& text, int base) {
    Number number = 0;
    const char* const last = text.data() + text.size();
    const auto [end, code] = std::from_chars(text.data(), last, number, base);
    return code == std::errc() && end == last ? number : Number(base == 16 ? 0 : ~Number{0});
}

result<participants> by_mask(const variables& from, const std::string& mask_text, participants made,
                             const cib::configuration& cluster) {
    const std::uint64_t mask =
        mask_text.starts_with("0x") ? number_of<std::uint64_t>(mask_text.substr(2), 16) : 0;
    const auto own = number_of<unsigned>(from("DRBD_MY_NODE_ID"), 10);
    if (own >= nodes_max || (mask >> own & 1) == 0) {
        return fail(fmt::format("this node ({}) is not among those with current data ({})",
                                from("DRBD_MY_NODE_ID"), mask_text),
                    "UP_TO_DATE_NODES");
    }
    for (unsigned node = 0; node < nodes_max; ++node) {
        const auto names = words_of(from(fmt::format("DRBD_NODE_ID_{}", node).c_str()));
        if (!names.empty() && node != own) {
            ((mask >> node & 1) != 0 ? made.in : made.out).insert(known_name(names, cluster));
        }
    }
    return made;
}

} // namespace

result<participants> read_participants(const variables& from, const std::string& host_name,
                                       const cib::configuration& cluster) {
    participants made;
    made.self = known_name({host_name}, cluster);
    made.in = {made.self};
    if (const std::string mask = from("UP_TO_DATE_NODES"); !mask.empty()) {
        return by_mask(from, mask, std::move(made), cluster);
    }
    std::vector<std::string> names = words_of(from("DRBD_PEER"));
    for (const std::string& each : words_of(from("DRBD_PEERS"))) {
        names.push_back(each);
    }
    if (!names.empty()) {
        made.out = {known_name(names, cluster)};
    } else if (cluster.nodes.size() == 2) {
        const bool is_first = cluster.nodes[0].name == made.self;
        made.out = {cluster.nodes[is_first ? 1 : 0].name};
    }
    return made;
}

} // namespace lockstep::fence_handlers
