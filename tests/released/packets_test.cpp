// The mesh's packets as the releases sent them (doc/mesh-formats.md).
#include <fmt/format.h>

#include "released/hex_lines.hpp"
#include "released/sample_packets.hpp"

// Last: it makes a macro of the name fail.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;
using packet = std::vector<std::byte>;

constexpr std::size_t mesh_version_at = 8 + 56;

// The first of e9994da6 is CONNECTION_FEATURES, from node 1 to node 0.
std::vector<packet> released_packets(const std::string& release = "e9994da6") {
    std::vector<packet> packets =
        released::hex_lines(RELEASED_PACKETS "/" + release + "/packets.txt");
    assert_false(packets.empty());
    return packets;
}

template <class X>
void assert_alike(const_byte_span golden, const wire::protocol& rules, wire::command code,
                  std::uint16_t volume, const X& value) {
    packet ours(wire::bitmap_packet_bytes_max);
    assert_int_equal(wire::encode_packet(ours, rules, volume, code, value), golden.size());
    assert_memory_equal(ours.data(), golden.data(), golden.size());
    assert_true(wire::decode<X>(code, golden.subspan(16), rules) == value);
}

void released_packets_are_read_and_written_alike(void**) {
    const auto packets = released_packets();
    std::size_t next = 1;
    released::each_sample([&](wire::command code, std::uint16_t volume, const auto& value) {
        assert_alike(packets.at(next++), released::mesh_rules, code, volume, value);
    });
    assert_int_equal(next, packets.size());
}

void packets_of_mesh_versions_2_and_3_are_read_and_written_alike(void**) {
    const auto packets = released_packets("51837eae");
    std::size_t next = 0;
    released::each_later_sample(
        [&](const wire::protocol& rules, wire::command code, std::uint16_t volume,
            const auto& value) { assert_alike(packets.at(next++), rules, code, volume, value); });
    assert_int_equal(next, packets.size());
}

void packets_of_release_0_3_are_read_and_written_alike(void**) {
    const auto packets = released_packets("30d5ab7b");
    std::size_t next = 0;
    released::each_sample_of_0_3(
        [&](const wire::protocol& rules, wire::command code, std::uint16_t volume,
            const auto& value) { assert_alike(packets.at(next++), rules, code, volume, value); });
    assert_int_equal(next, packets.size());
}

void packets_of_release_0_4_are_read_and_written_alike(void**) {
    const auto packets = released_packets("6c8715d7");
    std::size_t next = 0;
    released::each_sample_of_0_4(
        [&](const wire::protocol& rules, wire::command code, std::uint16_t volume,
            const auto& value) { assert_alike(packets.at(next++), rules, code, volume, value); });
    assert_int_equal(next, packets.size());
}

// Two nodes connect, and each receives `features` as the other's. Returns what node 1 really sent.
packet connect_with(const packet& features, unsigned expected_version) {
    mesh_story it(hosts(2), mesh_story::unstarted{});
    packet sent;
    it.between(0, 1).faults.cuts_anywhere = false;
    it.between(0, 1).tamper = [&](unsigned from, channel, packet& bytes) {
        if (bytes.size() >= features.size() &&
            std::equal(bytes.begin(), bytes.begin() + 8, features.begin())) {
            packet own = features;
            std::ranges::swap_ranges(own, bytes);                 // further packets may follow
            std::copy_n(own.begin() + 20, 8, bytes.begin() + 20); // the node ids
            sent = from == 1 ? own : sent;
        }
    };
    const auto agreed = it.watch_log(0, fmt::format("mesh version {})", expected_version));
    it.adjust_all();
    assert_done(it.promote(0, true));
    assert_true(it.write(0) == fate::done);
    it.all_equal();
    assert_int_equal(*agreed, 1);
    return sent;
}

void a_peer_that_sends_no_mesh_version_has_version_1(void**) {
    const packet golden = released_packets().front();
    const packet ours = connect_with(golden, 1);
    assert_int_equal(ours.size(), golden.size());
    assert_memory_equal(ours.data(), golden.data(), 8 + 24);
    const auto capabilities = load_big<std::uint64_t>(&golden.at(8 + 40));
    assert_int_equal(load_big<std::uint64_t>(&ours.at(8 + 40)) & 0xffU, capabilities);
    assert_memory_equal(&ours.at(8 + 48), "LOCKSTEP", 8);
    assert_int_equal(load_big<std::uint32_t>(&ours.at(mesh_version_at)), wire::mesh_version_max);
}

void a_later_peer_gets_our_mesh_version(void**) {
    packet later = released_packets().front();
    store_big(&later.at(mesh_version_at), wire::mesh_version_max + 1);
    connect_with(later, wire::mesh_version_max);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(released_packets_are_read_and_written_alike),
        cmocka_unit_test(packets_of_mesh_versions_2_and_3_are_read_and_written_alike),
        cmocka_unit_test(packets_of_release_0_3_are_read_and_written_alike),
        cmocka_unit_test(packets_of_release_0_4_are_read_and_written_alike),
        cmocka_unit_test(a_peer_that_sends_no_mesh_version_has_version_1),
        cmocka_unit_test(a_later_peer_gets_our_mesh_version),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
