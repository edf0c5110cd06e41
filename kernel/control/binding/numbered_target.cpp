#include "kernel/control/binding/numbered_target.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "kernel/control/binding/commands.hpp"
#include "kernel/control/binding/option_changes.hpp"
#include "kernel/options/version_9.hpp"

namespace lockstep::control {

namespace {

using options::object;
using setting_list = std::vector<option_setting>;

constexpr int code_still_connected = 125;
constexpr int code_name_missing = 126;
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

// All options of the object that an engine has in that section: as they are kept, or their default.
void add_settings(request& into, options::section where, object of, const setting_list& kept) {
    for (const options::option_row& row : options::rows(of)) {
        if (row.section != where || options::find(where, row.name) == nullptr) {
            continue;
        }
        const auto given = std::ranges::find(kept, row.name, &option_setting::name);
        into.settings.push_back(
            {std::string(row.name), given == kept.end() ? std::string(row.default_text)
                                                        : options::for_engine(row, given->value)});
    }
}

void add_disk_settings(request& into, numbered_peer peer, std::uint32_t volume) {
    add_settings(into, options::section::disk, object::connection, peer.settings);
    add_settings(into, options::section::disk, object::peer_device, peer.volume_settings[volume]);
}

std::optional<numbered_peer> without_lost_volumes(std::optional<numbered_peer> peer,
                                                  const snapshot& now) {
    if (peer) {
        std::erase_if(peer->volume_settings, [&now](const auto& entry) {
            return std::ranges::count(now.volumes, entry.first, &volume_snapshot::volume) == 0;
        });
    }
    return peer;
}

request step(command what) {
    request made;
    made.what = what;
    return made;
}

} // namespace

snapshot numbered_target::look() const {
    snapshot seen = inner_.look();
    seen.numbered = node_;
    return seen;
}

void numbered_target::execute(const request& what, on_reply done) {
    if (!node_ && what.what < command::set_node_id) {
        return inner_.execute(what, std::move(done));
    }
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
    inner_.execute(next, [this, rest = std::move(rest), done = std::move(done)](reply end) {
        carry_out(rest, std::move(end), done);
    });
}

result<numbered_target::plan> numbered_target::plan_for(const request& what) {
    if (what.what == command::set_node_id && what.node_id) {
        if (node_ && node_->node_id == what.node_id) {
            return plan{}; // what is there already keeps its options
        }
        if (const snapshot now = look(); node_ || now.has_net || !now.volumes.empty()) {
            return invalid("the resource runs with another node-id, or without one",
                           "Take it down first.");
        }
        return resource_options(what);
    }
    if (!node_) {
        return invalid("the resource was made without a node-id",
                       "Use the commands of 8.4, or take it down and begin with drbdsetup "
                       "new-resource RESOURCE NODE-ID.");
    }
    switch (what.what) {
    case command::resource_options:
        return resource_options(what);
    case command::new_peer:
        return new_peer(what);
    case command::attach:
    case command::disk_options:
        return plan{{for_disk(what)}, {}};
    case command::del_minor:
        return plan{{what},
                    [this] { node_->peer = without_lost_volumes(node_->peer, inner_.look()); }};
    case command::connect:
        return invalid("the resource was made with a node-id",
                       "Say drbdsetup connect RESOURCE PEER-NODE-ID.");
    default:
        break;
    }
    if (what.what < command::set_node_id && what.what != command::net_options) {
        return plan{{what}, {}};
    }
    if (!node_->peer || (what.peer_node_id && what.peer_node_id != node_->peer->node_id)) {
        return invalid("unknown connection", "drbdsetup show tells the node-id of the peer.");
    }
    return plan_for_peer(what, *node_->peer);
}

result<numbered_target::plan> numbered_target::plan_for_peer(const request& what,
                                                             const numbered_peer& peer) {
    switch (what.what) {
    case command::del_peer:
        return del_peer(what);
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
        .map([&](const setting_list& kept) {
            request change = step(command::resource_options);
            add_settings(change, options::section::resource, object::resource, kept);
            return plan{{change}, [this, kept, node_id = what.node_id] {
                            if (!node_) {
                                node_.emplace().node_id = *node_id;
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
    if (node_->peer) {
        return invalid(
            fmt::format("node {} is the peer already, and a resource has one",
                        node_->peer->node_id),
            "Leave two hosts in the configuration; drbdsetup del-peer takes a peer away.");
    }
    if (deleted_peer_ && deleted_peer_ != what.peer_node_id &&
        std::ranges::any_of(look().volumes, &volume_snapshot::attached)) {
        return invalid(
            fmt::format("the disks still count what node {} lacks", *deleted_peer_),
            "Take the resource down, and that node out of their metadata: drbdmeta's forget-peer.");
    }
    numbered_peer peer;
    peer.node_id = *what.peer_node_id;
    return net_options(what, peer);
}

numbered_target::plan numbered_target::del_peer(const request& what) {
    deleted_peer_ = node_->peer->node_id;
    plan made = taking(std::nullopt);
    if (look().has_net) {
        made.steps.push_front(step(command::disconnect));
        made.steps.front().force = what.force;
    }
    return made;
}

result<numbered_target::plan> numbered_target::change_path(const request& what,
                                                           numbered_peer peer) {
    const bool is_known =
        peer.local_address == what.local_address && peer.peer_address == what.peer_address;
    const bool is_added = what.what == command::new_path;
    if (is_added && is_known) {
        return fail("", {}, {}, code_path_exists);
    }
    if (is_added && !peer.local_address.empty()) {
        return invalid("a connection has one path",
                       "Use bonding of the interfaces for a second one.");
    }
    if (!is_added && !is_known) {
        return invalid("unknown path", "drbdsetup show prints the addresses.");
    }
    if (look().has_net) {
        return fail("the path is in use", {}, {}, code_still_connected);
    }
    peer.local_address = is_added ? what.local_address : "";
    peer.peer_address = is_added ? what.peer_address : "";
    return plan{{}, [this, peer] { node_->peer = peer; }};
}

result<numbered_target::plan> numbered_target::connect(const request& what,
                                                       const numbered_peer& peer) const {
    if (look().has_net) {
        return fail("", {}, {}, code_still_connected);
    }
    if (peer.local_address.empty()) {
        return invalid("the peer has no path", "drbdsetup new-path gives it the addresses.");
    }
    request made = what;
    made.what = command::connect;
    made.node_id = node_->node_id;
    made.peer_node_id = peer.node_id;
    made.local_address = peer.local_address;
    made.peer_address = peer.peer_address;
    add_settings(made, options::section::net, object::connection, peer.settings);
    return plan{{made}, {}};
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
    peer.name = called->value;
    peer.settings = *kept;
    plan made = taking(peer);
    if (look().has_net) {
        made.steps.push_front(step(command::net_options));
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

request numbered_target::for_disk(request what) const {
    what.node_id = node_->node_id;
    if (!node_->peer) {
        return what;
    }
    what.peer_node_id = node_->peer->node_id;
    const setting_list given = std::exchange(what.settings, {});
    for (const volume_snapshot& each : look().volumes) {
        if (each.minor == what.minor) {
            add_disk_settings(what, *node_->peer, each.volume);
        }
    }
    what.settings.insert(what.settings.end(), given.begin(), given.end());
    return what;
}

// Disks that are attached already get what is said of the peer now.
numbered_target::plan numbered_target::taking(const std::optional<numbered_peer>& peer) {
    plan made{{}, [this, peer] { node_->peer = peer; }};
    for (const volume_snapshot& each : look().volumes) {
        if (each.attached) {
            request& change = made.steps.emplace_back(step(command::disk_options));
            change.minor = each.minor;
            add_disk_settings(change, peer.value_or(numbered_peer{}), each.volume);
        }
    }
    return made;
}

} // namespace lockstep::control
