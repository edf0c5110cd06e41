// What is done differently for a resource with several connections: by the commands of DRBD 9.
#include <algorithm>

#include <fmt/format.h>

#include "agent/config/local_address.hpp"
#include "agent/drbdadm/actions.hpp"
#include "agent/drbdadm/exit_code.hpp"
#include "agent/drbdadm/mesh_peers.hpp"

namespace lockstep::drbdadm {

namespace {

// Empty if it names none of them.
std::vector<mesh_peer> meant_peers(const session& run, const config::resource& owner) {
    std::vector<mesh_peer> all = peers_of(owner);
    std::erase_if(all, [&run](const mesh_peer& each) {
        return run.request.peer && each.name != run.request.peer &&
               each.node_id != run.request.peer;
    });
    return all;
}

command_words for_peer(const session& run, std::string_view verb, const config::resource& owner,
                       command_words arguments, const config::option_list& options = {}) {
    arguments.insert(arguments.begin(), owner.name);
    return run.backend.numbered(verb, arguments, options);
}

command_words new_peer(const session& run, const config::resource& owner, const mesh_peer& peer) {
    return for_peer(run, "new-peer", owner, {peer.node_id, "--_name=" + peer.name},
                    connection_options(owner, peer));
}

struct path {
    const config::socket_address& ours;
    const config::socket_address& theirs;

    bool operator==(const path& other) const {
        return config::same_address(ours, other.ours) && ours.port == other.ours.port &&
               config::same_address(theirs, other.theirs) && theirs.port == other.theirs.port;
    }
};

// In the output of `drbdsetup show`, this host comes first.
std::vector<path> paths_of(const config::connection& by, const config::resource& owner) {
    std::vector<path> all;
    for (std::size_t at = 0; at + 1 < by.ends.size(); at += 2) {
        const std::size_t own = by.ends[at + 1].host == owner.me ? 1 : 0;
        const config::connection::end& other = by.ends[at + 1 - own];
        all.push_back(
            {*by.ends[at + own].address, other.outside ? *other.outside : *other.address});
    }
    return all;
}

command_words for_path(const session& run, std::string_view verb, const config::resource& owner,
                       const mesh_peer& peer, const path& by) {
    return for_peer(run, verb, owner, {peer.node_id, by.ours.setup_text(), by.theirs.setup_text()});
}

// A path is added to a running connection. To lose one, the peer is created again: then this
// returns false.
bool plan_paths(const session& run, const config::resource& owner, const mesh_peer& peer,
                const config::connection* running, std::vector<mesh_step>& into) {
    const std::vector<path> wanted = paths_of(*peer.by, owner);
    const std::vector<path> present =
        running != nullptr ? paths_of(*running, owner) : std::vector<path>{};
    const bool stays =
        running != nullptr && std::ranges::all_of(present, [&wanted](const path& each) {
            return std::ranges::count(wanted, each) != 0;
        });
    if (running != nullptr && !stays) {
        into.push_back({stage::prerequisite, for_peer(run, "del-peer", owner, {peer.node_id})});
    }
    if (!stays) {
        into.push_back({stage::disk_prerequisite, new_peer(run, owner, peer)});
    }
    for (const path& each : wanted) {
        if (!stays || std::ranges::count(present, each) == 0) {
            into.push_back(
                {stage::disk_prerequisite, for_path(run, "new-path", owner, peer, each)});
        }
    }
    return stays;
}

// The engine checks the peer's certificate against its name.
bool needs_name(const config::option_list& wanted, const mesh_peer& peer,
                const config::connection& running) {
    const config::option* const name = config::find_option(running.net_options, "_name");
    return config::has_tls(wanted) && name != nullptr && name->value != peer.name;
}

void plan_peer(const session& run, const config::resource& owner, const mesh_peer& peer,
               const config::connection* running, bool shows_written,
               std::vector<mesh_step>& into) {
    if (!plan_paths(run, owner, peer, running, into)) {
        running = nullptr;
    } else if (const auto wanted = connection_options(owner, peer);
               !same_options(options::object::connection, wanted, own_options(*running)) ||
               (shows_written &&
                !same_written(options::distant_rows(), wanted, own_options(*running))) ||
               needs_name(wanted, peer, *running)) {
        into.push_back(
            {stage::net_prerequisite,
             for_peer(run, "net-options", owner, {peer.node_id, "--set-defaults"}, wanted)});
        if (needs_name(wanted, peer, *running)) {
            into.back().words.push_back("--_name=" + peer.name);
        }
    }
    for (const config::volume& row : owner.me->volumes) {
        const config::option_list wanted = peer_device_options(row, peer);
        const config::option_list present =
            running != nullptr ? volume_options(*running, row.number) : config::option_list{};
        if (!same_options(options::object::peer_device, wanted, present) ||
            ((running == nullptr || shows_written) &&
             !same_written(options::rows(options::object::peer_device), wanted, present))) {
            into.push_back(
                {stage::disk_prerequisite,
                 for_peer(run, "peer-device-options", owner,
                          {peer.node_id, std::to_string(row.number), "--set-defaults"}, wanted)});
        }
    }
    // `adjust RESOURCE:PEER` connects that one first: a node that returns meets its Primary.
    const bool is_meant =
        std::ranges::count(meant_peers(run, owner), peer.node_id, &mesh_peer::node_id) != 0;
    if (is_meant && (running == nullptr || running->is_standalone)) {
        into.push_back({stage::net, for_peer(run, "connect", owner, {peer.node_id})});
    }
}

// Of the metadata if the resource does not run.
int print_generations(const session& run, const command& what, const subject& on,
                      const mesh_peer& peer) {
    run_request request;
    request.words =
        for_peer(run, what.name, *on.owner, {peer.node_id, std::to_string(on.row->number)});
    request.standard_error = output::hide;
    request.reports_failure = false;
    if (const int code = run.runner.run(request).code; code == 0 || on.row->diskless()) {
        return code;
    }
    command_words words = run.backend.meta(what.name, *on.row);
    words.push_back("--node-id=" + peer.node_id);
    return call(run, *on.owner, words, patience::extended);
}

int perform_for_peer(const session& run, const command& what, const subject& on,
                     const mesh_peer& peer) {
    const config::resource& owner = *on.owner;
    if (what.action == action::sh_ip) {
        fmt::print("{}\n", peer.ours->address->host);
        return 0;
    }
    if (what.name.ends_with("-gi")) {
        return print_generations(run, what, on, peer);
    }
    if (what.name.ends_with("-path")) {
        int worst = 0;
        for (const path& each : paths_of(*peer.by, owner)) {
            worst = std::max(worst, call(run, owner, for_path(run, what.name, owner, peer, each),
                                         patience::medium));
        }
        return worst;
    }
    command_words words = for_peer(run, what.name, owner, {peer.node_id});
    if (what.name == "new-peer") {
        words = new_peer(run, owner, peer);
    } else if (what.each_volume && what.name != "cstate") {
        words.push_back(std::to_string(on.row->number));
    }
    run.backend.add_passed(words);
    return call(run, owner, words, patience::medium);
}

// Who says `connect` means those that need it.
bool is_connecting(const session& run, const config::resource& owner, const mesh_peer& peer) {
    if (run.dry() || !run.request.passed.empty()) {
        return false;
    }
    run_request request;
    request.words = for_peer(run, "cstate", owner, {peer.node_id});
    request.standard_output = output::capture;
    request.standard_error = output::hide;
    request.reports_failure = false;
    request.is_query = true;
    return run.runner.run(request).captured_output.starts_with("Connect");
}

bool is_diskless(const mesh_peer& peer, const config::volume* own) {
    const config::volume* const there =
        own != nullptr ? peer.theirs->host->find_volume(own->number) : nullptr;
    return there != nullptr && there->diskless();
}

bool is_for_each_peer(const command& what) {
    constexpr std::array names{"connect",  "disconnect", "net-options", "cstate",
                               "verify",   "pause-sync", "resume-sync", "invalidate-remote",
                               "get-gi",   "show-gi",    "new-peer",    "del-peer",
                               "new-path", "del-path",   "sh-ip",       "peer-device-options"};
    return std::ranges::any_of(names, [&what](std::string_view each) { return each == what.name; });
}

} // namespace

std::vector<mesh_step> plan_peers(const session& run, const config::resource& owner,
                                  const config::resource* running) {
    static const std::vector<config::connection> none;
    const auto& connections = running != nullptr ? running->connections : none;
    std::vector<mesh_step> steps;
    for (const config::connection& each : connections) {
        if (std::ranges::count(peers_of(owner), each.peer_node_id, &mesh_peer::node_id) == 0) {
            steps.push_back(
                {stage::prerequisite, for_peer(run, "del-peer", owner, {each.peer_node_id})});
            // Otherwise a removed host would count as a missing vote.
            if (run.doc.is_drbd_9_mode &&
                std::ranges::none_of(owner.hosts, [&each](const auto& host) {
                    return host->node_id == each.peer_node_id;
                })) {
                steps.push_back({stage::prerequisite,
                                 for_peer(run, "forget-peer", owner, {each.peer_node_id})});
            }
        }
    }
    for (const mesh_peer& each : peers_of(owner)) {
        const auto found =
            std::ranges::find(connections, each.node_id, &config::connection::peer_node_id);
        plan_peer(run, owner, each, found != connections.end() ? &*found : nullptr,
                  running != nullptr && running->shows_written_defaults, steps);
    }
    return steps;
}

// The first peer inherits the pair's bitmap. A wrong choice would only cost a full sync.
int number_running_pair(const session& run, const config::resource& owner,
                        const config::resource& running) {
    const auto likeliness = [&](const mesh_peer& each) {
        const bool has_its_address =
            running.peer != nullptr && running.peer->address &&
            config::same_address(*running.peer->address, *each.theirs->address);
        return std::pair(has_its_address, std::ranges::none_of(each.theirs->host->volumes,
                                                               &config::volume::diskless));
    };
    const std::vector<mesh_peer> peers = peers_of(owner);
    const int code = call(run, owner, for_peer(run, "new-resource", owner, {*owner.me->node_id}),
                          patience::medium);
    return code != 0 || peers.empty()
               ? code
               : call(run, owner,
                      new_peer(run, owner, *std::ranges::max_element(peers, {}, likeliness)));
}

int forget_peer(const session& run, const subject& on) {
    if (!on.owner->is_mesh() || !run.request.peer) {
        fmt::print(stderr, "{}: forget-peer takes RESOURCE:NODE-ID, in a mesh or in DRBD 9 mode\n",
                   run.request.program);
        return exit_usage;
    }
    const auto named = meant_peers(run, *on.owner);
    return call(run, *on.owner,
                for_peer(run, "forget-peer", *on.owner,
                         {named.empty() ? *run.request.peer : named.front().node_id}),
                patience::medium);
}

std::optional<int> perform_in_mesh(session& run, const command& what, const subject& on) {
    const config::resource& owner = *on.owner;
    const bool is_later_volume =
        on.row != nullptr && on.row != &owner.me->volumes.front() && !run.single_volume;
    if (what.action == action::up || what.action == action::syncer) {
        return is_later_volume ? 0 : perform_adjust(run, on);
    }
    if (is_later_volume && (what.name == "role" || what.name == "cstate")) {
        return 0;
    }
    if (what.name == "role") {
        return call(run, owner, run.backend.setup("role", owner));
    }
    if (what.action == action::create_md && on.row != nullptr && on.row->diskless()) {
        return 0;
    }
    const auto peers = meant_peers(run, owner);
    if (run.request.peer && what.action != action::forget_peer &&
        (peers.empty() || !(is_for_each_peer(what) || what.name == "adjust"))) {
        fmt::print(stderr, "{}: {}\n", run.request.program,
                   peers.empty() ? fmt::format("{} has no connection to {} on this host",
                                               owner.name, *run.request.peer)
                                 : fmt::format("{} is for all peers: leave out ':{}'", what.name,
                                               *run.request.peer));
        return exit_usage;
    }
    if (!is_for_each_peer(what)) {
        return std::nullopt;
    }
    int worst = 0;
    for (const mesh_peer& each : peers) {
        if ((what.name == "verify" || what.name == "invalidate-remote") && !run.request.peer &&
            is_diskless(each, on.row)) {
            continue;
        }
        if (what.action != action::connect || run.request.peer ||
            !is_connecting(run, owner, each)) {
            worst = std::max(worst, perform_for_peer(run, what, on, each));
        }
    }
    return worst;
}

} // namespace lockstep::drbdadm
