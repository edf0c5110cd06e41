// Two nodes connect in the language of DRBD 9, or say why they do not.
#include "kernel/format/superblock_v09.hpp"
#include "simulation/world/wiretap.hpp"

#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using replica::milliseconds;
using state::connection;
using wire::command;

namespace {
void a_node_that_has_to_wait_says_why_once_and_asks_less_and_less_often(void**) {
    mesh_story it(mixed());
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    wiretap tap(it, 1, 2);
    const auto told =
        it.watch_log(1, "not connecting yet: the Primary has to sync one of them first");
    it.between(0, 2).faults.cut = true;
    it.adjust(2);
    it.run_for(replica::seconds(100));
    assert_int_equal(*told, 1);
    assert_in_range(tap.new_connections(), 10, 25);
    assert_int_equal(it.disk_of(2), state::disk::outdated);
    it.demote(0);
    it.kill(0);
    it.calm_down();
    it.all_equal();
}

// It would change its bitmap by that.
void drbd_9_is_shown_nothing_while_it_has_to_wait(void**) {
    mesh_story it(mixed());
    it.kill(2);
    assert_true(it.write(0) == fate::done);
    wiretap tap(it, 1, 2);
    tap.pass_for_drbd();
    it.between(0, 2).faults.cut = true;
    it.adjust(2);
    it.calm_down();
    assert_true(tap.said<wire::twopc_request>(command::twopc_abort).size() > 1);
    assert_true(tap.said<wire::uuids110>(command::uuids110).empty());
}

void drbd_9_with_the_newer_data_is_not_let_to_discard_them(void**) {
    mesh_story it(mixed());
    it.kill(1);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.kill(0);
    wiretap tap(it, 1, 2);
    tap.pass_for_drbd();
    assert_done(it.disconnect(2, 1));
    assert_done(it.connect(2, 1, true));
    const auto told = it.watch_log(1, "has --discard-my-data, but holds the current data");
    it.adjust(1);
    it.calm_down();
    assert_int_equal(*told, 1);
    assert_int_equal(it.link(1, 2), connection::wf_connection);
}

void a_peer_that_lacks_a_volume_is_named(void**) {
    mesh_settings given = mixed();
    given.each.volumes = 2;
    mesh_story it(given);
    const auto told = it.watch_log(0, "did not report all volumes");
    assert_done(it.await([&](const auto& done) { it.engine(2).detach(1, false, done); }));
    assert_done(it.await([&](const auto& done) { it.engine(2).remove_volume(1, done); }));
    it.run_for(replica::seconds(30));
    assert_int_equal(*told, 1);
    assert_true(it.write(0) == fate::done);
}

void of_data_that_have_diverged_those_with_a_quorum_count(void**) {
    for (const unsigned alone : {0U, 2U}) {
        mesh_story it(mixed());
        it.demote(0);
        it.calm_down();
        it.cut_off(alone, true);
        it.calm_down();
        assert_done(it.engine(alone).change_resource_options({}));
        assert_done(it.promote(alone));
        it.settings.each.resource.quorum =
            options::node_count::off; // the checker allows that write
        assert_true(it.write(alone) == fate::done);
        it.demote(alone);
        assert_done(it.engine(alone).change_resource_options(mixed().each.resource));
        assert_done(it.promote(1));
        assert_true(it.write(1) == fate::done);
        it.demote(1);
        it.cut_off(alone, false);
        it.all_equal();
    }
}

void a_primary_with_older_data_is_told_so_at_either_end(void**) {
    for (const unsigned old : {0U, 2U}) {
        mesh_story it(mixed());
        it.demote(0);
        assert_done(it.promote(old));
        it.cut_off(old, true);
        it.calm_down();
        assert_done(it.promote(1));
        assert_true(it.write(1) == fate::done);
        it.demote(1);
        it.cut_off(old, false);
        it.calm_down();
        assert_int_equal(it.parted(old, 1), replica::parting::superseded);
        assert_int_equal(it.link(1, old), connection::wf_connection);
        assert_int_equal(it.disk_of(old), state::disk::up_to_date);
    }
}

void a_primary_takes_no_disk_and_says_when_it_has_no_data(void**) {
    mesh_story it(mixed());
    assert_done(it.detach(0));
    it.calm_down();
    assert_true(says(it.await([&](const auto& done) { it.nodes[0]->attach(0, done); }),
                     "an attach at the Primary"));
    it.cut_off(0, true);
    it.calm_down();
    assert_int_equal(it.called(0, "pri-on-incon-degr"), 1);
}

void after_an_even_split_the_side_without_changes_yields(void**) {
    mesh_story it(mixed(4, 1));
    const auto cut = [&it](bool is_cut) {
        for (const unsigned one : {0U, 1U, 4U}) {
            it.between(one, 2).faults.cut = it.between(one, 3).faults.cut = is_cut;
        }
        it.calm_down();
    };
    cut(true);
    assert_true(it.write(0) == fate::done);
    it.demote(0);
    it.kill(4);
    assert_done(it.await([&](const auto& done) { it.engine(2).detach(0, false, done); }));
    // The generation of a Primary that lost quorum before it wrote.
    it.nodes[2]->kill();
    it.kill(3);
    std::array<std::byte, format::block_bytes> block{};
    const auto offset = layout_of(it.nodes[2]->metadata_at(0)).superblock_offset;
    it.nodes[2]->data_disk(0).read_now(offset, block);
    auto stored = format::decode_superblock_v09(block);
    stored.past[0] = std::exchange(stored.uuids.current, 0x1234'5678'9abc'def0);
    for (const unsigned id : {0U, 1U, 3U}) {
        stored.peers.at(id).bitmap_uuid = stored.past[0];
    }
    format::encode(stored, block);
    it.nodes[2]->data_disk(0).write_now(offset, block);
    it.adjust(2);
    cut(false);
    it.run_for(replica::seconds(30));
    it.all_equal();
}

void two_sync_targets_that_reconnect_at_once_cause_no_error(void**) {
    mesh_settings given = mixed();
    given.each.resource.on_no_quorum = options::on_no_data::io_error;
    given.each.disk.resync_rate_kib = 250;
    mesh_story it(given);
    assert_done(it.invalidate(1));
    assert_done(it.invalidate(2));
    assert_true(it.run_until(
        [&it] {
            return it.link(0, 1) == connection::sync_source &&
                   it.link(0, 2) == connection::sync_source;
        },
        replica::seconds(5)));
    for (const unsigned id : {1U, 2U}) {
        assert_done(it.await([&](const auto& done) { it.peer(id, 0).disconnect(true, done); }));
        assert_done(it.connect(id, 0));
    }
    for (unsigned turn = 0; turn < 20; ++turn) {
        it.submit(0, 0, mesh_world::operation::write, 0, 8);
        it.run_for(milliseconds(10));
    }
    it.calm_down();
    it.all_equal();
    assert_int_equal(it.errors(), 0);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_has_to_wait_says_why_once_and_asks_less_and_less_often),
        cmocka_unit_test(drbd_9_is_shown_nothing_while_it_has_to_wait),
        cmocka_unit_test(drbd_9_with_the_newer_data_is_not_let_to_discard_them),
        cmocka_unit_test(a_peer_that_lacks_a_volume_is_named),
        cmocka_unit_test(of_data_that_have_diverged_those_with_a_quorum_count),
        cmocka_unit_test(a_primary_with_older_data_is_told_so_at_either_end),
        cmocka_unit_test(a_primary_takes_no_disk_and_says_when_it_has_no_data),
        cmocka_unit_test(after_an_even_split_the_side_without_changes_yields),
        cmocka_unit_test(two_sync_targets_that_reconnect_at_once_cause_no_error),
    };
    return cmocka_run_group_tests_name("simulation_mixed_meeting", tests, nullptr, nullptr);
}
