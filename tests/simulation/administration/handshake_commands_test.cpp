// Commands that come in the middle of a handshake, between the two STATE packets: they wait for its
// end, and are done then.
#include <functional>
#include <optional>
#include <string>

#include "simulation/stories/fenced_pair.hpp"
#include "simulation/stories/pair_story.hpp"

namespace {

using namespace lockstep;
using replica::only_peer;
using simulation::create_metadata_in_sync;
using simulation::fenced_pair;
using simulation::millisecond;
using simulation::pair_story;
using simulation::second;
using state::connection;
using state::disk;

constexpr unsigned a = 0;
constexpr unsigned b = 1;

// A command for B, given when its STATE is out and A's has not come.
struct meeting_pair : pair_story {
    explicit meeting_pair(std::uint64_t seed) : pair_story(simulation::small_pair(), seed) {
        for (auto& each : nodes) {
            create_metadata_in_sync(each->metadata_at(0), 0x1234567812345678U);
        }
        net.faults.delay_max = 5 * millisecond;
    }

    using command = std::function<void(replica::on_outcome)>;
    void meet_and(const command& given) {
        on_event = [this, given] {
            if (!asked && nodes[b]->alive() &&
                nodes[b]->state().connection == connection::wf_report_params) {
                asked = true;
                given([this](const replica::outcome& end) { ended = end; });
            }
        };
        connect_both();
        expect_within([this] { return asked || both(connection::connected); }, "the two meet");
        if (asked) { // else everything has come at once
            expect_within([this] { return ended.has_value(); }, "the command ends", 3 * second);
            expect(ended->ok, ended->text.c_str());
        }
        met_in_between += asked ? 1 : 0;
    }
    static inline unsigned met_in_between = 0;

    bool asked = false;
    std::optional<replica::outcome> ended;
};

void an_attach_waits_for_the_end_of_the_handshake(void**) {
    for (std::uint64_t seed = 1; seed <= 30; ++seed) {
        meeting_pair it(seed);
        it.expect(it.attach(a), "A attaches");
        it.meet_and([&](replica::on_outcome done) { it.nodes[b]->attach(0, std::move(done)); });
        if (it.asked) {
            it.expect(it.wait_in_sync(), "in sync");
        }
    }
    assert_true(meeting_pair::met_in_between > 10);
}

void other_commands_wait_as_well(void**) {
    for (std::uint64_t seed = 1; seed <= 30; ++seed) {
        for (const char* name : {"detach", "outdate", "disconnect"}) {
            meeting_pair it(seed);
            it.expect(it.attach(a) && it.attach(b), "both attach");
            replica::resource& machine = it.nodes[b]->machine();
            it.meet_and([&](replica::on_outcome done) {
                if (name == std::string("detach")) {
                    machine.detach(0, false, std::move(done));
                } else if (name == std::string("outdate")) {
                    machine.outdate(0, std::move(done));
                } else {
                    machine.peer(only_peer).disconnect(false, std::move(done));
                }
            });
        }
    }
}

// A frozen Primary goes on by command as the two meet again: the generation that it makes must not
// fall between what each has told the other.
void resume_io_waits_as_well(void**) {
    unsigned met = 0;
    for (unsigned round = 1; round <= 40; ++round) {
        fenced_pair it;
        it.handler_exits(a, "fence-peer", 1);
        it.lose_link();
        it.write_frozen();
        it.net.faults.delay_max = round * millisecond / 4;
        it.net.faults.cut = false;
        std::optional<replica::outcome> ended;
        bool asked = false;
        it.on_event = [&] {
            if (!asked &&
                it.volume(a).at[only_peer].state.connection == connection::wf_report_params) {
                asked = true;
                it.nodes[a]->machine().resume_io([&](const auto& end) { ended = end; });
            }
        };
        it.wait(
            [&] {
                return asked ||
                       it.volume(a).at[only_peer].state.connection == connection::connected;
            },
            "the two meet");
        met += asked ? 1 : 0;
        it.wait([&] { return !asked || ended.has_value(); }, "resume-io ends");
        it.wait_quiet();
        it.converge();
    }
    assert_true(met > 10);
}

// Nor when the peer's answer takes longer than the command waits: its metadata moves on a slow
// disk.
void resume_io_ends_a_handshake_that_takes_too_long(void**) {
    fenced_pair it(options::fencing::dont_care);
    it.net.faults.cut = true;
    it.write(a, 0, 0, 8); // B lacks it
    it.run_for(10 * millisecond);
    it.await([&](replica::on_outcome done) { it.nodes[a]->machine().suspend_io(std::move(done)); });
    it.lose_link();
    it.nodes[b]->grow_device(0, 24576);
    it.nodes[b]->metadata_disk(0).faults.latency_max = 2 * second;
    it.net.faults.cut = false;
    it.wait(
        [&] { return it.volume(a).at[only_peer].state.connection == connection::wf_report_params; },
        "the two meet");
    it.resume_io();
    it.expect(it.volume(b).at[only_peer].state.connection < connection::connected,
              "before B has answered");
    it.nodes[b]->metadata_disk(0).faults.latency_max = millisecond;
    it.wait_quiet();
    it.converge();
}

// A peer that says nothing more does not hold the command for ever.
void a_silent_peer_holds_it_only_so_long(void**) {
    meeting_pair it(1);
    it.expect(it.attach(a), "A attaches");
    it.nodes[b]->settings().net.ping_int_s = 120; // it is not missed before
    it.on_event = [&] {
        if (!it.asked && it.nodes[b]->state().connection == connection::wf_report_params) {
            it.asked = true;
            it.net.faults.cut_from[a] = true;
            it.nodes[b]->attach(0, [&](const replica::outcome& end) { it.ended = end; });
        }
    };
    it.connect_both();
    it.expect_within([&] { return it.ended.has_value(); }, "it ends", 5 * second);
    it.net.faults.cut_from[a] = false;
    it.expect(it.ended->ok || it.attach(b), "attached, at once or later");
    it.expect(it.wait_in_sync(), "in sync");
}

// The Primary's disk fails before the peer's consent is here, and it can't leave any more. The peer
// waits for the end of the connection.
void who_asks_to_part_and_can_not_any_more_meets_the_peer_anew(void**) {
    for (const std::uint32_t version : {99U, 101U}) {
        for (std::uint64_t seed = 1; seed <= 30; ++seed) {
            auto settings = simulation::small_pair();
            settings.disk.on_io_error = options::on_io_error::detach;
            settings.resource.on_no_data_accessible = options::on_no_data::suspend_io;
            pair_story it(settings, seed);
            it.net.dialect = {version, 0xf};
            it.up_and_synced();
            it.net.faults.delay_max = 4 * millisecond;
            it.nodes[a]->data_disk(0).faults.dead = true;
            it.write(a, 0, 0, 8);
            std::optional<replica::outcome> left;
            it.nodes[a]->peer().disconnect(false, [&](const replica::outcome& end) { left = end; });
            it.expect_within([&] { return left.has_value(); }, "the command ends");
            it.run_for(5 * second);
            const auto state_of_b = it.state_of(b).connection;
            it.expect(left->ok || state_of_b == connection::connected, "apart, or connected");
            it.expect(state_of_b != connection::tear_down, "nobody waits for the end");
        }
    }
}

// The peer's bitmap for the first attach lacks what is written before the second.
void a_disk_is_not_attached_again_before_the_peer_has_answered_to_it(void**) {
    simulation::story it(simulation::story::small_pair());
    const auto detach = [&](bool force) {
        it.await([&](replica::on_outcome done) {
            it.nodes[a]->machine().detach(0, force, std::move(done));
        });
    };
    detach(false);
    it.run_for(second);
    it.net.faults.data_cut_from[a] = true;
    it.expect(it.attach(a), "A tells of its disk");
    detach(true);
    it.write(a, 0, 40, 8);
    it.run_for(100 * millisecond);
    assert_false(it.attach(a));
    it.net.faults.data_cut_from[a] = false;
    it.wait_quiet();
    it.expect(it.attach(a), "attached when the peer has answered");
    it.converge();
}

// The marks come too late for the UUIDS of this handshake, which ends without a resync.
void invalidate_remote_is_not_forgotten(void**) {
    fenced_pair it;
    it.handler_hangs(a, "fence-peer");
    it.lose_link();
    it.net.faults.cut = false;
    it.net.faults.delay_max = 5 * millisecond;
    it.net.faults.window_bytes = 64;
    it.wait([&] { return it.nodes[a]->state().connection == connection::wf_report_params; },
            "the two meet");
    it.await([&](replica::on_outcome done) {
        it.nodes[a]->peer().invalidate_remote(0, std::move(done));
    });
    it.net.faults = {};
    it.wait([&] { return it.disk_of(b) == disk::inconsistent; }, "B gets everything");
    it.converge();
}

// The STATE that tells of the full sync waits for the answer to the wish; those behind it do not.
void a_state_that_was_put_off_does_not_bring_a_lost_disk_back(void**) {
    for (std::uint64_t seed = 1; seed <= 30; ++seed) {
        pair_story it(simulation::small_pair(), seed);
        it.up_and_synced();
        it.net.faults.delay_max = 100 * millisecond;
        it.net.faults.cuts_anywhere = false;
        it.nodes[b]->peer().invalidate_remote(0, [](const replica::outcome&) {});
        it.nodes[b]->peer().pause_sync(0, [](const replica::outcome&) {});
        it.expect_within([&] { return it.state_of(a).sync_paused_peer; },
                         "A agrees, and answers the pause with a STATE");
        it.nodes[a]->machine().detach(0, true, [](const replica::outcome&) {});
        it.run_for(second);
        it.expect(it.state_of(b).peer_disk == disk::diskless, "B knows that the disk is gone");
    }
}

// Told that it is out as the two meet again, it stays frozen; its disk has a write that the peer
// lacks.
void what_a_connected_primary_gives_up_is_made_equal(void**) {
    auto settings = simulation::fencing_settings(simulation::stonith);
    settings.net.cram_hmac_alg = "sha1";
    settings.net.shared_secret = "secret";
    fenced_pair it(settings);
    it.handler_hangs(a, "fence-peer");
    it.net.faults.cut = true;
    it.write(a, 0, 0, 8);
    it.lose_link();
    it.wait_called(a, "fence-peer");
    bool has_met = false;
    it.nodes[a]->on_log = [&](unsigned, std::string_view text) {
        has_met |= text.find("Handshake successful") != std::string_view::npos;
    };
    it.net.faults.cut = false;
    it.wait([&] { return has_met; }, "the two meet");
    it.nodes[a]->end_helper(it.last_call(a).id, 6);
    it.run_for(second);
    it.expect(it.frozen() && it.peer_disk_of(a) == disk::up_to_date, "connected, and frozen");
    it.await([&](replica::on_outcome done) {
        it.nodes[a]->machine().secondary_with_errors(std::move(done));
    });
    it.run_for(30 * second);
    it.converge();
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(an_attach_waits_for_the_end_of_the_handshake),
        cmocka_unit_test(other_commands_wait_as_well),
        cmocka_unit_test(resume_io_waits_as_well),
        cmocka_unit_test(resume_io_ends_a_handshake_that_takes_too_long),
        cmocka_unit_test(a_silent_peer_holds_it_only_so_long),
        cmocka_unit_test(who_asks_to_part_and_can_not_any_more_meets_the_peer_anew),
        cmocka_unit_test(a_disk_is_not_attached_again_before_the_peer_has_answered_to_it),
        cmocka_unit_test(invalidate_remote_is_not_forgotten),
        cmocka_unit_test(a_state_that_was_put_off_does_not_bring_a_lost_disk_back),
        cmocka_unit_test(what_a_connected_primary_gives_up_is_made_equal),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
