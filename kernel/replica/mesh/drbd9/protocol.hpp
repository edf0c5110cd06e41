// The protocol of a mesh in which some nodes may run the in-kernel DRBD 9. All connections use it,
// also those between two Lockstep nodes. It is frozen: it gets fixes, but no features. These parts
// take the place of the native protocol's reports:
//
//   transactions.hpp, proposals.hpp      changes that all nodes agree to
//   telling.hpp, hearing.hpp             generations and states
//   meeting.hpp, comparison.hpp          which disk syncs from which
//   links.hpp                            when that is asked again
//   resyncs.hpp, primary.hpp, secondary.hpp
//
// A mesh switches to it when it meets such a node, and its disks remember that.
#pragma once

#include <cstdint>

#include "kernel/replica/mesh/common/predicates.hpp"
#include "kernel/replica/mesh/drbd9/facts.hpp"

namespace lockstep::replica::mesh::drbd9 {

class drbd9_protocol final : public mesh::protocol {
public:
    explicit drbd9_protocol(machinery& resource) : resource_(resource) {}

    void evaluate() override;
    void act() override;
    const char* broken_invariant() const override { return nullptr; }

    outcome permits(operation wanted) const override;
    outcome check_options(const options::net_options& net) const override;
    outcome check_options(const options::disk_options& disk) const override;
    void invalidate_from(peer_volume& source, bool reset_bitmap, const on_outcome& done) override;
    void invalidate_remote(peer_volume& peer_device, bool reset_bitmap,
                           const on_outcome& done) override;
    void resize(volume& device, const resize_arguments& arguments, on_outcome done) override;
    void skip_initial_sync(peer_volume& peer_device) override;
    bool begin_verify(peer_volume& peer_device, const on_outcome& done) override;
    void volume_removed(volume& device) override;

    std::uint64_t offered_rules() const override { return rule_is_mesh | rule_is_mixed; }
    void start_handshake(peer& remote) override;
    bool packet_received(const arrival& packet) override;
    bool data_received(peer_volume& sender, wire::command code, const wire::data_header& head,
                       buffer_ref& data) override;
    bool may_outdate(const peer& remote) const override;
    bool connection_ends(peer& remote, state::connection why) override;
    void connection_ended() override {}
    void forget(peer_volume& peer_device) override { peer_volumes[peer_device] = {}; }

    bool step_down(const on_outcome& done) override;
    void superseded() override;
    bool is_confirmed(const volume& device) const override;
    wire::voter_sets voters_in_force(const volume&) const override { return {}; }
    // A tie-breaker may not know the newest generation, so it only keeps a quorum that exists.
    bool tie_breakers_count(const volume& device) const override {
        return state_of(device).has_quorum;
    }
    // DRBD 9 does not report its replica set.
    bool may_be_member(const report&) const override { return true; }

    report own_report(const volume& device) const override;
    void amend_records(format::superblock_v09& records) const override;
    // The nodes reconnect, and compare the disks then.
    state::disk state_at_attach(const volume&, state::disk stored) const override { return stored; }
    void disk_attached(volume& device) override;
    bool is_equal(const peer_volume& peer_device) const override {
        return peer_volumes[peer_device].is_even;
    }
    bool can_compare(const peer_volume& peer_device) const override {
        return is_equal(peer_device) && !is_written_by_third(peer_device);
    }
    state::peer_part shown_state(const peer_volume&, state::peer_part actual) const override {
        return actual;
    }

    // A DRBD 9 peer may need zeroes as data.
    std::uint32_t zeroes_bytes_max() const override { return max_io_bytes; }
    void write_withheld(const app_request& write, peer_volume& peer_device) override;
    // An even disk would get its marks cleared again.
    void peer_missed_write(peer_volume& peer_device) override {
        peer_volumes[peer_device].is_even = false;
    }
    void marks_cleared(peer_volume& peer_device, std::uint64_t sector) override;
    void send_in_sync_notice(volume&) override {}
    void write_received(peer_request& write) override;
    void peer_ack_received(const open_write& write, peer_volume& peer_device,
                           bool has_write) override;
    void peer_missed_open_write(peer_volume& peer_device) override;

    resource_facts facts;
    state_table<volume_facts> volumes;
    state_table<peer_facts> peers;
    state_table<peer_volume_facts> peer_volumes;

private:
    machinery& resource_;
};

} // namespace lockstep::replica::mesh::drbd9
