// auto-promote, with node::device_in_use as the kernel's open count.
#include "simulation/stories/mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;

namespace {

struct use_story : mesh_story {
    explicit use_story(mesh_settings given = {}) : mesh_story(enabled(std::move(given))) {
        demote(0);
        calm_down();
    }

    static mesh_settings enabled(mesh_settings given) {
        given.each.resource.auto_promote = true;
        return given;
    }

    fate use(unsigned id, operation op) {
        const auto before = errors();
        nodes[id]->device_in_use = true;
        submit(id, 0, op, 0, 8, true);
        const bool has_ended =
            run_until([&] { return nodes[id]->requests_open() == 0; }, replica::seconds(20));
        assert_string_equal(failure().c_str(), "");
        return !has_ended ? fate::waits : errors() == before ? fate::done : fate::failed;
    }
    bool reads(unsigned id) { return use(id, operation::read) == fate::done; }
    bool writes(unsigned id) { return use(id, operation::write) == fate::done; }
    void close(unsigned id) { nodes[id]->device_in_use = false; }

    void grow_on(unsigned id) {
        const std::uint64_t before = nodes[id]->device_size(0);
        for (unsigned each = 0; each < settings.disks; ++each) {
            nodes[each]->grow_device(0, nodes[each]->data_disk(0).sectors() + 512);
        }
        assert_done(await([&](const auto& done) {
            engine(id).resize(0, nodes[id]->properties_now(0), {}, done);
        }));
        all_equal();
        assert_true(nodes[id]->device_size(0) > before);
    }
};

const std::array topologies{hosts(2, 0, options::node_count::off), hosts(2, 1), hosts(3)};

void the_role_follows_the_writer_without_a_pause(void**) {
    for (const mesh_settings& given : topologies) {
        use_story it(given);
        for (unsigned turn = 0; turn < 6; ++turn) {
            const unsigned id = turn % it.size();
            const instant start = it.events.now();
            assert_true(it.reads(id) && !it.is_primary(id));
            assert_true(it.writes(id));
            assert_in_range(it.events.now() - start, 0, replica::milliseconds(200));
            it.calm_down();
            assert_true(it.is_primary(id));
            assert_false(it.reads((id + 1) % it.size()));
            it.close(id);
        }
        it.all_equal();
        assert_false(it.is_primary(it.size() - 1));
    }
}

void a_promotion_by_command_outlasts_the_close(void**) {
    use_story it;
    assert_true(it.writes(1));
    assert_done(it.promote(1));
    it.close(1);
    assert_false(it.writes(0));
    assert_true(it.is_primary(1));
}

void a_reader_refuses_a_promotion_unless_it_is_forced(void**) {
    for (const mesh_settings& given : topologies) {
        use_story it(given);
        assert_true(it.reads(1));
        assert_true(says(it.promote(0), "refused by peer"));
        assert_true(it.reads(1));
        assert_done(it.promote(0, true));
        it.demote(0);
        it.calm_down();
        assert_int_equal(it.nodes[1]->caches_dropped, 1);
        assert_false(it.reads(1) || it.writes(1));
        it.close(1);
        it.calm_down();
        assert_true(it.writes(1));
    }
}

void an_isolated_reader_drops_its_cache_before_another_node_writes(void**) {
    mesh_settings given;
    given.each.net.ping_int_s = 10;
    use_story it(given);
    assert_true(it.reads(1));
    it.run_for(replica::milliseconds(10));
    it.cut_off(1, true);
    assert_done(it.await([&](const auto& done) { it.peer(0, 1).disconnect(true, done); }));
    assert_true(it.writes(0));
    assert_int_equal(it.nodes[1]->caches_dropped, 1);
}

void a_cache_from_before_a_partition_is_not_written_back(void**) {
    for (const unsigned reader : {1U, 2U}) {
        use_story it(hosts(2, 1, options::node_count::off));
        assert_true(it.reads(reader));
        it.cut_off(0, true);
        assert_true(it.writes(0));
        it.close(0);
        it.calm_down();
        it.between(0, reader).faults.cut = false;
        it.calm_down();
        assert_false(it.writes(reader));
    }
}

void a_reader_outlasts_a_resize(void**) {
    for (const mesh_settings& given : {hosts(2), hosts(2, 1), hosts(3)}) {
        for (unsigned reader = 0; reader < given.disks + given.clients; ++reader) {
            use_story it(given);
            assert_true(it.reads(reader));
            for (const unsigned id : {0U, 1U}) {
                it.grow_on(id);
                assert_true(it.reads(reader));
            }
            assert_true(it.writes(reader));
        }
    }
}

void a_reader_outlasts_the_loss_and_the_return_of_its_disk(void**) {
    for (const mesh_settings& given : topologies) {
        for (const bool by_error : {false, true}) {
            use_story it(given);
            assert_true(it.reads(1));
            if (by_error) {
                it.nodes[1]->data_disk(0).faults.read_error_permille = 1000;
            } else {
                assert_done(it.detach(1));
            }
            assert_true(it.reads(1));
            it.calm_down();
            assert_true(it.disk_of(1) == state::disk::diskless && it.reads(1));
            it.nodes[1]->data_disk(0).faults = {};
            it.adjust(1);
            it.calm_down();
            assert_done(it.invalidate(1));
            assert_true(it.reads(1));
            it.all_equal();
            assert_true(it.writes(1));
        }
    }
}

void a_diskless_reader_outlasts_the_read_error_of_a_peer(void**) {
    use_story it(hosts(3, 1));
    assert_true(it.reads(3));
    it.nodes[0]->data_disk(0).faults.read_error_permille = 1000;
    assert_true(it.reads(3));
    it.calm_down();
    assert_true(it.disk_of(0) == state::disk::diskless && it.reads(3));
}

void a_pair_reader_is_stale_after_a_peer_has_written_alone(void**) {
    use_story it(topologies[0]);
    assert_true(it.reads(1));
    it.cut_off(0, true);
    assert_true(it.writes(0));
    it.close(0);
    it.calm_down();
    it.between(0, 1).faults.cut = false;
    it.all_equal();
    assert_false(it.reads(1));
}

void of_two_nodes_that_mount_at_once_one_succeeds(void**) {
    for (const mesh_settings& given : topologies) {
        for (instant delay = 0; delay < replica::milliseconds(8); delay += 200'000) {
            use_story it(given);
            assert_true(it.reads(0) && it.reads(1));
            it.submit(1, 0, mesh_world::operation::write, 0, 8);
            it.run_for(delay);
            it.writes(0);
            it.calm_down();
            assert_int_equal(it.errors(), 1);
            assert_int_equal(it.completed(), 3);
        }
    }
}

// Node 1 waits for an answer of node 2, and loses to node 0 meanwhile.
void a_write_that_has_failed_promotes_nobody(void**) {
    use_story it;
    assert_true(it.reads(1));
    it.between(1, 2).faults.cut = true;
    it.submit(1, 0, mesh_world::operation::write, 0, 8);
    assert_done(it.promote(0));
    it.run_for(replica::milliseconds(50));
    assert_int_equal(it.errors(), 1);
    it.demote(0);
    assert_false(it.run_until([&it] { return it.is_primary(1); }, replica::seconds(20)));
}

void the_log_names_the_cause_of_failed_reads_once(void**) {
    use_story it;
    unsigned lines = 0;
    it.nodes[1]->on_log = [&lines](unsigned, std::string_view text) {
        lines += text.ends_with("A read on this Secondary failed: another node is Primary") ? 1 : 0;
    };
    assert_true(it.writes(0));
    assert_false(it.reads(1) || it.reads(1));
    assert_int_equal(lines, 1);
    it.nodes[1]->on_log = nullptr;
}

void a_write_waits_for_the_other_primary_until_the_timeout(void**) {
    for (const unsigned timeout_ds : {20U, 100U}) {
        mesh_settings given;
        given.each.resource.auto_promote_timeout_ds = timeout_ds;
        use_story it(given);
        assert_true(it.writes(0));
        it.events.after(replica::seconds(6), [&it] { it.close(0); });
        assert_int_equal(it.writes(1), timeout_ds == 100);
    }
}

void a_first_read_waits_for_a_primary_that_has_only_readers(void**) {
    for (mesh_settings given : topologies) {
        for (const unsigned timeout_ds : {20U, 100U}) {
            given.each.resource.auto_promote_timeout_ds = timeout_ds;
            use_story it(given);
            assert_true(it.writes(0));
            it.nodes[0]->has_only_readers = true;
            it.events.after(replica::seconds(8), [&it] { it.close(0); });
            const instant start = it.events.now();
            assert_int_equal(it.reads(it.size() - 1), timeout_ds == 100);
            assert_in_range(it.events.now() - start, replica::seconds(2),
                            replica::deciseconds(timeout_ds + 1));
        }
    }
}

void a_first_read_fails_at_once_beside_a_primary_that_stays(void**) {
    for (const mesh_settings& given : topologies) {
        for (const bool by_command : {false, true}) {
            use_story it(given);
            assert_true(it.writes(0) && (!by_command || it.promote(0).ok));
            it.nodes[0]->has_only_readers = by_command;
            const instant start = it.events.now();
            assert_false(it.reads(1));
            assert_in_range(it.events.now() - start, 0, replica::milliseconds(50));
        }
    }
}

void a_mount_does_not_share_the_answer_to_an_earlier_scanner(void**) {
    for (instant delay = 0; delay < replica::milliseconds(8); delay += 200'000) {
        use_story it;
        assert_true(it.writes(0));
        it.submit(1, 0, mesh_world::operation::read, 0, 8);
        it.run_for(delay);
        it.nodes[0]->has_only_readers = true;
        it.events.after(replica::milliseconds(500), [&it] { it.close(0); });
        assert_true(it.reads(1));
    }
}

void no_write_passes_without_quorum(void**) {
    use_story it;
    it.cut_off(1, true);
    assert_true(it.use(1, mesh_world::operation::read) == fate::failed);
    assert_true(it.use(1, mesh_world::operation::write) == fate::failed);
    assert_false(it.is_primary(1));
}

void a_hung_probe_counts_as_an_opener_and_blocks_no_command(void**) {
    use_story it;
    it.nodes[1]->probes_hang = true;
    assert_true(it.writes(1));
    it.close(1);
    assert_true(says(it.promote(0), "Multiple primaries"));
    it.demote(1);
    assert_true(it.writes(0));
}

void the_target_of_a_migration_reads_beside_the_source(void**) {
    mesh_settings given = hosts(2, 1);
    given.each.net.allow_two_primaries = true;
    use_story it(given);
    assert_true(it.writes(0) && it.reads(2) && it.writes(0) && it.reads(2));
    it.close(0);
    for (const unsigned other : {0U, 1U}) {
        assert_done(it.peer(2, other).change_net_options(mesh_settings().each.net));
    }
    assert_true(it.reads(2) && it.writes(2));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_role_follows_the_writer_without_a_pause),
        cmocka_unit_test(a_promotion_by_command_outlasts_the_close),
        cmocka_unit_test(a_reader_refuses_a_promotion_unless_it_is_forced),
        cmocka_unit_test(an_isolated_reader_drops_its_cache_before_another_node_writes),
        cmocka_unit_test(a_cache_from_before_a_partition_is_not_written_back),
        cmocka_unit_test(a_reader_outlasts_a_resize),
        cmocka_unit_test(a_reader_outlasts_the_loss_and_the_return_of_its_disk),
        cmocka_unit_test(a_diskless_reader_outlasts_the_read_error_of_a_peer),
        cmocka_unit_test(a_pair_reader_is_stale_after_a_peer_has_written_alone),
        cmocka_unit_test(of_two_nodes_that_mount_at_once_one_succeeds),
        cmocka_unit_test(a_write_that_has_failed_promotes_nobody),
        cmocka_unit_test(the_log_names_the_cause_of_failed_reads_once),
        cmocka_unit_test(a_write_waits_for_the_other_primary_until_the_timeout),
        cmocka_unit_test(a_first_read_waits_for_a_primary_that_has_only_readers),
        cmocka_unit_test(a_first_read_fails_at_once_beside_a_primary_that_stays),
        cmocka_unit_test(a_mount_does_not_share_the_answer_to_an_earlier_scanner),
        cmocka_unit_test(no_write_passes_without_quorum),
        cmocka_unit_test(a_hung_probe_counts_as_an_opener_and_blocks_no_command),
        cmocka_unit_test(the_target_of_a_migration_reads_beside_the_source),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
