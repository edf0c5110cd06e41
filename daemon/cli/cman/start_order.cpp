#include "daemon/cli/cman/start_order.hpp"

#include <algorithm>
#include <array>
#include <span>

namespace lockstep::cman {

namespace {

// As rgmanager's agents say of what they contain. Kinds that are not named come last, so that a
// script came before a replicated device and the files on it: that was never meant.
constexpr std::array<std::string_view, 10> in_service = {
    "drbd", "lvm", "fs", "clusterfs", "netfs", "nfsexport", "nfsclient", "ip", "smb", "script"};
constexpr std::array<std::string_view, 3> in_file_system = {"fs", "clusterfs", "nfsexport"};

std::span<const std::string_view> order_within(std::string_view kind) {
    if (kind == "service") {
        return in_service;
    }
    if (kind == "fs" || kind == "clusterfs") {
        return in_file_system;
    }
    return {};
}

} // namespace

void put_in_start_order(std::vector<service_part>& parts, std::string_view within) {
    const auto order = order_within(within);
    std::ranges::stable_sort(parts, {}, [&](const service_part& each) {
        return std::ranges::find(order, each.kind) - order.begin();
    });
}

} // namespace lockstep::cman
