// A pair on metadata of DRBD 9: what it leaves there is what DRBD 9 goes on with.
#include "kernel/format/bitmap.hpp"
#include "kernel/format/pair_superblock.hpp"
#include "kernel/format/peer_bitmaps.hpp"

#include "simulation/stories/growing_pair.hpp"

namespace {

using namespace lockstep;
using simulation::growing;
using simulation::second;

constexpr std::uint32_t peer_of_a = 21;
constexpr std::uint64_t first_generation = 0x1234567812345678U;
constexpr std::uint64_t mib = 2048; // sectors

simulation::node_settings of_9(std::uint64_t sectors,
                               std::optional<std::uint32_t> node_id = peer_of_a - 1) {
    auto settings = simulation::small_pair(sectors);
    settings.v09_bitmaps = 7;
    settings.node_id = node_id;
    return settings;
}

// As DRBD 9 reads and writes the metadata of A.
struct disk_of_a {
    explicit disk_of_a(growing& it)
        : device(it.nodes[0]->metadata_disk(0)),
          layout(format::lay_out({}, device.sectors() * 512, 0, {}, 7).value()) {
        std::array<std::byte, format::block_bytes> bytes{};
        device.read_now(layout.superblock_offset, bytes);
        block = format::decode_superblock_v09(bytes);
    }
    void store() {
        std::array<std::byte, format::block_bytes> bytes{};
        format::encode(block, bytes);
        device.write_now(layout.superblock_offset, bytes);
    }
    std::uint64_t bits_in(std::uint32_t index) const {
        std::vector<std::byte> area(format::bitmap_bytes_on_disk(block.la_size_sectors, 7));
        device.read_now(layout.bitmap_offset, area);
        std::vector<std::byte> one(format::peer_bitmap_bytes(area.size(), 7, index));
        format::take_peer_bitmap(area, 7, index, one);
        return format::count_bits(one);
    }

    simulation::disk& device;
    format::geometry layout;
    format::superblock_v09 block;
};

void make_in_sync(growing& it) {
    for (auto& each : it.nodes) {
        create_metadata_in_sync(each->metadata_at(0), first_generation);
    }
}

// 5 GiB: the bitmaps are more than is read at a time.
void the_peer_has_its_own_bitmap_and_all_other_nodes_lack_everything(void**) {
    growing it(of_9(5120 * mib));
    make_in_sync(it);
    disk_of_a before(it);
    before.block.peers[peer_of_a].bitmap_index = 4;
    before.store();
    it.expect(it.attach(0) && it.primary(0), "A goes on alone");
    for (const std::uint64_t at : {0 * mib, 128 * mib - 8, 5100 * mib}) {
        it.write(0, 0, at, 16);
    }
    it.all_requests_end();
    it.expect(it.secondary(0), "A is demoted");
    const disk_of_a after(it);
    for (std::uint32_t index = 0; index < 7; ++index) {
        assert_int_equal(after.bits_in(index), index == 4 ? 6 : format::bitmap_bits(it.size_of(0)));
    }
    assert_int_equal(after.block.node_id, peer_of_a - 1);
    assert_int_equal(after.block.peers[peer_of_a].bitmap_uuid, first_generation);
    it.nodes[0]->crash(true);
    it.expect(it.attach(1), "B has its disk");
    it.restart(0);
    it.converge();
    assert_int_equal(it.nodes[1]->status().volumes[0].written_kib, 24);
}

void a_peer_without_a_number_is_whichever_node_comes(void**) {
    growing it(of_9(8 * mib, std::nullopt));
    make_in_sync(it);
    it.expect(it.attach(0) && it.primary(0), "A goes on alone");
    it.write(0, 0, 0, 8);
    it.all_requests_end();
    it.expect(it.secondary(0), "A is demoted");
    const disk_of_a after(it);
    for (const format::peer_record& each : after.block.peers) {
        assert_true(each == format::peer_record{.bitmap_uuid = first_generation});
    }
    assert_int_equal(after.bits_in(0), 1);
}

void a_secondary_of_drbd_9_that_crashed_is_no_crashed_primary(void**) {
    growing it(of_9(8 * mib));
    make_in_sync(it);
    disk_of_a before(it);
    before.block.flags |= format::md_flag::primary_ind | format::md_flag_v09::have_quorum;
    before.block.past = {10, 12, 14};
    before.store();
    it.expect(it.attach(0), "A has its disk");
    it.run_for(second);
    assert_false(disk_of_a(it).block.has(format::md_flag::crashed_primary |
                                         format::md_flag_v09::have_quorum));
    it.expect(it.primary(0), "A is promoted");
    assert_true(disk_of_a(it).block.has(format::md_flag::crashed_primary));
    assert_true(disk_of_a(it).block.past == before.block.past);
}

// At its new place a superblock has nothing old to fall back on.
void a_superblock_that_tears_while_it_moves_is_not_found(void**) {
    for (unsigned seed = 0; seed < 150; ++seed) {
        growing it(of_9(8 * mib), seed);
        make_in_sync(it);
        it.up();
        it.expect(it.primary(0), "A is promoted");
        it.grow_devices(simulation::far_sectors);
        simulation::disk& device = it.nodes[0]->data_disk(0);
        const std::uint64_t last = device.counters.writes + 8 + seed % 5;
        it.begin_resize(0);
        it.expect_within([&] { return device.counters.writes >= last; }, "the metadata move");
        it.nodes[0]->crash(true);
        it.nodes[0]->start();
        it.expect(it.attach(0), "A has its disk again");
    }
}

// The base of the bitmap is all that A has in common with its peer. A new generation moves it from
// the peer's record to the history, which may lie in another sector.
void a_superblock_that_tears_keeps_the_generation_of_the_peer(void**) {
    for (std::uint32_t peer = 1; peer <= format::peers_max; ++peer) {
        for (unsigned seed = 0; seed < 12; ++seed) {
            growing it(of_9(8 * mib, peer - 1), 12 * peer + seed);
            make_in_sync(it);
            it.expect(it.attach(0) && it.primary(0) && it.secondary(0), "A has gone on alone");
            it.run_for(second);
            assert_int_equal(disk_of_a(it).block.peers.at(peer).bitmap_uuid, first_generation);
            const simulation::disk& device = it.nodes[0]->metadata_disk(0);
            const std::uint64_t last = device.counters.writes + 1 + seed % 2;
            it.nodes[0]->machine().new_current_uuid(0, false, [](const replica::outcome&) {});
            it.expect_within([&] { return device.counters.writes >= last; }, "it is being stored");
            it.nodes[0]->crash(true);
            const format::superblock_v09 torn = disk_of_a(it).block;
            it.expect(torn.peers.at(peer).bitmap_uuid == first_generation ||
                          torn.past[0] == first_generation,
                      "the peer's generation is the base, or history");
        }
    }
}

// Of a new generation only the base was stored. With a base A makes none when it goes on alone, and
// the rules of DRBD 9 would let the peer, which has crashed as Primary, overwrite it.
void what_is_written_upon_a_torn_superblock_reaches_drbd_9(void**) {
    growing it(of_9(8 * mib));
    it.net.dialect = {121, 0x6f, false};
    make_in_sync(it);
    it.up();
    it.expect(it.primary(1), "B is promoted");
    it.write(1, 0, 0, 8, true);
    it.all_requests_end();
    for (auto& each : it.nodes) {
        each->crash(true);
    }
    disk_of_a torn(it);
    torn.block.peers[peer_of_a].bitmap_uuid = first_generation;
    torn.store();
    it.nodes[0]->start();
    it.expect(it.attach(0) && it.primary(0), "A goes on alone");
    it.write(0, 0, 0, 8, true);
    it.all_requests_end();
    it.expect(it.secondary(0), "A is demoted");
    it.restart(1);
    it.converge();
}

void a_peer_that_is_lost_stays_one_that_has_a_vote(void**) {
    growing it(of_9(8 * mib));
    make_in_sync(it);
    it.expect(it.attach(0) && it.attach(1), "both have their disks");
    it.nodes[0]->connect();
    it.nodes[1]->connect();
    it.converge();
    it.nodes[1]->crash(true);
    it.run_for(second);
    assert_int_equal(disk_of_a(it).block.peers[peer_of_a].flags,
                     format::peer_flag::device_seen | format::peer_flag::node_exists);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_peer_has_its_own_bitmap_and_all_other_nodes_lack_everything),
        cmocka_unit_test(a_peer_without_a_number_is_whichever_node_comes),
        cmocka_unit_test(a_secondary_of_drbd_9_that_crashed_is_no_crashed_primary),
        cmocka_unit_test(a_superblock_that_tears_while_it_moves_is_not_found),
        cmocka_unit_test(a_superblock_that_tears_keeps_the_generation_of_the_peer),
        cmocka_unit_test(what_is_written_upon_a_torn_superblock_reaches_drbd_9),
        cmocka_unit_test(a_peer_that_is_lost_stays_one_that_has_a_vote),
    };
    return cmocka_run_group_tests_name("metadata_v09", tests, nullptr, nullptr);
}
