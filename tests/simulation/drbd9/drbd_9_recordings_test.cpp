// What the in-kernel DRBD 9.3.3 has said to a peer of the 8.4 family, said again to the engine: see
// tests/fixtures/wire9. The answers are those of DRBD 8.4.11, and so is the state that follows.
#include <algorithm>

#include "kernel/wire/payloads.hpp"
#include "recorded_peer.hpp"
#include "simulation/world/pair_world.hpp"

// Last: it makes a macro of the name fail.
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;
using state::connection;
using state::disk;
using state::role;
using wire::command;

constexpr std::uint32_t karl = 0x0a4e0015; // DRBD 9 beside Lockstep: 10.78.0.21
constexpr std::uint32_t e = 0x0a4f000f;    // DRBD 9 beside DRBD 8.4: 10.79.0.15

// The connections of a capture.
std::vector<recording> connections_of(const std::string& name) {
    const auto packets =
        support::read_drbd_capture(LOCKSTEP_UNPACKED_FIXTURES "/wire9/" + name + ".pcap");
    if (!packets) {
        fail_msg("%s", packets.error().text().c_str());
    }
    std::vector<recording> made;
    for (const auto& each : *packets) {
        if (each.head.code == command::initial_data) {
            made.emplace_back();
        }
        made.back().push_back(each);
    }
    return made;
}

auto from(const recording& said, command code) {
    const auto found = std::find_if(said.begin(), said.end(),
                                    [code](const auto& each) { return each.head.code == code; });
    assert_true(found != said.end());
    return found;
}

node_settings as_recorded() {
    node_settings settings;
    settings.device_sectors = 32768; // 16 MiB, of which 1 MiB is used
    return settings;
}

struct replay : pair_world {
    // current_uuid 0: a new disk.
    replay(const recording& said, std::uint32_t speaker, std::uint64_t current_uuid = 0)
        : pair_world(1, as_recorded()), peer(events, random, said, speaker) {
        nodes[0] = std::make_unique<node>(events, random, peer, 0, as_recorded());
        nodes[0]->on_log = [this](unsigned, std::string_view text) { say(0, text); };
        verbose = std::getenv("SIMULATION_VERBOSE") != nullptr;
        constexpr std::uint64_t sectors = 2048;
        nodes[0]->size_option[0] = sectors;
        if (current_uuid == 0) {
            create_metadata(nodes[0]->metadata_at(0));
        } else {
            create_metadata_in_sync(nodes[0]->metadata_at(0), current_uuid, sectors);
        }
        nodes[0]->start();
        check(attach(0), "attached");
        check(nodes[0]->connect().ok, "connecting");
    }
    ~replay() { nodes[0]->crash(false); } // while it has its peer

    recorded_peer peer;

    state::volume_state now() const { return nodes[0]->state(0); }
    void check(bool condition, const char* what) const {
        if (!condition || !failure().empty()) {
            print_message("not so: %s %s\n%s\n", what, failure().c_str(), describe().c_str());
            fail_msg("see above");
        }
    }
    // Until the recording is over, or waits for something that an administrator starts here.
    void go_on() {
        run_for(5 * second);
        if (const auto code = peer.waits_for(); code && verbose) {
            print_message("waits for %s\n", std::string(name(*code)).c_str());
        }
    }
    std::vector<std::int32_t> replies() const {
        std::vector<std::int32_t> made;
        for (const auto& each : peer.heard) {
            if (each.head.code == command::conn_st_chg_reply ||
                each.head.code == command::state_chg_reply) {
                made.push_back(
                    wire::decode<wire::state_reply>(each.head.code, each.payload, each.rules)
                        ->code);
            }
        }
        return made;
    }
};

void a_forced_promotion_is_agreed_to(void**) {
    replay it(connections_of("peer-lockstep-forced-primary-refused")[0], karl);
    it.go_on();
    it.check(it.peer.is_over() && it.replies() == std::vector{1}, "agreed");
    it.check(it.now().peer_role == role::primary && it.now().peer_disk == disk::up_to_date,
             "the peer is Primary with a good disk");
}

// The recorded connection ended at ENABLE_REPLICATION: the resync is that of the next one.
void the_first_sync_outlives_what_nobody_asked_for(void**) {
    const auto connections = connections_of("peer-lockstep");
    recording said = connections[0];
    said.erase(from(said, command::enable_replication) + 1, said.end());
    const recording& next = connections[1];
    said.insert(said.end(), from(next, command::rs_data_reply), from(next, command::data));
    replay it(said, karl);
    it.go_on();
    it.check(it.peer.waits_for() == command::state_chg_req, "only we are missing");
    it.check(it.primary(0, true), "primary --force");
    it.go_on();
    it.check(it.peer.connections == 1, "one connection is enough");
    it.check(it.now().connection == connection::connected && it.now().peer_disk == disk::up_to_date,
             "in sync");
}

// DRBD 9 has written alone, syncs, becomes Secondary, sees us promoted, and leaves.
void what_drbd_9_does_is_followed_as_by_drbd_8_4(void**) {
    const recording said = connections_of("peer-84")[2];
    replay it(said, e, 0xcb8e55093cde9534);
    it.go_on();
    it.check(it.now().disk == disk::up_to_date && it.now().peer_role == role::secondary, "synced");
    const auto uuids = read_superblock(it.nodes[0]->metadata_at(0)).uuids;
    assert_int_equal(uuids.current, 0x2361c172f0ede50e);
    const support::drbd_packet& block = *from(said, command::rs_data_reply);
    const auto place =
        wire::decode<wire::data_header>(block.head.code, block.fixed_part(), block.rules);
    std::vector<std::byte> found(block.data().size());
    it.nodes[0]->data_disk(0).read_now(place->sector * sector_bytes, found);
    it.check(std::ranges::equal(found, block.data()), "the block is here");

    it.check(it.peer.waits_for() == command::state_chg_req && it.primary(0), "promoted");
    it.go_on();
    it.check(it.replies() == std::vector{1, 1}, "agreed to both requests");
    it.peer.hang_up();
    it.go_on();
    it.check(it.peer.connections > 1, "we wait for it again");
    it.check(it.now().role == role::primary && it.now().disk == disk::up_to_date, "and go on");
}

void a_disk_that_drbd_9_says_nothing_of_does_not_wait_for_ever(void**) {
    recording said = connections_of("peer-lockstep-attach-negotiating")[0];
    // It was asked for nothing more there. At the end of this one it answers who leaves.
    const recording other = connections_of("peer-lockstep")[1];
    said.insert(said.end(), other.end() - 2, other.end());
    replay it(said, karl);
    it.go_on();
    it.check(it.await([&](replica::on_outcome done) {
                   it.nodes[0]->machine().new_current_uuid(0, true, std::move(done));
               }).ok,
             "no first sync");
    it.go_on();
    it.check(it.now().peer_role == role::primary, "the peer is promoted");
    it.check(it.await([&](replica::on_outcome done) {
                   it.nodes[0]->machine().detach(0, false, std::move(done));
               }).ok,
             "detached");
    it.go_on();
    it.check(it.attach(0), "attached");
    it.go_on();
    it.check(it.peer.is_over(), "over");
    it.check(it.peer.connections > 1, "it has connected anew");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_forced_promotion_is_agreed_to),
        cmocka_unit_test(the_first_sync_outlives_what_nobody_asked_for),
        cmocka_unit_test(what_drbd_9_does_is_followed_as_by_drbd_8_4),
        cmocka_unit_test(a_disk_that_drbd_9_says_nothing_of_does_not_wait_for_ever),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
