// The protocol between Lockstep nodes. Each node reports its state to its peers, and concludes from
// the latest reports what it has to do, however they came about.
//
//     reports.hpp      what a node sends and receives
//     election.hpp     which node is the leader
//     leader.hpp       to which nodes it writes, and when it makes a generation
//     follower.hpp     the other side of that
//     backlog.hpp      how both go on while writes wait for a slow link
//     disk_state.hpp   the state of a disk outside a replica set
//     resyncs.hpp      how such a disk catches up
#pragma once

#include <cstdint>
#include <optional>
#include <typeinfo>

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh::native {

// See indirect_resync.hpp.
struct indirect_passes {
    bool keeps_data = false;    // a complete disk starts no pass during this connection
    unsigned completed = 0;     // each has copied all that was marked at its start
    instant not_before = never; // for the next pass, while one is possible
};

// The end of the connection resets this state.
struct peer_volume_exchange {
    std::optional<report> sent;
    instant report_owed_since = never; // see overdue_reports.hpp
    // The IDs of the last replica sets that were sent to the peer, and received from it.
    std::uint64_t set_sent = 0;
    std::uint64_t set_received = 0;
    bool was_invited = false; // the peer is a member of the set that was sent
    bool was_early = false;   // that set was an EARLY_ROSTER

    std::uint64_t run_id = 0; // the sync target chooses it, or the node that starts a verify
    std::uint64_t end_position = 0;
    bool is_chosen_source = false; // the local disk was invalidated for a resync from this peer
    bool may_skip_sync = false;    // the peer was told to, and its answer may still be on its way
    bool invalidates = false;      // invalidate-remote, until the peer reports Inconsistent
    bool keeps_bitmap = false;     // that command had --reset-bitmap=no
    bool is_marked_fully = false;  // because the bitmap does not cover the peer's disk
    bool was_to_discard = false;   // the connection was made with --discard-my-data
    bool is_dry_run_done = false;
    indirect_passes indirect;

    std::uint64_t resize_asked = 0; // the ID of our last request
    std::optional<wire::resize_reply> resize_reply;
};

struct peer_exchange {
    std::optional<wire::node_report> sent;
    instant dry_run_ends_at = never;
};

struct known_sets {
    std::uint64_t own_seen = 0; // the last set that the leader has offered to its own disk
    std::uint64_t closed = 0;   // the leader has ended this set, and the local disk was in sync
};

class native_protocol final : public protocol {
public:
    explicit native_protocol(machinery& resource) : resource_(resource) {}

    void evaluate() override;
    void act() override;
    const char* broken_invariant() const override;

    outcome permits(operation) const override { return {}; }
    outcome check_options(const options::net_options& net) const override;
    outcome check_options(const options::disk_options& disk) const override;
    void invalidate_from(peer_volume& source, bool reset_bitmap, const on_outcome& done) override;
    void invalidate_remote(peer_volume& peer_device, bool reset_bitmap,
                           const on_outcome& done) override;
    void resize(volume& device, const resize_arguments& arguments, on_outcome done) override;
    void skip_initial_sync(peer_volume& peer_device) override;
    bool begin_verify(peer_volume& peer_device, const on_outcome& done) override;
    void volume_removed(volume& device) override;

    std::uint64_t offered_rules() const override { return rule_is_mesh; }
    void start_handshake(peer& remote) override;
    bool packet_received(const arrival& packet) override;
    bool data_received(peer_volume& sender, wire::command code, const wire::data_header& head,
                       buffer_ref& data) override;
    bool may_outdate(const peer&) const override { return true; }
    bool connection_ends(peer& remote, connection why) override;
    void connection_ended() override;
    void forget(peer_volume& peer_device) override { peer_volumes[peer_device] = {}; }

    bool step_down(const on_outcome& done) override;
    void superseded() override;
    bool is_confirmed(const volume& device) const override;
    wire::voter_sets voters_in_force(const volume& device) const override;
    // A tie-breaker votes only while it knows the newest generation.
    bool tie_breakers_count(const volume&) const override { return true; }
    bool may_be_member(const report& received) const override { return received.roster != 0; }

    report own_report(const volume& device) const override;
    disk state_at_attach(const volume& device, disk stored) const override;
    bool is_equal(const peer_volume& peer_device) const override {
        return is_equal_at_rest(peer_device);
    }
    bool can_compare(const peer_volume& peer_device) const override;
    state::peer_part shown_state(const peer_volume& peer_device,
                                 state::peer_part actual) const override;

    std::uint32_t zeroes_bytes_max() const override { return UINT32_MAX; }
    void send_in_sync_notice(volume& device) override;
    void write_received(peer_request& write) override;
    void peer_ack_received(const open_write& write, peer_volume& peer_device,
                           bool has_write) override;

    state_table<known_sets> volumes;
    state_table<peer_exchange> peers;
    state_table<peer_volume_exchange> peer_volumes;

private:
    machinery& resource_;
};

// A callback must first check that its connection still stands, because a change of the protocol
// closes all connections and destroys this object.
native_protocol& native_of(const auto& part) {
    protocol& present = protocol_of(part);
    LOCKSTEP_CHECK(typeid(present) == typeid(native_protocol));
    return static_cast<native_protocol&>(present);
}

inline peer_volume_exchange& exchange_of(const peer_volume& peer_device) {
    return native_of(peer_device).peer_volumes[peer_device];
}

inline peer_exchange& exchange_of(const peer& remote) {
    return native_of(remote).peers[remote];
}

inline known_sets& sets_of(const volume& device) {
    return native_of(device).volumes[device];
}

// A node that has never had a disk tells its peers the newest generation that it knows.
inline bool relays_generation(const volume& device) {
    return device.is_client || (device.disk == nullptr && state_of(device).capacity_sectors == 0);
}

} // namespace lockstep::replica::mesh::native
