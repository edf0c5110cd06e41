// What the in-kernel DRBD 9.3.3 has said in its own language, said again to the engine: see
// tests/fixtures/wire9. The engine answers with what that DRBD has accepted.
#include <algorithm>

#include "recorded_peer.hpp"
#include "simulation/world/pair_world.hpp"
#include "support/payload_types.hpp"

// Last: it makes a macro of the name fail.
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;
using state::connection;
using state::disk;
using wire::command;

constexpr std::uint32_t lockstep_node = 0x0a4e000b; // 10.78.0.11
constexpr std::uint32_t drbd_node = 0x0a4e0015;     // 10.78.0.21, with the node-id 1

recording led_by(const std::string& who) {
    const auto packets = support::read_drbd_capture(
        LOCKSTEP_UNPACKED_FIXTURES "/wire9/numbered-led-by-" + who + ".pcap");
    assert_true(packets.has_value());
    return *packets;
}

node_settings as_recorded() {
    node_settings settings;
    settings.device_sectors = 320 << 11;
    settings.v09_bitmaps = 1;
    settings.net.verify_alg = "crc32c";
    return settings;
}

struct replay : pair_world {
    replay(const recording& recorded, std::uint32_t own_id, std::uint64_t sectors)
        : pair_world(1, as_recorded()), said(recorded), peer(events, random, said, drbd_node) {
        nodes[0] = std::make_unique<node>(events, random, peer, 0, as_recorded());
        nodes[0]->on_log = [this](unsigned, std::string_view text) {
            log += std::string(text) + "\n";
        };
        nodes[0]->size_option[0] = sectors;
        peer.adapt = [this](support::drbd_packet& packet) { echo_our_numbers(packet); };
        create_metadata(nodes[0]->metadata_at(0));
        nodes[0]->start();
        check(attach(0), "attached");
        replica::connect_arguments arguments;
        arguments.net = as_recorded().net;
        arguments.node_ids = {own_id, 1};
        check(nodes[0]->peer().connect(arguments).ok, "connecting");
    }
    ~replay() { nodes[0]->crash(false); } // while it has its peer

    const recording said;
    recorded_peer peer;
    std::string log;

    void check(bool condition, const char* what) const {
        if (!condition || !failure().empty()) {
            fail_msg("not so: %s %s\n%s", what, failure().c_str(),
                     log.substr(log.size() - std::min<std::size_t>(log.size(), 700)).c_str());
        }
    }
    template <class X>
    void says_as_recorded(command code, std::size_t count) const {
        assert_int_equal(all_of<X>(peer.heard, code).size(), count);
        check(all_of<X>(peer.heard, code) == all_of<X>(said, code, lockstep_node),
              name(code).data());
    }

private:
    // Transactions and block ids are numbered anew in each run.
    void echo_our_numbers(support::drbd_packet& packet) const {
        if (packet.head.code == command::twopc_yes) {
            store_big(
                packet.payload.data(),
                all_of<wire::twopc_request>(peer.heard, command::twopc_prepare).back().transaction);
        } else if (packet.head.code == command::write_ack ||
                   packet.head.code == command::confirm_stable) {
            const auto recorded = all_of<wire::data_header>(said, command::data, lockstep_node);
            const auto meant =
                std::ranges::find(recorded, load_big<std::uint64_t>(&packet.payload[8]),
                                  &wire::data_header::block_id);
            store_big(&packet.payload[8],
                      all_of<wire::data_header>(peer.heard, command::data)
                          .at(static_cast<std::size_t>(meant - recorded.begin()))
                          .block_id);
        }
    }
};

void its_packets_are_read_and_written_byte_for_byte(void**) {
    unsigned seen = 0;
    for (const char* who : {"drbd", "lockstep"}) {
        for (const auto& each : led_by(who)) {
            support::with_payload_type(each.head.code, [&]<class X>(support::payload_type<X>) {
                if constexpr (requires(const X& x) { wire::encoded_bytes(x, each.rules); }) {
                    const auto value =
                        wire::decode<X>(each.head.code, each.fixed_part(), each.rules);
                    assert_true(value.has_value());
                    std::vector<std::byte> again(wire::encoded_bytes(*value, each.rules));
                    byte_writer to(again);
                    wire::encode(to, *value, each.rules);
                    assert_true(each.from != drbd_node ||
                                std::ranges::equal(again, each.fixed_part()));
                    ++seen;
                }
            });
        }
    }
    assert_true(seen > 200);
}

void drbd_9_connects_writes_without_its_disk_resizes_and_leaves(void**) {
    replay it(led_by("drbd"), 2, 2048);
    it.check(it.run_until([&] { return it.peer.is_over(); }), "all is said");
    it.says_as_recorded<wire::twopc_reply>(command::twopc_yes, 7);
    assert_int_equal(it.peer.connections, 1);
    it.check(it.log.find("TearDown") != std::string::npos, "it has left by agreement");
    it.check(it.nodes[0]->state(0).disk == disk::up_to_date, "UpToDate");
    assert_int_equal(it.nodes[0]->status().volumes[0].size_sectors, 4096);
    for (const unsigned block : {1U, 2U, 3U}) {
        sector content;
        it.nodes[0]->data_disk(0).read_now(std::uint64_t{block} * 4096, content);
        assert_int_equal(std::to_integer<unsigned>(content[0]), '0' + block);
    }
    const wire::uuids110 last = all_of<wire::uuids110>(it.peer.heard, command::uuids110).back();
    assert_int_equal(last.current, 0x1CB2782A798FB0F2); // as its get-gi has said at the end
    assert_int_equal(last.records, 0b110);
    assert_int_equal(last.bitmaps[1], 0);
}

void a_secondary_whose_activity_log_is_full_gets_its_peer_acks(void**) {
    replay it(led_by("lockstep"), 0, 296 << 11);
    it.check(
        it.run_until([&] { return it.nodes[0]->state(0).connection == connection::connected; }),
        "connected");
    it.run_for(second);
    it.check(
        it.await([&](auto done) { it.nodes[0]->machine().new_current_uuid(0, true, done); }).ok,
        "the first sync is skipped");
    it.check(it.primary(0), "promoted");
    for (const auto& each : all_of<wire::data_header>(it.said, command::data, lockstep_node)) {
        it.write(0, 0, each.sector, 1);
    }
    it.run_for(2 * second);
    it.check(it.quiet() && it.secondary(0), "all is written");
    it.says_as_recorded<wire::dagtag>(command::dagtag, 1);
    it.says_as_recorded<wire::peer_ack>(command::peer_ack, 2);
    it.disconnect(0);
    it.check(it.peer.is_over() && it.peer.connections == 1, "all is said in one connection");
}

void in_version_122_it_is_synced_and_verifies(void**) {
    replay it(led_by("drbd-122"), 2, 128);
    it.check(it.run_until([&] { return it.peer.is_over(); }), "all is said");
    it.run_for(second);
    it.says_as_recorded<wire::digest_request>(command::ov_reply, 16);
    it.check(it.log.find("Resync done") != std::string::npos, "it was synced");
    it.check(it.log.find("Out of sync: start=40, size=8") != std::string::npos &&
                 it.log.find("verify done: 1 block(s)") != std::string::npos,
             "that block alone differs");
    assert_int_equal(it.peer.connections, 1);
}

void a_request_that_has_overtaken_a_write_is_answered_behind_it(void**) {
    for (const bool write_comes : {false, true}) {
        recording said = led_by("drbd-122");
        const auto code_of = [](const auto& each) { return each.head.code; };
        const auto request = std::ranges::find(said, command::rs_dagtag_req, code_of);
        const auto next_write = *std::ranges::find(request, said.end(), command::data, code_of);
        store_big(&request->payload[24], load_big<std::uint64_t>(&request->payload[24]) + 8);
        said.erase(request + 1, said.end());
        if (write_comes) {
            said.push_back(next_write);
        }
        replay it(said, 2, 128);
        it.check(it.run_until([&] { return it.peer.is_over(); }), "all is said");
        it.run_for(second);
        const auto& heard = it.peer.heard;
        const auto reply = std::ranges::find(heard, command::rs_data_reply, code_of);
        assert_int_equal(reply != heard.end(), write_comes);
        assert_int_equal(std::ranges::count(heard.begin(), reply, command::write_ack, code_of),
                         write_comes ? 2 : 1);
    }
}

void a_peer_that_has_a_third_node_is_refused(void**) {
    recording said = led_by("drbd");
    const auto first = std::ranges::find_if(
        said, [](const auto& each) { return each.head.code == command::twopc_prepare; });
    store_big(&first->payload[12], ~wire::node_mask{0b10110});
    replay it(said, 2, 2048);
    it.run_for(second);
    assert_int_equal(all_of<wire::twopc_reply>(it.peer.heard, command::twopc_no).size(), 1);
    it.check(it.log.find("replicates to node 4 as well") != std::string::npos, "it says why");
    it.check(it.nodes[0]->state(0).connection < connection::connected, "not connected");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(its_packets_are_read_and_written_byte_for_byte),
        cmocka_unit_test(drbd_9_connects_writes_without_its_disk_resizes_and_leaves),
        cmocka_unit_test(a_secondary_whose_activity_log_is_full_gets_its_peer_acks),
        cmocka_unit_test(in_version_122_it_is_synced_and_verifies),
        cmocka_unit_test(a_request_that_has_overtaken_a_write_is_answered_behind_it),
        cmocka_unit_test(a_peer_that_has_a_third_node_is_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
