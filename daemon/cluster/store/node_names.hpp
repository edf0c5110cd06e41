// The nodes for which the ids in a stored record stand. The record holds only corosync's node ids,
// so it describes the wrong disks as soon as corosync.conf gives an id to another node.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/arbiter/record.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::daemon {

struct named_node {
    arbiter::node_id id = 0;
    std::string name; // empty: corosync.conf gives none
    std::string address;

    friend bool operator==(const named_node&, const named_node&) = default;
};

struct node_names {
    std::string cluster;
    arbiter::node_id self = 0; // 0: unknown, so the owner of the state is not checked
    std::vector<named_node> nodes;

    friend bool operator==(const node_names&, const node_names&) = default;
};

// Returns why `state`, which was stored under the names `stored`, is invalid under `current`. A
// node is recognized by its name or else by its address, so one of the two may change at a time.
std::optional<error> find_id_conflict(const node_names& stored, const node_names& current,
                                      const arbiter::ledger_state& state,
                                      const std::string& state_directory);

// `current`, and the stored nodes that have left corosync.conf but are still in `state`.
node_names names_to_store(const node_names& stored, node_names current,
                          const arbiter::ledger_state& state);

constexpr std::size_t node_names_bytes_max = 256 << 10;

std::string encode_node_names(const node_names& names);
result<node_names> parse_node_names(std::string_view text);

} // namespace lockstep::daemon
