// What programs of this node ask lockstepd for, and what it answers: JSON texts.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep::daemon {

// The name of the service for libqb.
constexpr const char* service_name = "lockstepd";
constexpr std::uint32_t votes_max = 1000; // of a node
// Of a text; a status of a thousand resources takes a half of it.
constexpr std::size_t text_bytes_max = 1 << 20;
// Of a request, and of an answer to an engine's handler. libqb shares three times that memory with
// each program that asks, and when a node dies there is one for each resource.
constexpr std::size_t short_text_bytes_max = 8 << 10;

enum class verb : std::uint8_t {
    status,
    log,            // what the daemon has said lately
    reload,         // the configuration
    init,           // a cluster of this node
    add_node,       // to those that keep the record
    remove_node,    // from them
    fence,          // a node; with a resource: for a handler of it, which needs quorum
    standby,        // this node runs nothing
    online,         // or may again
    leave,          // and is about to go, with its replicas
    create,         // a resource's record; `node`: the one whose disk is in sync
    remove,         // it
    promote,        // this node is to be primary
    demote,         // or not any more
    evict,          // its primary moves; `node`: to there
    hold,           // nothing is promoted by itself
    release,        // or again
    explain,        // why it is primary here, or is not
    fence_peer,     // the engine has lost its peer, and waits
    look,           // an engine's handler says that something has changed
    current,        // whether this node has all acknowledged writes, by the record
    history,        // of failovers
    maintenance,    // a hold that also stops monitors and restarts
    rejoin,         // ends a leave, but not a standby
    force_majority, // the absent voters are gone for good
    may_force,      // whether a forced promotion would last; else code_not_current
    node_standby,   // as standby and online, for `node`: an older daemon would ignore that field
    node_online,
    // The next three change nothing. They are commands of their own, because an older daemon would
    // ignore a field that says so.
    preview_standby,
    preview_evict,
    preview_rebalance,
    rebalance,
    restart,          // the services; `argument`: from this step on
    reboot,           // another node, by its service manager
    leave_for_reboot, // as leave, and it also ends a standby
    versions,         // where the versions of `lockstep apply` are, and which is chosen
    check_version,    // on all nodes; `argument`: the path of an encoded version
    apply_version,    // likewise
    run_task,         // on all nodes; `argument`: the path of a task, see node_tasks.hpp
    begin_shutdown,   // a leave follows, which cannot be called off
};

// The answer to current if not. 0: it is, or there is no record.
constexpr int code_not_current = 3;

// Why the engine asks: DRBD_FENCE_REASON of its handler.
enum class fence_reason : std::uint8_t {
    peer_lost,        // or is to be promoted without it; the in-kernel DRBD gives no reason
    peer_disk,        // the peer is there, and lacks what was written
    own_disk,         // this node does
    unconfirmed_disk, // it may, and is to be promoted
};

struct request {
    verb what = verb::status;
    std::string resource;
    std::string node;                              // its name, or corosync's number of it
    std::uint32_t votes = 1;                       // 1 to votes_max
    fence_reason reason = fence_reason::peer_lost; // fence_peer
    std::uint32_t link = 0; // likewise: the engine's connection that it is about; 0: not told
    std::string argument{};
    std::uint64_t call = 0; // fence_peer: the engine's number of the handler's call; 0: not told

    friend bool operator==(const request&, const request&) = default;
};

std::string_view name_of(verb what);
fence_reason reason_of(std::string_view in_environment);
std::string text_of(const request& what);
// An error names the field.
result<request> parse_request(std::string_view text);

struct answer {
    int code = 0;     // of the program that asked
    std::string text; // a status (JSON), or what went wrong and what to do

    friend bool operator==(const answer&, const answer&) = default;
};

std::string text_of(const answer& what);
result<answer> parse_answer(std::string_view text);

} // namespace lockstep::daemon
