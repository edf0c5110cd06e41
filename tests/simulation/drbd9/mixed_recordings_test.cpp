// What two in-kernel nodes of DRBD 9.3.3 have said to a third one, said again to the engine: see
// tests/fixtures/wire9. The engine answers with what they have accepted.
#include <algorithm>

#include "kernel/format/superblock_v09.hpp"
#include "kernel/state/lineage.hpp"
#include "recorded_peer.hpp"
#include "simulation/world/mesh_world.hpp"

// Last: it makes a macro of the name fail.
#include "kernel/replica/api/timers.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;
using wire::command;

constexpr std::uint32_t lockstep_node = 0x0a4e000b; // 10.78.0.11, with the node-id 2
constexpr std::uint32_t drbd_node_0 = 0x0a4e0015;   // 10.78.0.21; node 1 has the next
constexpr std::uint64_t size_sectors = 32768;

recording connection_of(unsigned node_id) {
    const auto packets = support::read_drbd_capture(
        LOCKSTEP_UNPACKED_FIXTURES "/wire9/mixed-node-" + std::to_string(node_id) + ".pcap");
    assert_true(packets.has_value());
    return *packets;
}

void create_in_sync_with_both(const metadata_place& at, std::uint64_t generation) {
    create_metadata_in_sync(at, generation, size_sectors);
    std::array<std::byte, format::block_bytes> block{};
    at.device->read_now(layout_of(at).superblock_offset, block);
    format::superblock_v09 stored = format::decode_superblock_v09(block);
    stored.peers[0].bitmap_index = 0;
    stored.peers[1].bitmap_index = 1;
    stored.position = state::position_mixed;
    format::encode(stored, block);
    at.device->write_now(layout_of(at).superblock_offset, block);
}

template <class X>
void says_as_recorded(const recorded_peer& peer, const recording& said, command code) {
    assert_false(all_of<X>(peer.heard, code).empty());
    assert_true(all_of<X>(peer.heard, code) == all_of<X>(said, code, lockstep_node));
}

void two_nodes_of_drbd_9_connect_one_writes_and_the_other_leaves_it(void**) {
    const std::array said{connection_of(0), connection_of(1)};
    const auto generations = all_of<wire::uuids110>(said[0], command::uuids110, drbd_node_0);
    mesh_settings given;
    given.each.device_sectors = 2 * size_sectors;
    given.each.net.verify_alg = "crc32c";
    mesh_world it(1, given);
    node& own = *it.nodes[2];
    recorded_peer primary(it.events, it.random, said[0], drbd_node_0);
    recorded_peer secondary(it.events, it.random, said[1], drbd_node_0 + 1);
    primary.keep_order_with(secondary);
    create_in_sync_with_both(own.metadata_at(0), generations.front().current);
    own.start();
    assert_true(own.add_peer(0, primary).ok && own.add_peer(1, secondary).ok);
    it.adjust(2);
    it.run_for(replica::seconds(10));
    const replica::volume_status status = own.status().volumes[0];
    own.kill(); // while it has its peers

    assert_true(primary.is_over() && secondary.is_over());
    assert_int_equal(primary.connections + secondary.connections, 2);
    says_as_recorded<wire::twopc_reply>(primary, said[0], command::twopc_yes);
    says_as_recorded<wire::twopc_reply>(secondary, said[1], command::twopc_yes);
    says_as_recorded<wire::twopc_request>(primary, said[0], command::twopc_prepare); // passed on
    says_as_recorded<wire::barrier_ack>(primary, said[0], command::barrier_ack);
    assert_true(status.state.disk == state::disk::up_to_date);
    assert_int_equal(status.at[replica::peer_id{0}].out_of_sync_kib, 0);
    assert_int_equal(status.at[replica::peer_id{1}].out_of_sync_kib, 4); // the second write alone
    assert_int_not_equal(state::identity(generations.back().current),
                         state::identity(generations.front().current));
    assert_int_equal(read_superblock(own.metadata_at(0)).uuids.current,
                     state::identity(generations.back().current));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(two_nodes_of_drbd_9_connect_one_writes_and_the_other_leaves_it),
    };
    return cmocka_run_group_tests_name("simulation_mixed_recordings", tests, nullptr, nullptr);
}
