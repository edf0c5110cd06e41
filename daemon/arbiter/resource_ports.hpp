// What surrounds a resource's arbiter: what it is told of the engine and by the settings, and what
// it can have done.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "daemon/arbiter/change.hpp"
#include "daemon/arbiter/instant.hpp"
#include "daemon/arbiter/message.hpp"
#include "daemon/arbiter/record.hpp"

namespace lockstep::arbiter {

// The daemon did not run for a time, and hears only now what has happened. That something has not
// come within a limit is known by then, and not because the limit has passed meanwhile.
struct standstill {
    instant from = 0; // limits that ended before had ended
    instant time = 0;

    void postpone(instant& limit) const {
        if (limit >= from && limit != never) {
            limit += time;
        }
    }
    // Likewise, from when on the limit counts.
    void postpone_from(instant& begin, instant limit) const {
        if (begin != 0 && begin + limit >= from) {
            begin += time;
        }
    }
};

// Of an engine with several peers. A set of them has a bit for each node-id of drbd.conf.
struct mesh_facts {
    std::uint32_t connected = 0;
    std::uint32_t up_to_date = 0;
    bool some_stand_alone = false;
    bool was_superseded = false; // for that reason
    instant unsettled = 0;       // when a link was lost last, or the disks here became UpToDate
    std::uint32_t primary = 0;
    instant shortest_lease = 0; // of the reads of any peer; 0: one of them has none, or is unknown

    friend bool operator==(const mesh_facts&, const mesh_facts&) = default;
};

// What the engine of this node says of itself and of its link.
struct engine_facts {
    bool running = false;
    bool primary = false;
    bool up_to_date = false; // the disks of all volumes
    // Or they may be: they were attached anew, and not compared with the peer's yet.
    bool maybe_up_to_date = false;
    // No peer is there to compare them with, since this node has started anew; or since a Primary
    // has got them back.
    bool consistent = false;
    bool connected = false;
    bool stands_alone = false;     // it does not try to connect
    bool peer_up_to_date = false;  // those of the peer
    bool peer_primary = false;     // as the link shows it
    std::string suspended;         // why all I/O waits, in DRBD's words; empty: it does not
    bool is_auto_promoted = false; // it demotes itself after the last close
    // A split brain was found: who connects the two again says whose changes are lost.
    bool split_brain = false;
    std::uint64_t connection = 0; // counts the losses of the link
    std::uint64_t link = 0;       // the engine's own number of the last link; 0: not told
    // The last call of the fence-disk handler after which the peer's disk was reported as not
    // UpToDate; 0: none, or the engine does not number its calls.
    std::uint64_t disk_call = 0;
    std::uint64_t refusals = 0; // how often it met the peer, and stood alone of its own accord
    bool gave_up = false;       // so it stands alone now, also if nobody was here to see it
    bool superseded = false;    // a Primary that did so as the peer's data is newer: it is frozen
    instant started = 0;        // of the engine
    instant separated = 0;      // since when there is no link
    // For so long the engine of the last peer completes reads after that; 0: nobody knows.
    instant peer_lease = 0;
    bool lacks_quorum = false; // by its own count
    mesh_facts mesh{};
    bool has_differences = false; // a verify or a scrub has found some
    bool may_lack_writes = false; // a disk has the data of an asynchronous copy

    friend bool operator==(const engine_facts&, const engine_facts&) = default;
};

// Another host of a resource that has more than two.
struct mesh_host {
    node_id node = 0;      // 0: corosync has none of its name
    std::uint32_t bit = 0; // in mesh_facts
    bool has_disk = true;
    bool is_distant = false; // see agent/config/sites.hpp
};

struct resource_settings {
    std::string name;
    node_id self = 0;
    node_id peer = 0;
    // For so long a peer's engine may complete reads after the link is lost, at least: it may have
    // said more itself.
    instant lease = 0;
    instant outdate_limit = 0; // a peer in the group that does not confirm within it counts as gone
    bool fencing_device = false;
    bool link_dropped = false; // as keep_dropped() was told last, by the daemon before this one
    // The daemons place it by themselves: whoever demotes its primary by hand puts it on hold.
    bool automatic = false;
    // As this node knew the record last it was primary, or it knows of none. serve() fills it in.
    bool may_be_replaced = false;
    // After an outage of all: for so long the peer may take to be back, before it is turned off for
    // a promotion that nobody asked for by hand.
    instant peer_boots_within = 0;
    std::vector<mesh_host> mesh{}; // in the place of `peer`
    node_set fenceable{};          // the hosts of a mesh that have a fencing device
    // The cluster network has lost the record's primary, and another node could replace it. The
    // majority then takes over although the replication link still shows that Primary.
    bool primary_is_unreachable = false;

    // By then the engine has carried out what it was told.
    instant command_limit() const { return 30 * outdate_limit; }
    bool is_single_host = false; // a mesh without other hosts

    bool is_mesh() const { return is_single_host || !mesh.empty(); }
};

// What fence-peer tells the engine: the exit codes of DRBD's handlers.
enum class fence_answer : std::uint8_t {
    outdated = 4,    // the peer's disk is outdated, and said so
    unreachable = 5, // the record is without the peer, which nobody could ask
    self = 6,        // the record is without this node
    fenced = 7,      // the peer is off
    void_now = 1,    // the link is back, or this node can't be primary: no answer is to be had
};

enum class engine_command : std::uint8_t {
    drop_link,  // without asking the peer, which would want to see our disk outdated
    disconnect, // after asking it: our disk is outdated then if the peer is Primary
    connect,
    outdate,
    promote,
    promote_alone, // the record is without the peer, so fence-peer need not be asked
    demote,
    // Takes the device from who has it open. What is frozen ends with errors if fence-peer has told
    // the engine that this node is out (exit code 6), which is waited for a few seconds. Ours and
    // DRBD 9 can do that; 8.4 has no such option and fails.
    demote_with_errors,
    check_peer,   // at once, not after ping-int; the in-kernel DRBD has no such command, and fails
    outdate_peer, // it is out, and not there; the in-kernel DRBD fails too
    isolate_primary, // in a mesh: drops the link to the peer that is Primary
    adjust,          // starts the engine, if there is none
};

struct command_end {
    int exit_code = -1;    // drbdadm's; -1 if there is none: not started, killed, or too late
    bool too_late = false; // it was killed for that; what it asked for may be done nevertheless
    std::string complaint; // what it wrote to standard error, or why it was not started
    bool good() const { return exit_code == 0; }
};

class resource_ports {
public:
    virtual ~resource_ports() = default;
    // None while there is no committed one in an open view.
    virtual const resource_record* record() const = 0;
    virtual const node_set& members() const = 0;
    // False: not now. Else judged() or view_moved() comes.
    virtual bool propose(const change& what) = 0;
    virtual void tell(const outdate_request& what) = 0;
    virtual void tell(const outdate_answer& what) = 0;
    virtual void command(engine_command what) = 0;
    virtual void answer(std::uint64_t request, fence_answer with) = 0;
    // Off, for certain; then fenced().
    virtual void fence(node_id node) = 0;
    // Whether the link is this daemon's to connect again, after a promotion or a demotion: over a
    // restart.
    virtual void keep_dropped(bool dropped) = 0;
    virtual void set_timer(instant when) = 0; // one; never: none
    virtual instant now() const = 0;
};

} // namespace lockstep::arbiter
