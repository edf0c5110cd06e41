// A peer that runs DRBD 9 and speaks the language of 8.4 to us, with its slips: it counts disk
// states one higher from Failed on where it asks for changes, says ENABLE_REPLICATION that nobody
// has agreed on, and never answers who attaches a disk while connected. Side B is that peer.
#include <algorithm>

#include "simulation/stories/option_story.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::option_pair;
using simulation::read_superblock;
using simulation::second;
using state::connection;
using state::disk;
using state::role;

constexpr unsigned a = 0;
constexpr unsigned b = 1;

constexpr std::uint32_t magic = 0x8620ec20;
constexpr std::uint32_t state_packet = 0x0e;
constexpr std::uint32_t enable_replication = 0x59;
constexpr std::size_t header = 16;

struct nine_story : simulation::option_story {
    nine_story() {
        net.dialect.marked = false;
        net.faults.cuts_anywhere = false;
        net.tamper = [this](unsigned from, replica::channel which, std::vector<std::byte>& bytes) {
            if (which == replica::channel::data) {
                speak(from, bytes);
            }
        };
    }

    bool silent_after_attach = false; // B answers no Negotiating disk
    bool says_more = false;           // B's next packet comes behind an ENABLE_REPLICATION
    std::uint64_t begins = 0;         // B's next packet comes behind UUIDS of this generation
    std::uint64_t upon = 0;           // which follows on this one
    unsigned connections = 0;

private:
    void speak(unsigned from, std::vector<std::byte>& bytes) {
        constexpr std::size_t features_bytes = 80;
        if (bytes.size() >= features_bytes && load_big<std::uint16_t>(&bytes[4]) == 0xfffe) {
            connections += from == a ? 1 : 0;
            store_big(&bytes[16], std::uint32_t{from == b ? 124U : 101U});
            return;
        }
        for (std::size_t at = 0; at + header + 4 <= bytes.size(); ++at) {
            if (load_big<std::uint32_t>(&bytes[at]) == magic) {
                change(from, &bytes[at]);
            }
        }
        if (from == b && begins != 0) {
            begin_generation(bytes);
        }
        if (from == b && std::exchange(says_more, false)) {
            std::vector<std::byte> packet(header + 4);
            store_big(packet.data(), magic);
            store_big(&packet[6], std::uint16_t{enable_replication});
            store_big(&packet[8], std::uint32_t{4});
            bytes.insert(bytes.begin(), packet.begin(), packet.end());
        }
    }

    void begin_generation(std::vector<std::byte>& bytes) {
        constexpr std::size_t uuids_bytes = 48;
        std::vector<std::byte> packet(header + uuids_bytes);
        store_big(packet.data(), magic);
        store_big(&packet[6], std::uint16_t{0x0c});
        store_big(&packet[8], std::uint32_t{uuids_bytes});
        store_big(&packet[header], std::exchange(begins, 0));
        store_big(&packet[header + 16], upon);
        bytes.insert(bytes.begin(), packet.begin(), packet.end());
    }

    void change(unsigned from, std::byte* packet) const {
        const auto code = load_big<std::uint16_t>(packet + 6);
        std::byte* const payload = packet + header;
        if (code == 0x12 || code == 0x2a) {
            for (const unsigned shift : {9U, 13U}) {
                count_anew(from, payload, shift);
            }
        }
        const auto own_disk = load_big<std::uint32_t>(payload) >> 9U & 15U;
        if (silent_after_attach && from == a && code == state_packet && own_disk == 3) {
            store_big(packet + 6, std::uint16_t{enable_replication});
        }
    }

    // The engine behind side B speaks 8.4: what it says becomes 9's, and what it hears was 9's.
    static void count_anew(unsigned from, std::byte* payload, unsigned shift) {
        const auto mask = load_big<std::uint32_t>(payload) >> shift & 15U;
        auto value = load_big<std::uint32_t>(payload + 4);
        const auto number = value >> shift & 15U;
        if (mask == 15 && number >= 2) {
            value += (from == b ? 1U : ~0U) << shift;
            store_big(payload + 4, value);
        }
    }
};

void a_forced_promotion_there_is_agreed_to(void**) {
    nine_story it;
    it.up();
    it.check(it.primary(b, true), "primary --force on the DRBD 9 side");
    it.check(it.status(a).at[only_peer].state.peer_role == role::primary, "we know");
    it.check(it.wait_in_sync(), "the first sync runs");
}

void who_is_outdated_is_outdated_also_after_a_restart(void**) {
    for (const unsigned primary : {a, b}) {
        nine_story it;
        it.up_and_synced();
        if (primary == b) {
            it.await([&](replica::on_outcome done) {
                it.nodes[a]->machine().secondary(std::move(done));
            });
            it.check(it.primary(b), "B is promoted");
        }
        for (auto& each : it.nodes) {
            auto options = it.status(0).disk_options;
            options.fencing = options::fencing::resource_only;
            it.check(each->machine().change_disk_options(0, options).ok, "fencing");
        }
        const auto left = it.await([&](replica::on_outcome done) {
            it.nodes[primary]->peer().disconnect(false, std::move(done));
        });
        const unsigned other = 1 - primary;
        it.check(left.ok, "the Primary leaves");
        it.wait([&] { return it.disk_of(other) == disk::outdated; }, "the other is Outdated");
        it.run_for(second);
        it.nodes[other]->crash(true);
        it.run_for(second);
        it.nodes[other]->start();
        it.check(it.attach(other) && it.disk_of(other) == disk::outdated, "it still is");
    }
}

void what_nobody_asked_for_is_ignored(void**) {
    nine_story it;
    it.up();
    const unsigned before = it.connections;
    it.says_more = true;
    it.sync();
    it.check(!it.says_more && it.connections == before, "the first sync needs one connection");
}

void a_disk_that_is_attached_while_connected_is_compared(void**) {
    nine_story it;
    it.up_and_synced();
    it.await([&](replica::on_outcome done) { it.nodes[a]->machine().secondary(std::move(done)); });
    it.silent_after_attach = true;
    const auto detached = it.await([&](replica::on_outcome done) {
        it.nodes[a]->machine().detach(0, false, std::move(done));
    });
    it.check(detached.ok && it.attach(a), "detached and attached");
    it.check(it.wait_in_sync(), "it has connected anew");
    it.check(it.disk_of(a) == disk::up_to_date, "the disk is good");
}

void a_disk_that_waits_for_the_peer_does_not_hold_up_a_disconnect(void**) {
    nine_story it;
    it.up_and_synced();
    it.await([&](replica::on_outcome done) { it.nodes[a]->machine().secondary(std::move(done)); });
    it.await([&](replica::on_outcome done) {
        it.nodes[a]->machine().detach(0, false, std::move(done));
    });
    it.check(it.primary(b), "B writes on alone");
    it.write_one(b, 0);
    it.silent_after_attach = true;
    it.check(it.attach(a), "attached");
    const auto left = it.await(
        [&](replica::on_outcome done) { it.nodes[a]->peer().disconnect(false, std::move(done)); });
    it.check(left.ok, "disconnected");
}

// It would wait for the comparison for ever, and so would all that is written meanwhile.
void a_primary_attaches_no_disk_that_is_not_compared(void**) {
    nine_story it;
    it.up_and_synced();
    it.await([&](replica::on_outcome done) {
        it.nodes[a]->machine().detach(0, false, std::move(done));
    });
    it.silent_after_attach = true;
    it.check(!it.attach(a) && it.disk_of(a) == disk::diskless, "refused");
    it.write_one(a, 0);
    it.check(it.secondary(a) && it.attach(a) && it.wait_in_sync(), "a Secondary attaches it");
}

void a_generation_that_begins_with_us_in_it_is_ours(void**) {
    nine_story it;
    it.up_and_synced();
    it.check(it.secondary(a) && it.primary(b), "B is Primary");
    it.upon = read_superblock(it.nodes[a]->metadata_at(0)).uuids.current;
    it.begins = 0xad3837dd37d7e2edU;
    it.write_one(b, 0);
    it.run_for(second);
    const auto uuids = read_superblock(it.nodes[a]->metadata_at(0)).uuids;
    assert_int_equal(uuids.current, 0xad3837dd37d7e2ecU);
    assert_int_equal(uuids.history[0], it.upon);
}

// Its correction of that stops the whole node of DRBD 9.3.3: it never gets to it.
void a_resync_whose_begin_was_missed_is_taken_part_in(void**) {
    nine_story it;
    it.up_and_synced();
    it.check(it.secondary(a) && it.primary(b), "B is Primary");
    it.disconnect(a);
    it.write_one(b, 0);
    auto& handler = it.nodes[a]->helper_answers["before-resync-target"];
    handler.hangs = true;
    it.connect_both();
    it.wait([&] { return it.connection(b) == connection::sync_source; }, "the source begins");
    it.check(it.connection(a) == connection::wf_sync_uuid, "the target does not");
    it.net.break_connection();
    it.wait([&] { return it.connection(a) < connection::connected; }, "the connection breaks");
    handler.hangs = false;
    it.converge();
    it.check(!it.logged(b, "by rule 71"), "B has nothing to correct");
}

// It would wait for a digest behind ZEROES, until the connection is given up.
void with_data_integrity_zeroes_reach_it_as_data(void**) {
    nine_story it;
    it.up_without_sync();
    it.check(it.primary(a), "promoted");
    unsigned packets = 0;
    it.net.tamper = [&](unsigned, replica::channel, std::vector<std::byte>& bytes) {
        for (std::size_t at = 0; at + header <= bytes.size(); ++at) {
            packets += load_big<std::uint64_t>(&bytes[at]) == (std::uint64_t{magic} << 32U | 0x36U)
                           ? 1
                           : 0;
        }
    };
    for (const char* algorithm : {"", "crc32c"}) {
        auto net = option_pair().net;
        net.data_integrity_alg = algorithm;
        for (auto& each : it.nodes) {
            it.check(each->peer().change_net_options(net).ok, "net-options");
        }
        it.run_for(second);
        it.write_one(a, 0);
        it.write_zeroes(a, 0, 0, 4096);
        it.run_for(second);
        assert_int_equal(packets, 1);
        it.converge();
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_forced_promotion_there_is_agreed_to),
        cmocka_unit_test(who_is_outdated_is_outdated_also_after_a_restart),
        cmocka_unit_test(what_nobody_asked_for_is_ignored),
        cmocka_unit_test(a_disk_that_is_attached_while_connected_is_compared),
        cmocka_unit_test(a_disk_that_waits_for_the_peer_does_not_hold_up_a_disconnect),
        cmocka_unit_test(a_primary_attaches_no_disk_that_is_not_compared),
        cmocka_unit_test(a_generation_that_begins_with_us_in_it_is_ours),
        cmocka_unit_test(a_resync_whose_begin_was_missed_is_taken_part_in),
        cmocka_unit_test(with_data_integrity_zeroes_reach_it_as_data),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
