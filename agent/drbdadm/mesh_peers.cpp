#include "agent/drbdadm/mesh_peers.hpp"

#include <algorithm>

namespace lockstep::drbdadm {

using config::option_list;

static option_list joined(option_list general, const option_list& specific) {
    general.insert(general.end(), specific.begin(), specific.end());
    return general;
}

std::vector<mesh_peer> peers_of(const config::resource& owner) {
    std::vector<mesh_peer> all;
    for (const config::connection& each : owner.connections) {
        for (const std::size_t own : {0U, 1U}) {
            const config::connection::end& other = each.ends.at(1 - own);
            if (each.ends.at(own).host == owner.me) {
                all.push_back(
                    {*other.host->node_id, other.name, &each, &each.ends.at(own), &other});
            }
        }
    }
    return all;
}

option_list options_for(options::object of, const option_list& given) {
    option_list kept;
    for (const options::option_row& row : options::rows(of)) {
        const config::option* const found = config::find_last_option(given, row.name);
        // Of the others the configuration has said that they have no effect.
        const bool goes_to_engine =
            options::find(row.section, row.name) != nullptr || row.effect == options::effect::acts;
        // Older programs don't know --tls, and the name is no option of the file.
        const bool is_implied =
            row.name == "_name" || (row.name == "tls" && !config::has_tls(given));
        if (found != nullptr && found->value && goes_to_engine && !is_implied) {
            kept.push_back(*found);
        }
    }
    return kept;
}

// Fencing is an option of disks in 8.4.
option_list own_options(const config::connection& of) {
    return joined(of.disk_options, of.net_options);
}

option_list connection_options(const config::resource& owner, const mesh_peer& peer) {
    option_list all;
    for (const config::volume& row : owner.me->volumes) {
        all = joined(all, row.disk_options);
    }
    return options_for(options::object::connection,
                       joined(joined(all, owner.net_options), own_options(*peer.by)));
}

option_list volume_options(const config::connection& of, unsigned volume) {
    option_list all = of.disk_options;
    for (const auto& each : of.volumes) {
        all = each.volume == volume ? joined(all, each.list) : all;
    }
    return all;
}

option_list peer_device_options(const config::volume& row, const mesh_peer& peer) {
    option_list all = joined(row.disk_options, volume_options(*peer.by, row.number));
    std::erase_if(all, [](const config::option& each) {
        return each.name == "bitmap" || each.name == "peer-tiebreaker";
    });
    if (const config::volume* const there = peer.theirs->host->find_volume(row.number);
        there != nullptr && there->diskless()) {
        all.push_back({"bitmap", "no", there->at});
        if (!there->tiebreaker.value_or(true)) {
            all.push_back({"peer-tiebreaker", "no", there->at});
        }
    }
    return options_for(options::object::peer_device, all);
}

bool same_written(std::span<const options::option_row> rows, const option_list& wanted,
                  const option_list& running) {
    return std::ranges::all_of(rows, [&](const options::option_row& row) {
        return row.written == nullptr || (config::find_option(wanted, row.name) == nullptr) ==
                                             (config::find_option(running, row.name) == nullptr);
    });
}

bool same_options(options::object of, const option_list& wanted, const option_list& running) {
    const auto value_in = [of](const option_list& list, const options::option_row& row) {
        const option_list kept = options_for(of, list);
        const config::option* const found = config::find_option(kept, row.name);
        return found != nullptr ? *found->value : std::string(row.default_text);
    };
    return std::ranges::all_of(options::rows(of), [&](const options::option_row& row) {
        return !row.at_run_time ||
               options::same_value(row, value_in(wanted, row), value_in(running, row));
    });
}

} // namespace lockstep::drbdadm
