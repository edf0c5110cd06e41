// A resize of a mesh, wherever it is typed and whoever is Primary.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

constexpr unsigned client = 3;
constexpr unsigned nobody = 4;

mesh_settings with_client() {
    mesh_settings given;
    given.clients = 1;
    return given;
}

// The disks have grown: the smallest by 512 sectors.
struct grown : mesh_story {
    explicit grown(unsigned primary) : mesh_story(with_client()) {
        assert_true(write(0) == fate::done);
        demote(0);
        assert_true(primary == nobody || promote(primary).ok);
        all_equal();
        for (unsigned id = 0; id < client; ++id) {
            nodes[id]->grow_device(0, settings.each.device_sectors + 1024 - id * 256);
        }
    }

    void begin_resize(unsigned id, const replica::resize_arguments& how,
                      const replica::on_outcome& done) {
        engine(id).resize(0, nodes[id]->properties_now(0), how, done);
    }
    replica::outcome resize(unsigned id, const replica::resize_arguments& how = {}) {
        return await([&](const auto& done) { begin_resize(id, how, done); });
    }
    void disks_have(std::uint64_t sectors) {
        for (unsigned id = 0; id < client; ++id) {
            assert_int_equal(nodes[id]->device_size(0), sectors);
        }
    }

    const std::uint64_t before = nodes[0]->device_size(0);
};

void all_grow_to_what_the_smallest_disk_allows(void**) {
    for (const unsigned primary : {0U, 1U, client, nobody}) {
        grown it(primary);
        assert_string_equal(it.resize(0).text.c_str(), "");
        it.disks_have(it.before + 512);
        const unsigned writer = primary == nobody ? 2 : primary;
        assert_true(it.promote(writer).ok);
        assert_true(it.write(writer, it.before / 8) == fate::done);
        it.all_equal();
        assert_int_equal(it.nodes[client]->device_size(0), it.before + 512);
    }
}

void with_assume_clean_nothing_is_copied_and_they_shrink_again(void**) {
    for (const unsigned primary : {0U, 1U, client, nobody}) {
        grown it(primary);
        const auto received = it.received_kib(2);
        for (const std::uint64_t sectors : {it.before + 256, it.before}) {
            assert_true(it.resize(0, {.size_sectors = sectors, .assume_clean = true}).ok);
            it.disks_have(sectors);
            it.calm_down();
            assert_int_equal(it.nodes[client]->device_size(0), sectors);
        }
        assert_int_equal(it.received_kib(2), received);
        it.all_equal();
    }
}

void of_two_resizes_at_once_one_size_is_left(void**) {
    for (const unsigned primary : {0U, 2U, client, nobody}) {
        grown it(primary);
        it.begin_resize(1, {.size_sectors = it.before + 256}, [](const auto&) {});
        it.resize(0);
        it.all_equal();
        it.disks_have(it.nodes[client]->device_size(0));
    }
}

void whoever_dies_at_whichever_moment_all_end_with_one_size(void**) {
    for (const unsigned primary : {1U, client, nobody}) {
        for (const unsigned victim : {0U, 1U, client}) {
            for (unsigned moment = 1; moment < 100; moment += 1 + moment / 3) {
                grown it(primary);
                it.begin_resize(0, {}, [](const auto&) {});
                it.run_for(replica::milliseconds(moment));
                it.kill(victim);
                it.adjust(victim);
                it.calm_down();
                it.all_equal();
                it.disks_have(it.nodes[client]->device_size(0));
            }
        }
    }
}

void what_stands_against_it_is_named(void**) {
    grown it(1);
    assert_string_equal(it.resize(client).text.c_str(), "this node has no disk");
    assert_true(it.resize(0, {.size_sectors = it.before + 520})
                    .text.starts_with("the smallest disk has room for"));
    it.kill(2);
    assert_string_equal(it.resize(0).text.c_str(),
                        "a resize needs all disks connected and in sync");
    assert_int_equal(it.nodes[1]->device_size(0), it.before);
}

void a_resize_that_does_not_get_through_says_why(void**) {
    for (const bool is_lost : {false, true}) {
        grown it(nobody);
        it.nodes[2]->helper_answers["before-resync-target"].delay = replica::seconds(150);
        replica::outcome end;
        it.begin_resize(0, {}, [&end](replica::outcome how) { end = std::move(how); });
        assert_true(says(it.resize(0), "another resize is under way"));
        it.calm_down();
        if (is_lost) {
            it.kill(2);
        }
        it.run_for(replica::seconds(101));
        assert_true(says(end, is_lost ? "was lost" : "takes too long"));
    }
}

void a_resize_to_the_present_size_disturbs_no_disk(void**) {
    grown it(0);
    const unsigned resyncs = it.called(1, "before-resync-target");
    assert_done(it.resize(0, {.size_sectors = it.before}));
    it.all_equal();
    assert_int_equal(it.called(1, "before-resync-target"), resyncs);
    assert_int_equal(it.nodes[0]->status().volumes[0].disk_options.size_sectors, it.before);
}

void a_resize_on_a_dead_disk_changes_no_other(void**) {
    grown it(0);
    it.nodes[0]->data_disk(0).faults.dead = true;
    assert_false(it.resize(0).ok);
    it.calm_down();
    assert_int_equal(it.nodes[1]->device_size(0), it.before);
    assert_true(it.write(0) == fate::done);
}

void whatever_is_typed_at_whichever_moment_it_says_what_has_become_of_it(void**) {
    for (const unsigned primary : {1U, client}) {
        for (unsigned deed = 0; deed < 4; ++deed) {
            for (unsigned moment = 1; moment < 2000; moment *= 2) {
                grown it(primary);
                std::optional<bool> has_succeeded;
                it.begin_resize(0, {}, [&](const auto& end) { has_succeeded = end.ok; });
                it.run_for(instant{50'000} * moment);
                if (deed == 0) {
                    it.demote(primary);
                } else if (deed == 1) {
                    it.invalidate(2);
                } else if (deed == 2) {
                    it.invalidate(0);
                } else {
                    it.between(primary, 2).break_connection();
                }
                it.calm_down();
                it.all_equal();
                assert_true(has_succeeded.has_value());
                it.disks_have(has_succeeded.value_or(false) ? it.before + 512
                                                            : it.nodes[client]->device_size(0));
            }
        }
    }
}

void the_node_that_waits_for_it_is_a_source_meanwhile(void**) {
    grown it(1);
    it.nodes[2]->helper_answers["before-resync-target"].delay = replica::seconds(7);
    bool has_succeeded = false;
    it.begin_resize(0, {}, [&](const auto& end) { has_succeeded = end.ok; });
    it.calm_down();
    it.demote(1);
    it.between(2, client).faults.cut = true;
    assert_done(it.promote(client));
    it.calm_down();
    it.between(2, client).faults.cut = false;
    it.run_for(replica::seconds(20));
    assert_true(has_succeeded);
    it.all_equal();
}

void no_write_completes_while_a_disk_that_misses_it_is_up_to_date(void**) {
    mesh_story it(hosts(3, 0, options::node_count::off));
    const std::uint64_t before = it.nodes[0]->device_size(0);
    for (auto& each : it.nodes) {
        each->grow_device(0, it.settings.each.device_sectors + 512);
    }
    it.nodes[2]->data_disk(0).faults.flush_latency = replica::milliseconds(300);
    it.engine(0).resize(0, it.nodes[0]->properties_now(0), {}, [](const auto&) {});
    assert_true(
        it.run_until([&] { return it.nodes[0]->device_size(0) != before; }, replica::seconds(5)));
    std::optional<state::disk> shown;
    it.on_acknowledged = [&](unsigned, const client_request&) {
        shown = it.peer(0, 2).state_of(0).peer_disk;
    };
    assert_true(it.write(0) == fate::done);
    assert_true(shown && *shown <= state::disk::outdated);
    it.calm_down();
    it.all_equal();
}

void a_resize_does_not_hide_a_lost_cache_from_a_diskless_primary(void**) {
    mesh_story it(hosts(2, 1));
    it.demote(0);
    assert_done(it.promote(2));
    it.submit(2, 0, mesh_world::operation::write, 0, 8);
    it.calm_down();
    it.cut_off(2, true);
    it.nodes[0]->crash(true);
    it.kill(1);
    it.adjust_all();
    for (const unsigned id : {0U, 1U}) {
        it.nodes[id]->grow_device(0, 2048);
    }
    assert_done(it.await([&](const auto& done) {
        it.engine(0).resize(0, it.nodes[0]->properties_now(0), {}, done);
    }));
    it.cut_off(2, false);
    it.calm_down();
    assert_true(it.write(2) == fate::failed);
}

void only_a_primary_grows_without_an_absent_disk(void**) {
    grown it(0);
    it.cut_off(2, true);
    it.calm_down();
    replica::resize_arguments how;
    how.size_sectors = it.before + 256;
    assert_true(says(it.resize(0, how), "all disks"));
    how.assume_peer_has_space = true;
    assert_true(says(it.resize(1, how), "all disks"));
    assert_done(it.resize(0, how));
    assert_true(it.write(0, it.before / 8) == fate::done);
    how.size_sectors = it.before;
    assert_true(says(it.resize(0, how), "shrinks only"));
    it.cut_off(2, false);
    it.adjust_all();
    it.all_equal();
    it.disks_have(it.before + 256);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(only_a_primary_grows_without_an_absent_disk),
        cmocka_unit_test(all_grow_to_what_the_smallest_disk_allows),
        cmocka_unit_test(with_assume_clean_nothing_is_copied_and_they_shrink_again),
        cmocka_unit_test(of_two_resizes_at_once_one_size_is_left),
        cmocka_unit_test(whoever_dies_at_whichever_moment_all_end_with_one_size),
        cmocka_unit_test(what_stands_against_it_is_named),
        cmocka_unit_test(a_resize_that_does_not_get_through_says_why),
        cmocka_unit_test(a_resize_to_the_present_size_disturbs_no_disk),
        cmocka_unit_test(a_resize_on_a_dead_disk_changes_no_other),
        cmocka_unit_test(whatever_is_typed_at_whichever_moment_it_says_what_has_become_of_it),
        cmocka_unit_test(the_node_that_waits_for_it_is_a_source_meanwhile),
        cmocka_unit_test(no_write_completes_while_a_disk_that_misses_it_is_up_to_date),
        cmocka_unit_test(a_resize_does_not_hide_a_lost_cache_from_a_diskless_primary),
    };
    return cmocka_run_group_tests_name("simulation_mesh_resize", tests, nullptr, nullptr);
}
