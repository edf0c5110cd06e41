#include "kernel/control/binding/numbered_target.hpp"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "kernel/control/binding/commands.hpp"
#include "kernel/control/binding/option_changes.hpp"
#include "kernel/options/topology.hpp"
#include "kernel/options/version_9.hpp"

namespace lockstep::control {

namespace {

using options::object;
using setting_list = std::vector<option_setting>;

constexpr int code_still_connected = 125;
constexpr int code_name_missing = 126;
constexpr int code_stonith_with_a = 154;
constexpr int code_path_exists = 173;

tl::unexpected<error> invalid(std::string what, std::string remedy) {
    return fail(std::move(what), {}, std::move(remedy), code_invalid_request);
}

result<setting_list> merged(object of, setting_list kept, const request& what) {
    // What a peer was made with has no default to go back to.
    std::erase_if(kept, [&](const option_setting& each) {
        return what.set_defaults && each.name != "_name" &&
               options::find(of, each.name)->at_run_time;
    });
    for (const option_setting& each : what.settings) {
        const options::option_row* row = options::find(of, each.name);
        if (row == nullptr) {
            return invalid(fmt::format("{} has no option {}", name(what.what), each.name), {});
        }
        const result<std::string> normal = options::normalise(*row, each.value);
        if (!normal) {
            return invalid(normal.error().what, normal.error().remedy);
        }
        std::erase_if(kept, [&](const option_setting& old) { return old.name == each.name; });
        kept.push_back({each.name, *normal});
    }
    return kept;
}

bool is_for_engine(object of, const options::option_row& row) {
    return options::find(row.section, row.name) != nullptr ||
           (of == object::resource && row.effect == options::effect::acts);
}

// All options of the object that an engine has in that section: as they are kept, or unset.
void add_settings(request& into, options::section where, object of, const setting_list& kept) {
    for (const options::option_row& row : options::rows(of)) {
        if (row.section != where || !is_for_engine(of, row)) {
            continue;
        }
        const auto given = std::ranges::find(kept, row.name, &option_setting::name);
        into.settings.push_back(
            {std::string(row.name), given == kept.end() ? std::string(options::unset_text(row))
                                                        : options::for_engine(row, given->value)});
    }
}

// A pair's engine has fencing as an option of its disks.
void add_disk_settings(request& into, numbered_peer peer, std::uint32_t volume, bool is_mesh) {
    if (!is_mesh) {
        add_settings(into, options::section::disk, object::connection, peer.settings);
    }
    add_settings(into, options::section::disk, object::peer_device, peer.volume_settings[volume]);
}

void forget_lost_volumes(numbered_peer& peer, const snapshot& now) {
    std::erase_if(peer.volume_settings, [&now](const auto& entry) {
        return std::ranges::count(now.volumes, entry.first, &volume_snapshot::volume) == 0;
    });
}

// It needs a peer, and can mean the only one without naming it.
bool is_about_peer(command what) {
    constexpr std::array all{command::disconnect, command::invalidate_remote,
                             command::pause_sync, command::resume_sync,
                             command::verify,     command::check_peer};
    return std::ranges::count(all, what) != 0;
}

request step(command what, std::optional<std::uint32_t> peer = {}) {
    request made;
    made.peer_node_id = peer;
    made.what = what;
    return made;
}

request mesh_step(std::uint32_t node_id) {
    request made = step(command::set_node_id);
    made.node_id = node_id;
    made.as_mesh = true;
    return made;
}

bool forbids_reads(const setting_list& of_peer) {
    return std::ranges::count(of_peer, option_setting{"allow-remote-read", "no"}) != 0;
}

request volume_options_step(numbered_peer peer, std::uint32_t volume) {
    const setting_list& given = peer.volume_settings[volume];
    request change = step(command::peer_device_options, peer.node_id);
    change.volume = volume;
    change.by_intention = std::ranges::count(given, option_setting{"bitmap", "no"}) != 0;
    change.breaks_ties = std::ranges::count(given, option_setting{"peer-tiebreaker", "no"}) == 0;
    add_settings(change, options::section::disk, object::connection, peer.settings);
    add_settings(change, options::section::disk, object::peer_device, given);
    if (forbids_reads(peer.settings)) {
        change.settings.push_back({"allow-remote-read", "no"});
    }
    return change;
}

std::deque<request> connect_steps(request made, std::uint32_t node_id, const numbered_peer& peer) {
    made.what = command::connect;
    made.node_id = node_id;
    made.peer_node_id = peer.node_id;
    add_settings(made, options::section::net, object::connection, peer.settings);
    std::deque<request> all;
    for (const network_path& each : peer.paths) {
        made.local_address = each.local_address;
        made.peer_address = each.peer_address;
        all.push_back(made);
        made.what = command::new_path;
    }
    return all;
}

std::deque<request> checks_of_connected_peers(const snapshot& now, std::uint32_t limit_ms) {
    std::deque<request> all;
    for (const connection_snapshot& each : now.connections) {
        if (each.wire_version != 0) {
            all.push_back(step(command::check_peer, each.peer->node_id));
            all.back().limit_ms = limit_ms;
        }
    }
    return all;
}

} // namespace

snapshot numbered_target::look() const {
    snapshot seen = inner_.look();
    if (!node_) {
        return seen;
    }
    // A peer that is being added, or taken away, is not shown.
    const auto is_hidden = [this](const connection_snapshot& each) {
        return !each.peer || !peers_.contains(each.peer->node_id);
    };
    if (std::ranges::all_of(seen.connections, is_hidden)) {
        seen.connections.resize(1);
        seen.connections.front().peer.reset();
    } else {
        std::erase_if(seen.connections, is_hidden);
        for (connection_snapshot& each : seen.connections) {
            each.set_peer(peers_.at(each.peer->node_id));
        }
    }
    seen.numbered = node_;
    seen.is_drbd_9_mode = is_drbd_9_mode_;
    return seen;
}

bool numbered_target::has_net(const numbered_peer& peer) const {
    const snapshot now = look();
    const connection_snapshot* const connection = now.connection_to(peer.node_id);
    return connection != nullptr && connection->has_net;
}

// Or the resource becomes one by this peer.
bool numbered_target::is_in_mesh(const numbered_peer& peer) const {
    return look().is_mesh || peers_.size() > peers_.count(peer.node_id);
}

// In DRBD 9 mode a resource is a mesh before its first use, so that hosts can join it without a
// reconnect. Two hosts stay a pair if one of their options needs that.
bool numbered_target::starts_mesh(command what) const {
    const auto fits_mesh = [](const auto& peer) {
        return std::ranges::all_of(peer.second.settings, [](const option_setting& each) {
            return options::check_topology(options::topology::mesh, each.name, each.value)
                .has_value();
        });
    };
    return is_drbd_9_mode_ &&
           (what == command::attach || what == command::connect_peer || what == command::primary) &&
           !inner_.look().is_mesh && std::ranges::all_of(peers_, fits_mesh);
}

void numbered_target::execute(const request& what, on_reply done) {
    if (what.what == command::invalidate && what.peer_node_id &&
        !peers_.contains(*what.peer_node_id)) {
        return done(to_reply(invalid("--sync-from-peer-node-id names no peer",
                                     "drbdsetup show tells the node-id of the peer.")
                                 .value()));
    }
    if (!node_ && what.what < command::set_node_id) {
        return inner_.execute(what, std::move(done));
    }
    if (!starts_mesh(what.what)) {
        return plan_and_run(what, std::move(done));
    }
    // A pair that cannot change now stays a pair.
    inner_.execute(mesh_step(node_->node_id), [this, what, done = std::move(done)](const reply&) {
        plan_and_run(what, done);
    });
}

void numbered_target::plan_and_run(const request& what, on_reply done) {
    result<plan> planned = plan_for(what);
    if (!planned) {
        return done(to_reply(planned.error()));
    }
    carry_out(std::move(*planned), {}, std::move(done));
}

void numbered_target::carry_out(plan rest, reply so_far, on_reply done) {
    if (!so_far.ok || rest.steps.empty()) {
        if (so_far.ok && rest.keep) {
            rest.keep();
            observed_();
        }
        return done(std::move(so_far));
    }
    const request next = std::move(rest.steps.front());
    rest.steps.pop_front();
    inner_.execute(next, [this, rest = std::move(rest), earlier = std::move(so_far.info),
                          done = std::move(done)](reply end) {
        end.info.insert(end.info.end(), earlier.begin(), earlier.end());
        carry_out(rest, std::move(end), done);
    });
}

result<numbered_target::plan> numbered_target::plan_for(const request& what) {
    if (what.what == command::set_node_id && what.node_id) {
        if (node_ && node_->node_id == what.node_id) {
            return plan{}; // what is there already keeps its options
        }
        // A quorum would start the mesh before the former peer has its bitmap.
        const snapshot now = look();
        const bool was_connected = now.first_connection().has_net;
        if (node_ || (now.volumes.empty() ? was_connected : !what.settings.empty())) {
            return invalid("the resource runs with another node-id, or without one",
                           "Take it down first.");
        }
        return resource_options(what).map([was_connected](plan made) {
            if (was_connected) {
                made.steps.push_back(step(command::disconnect));
            }
            return made;
        });
    }
    if (!node_) {
        return invalid("the resource was made without a node-id",
                       "Use the commands of 8.4, or take it down and begin with drbdsetup "
                       "new-resource RESOURCE NODE-ID.");
    }
    if ((what.what == command::outdate_peer || what.peer_outdated) && look().is_mesh) {
        return invalid(
            "a peer cannot be marked Outdated by hand with quorum or more than two nodes",
            "drbdadm resume-io and drbdadm primary --force overrule the fence-peer handler.");
    }
    switch (what.what) {
    case command::new_minor:
        return new_minor(what);
    case command::resource_options:
        return resource_options(what);
    case command::new_peer:
        return new_peer(what);
    case command::forget_peer:
        if (!what.peer_node_id) {
            return invalid("the node-id is missing", {});
        }
        return plan{{what}, {}};
    case command::attach:
    case command::disk_options:
        return disk_command(what);
    case command::del_minor:
        return plan{{what}, [this] {
                        for (auto& [id, each] : peers_) {
                            forget_lost_volumes(each, inner_.look());
                        }
                    }};
    case command::connect:
        return invalid("the resource was made with a node-id",
                       "Say drbdsetup connect RESOURCE PEER-NODE-ID.");
    default:
        break;
    }
    if (what.what < command::set_node_id && what.what != command::net_options &&
        (!is_about_peer(what.what) || peers_.empty())) {
        return plan{{what}, {}};
    }
    if (!what.peer_node_id && peers_.size() > 1) {
        if (what.what == command::check_peer) {
            return plan{checks_of_connected_peers(look(), what.limit_ms), {}};
        }
        return invalid("the resource has several peers",
                       "Name it, and the node-id of the peer, as for DRBD 9.");
    }
    const auto meant = what.peer_node_id ? peers_.find(*what.peer_node_id) : peers_.begin();
    if (meant == peers_.end()) {
        return invalid("unknown connection", "drbdsetup show tells the node-id of the peer.");
    }
    request named = what;
    named.peer_node_id = meant->first;
    return is_about_peer(what.what) ? plan{{named}, {}} : plan_for_peer(named, meant->second);
}

result<numbered_target::plan> numbered_target::plan_for_peer(const request& what,
                                                             const numbered_peer& peer) {
    switch (what.what) {
    case command::del_peer:
        return del_peer(what, peer);
    case command::new_path:
    case command::del_path:
        return change_path(what, peer);
    case command::connect_peer:
        return connect(what, peer);
    case command::net_options:
        return net_options(what, peer);
    case command::peer_device_options:
        return peer_device_options(what, peer);
    default:
        return invalid("the node-id is missing", {});
    }
}

result<numbered_target::plan> numbered_target::resource_options(const request& what) {
    return merged(object::resource, node_ ? node_->settings : setting_list{}, what)
        .map([&](setting_list kept) {
            if ((node_ ? is_drbd_9_mode_ : what.is_drbd_9_mode) &&
                std::ranges::count(kept, "auto-promote", &option_setting::name) == 0) {
                kept.push_back({"auto-promote", "yes"});
            }
            request change = step(command::resource_options);
            add_settings(change, options::section::resource, object::resource, kept);
            return plan{node_ ? std::deque{change} : std::deque{what, change},
                        [this, kept, node_id = what.node_id, is_9 = what.is_drbd_9_mode] {
                            if (!node_) {
                                node_.emplace().node_id = *node_id;
                                is_drbd_9_mode_ = is_9;
                            }
                            node_->settings = kept;
                        }};
        });
}

result<numbered_target::plan> numbered_target::new_peer(const request& what) {
    if (!what.peer_node_id || what.peer_node_id == node_->node_id) {
        return invalid("a peer needs another node-id than this node has",
                       "Correct node-id in the configuration.");
    }
    if (peers_.contains(*what.peer_node_id)) {
        return invalid(fmt::format("node {} is a peer already", *what.peer_node_id),
                       "drbdsetup net-options changes its options.");
    }
    numbered_peer peer;
    peer.node_id = *what.peer_node_id;
    return net_options(what, peer).map([&](plan made) {
        made.steps.push_front(step(command::new_peer, peer.node_id));
        made.steps.front().settings = what.settings;
        return made;
    });
}

numbered_target::plan numbered_target::new_minor(const request& what) const {
    plan made{{what}, {}};
    for (const auto& [id, peer] : peers_) {
        made.steps.push_back(volume_options_step(peer, what.volume));
    }
    return made;
}

numbered_target::plan numbered_target::del_peer(const request& what, const numbered_peer& peer) {
    plan made{{step(command::del_peer, peer.node_id)},
              [this, id = peer.node_id] { peers_.erase(id); }};
    numbered_peer plain;
    plain.node_id = peer.node_id;
    pass_on_disk_settings(made, plain);
    if (has_net(peer)) {
        made.steps.push_front(step(command::disconnect, peer.node_id));
        made.steps.front().force = what.force;
    }
    return made;
}

result<numbered_target::plan> numbered_target::change_path(const request& what,
                                                           numbered_peer peer) {
    const network_path meant{what.local_address, what.peer_address};
    const bool is_known = std::ranges::count(peer.paths, meant) != 0;
    const bool is_added = what.what == command::new_path;
    if (is_added && is_known) {
        return fail("", {}, {}, code_path_exists);
    }
    if (is_added && peer.paths.size() == max_paths) {
        return invalid(fmt::format("a connection has at most {} paths", max_paths),
                       "Remove one first.");
    }
    const auto host_of = [](const std::string& address) {
        return address.substr(0, address.rfind(':'));
    };
    const auto is_alike = [&](const network_path& each) {
        return each.local_address == what.local_address &&
               host_of(each.peer_address) == host_of(what.peer_address);
    };
    for (const auto& [id, other] : peers_) {
        if (is_added && id != peer.node_id && std::ranges::any_of(other.paths, is_alike)) {
            return invalid(
                fmt::format("{} and {} come from one address to one port, and can't be told apart",
                            other.name, peer.name),
                "Give each of these connections a port of its own.");
        }
    }
    if (!is_added && !is_known) {
        return invalid("unknown path", "drbdsetup show prints the addresses.");
    }
    if (!is_added && has_net(peer) &&
        (peer.paths.size() == 1 || look().connection_to(peer.node_id)->wire_version != 0)) {
        return fail("the path is in use", {}, {}, code_still_connected);
    }
    if (is_added) {
        peer.paths.push_back(meant);
    } else {
        std::erase(peer.paths, meant);
    }
    plan made{{}, [this, peer] { peers_[peer.node_id] = peer; }};
    if (has_net(peer) && is_added) {
        made.steps = {what};
    } else if (has_net(peer)) {
        made.steps = connect_steps(step(command::connect), node_->node_id, peer);
        made.steps.push_front(step(command::disconnect, peer.node_id));
    }
    return made;
}

result<numbered_target::plan> numbered_target::connect(const request& what,
                                                       const numbered_peer& peer) const {
    if (has_net(peer)) {
        return fail("", {}, {}, code_still_connected);
    }
    if (peer.paths.empty()) {
        return invalid("the peer has no path", "drbdsetup new-path gives it the addresses.");
    }
    return plan{connect_steps(what, node_->node_id, peer), {}};
}

result<numbered_target::plan> numbered_target::net_options(const request& what,
                                                           numbered_peer peer) {
    const result<setting_list> kept = merged(object::connection, peer.settings, what);
    if (!kept) {
        return tl::unexpected(kept.error());
    }
    const auto called = std::ranges::find(*kept, "_name", &option_setting::name);
    // It is one word of the lines of events2.
    if (called == kept->end() || called->value.empty() ||
        std::ranges::any_of(called->value, [](unsigned char each) { return each <= ' '; })) {
        return fail("a peer needs a name, of one word", {}, "Give it by --_name.",
                    code_name_missing);
    }
    if (std::ranges::count(*kept, option_setting{"fencing", "resource-and-stonith"}) != 0 &&
        std::ranges::count(*kept, option_setting{"protocol", "A"}) != 0 && is_in_mesh(peer)) {
        return fail("fencing resource-and-stonith is not possible with protocol A", {},
                    "Set protocol C, or another fencing policy.", code_stonith_with_a);
    }
    peer.name = called->value;
    peer.settings = *kept;
    plan made = taking(peer);
    if (forbids_reads(*kept)) {
        made.steps.push_front(mesh_step(node_->node_id)); // a pair always reads from its peer
    }
    if (has_net(peer)) {
        made.steps.push_front(step(command::net_options, peer.node_id));
        add_settings(made.steps.front(), options::section::net, object::connection, *kept);
    }
    return made;
}

result<numbered_target::plan> numbered_target::peer_device_options(const request& what,
                                                                   numbered_peer peer) {
    if (std::ranges::count(look().volumes, what.volume, &volume_snapshot::volume) == 0) {
        return invalid("unknown volume", "drbdsetup show prints those that exist.");
    }
    return merged(object::peer_device, peer.volume_settings[what.volume], what)
        .map([&](const setting_list& kept) {
            peer.volume_settings[what.volume] = kept;
            return taking(peer);
        });
}

// The rates of a resync are options of the disk in 8.4: given so, they are for all peers.
result<numbered_target::plan> numbered_target::disk_command(const request& what) {
    request rates = step(command::peer_device_options);
    std::ranges::copy_if(what.settings, std::back_inserter(rates.settings),
                         [](const option_setting& each) {
                             return options::find(object::peer_device, each.name) != nullptr;
                         });
    plan made{{for_disk(what)}, {}};
    const snapshot now = look();
    const auto meant = std::ranges::find(now.volumes, what.minor, &volume_snapshot::minor);
    // The next engine of a pair attaches with all that was in effect, whether it was given or not.
    const bool may_be_defaults = what.what == command::attach && !now.is_mesh;
    if (rates.settings.empty() || may_be_defaults || meant == now.volumes.end()) {
        return made;
    }
    auto changed = peers_;
    for (auto& [id, peer] : changed) {
        const auto kept = merged(object::peer_device, peer.volume_settings[meant->volume], rates);
        if (!kept) {
            return tl::unexpected(kept.error());
        }
        peer.volume_settings[meant->volume] = *kept;
        std::ranges::copy(taking(peer).steps, std::back_inserter(made.steps));
    }
    made.keep = [this, changed] { peers_ = changed; };
    return made;
}

request numbered_target::for_disk(request what) const {
    what.node_id = node_->node_id;
    if (peers_.empty()) {
        return what;
    }
    what.peer_node_id = peers_.begin()->first;
    const setting_list given = std::exchange(what.settings, {});
    for (const volume_snapshot& each : look().volumes) {
        if (each.minor == what.minor) {
            add_disk_settings(what, peers_.begin()->second, each.volume, look().is_mesh);
        }
    }
    what.settings.insert(what.settings.end(), given.begin(), given.end());
    return what;
}

numbered_target::plan numbered_target::taking(const numbered_peer& peer) {
    plan made{{}, [this, peer] { peers_[peer.node_id] = peer; }};
    for (const volume_snapshot& each : look().volumes) {
        made.steps.push_back(volume_options_step(peer, each.volume));
    }
    pass_on_disk_settings(made, peer);
    return made;
}

// Disks that are attached already get what is said of the peer now.
void numbered_target::pass_on_disk_settings(plan& into, const numbered_peer& peer) const {
    for (const volume_snapshot& each : look().volumes) {
        if (each.attached) {
            request& change = into.steps.emplace_back(step(command::disk_options));
            change.minor = each.minor;
            add_disk_settings(change, peer, each.volume, is_in_mesh(peer));
        }
    }
}

} // namespace lockstep::control
