// What only DRBD 9 says, or needs to hear.
#include "simulation/world/wiretap.hpp"

#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using replica::milliseconds;
using state::connection;
using wire::command;

namespace {

// Node 2 passes for DRBD 9 with node 0.
struct beside_drbd : mesh_story {
    wiretap tap{*this, 0, 2};
    unsigned connections_before = 0;

    explicit beside_drbd(unsigned primary, const mesh_settings& given = mixed())
        : mesh_story(given) {
        demote(0);
        tap.pass_for_drbd();
        between(0, 2).break_connection();
        all_equal();
        assert_done(promote(primary));
        all_equal();
        connections_before = tap.new_connections();
    }

    bool has_connected_anew() {
        calm_down();
        return tap.new_connections() > connections_before;
    }

    void tell_state(const state::state_change& change) {
        tap.say(command::state, wire::state_word{state::pack_numbered(
                                    state::apply(peer(2, 0).state_of(0), change))});
    }

    static wire::twopc_request request(const state::state_change& change) {
        const state::state_change asked = state::to_drbd_9(change);
        return {.transaction = 77,
                .flags = wire::twopc_flag::always,
                .initiator = 2,
                .target = 0,
                .second = std::uint64_t{asked.mask} << 32U | asked.value};
    }
    bool has_voted(command vote) {
        run_for(milliseconds(50));
        return std::ranges::count(tap.said<wire::twopc_reply>(vote), 77,
                                  &wire::twopc_reply::transaction) == 1;
    }
    // It is committed if the vote is YES.
    bool votes(command vote, const state::state_change& change,
               command code = command::twopc_prepare) {
        tap.say(code, request(change));
        const bool has = has_voted(vote);
        tap.say(vote == command::twopc_yes ? command::twopc_commit : command::twopc_abort,
                request({}));
        return has;
    }
};

constexpr state::state_change same;
void its_invalidate_gets_it_everything(void**) {
    beside_drbd it(0);
    const auto before = it.received_kib(2);
    assert_true(it.votes(command::twopc_yes, same.with(connection::starting_sync_t)));
    it.all_equal();
    assert_int_equal(it.received_kib(2) - before, it.nodes[0]->device_size(0) / 2);
}

void a_resize_an_invalidate_remote_and_that_of_a_primary_are_refused(void**) {
    beside_drbd it(2);
    assert_true(it.votes(command::twopc_no, same, command::twopc_prepare_resize));
    for (const connection wanted : {connection::starting_sync_s, connection::starting_sync_t}) {
        beside_drbd next(2);
        assert_true(next.votes(command::twopc_no, same.with(wanted)));
        assert_false(next.has_connected_anew());
    }
}

void its_attach_keeps_the_connection_to_the_primary_only(void**) {
    for (const unsigned primary : {0U, 1U}) {
        beside_drbd it(primary);
        it.tap.say(command::twopc_prepare,
                   beside_drbd::request(same.with(state::disk::negotiating)));
        assert_int_equal(it.has_voted(command::twopc_yes), primary == 0);
        assert_int_equal(it.has_connected_anew(), primary != 0);
    }
}

void a_disk_that_it_has_attached_is_offered_a_resync_in_the_same_connection(void**) {
    beside_drbd it(0);
    const auto before = it.tap.said<wire::sizes>(command::sizes).size();
    it.tap.rewrite = [](wiretap::packet& each) {
        if (each.head.code != command::ping && each.head.code != command::ping_ack) {
            each.bytes.clear();
        }
    };
    it.tell_state(same.with(state::disk::negotiating));
    assert_false(it.has_connected_anew());
    assert_int_equal(it.link(0, 2), connection::wf_bitmap_s);
    assert_int_equal(it.tap.said<wire::sizes>(command::sizes).size(), before + 1);
    const auto given_up = it.watch_log(0, "the peer does not begin the resync");
    it.run_for(replica::seconds(30));
    assert_int_equal(*given_up, 1);
}

void a_volume_that_it_removes_and_adds_is_compared_anew(void**) {
    beside_drbd it(1);
    assert_true(it.votes(command::twopc_yes, same.with(connection::wf_report_params)));
    assert_int_equal(it.link(0, 2), connection::wf_report_params);
    it.tell_state(same);
    assert_true(it.has_connected_anew());
    it.all_equal();
}

void a_change_that_it_never_commits_times_out(void**) {
    beside_drbd it(0);
    it.demote(0);
    it.calm_down();
    it.tap.say(command::twopc_prepare, beside_drbd::request(same), wire::whole_resource);
    assert_int_equal(it.promote(0).code, state::verdict::in_transient_state);
    assert_done(it.promote(0));
}

void what_it_does_by_itself_is_settled_by_a_new_connection(void**) {
    const auto after = [](const char* why, auto deed) {
        beside_drbd it(1);
        const auto told = it.watch_log(0, why);
        deed(it);
        assert_int_equal(*told, 1);
        assert_true(it.has_connected_anew());
        it.all_equal();
    };
    after("promoted without", [](auto& it) { it.tell_state(same.with(state::role::primary)); });
    after("pulled ahead", [](auto& it) { it.tell_state(same.with(connection::ahead)); });
    after("have to be compared",
          [](auto& it) { it.tell_state(same.with(state::disk::negotiating)); });
    after("does not exist", [](auto& it) { it.tap.say(command::state, wire::state_word{3}); });
    after("volume has changed", [](auto& it) {
        wire::sizes said;
        said.disk = said.current = 4096;
        it.tap.say(command::sizes, said);
    });
    after("asks for a resync", [](auto& it) {
        it.tap.say(command::uuids110,
                   wire::uuids110{.current = it.generation(2), .flags = wire::uuid_flag::resync});
    });
    after("can't read", [](auto& it) {
        it.tap.say(command::neg_dreply, wire::block_ack{0, 1, 4096}, 0, channel::meta);
    });
}

void a_disk_that_its_primary_leaves_out_is_outdated_at_once(void**) {
    for (const bool by_generation : {false, true}) {
        beside_drbd it(2);
        const auto before = it.received_kib(0);
        if (by_generation) {
            it.tap.say(command::current_uuid, wire::current_uuid{0x1234, wire::mask_of(0)});
        } else {
            it.tap.say(command::out_of_sync, wire::block_range{8, 4096});
        }
        assert_int_equal(it.disk_of(0), state::disk::outdated);
        assert_int_equal(it.link(0, 2), connection::wf_connection);
        it.all_equal();
        assert_int_equal(it.received_kib(0) - before, by_generation ? 0 : 4);
    }
}

void a_disk_with_data_does_not_skip_a_sync(void**) {
    beside_drbd it(1);
    const auto before = it.generation(0);
    it.tap.say(command::uuids110, wire::uuids110{.current = 0x1234,
                                                 .flags = wire::uuid_flag::skip_initial_sync,
                                                 .nodes = wire::mask_of(1)});
    it.calm_down();
    assert_int_equal(it.generation(0), before);
}

void it_is_told_the_size_of_the_data_and_our_history(void**) {
    beside_drbd it(0);
    const auto first = it.generation(0);
    it.kill(1);
    assert_true(it.write(0) == fate::done);
    const auto sizes = it.tap.said<wire::sizes>(command::sizes).back();
    assert_int_equal(sizes.disk, it.nodes[0]->device_size(0));
    assert_int_equal(sizes.current, sizes.disk);
    assert_int_equal(sizes.max_request_bytes, 1U << 20U);
    assert_int_equal(sizes.limits.physical_block, 4096);
    const auto uuids = it.tap.said<wire::uuids110>(command::uuids110).back();
    assert_int_equal(uuids.current, it.generation(0));
    assert_int_equal(uuids.history[0], first);
    assert_int_equal(uuids.records, 7);
    assert_int_equal(uuids.bitmaps[1], first);
    assert_int_equal(uuids.bitmaps[2], 0);
}

// It does not count the writes to a volume whose disk it has lost.
void it_hears_where_the_stream_stands_and_of_each_write_once(void**) {
    mesh_settings given = mixed();
    given.each.volumes = 2;
    beside_drbd it(0, given);
    assert_int_equal(it.tap.said<wire::dagtag>(command::dagtag).size(), 2);
    assert_true(it.write(0) == fate::done);
    it.submit(0, 1, mesh_world::operation::write, 0, 8, true);
    it.calm_down();
    assert_int_equal(it.tap.said<wire::dagtag>(command::dagtag).back().position, 8);
    assert_true(it.tap.said<wire::peer_ack>(command::peer_ack) ==
                (std::vector<wire::peer_ack>{{7, 8}, {7, 16}}));
}

void it_hears_which_blocks_a_third_node_has_got(void**) {
    beside_drbd it(0);
    it.kill(1);
    assert_true(it.write(0) == fate::done);
    assert_true(it.tap.said<wire::peers_in_sync>(command::peers_in_sync).empty());
    it.adjust(1);
    it.all_equal();
    const auto size = static_cast<std::uint32_t>(it.nodes[0]->device_size(0) * 512);
    assert_true(it.tap.said<wire::peers_in_sync>(command::peers_in_sync) ==
                (std::vector<wire::peers_in_sync>{{0, 7, size}}));
}

void a_commit_names_the_primary_and_all_that_can_be_reached(void**) {
    beside_drbd it(2);
    assert_done(it.disconnect(0, 1));
    const auto last = [&it] {
        return it.tap.said<wire::twopc_request>(command::twopc_commit).back();
    };
    assert_int_equal(last().first, wire::mask_of(2));
    assert_int_equal(last().second, 7);
}

void it_is_not_promoted_beside_a_primary(void**) {
    for (const unsigned primary : {0U, 1U}) {
        beside_drbd it(primary);
        auto asked = beside_drbd::request(same.with(state::role::primary));
        asked.target = ~0U;
        it.tap.say(command::twopc_prepare, asked, wire::whole_resource);
        it.run_for(replica::seconds(10));
        assert_true(it.has_voted(command::twopc_no));
    }
}

void it_is_not_promoted_on_older_data(void**) {
    beside_drbd it(0);
    const auto older = it.generation(0);
    it.kill(1);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.calm_down();
    it.tap.say(command::uuids110,
               wire::uuids110{.current = older, .flags = wire::uuid_flag::stable});
    auto asked = beside_drbd::request(same.with(state::role::primary));
    asked.target = ~0U;
    it.tap.say(command::twopc_prepare, asked, wire::whole_resource);
    assert_true(it.has_voted(command::twopc_retry));
}

void its_newer_generation_outdates_our_disk_at_once(void**) {
    beside_drbd it(0);
    it.demote(0);
    it.calm_down();
    wire::uuids110 said{.current = 0x1234, .flags = wire::uuid_flag::stable};
    said.history[0] = it.generation(0);
    said.history_count = 1;
    it.tap.say(command::uuids110, said);
    assert_int_equal(it.disk_of(0), state::disk::outdated);
}

void a_disconnect_that_it_aborts_leaves_the_connection(void**) {
    beside_drbd it(1);
    const auto asked = beside_drbd::request(same.with(connection::disconnecting));
    it.tap.say(command::twopc_prepare, asked, wire::whole_resource);
    assert_true(it.has_voted(command::twopc_yes));
    it.tap.say(command::twopc_abort, asked, wire::whole_resource);
    it.calm_down();
    assert_false(it.has_connected_anew());
}

void it_outdates_a_secondary_by_its_disconnect(void**) {
    beside_drbd it(0);
    it.demote(0);
    it.kill(1);
    assert_true(it.votes(command::twopc_yes,
                         same.with(connection::disconnecting).with_peer(state::disk::outdated)));
    assert_int_equal(it.disk_of(0), state::disk::outdated);
}

void it_is_outdated_by_the_disconnect_of_a_primary(void**) {
    beside_drbd it(0);
    assert_done(it.disconnect(0, 2));
    assert_int_equal(
        it.tap.said<wire::twopc_request>(command::twopc_prepare).back().second,
        beside_drbd::request(same.with(connection::disconnecting).with_peer(state::disk::outdated))
            .second);
}

void its_ranges_beyond_the_device_change_nothing(void**) {
    beside_drbd it(2);
    const auto end = it.nodes[0]->device_size(0);
    it.tap.say(command::peers_in_sync, wire::peers_in_sync{end + 8, 4, 4096}, 0, channel::meta);
    assert_false(it.has_connected_anew());
    assert_true(it.tap.said<wire::peers_in_sync>(command::peers_in_sync).empty());
    it.tap.say(command::out_of_sync, wire::block_range{end + 8, 4096});
    assert_true(it.has_connected_anew());
    it.all_equal();
}

void the_size_in_its_configuration_is_not_contradicted(void**) {
    beside_drbd it(0);
    const auto size = it.nodes[0]->device_size(0);
    it.tap.rewrite = [size](wiretap::packet& each) {
        if (each.from == 2 && each.head.code == command::sizes) {
            auto said = each.as<wire::sizes>();
            said.user = size;
            each.become(said);
        }
    };
    it.between(0, 2).break_connection();
    it.all_equal();
    assert_int_equal(it.tap.said<wire::sizes>(command::sizes).back().user, size);
}

void as_its_target_we_show_no_generation_and_no_state_that_it_lacks(void**) {
    beside_drbd it(2);
    it.demote(2);
    it.kill(1);
    assert_done(it.invalidate(0));
    it.all_equal();
    for (const auto& each : it.tap.said<wire::state_word>(command::state)) {
        assert_true(state::unpack_numbered(each.bits).connection != connection::wf_sync_uuid);
    }
    for (const auto& each : it.tap.said<wire::uuids110>(command::uuids110)) {
        assert_int_equal(each.flags & wire::uuid_flag::inconsistent, 0);
    }
}

void writes_that_have_other_holders_get_peer_acks_of_their_own(void**) {
    beside_drbd it(0);
    wiretap third(it, 0, 1);
    third.rewrite = [](wiretap::packet& each) {
        if (each.head.code == command::write_ack && each.as<wire::block_ack>().sector == 0) {
            const auto said = each.as<wire::block_ack>();
            each.head.code = command::neg_ack;
            each.become(said);
        }
    };
    it.nodes[2]->data_disk(0).faults.hung = true;
    it.submit(0, 0, mesh_world::operation::write, 0, 8);
    it.submit(0, 0, mesh_world::operation::write, 8, 8);
    it.submit(0, 0, mesh_world::operation::flush, 0, 0);
    it.run_for(milliseconds(100));
    it.nodes[2]->data_disk(0).faults.hung = false;
    it.nodes[2]->data_disk(0).unhang();
    it.all_equal();
    assert_true(it.tap.said<wire::peer_ack>(command::peer_ack).at(0) == (wire::peer_ack{5, 8}));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(its_invalidate_gets_it_everything),
        cmocka_unit_test(a_resize_an_invalidate_remote_and_that_of_a_primary_are_refused),
        cmocka_unit_test(its_attach_keeps_the_connection_to_the_primary_only),
        cmocka_unit_test(a_disk_that_it_has_attached_is_offered_a_resync_in_the_same_connection),
        cmocka_unit_test(a_volume_that_it_removes_and_adds_is_compared_anew),
        cmocka_unit_test(a_change_that_it_never_commits_times_out),
        cmocka_unit_test(what_it_does_by_itself_is_settled_by_a_new_connection),
        cmocka_unit_test(a_disk_that_its_primary_leaves_out_is_outdated_at_once),
        cmocka_unit_test(a_disk_with_data_does_not_skip_a_sync),
        cmocka_unit_test(it_is_told_the_size_of_the_data_and_our_history),
        cmocka_unit_test(it_hears_where_the_stream_stands_and_of_each_write_once),
        cmocka_unit_test(it_hears_which_blocks_a_third_node_has_got),
        cmocka_unit_test(a_commit_names_the_primary_and_all_that_can_be_reached),
        cmocka_unit_test(it_is_not_promoted_beside_a_primary),
        cmocka_unit_test(it_is_not_promoted_on_older_data),
        cmocka_unit_test(its_newer_generation_outdates_our_disk_at_once),
        cmocka_unit_test(a_disconnect_that_it_aborts_leaves_the_connection),
        cmocka_unit_test(it_outdates_a_secondary_by_its_disconnect),
        cmocka_unit_test(it_is_outdated_by_the_disconnect_of_a_primary),
        cmocka_unit_test(its_ranges_beyond_the_device_change_nothing),
        cmocka_unit_test(the_size_in_its_configuration_is_not_contradicted),
        cmocka_unit_test(as_its_target_we_show_no_generation_and_no_state_that_it_lacks),
        cmocka_unit_test(writes_that_have_other_holders_get_peer_acks_of_their_own),
    };
    return cmocka_run_group_tests_name("simulation_mixed_packets", tests, nullptr, nullptr);
}
