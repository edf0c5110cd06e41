// What differs between the native protocol (../native) and the DRBD 9 protocol (../drbd9).
//
// All connections of a node use the same protocol. A mesh starts with the native one, and replaces
// it when it meets the in-kernel DRBD 9. Each protocol owns the state that only it needs.
#pragma once

#include <cstdint>

#include "kernel/format/superblock_v09.hpp"
#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/core/peer/arrival.hpp"
#include "kernel/replica/mesh/common/role.hpp"
#include "kernel/state/quorum.hpp"

namespace lockstep::replica::mesh {

using report = wire::replica_report;
struct open_write;

// The DRBD 9 protocol cannot express these.
enum class operation : std::uint8_t {
    attach_at_primary,
    diskless_primary,
    engine_restart,
    force_at_primary,
    force_resync,
    invalidate_at_primary,
    new_generation,
    pass_on,
    resize,
    retry_connect,
    tentative_connect,
};

class protocol {
public:
    virtual ~protocol() = default;

    // Applies all rules to the present state. It may change that state, and is then called again.
    virtual void evaluate() = 0;
    // Nothing has changed in evaluate(): the node sends its state and decides on the service.
    virtual void act() = 0;
    virtual const char* broken_invariant() const = 0;

    // --- commands ---
    virtual outcome permits(operation wanted) const = 0;
    virtual outcome check_options(const options::net_options& net) const = 0;
    virtual outcome check_options(const options::disk_options& disk) const = 0;
    virtual void invalidate_from(peer_volume& source, bool reset_bitmap,
                                 const on_outcome& done) = 0;
    virtual void invalidate_remote(peer_volume& peer_device, bool reset_bitmap,
                                   const on_outcome& done) = 0;
    virtual void resize(volume& device, const resize_arguments& arguments, on_outcome done) = 0;
    // Both disks were just created, and now count as equal.
    virtual void skip_initial_sync(peer_volume& peer_device) = 0;
    // False: the verify has to wait, and this is called again.
    virtual bool begin_verify(peer_volume& peer_device, const on_outcome& done) = 0;
    virtual void volume_removed(volume& device) = 0;

    // --- connections ---
    virtual std::uint64_t offered_rules() const = 0;
    virtual void start_handshake(peer& remote) = 0;
    // False: the packet is not one of this protocol.
    virtual bool packet_received(const arrival& packet) = 0;
    virtual bool data_received(peer_volume& sender, wire::command code,
                               const wire::data_header& head, buffer_ref& data) = 0;
    // A graceful disconnect from this peer may leave the Secondary's disks Outdated.
    virtual bool may_outdate(const peer& remote) const = 0;
    // The node still has the peer's reports. True: it has promised to become Outdated.
    virtual bool connection_ends(peer& remote, state::connection why) = 0;
    virtual void connection_ended() = 0;
    // The connection, or the peer's volume, is gone.
    virtual void forget(peer_volume& peer_device) = 0;

    // --- roles and quorum ---
    // The device is idle. False: the demotion has to wait, and this is called again.
    virtual bool step_down(const on_outcome& done) = 0;
    virtual void superseded() = 0;
    // All members have stored the leader's replica set.
    virtual bool is_confirmed(const volume& device) const = 0;
    // Empty sets stand for all configured nodes.
    virtual wire::voter_sets voters_in_force(const volume& device) const = 0;
    virtual bool tie_breakers_count(const volume& device) const = 0;
    // The sender of this report may be a member of a replica set.
    virtual bool may_be_member(const report& received) const = 0;

    // --- disks ---
    // The report of the local disk. The metadata are stored when this is called.
    virtual report own_report(const volume& device) const = 0;
    virtual void amend_records(format::superblock_v09&) const {}
    virtual state::disk state_at_attach(const volume& device, state::disk stored) const = 0;
    virtual void disk_attached(volume&) {}
    virtual bool is_equal(const peer_volume& peer_device) const = 0;
    virtual bool can_compare(const peer_volume& peer_device) const = 0;
    virtual state::peer_part shown_state(const peer_volume& peer_device,
                                         state::peer_part actual) const = 0;

    // --- writes of this node; the native replica set already says which node misses them ---
    virtual std::uint32_t zeroes_bytes_max() const = 0;
    // The peer is no recipient, so its blocks were marked instead.
    virtual void write_withheld(const app_request&, peer_volume&) {}
    virtual void peer_missed_write(peer_volume&) {}
    virtual void marks_cleared(peer_volume&, std::uint64_t /*sector*/) {}
    // Each round calls this after the PEER_ACKs, if leader_volume::owes_in_sync_notice is set.
    virtual void send_in_sync_notice(volume& device) = 0;

    // --- writes of the leader, at a follower; see open_writes.hpp ---
    // This is called only if the list is full, or the local disk is Inconsistent.
    virtual void write_received(peer_request& write) = 0;
    virtual void peer_ack_received(const open_write& write, peer_volume& peer_device,
                                   bool has_write) = 0;
    // No PEER_ACK will come, and the peer was not a recipient of the write.
    virtual void peer_missed_open_write(peer_volume&) {}
};

} // namespace lockstep::replica::mesh
