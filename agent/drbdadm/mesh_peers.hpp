// What a resource with several connections says of each peer, as DRBD 9 groups it. Pure.
#pragma once

#include <string>
#include <vector>

#include "agent/config/tree.hpp"
#include "kernel/options/version_9.hpp"

namespace lockstep::drbdadm {

struct mesh_peer {
    std::string node_id;
    std::string name;
    const config::connection* by;
    const config::connection::end* ours;
    const config::connection::end* theirs;
};

// Those to which this host has a connection.
std::vector<mesh_peer> peers_of(const config::resource& owner);

// Each option of that object once, as the most specific place has it.
config::option_list options_for(options::object of, const config::option_list& given);
config::option_list own_options(const config::connection& of);
config::option_list connection_options(const config::resource& owner, const mesh_peer& peer);
config::option_list peer_device_options(const config::volume& row, const mesh_peer& peer);
config::option_list volume_options(const config::connection& of, unsigned volume);
bool same_options(options::object of, const config::option_list& wanted,
                  const config::option_list& running);
// Whether both lists have the same of those options whose written default differs from no value.
bool same_written(std::span<const options::option_row> rows, const config::option_list& wanted,
                  const config::option_list& running);

} // namespace lockstep::drbdadm
