// Hosts and volumes come and go while the Primary writes, and a node dies in the middle of that.
#include <fmt/format.h>

#include "mesh_story.hpp"

using namespace lockstep;
using namespace lockstep::simulation;
using replica::milliseconds;
using replica::seconds;

namespace {

using options::node_count;

// They decide the order of events.
std::uint64_t first_seed = 1;
std::uint64_t seeds = 30;
std::uint64_t running_seed = 0;

template <class Story>
void with_each_seed(mesh_settings given, Story story) {

    given.each.resource.on_no_quorum = options::on_no_data::suspend_io;
    for (running_seed = first_seed; running_seed < first_seed + seeds; ++running_seed) {
        mesh_story it(given, {}, running_seed);
        story(it);
    }
}

// Some of the writes are still under way afterwards.
void write_a_little(mesh_story& it, unsigned id = 0, volume_number volume = 0) {
    for (auto left = it.random.between(1, 8); left > 0 && it.is_primary(id); --left) {
        it.submit(id, volume, mesh_world::operation::write, it.random.below(32) * 8, 8,
                  it.random.percent(50));
        it.run_for(it.random.below(milliseconds(1) << it.random.below(7)));
    }
}

void perhaps_lose_a_node(mesh_story& it) {
    const auto id = it.random.below(it.size() + 1);
    if (id < it.size() && it.nodes[id]->alive()) {
        it.say(fmt::format("node {} dies", id));
        it.nodes[id]->crash(true);
        it.note_lost_cache(static_cast<unsigned>(id));
    }
}

void all_return(mesh_story& it) {
    it.adjust_all();
    it.run_for(seconds(30));
    assert_done(it.promote(0));
    assert_true(it.write(0, 40) == fate::done);
    it.all_equal();
    assert_int_equal(it.errors, 0);
}

void a_pair_becomes_a_mesh(void**) {
    with_each_seed(hosts(3, 0, node_count::off), [](mesh_story& it) {
        it.adjust(0, 2);
        it.adjust(1, 2);
        it.calm_down();
        assert_done(it.promote(0, true));
        it.calm_down();
        const auto first = static_cast<unsigned>(it.random.below(3));
        for (unsigned turn = 0; turn <= it.random.below(3); ++turn) {
            write_a_little(it);
            it.adjust((first + turn) % 3);
        }
        write_a_little(it);
        perhaps_lose_a_node(it);
        write_a_little(it);
        all_return(it);
    });
}

void a_fourth_host_is_added(void**) {
    with_each_seed(hosts(4), [](mesh_story& it) {
        for (unsigned id = 0; id < 3; ++id) {
            it.adjust(id, 3);
        }
        it.calm_down();
        assert_done(it.promote(0, true));
        it.calm_down();
        const auto first = static_cast<unsigned>(it.random.below(4));
        for (unsigned turn = 0; turn <= it.random.below(8); ++turn) {
            write_a_little(it);
            it.adjust((first + turn) % 4);
        }
        write_a_little(it);
        perhaps_lose_a_node(it);
        write_a_little(it);
        all_return(it);
    });
}

void a_host_is_forgotten_by_some_and_added_again(void**) {
    with_each_seed(hosts(4), [](mesh_story& it) {
        it.adjust_all();
        assert_done(it.promote(0, true));
        it.calm_down();
        for (unsigned id = 0; id < 3; ++id) {
            write_a_little(it);
            if (it.random.percent(70)) {
                assert_done(it.disconnect(id, 3));
                it.peer(id, 3).remove();
                assert_done(
                    it.await([&](const auto& done) { it.engine(id).forget_peer(3, done); }));
            }
        }
        write_a_little(it);
        perhaps_lose_a_node(it);
        write_a_little(it);
        all_return(it);
    });
}

void a_volume_is_removed_from_a_host_and_added_again(void**) {
    mesh_settings given;
    given.each.volumes = 2;
    with_each_seed(given, [](mesh_story& it) {
        it.adjust_all();
        assert_done(it.promote(0, true));
        it.calm_down();
        write_a_little(it, 0, 1);
        assert_done(it.await([&](const auto& done) { it.engine(2).detach(1, false, done); }));
        write_a_little(it, 0, 1);
        assert_done(it.await([&](const auto& done) { it.engine(2).remove_volume(1, done); }));
        write_a_little(it);
        write_a_little(it, 0, 1);
        assert_true(it.nodes[2]->add_volume(1));
        write_a_little(it, 0, 1);
        it.adjust(2);
        write_a_little(it, 0, 1);
        perhaps_lose_a_node(it);
        write_a_little(it);
        all_return(it);
    });
}

void a_disk_is_replaced(void**) {
    with_each_seed(hosts(3), [](mesh_story& it) {
        it.adjust_all();
        assert_done(it.promote(0, true));
        it.calm_down();
        write_a_little(it);
        assert_done(it.detach(2));
        write_a_little(it);
        it.nodes[2]->data_disk(0).replace();
        create_metadata(it.nodes[2]->metadata_at(0));
        it.adjust(2);
        write_a_little(it);
        perhaps_lose_a_node(it);
        write_a_little(it);
        all_return(it);
    });
}

void the_first_sync_is_skipped_and_writes_follow_at_once(void**) {
    with_each_seed(hosts(3), [](mesh_story& it) {
        it.adjust_all();
        assert_done(it.skip_first_sync(static_cast<unsigned>(it.random.below(3))));
        assert_done(it.promote(0));
        write_a_little(it);
        perhaps_lose_a_node(it);
        write_a_little(it);
        all_return(it);
    });
}

void a_volume_is_added_below_the_primary(void**) {
    mesh_settings given;
    given.each.volumes = 2;
    given.each.volumes_later = 1;
    with_each_seed(given, [](mesh_story& it) {
        it.settings.each.volumes = 1;
        it.adjust_all();
        assert_done(it.promote(0, true));
        it.calm_down();
        it.settings.each.volumes = 2;
        const auto first = static_cast<unsigned>(it.random.below(3));
        for (unsigned turn = 0; turn < 3; ++turn) {
            const unsigned id = (first + turn) % 3;
            write_a_little(it);
            it.nodes[id]->settings().volumes_later = 0;
            assert_true(it.nodes[id]->add_volume(1));
            it.adjust(id);
        }
        assert_done(it.promote(0, true));
        write_a_little(it, 0, 1);
        perhaps_lose_a_node(it);
        write_a_little(it);
        all_return(it);
    });
}

} // namespace

// [STORY FIRST-SEED COUNT]
int main(int count, char** words) {
    if (count == 4) {
        cmocka_set_test_filter(words[1]);
        first_seed = std::stoull(words[2]);
        seeds = std::stoull(words[3]);
    }
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_pair_becomes_a_mesh),
        in_both_languages(a_fourth_host_is_added),
        in_both_languages(a_host_is_forgotten_by_some_and_added_again),
        in_both_languages(a_volume_is_removed_from_a_host_and_added_again),
        in_both_languages(a_disk_is_replaced),
        in_both_languages(the_first_sync_is_skipped_and_writes_follow_at_once),
        cmocka_unit_test(a_volume_is_added_below_the_primary),
    };
    const int failed =
        cmocka_run_group_tests_name("simulation_mesh_reconfiguration", tests, nullptr, nullptr);
    if (failed != 0 && count == 4) {
        fmt::print("# at seed {}\n", running_seed);
    }
    return failed;
}
