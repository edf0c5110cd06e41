// Hosts and volumes come and go while the Primary writes, and a node dies in the middle of that.
#include <fmt/format.h>

#include "simulation/stories/mesh_story.hpp"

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

void start(mesh_story& it, unsigned count) {
    for (unsigned id = 0; id < count; ++id) {
        it.adjust(id, count);
    }
    it.calm_down();
}

// Among the first `count` hosts. It may end in the middle of a resync.
void have_a_past(mesh_story& it, unsigned count) {
    const auto any = [&] { return static_cast<unsigned>(it.random.below(count)); };
    const unsigned primary = any();
    start(it, count);
    assert_done(it.promote(primary, true));
    it.calm_down();
    for (auto left = it.random.below(5); left > 0; --left) {
        write_a_little(it, primary);
        const unsigned id = any();
        if (it.random.percent(40)) {
            it.between(id, (id + 1) % count).break_connection();
        } else {
            it.say(fmt::format("node {} restarts", id));
            it.nodes[id]->crash(true);
            it.note_lost_cache(id);
            write_a_little(it, primary);
            it.adjust(id, count);
        }
        it.run_for(it.random.below(milliseconds(1500)));
    }
    write_a_little(it, primary);
}

void lose_power_one_by_one(mesh_story& it, unsigned count) {
    const auto first = static_cast<unsigned>(it.random.below(count));
    for (unsigned turn = 0; turn < count; ++turn) {
        const unsigned id = (first + turn) % count;
        it.say(fmt::format("node {} dies", id));
        it.nodes[id]->crash(true);
        it.note_lost_cache(id);
        for (unsigned writer = 0; writer < count && it.random.percent(70); ++writer) {
            write_a_little(it, writer);
        }
    }
}

void forget(mesh_story& it, unsigned id, unsigned other) {
    assert_done(it.disconnect(id, other));
    it.peer(id, other).remove();
    assert_done(it.await([&](const auto& done) { it.engine(id).forget_peer(other, done); }));
}

struct typed_commands {
    std::array<unsigned, 4> open{}; // by node
    bool gave_up_data = false;
};

// It is not waited for, and may be refused.
void type_any_command(mesh_story& it, typed_commands& typed) {
    const auto kind = it.random.below(12);
    // Two disks keep their data.
    const auto id =
        kind == 2 || kind == 3 || kind == 7 ? 2 : static_cast<unsigned>(it.random.below(it.size()));
    const auto other = static_cast<unsigned>((id + 1 + it.random.below(it.size() - 1)) % it.size());

    it.say(fmt::format("command {} at node {}, about node {}", kind, id, other));
    ++typed.open.at(id);
    const replica::on_outcome done = [&typed, id](const auto&) { --typed.open.at(id); };
    const auto giving_up = [&](auto command, auto... options) {
        const auto before = it.disk_of(id);
        (it.engine(id).*command)(0, done, options...);
        typed.gave_up_data |= it.disk_of(id) < before;
    };
    switch (kind) {
    case 0:
        return it.engine(id).primary(false, done);
    case 1:
        return it.engine(id).secondary_with_errors(done);
    case 2:
        return giving_up(&replica::resource::invalidate, true);
    case 3:
        return it.engine(id).detach(0, false, done);
    case 4:
        return it.peer(id, other).disconnect(false, done);
    case 5:
        return it.peer(id, other).verify(0, 0, 256, done);
    case 6:
        return giving_up(&replica::resource::outdate);
    case 7:
        return it.nodes[id]->attach(0, done);
    case 8:
        return done(it.connect(id, other));
    case 9:
        write_a_little(it, id);
        return done({});
    default:
        return it.engine(id).resize(0, it.nodes[id]->properties_now(0),
                                    {.size_sectors = 512 + 8 * it.random.below(100)}, done);
    }
}

void all_return(mesh_story& it, unsigned count = 0) {
    start(it, count != 0 ? count : it.size());
    it.run_for(seconds(30));
    assert_done(it.promote(0));
    assert_true(it.write(0, 40) == fate::done);
    it.all_equal();
    assert_int_equal(it.errors(), 0);
}

// Up to `turns` hosts are adjusted before a node may die.
void add_last_host(mesh_story& it, unsigned turns) {
    start(it, it.size() - 1);
    assert_done(it.promote(0, true));
    it.calm_down();
    const auto first = static_cast<unsigned>(it.random.below(it.size()));
    for (unsigned turn = 0; turn <= it.random.below(turns); ++turn) {
        write_a_little(it);
        it.adjust((first + turn) % it.size());
    }
    write_a_little(it);
    perhaps_lose_a_node(it);
    write_a_little(it);
    all_return(it);
}

void a_pair_becomes_a_mesh(void**) {
    with_each_seed(hosts(3, 0, node_count::off), [](mesh_story& it) { add_last_host(it, 3); });
}

void a_fourth_host_is_added(void**) {
    with_each_seed(hosts(4), [](mesh_story& it) { add_last_host(it, 8); });
}

void a_host_is_forgotten_by_some_and_added_again(void**) {
    with_each_seed(hosts(4), [](mesh_story& it) {
        it.adjust_all();
        assert_done(it.promote(0, true));
        it.calm_down();
        for (unsigned id = 0; id < 3; ++id) {
            write_a_little(it);
            if (it.random.percent(70)) {
                forget(it, id, 3);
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

void a_pair_with_a_past_becomes_a_mesh(void**) {
    with_each_seed(hosts(3, 0, node_count::off), [](mesh_story& it) {
        have_a_past(it, 2);
        if (it.random.percent(60)) {
            lose_power_one_by_one(it, 2);
        }
        it.adjust_all();
        it.calm_down();
        it.demote(1);
        all_return(it);
    });
}

void a_pair_with_a_past_becomes_a_mixed_mesh(void**) {
    with_each_seed(hosts(3, 0, node_count::off), [](mesh_story& it) {
        have_a_past(it, 2);
        lose_power_one_by_one(it, 2);
        it.settings.is_mixed = true;
        it.adjust(2);
        it.settings.is_mixed = false;
        all_return(it);
    });
}

void a_mesh_with_a_past_takes_up_the_language_of_drbd_9(void**) {
    with_each_seed(hosts(4), [](mesh_story& it) {
        have_a_past(it, 3);
        lose_power_one_by_one(it, 3);
        it.settings.is_mixed = true;
        it.adjust(3);
        it.settings.is_mixed = false;
        all_return(it);
    });
}

void a_mesh_with_a_past_comes_up_as_a_pair(void**) {
    with_each_seed(hosts(2), [](mesh_story& it) {
        have_a_past(it, 2);
        lose_power_one_by_one(it, 2);
        it.settings.is_mixed = false;
        for (auto& each : it.nodes) {
            each->settings().resource.quorum = node_count::off;
        }
        all_return(it);
        assert_false(it.nodes[0]->status().is_mesh);
    });
}

void the_survivors_of_a_primary_come_up_as_a_pair(void**) {
    with_each_seed(hosts(3), [](mesh_story& it) {
        start(it, 3);
        assert_done(it.promote(2, true));
        it.calm_down();
        write_a_little(it, 2);
        if (it.random.percent(70)) {
            it.cut_off(static_cast<unsigned>(it.random.below(2)), true);
        }
        write_a_little(it, 2);
        it.nodes[2]->crash(true);
        it.run_for(it.random.below(milliseconds(10) << it.random.below(10)));
        for (const unsigned id : {0U, 1U}) {
            forget(it, id, 2);
            assert_done(it.disconnect(id, 1 - id));
            assert_done(it.detach(id));
            it.nodes[id]->kill();
            it.nodes[id]->settings().resource.quorum = node_count::off;
        }
        it.between(0, 1).faults.cut = false;
        it.settings.is_mixed = false;
        all_return(it, 2);
    });
}

void a_secondary_is_synced_by_another_below_a_busy_primary_without_a_disk(void**) {
    mesh_settings given = hosts(3, 1);
    given.each.disk.resync_rate_kib = 1000;
    with_each_seed(given, [](mesh_story& it) {
        start(it, 4);
        assert_done(it.promote(0, true));
        it.calm_down();
        it.demote(0);
        assert_done(it.promote(3));
        it.calm_down();
        for (unsigned id = 0; id < 3; ++id) {
            it.between(id, 3).faults.delay_max = milliseconds(1) << it.random.below(6);
        }
        const unsigned before = it.called(2, "after-resync-target");
        assert_done(it.invalidate(2));
        for (unsigned turn = 0; turn < 500 && it.called(2, "after-resync-target") == before;
             ++turn) {
            write_a_little(it, 3);
        }
        assert_int_equal(it.disk_of(2), state::disk::up_to_date);
        it.all_equal();
    });
}

void commands_overlap(void**) {
    mesh_settings given = hosts(3, 1);
    given.each.net.verify_alg = "crc32c";
    with_each_seed(given, [](mesh_story& it) {
        start(it, 4);
        assert_done(it.promote(0, true));
        it.calm_down();
        it.demote(0);
        const auto primary = static_cast<unsigned>(it.random.below(4));
        if (it.random.percent(75)) {
            it.promote(primary);
        }
        it.calm_down();
        for (unsigned id = 0; id < 3; ++id) {
            it.nodes[id]->grow_device(0, 2048);
        }
        write_a_little(it, primary);
        typed_commands typed;
        const auto life = it.nodes[0]->incarnation();
        for (auto left = it.random.between(2, 20); left > 0; --left) {
            type_any_command(it, typed);
            it.run_for(it.random.below(instant{100'000} << it.random.below(10)));
        }
        perhaps_lose_a_node(it);
        it.calm_down();
        start(it, 4);
        it.run_for(seconds(40));
        for (unsigned id = 0; id < 4; ++id) {
            assert_true(typed.open.at(id) == 0 || it.nodes[id]->incarnation() != life);
            it.demote(id);
        }
        start(it, 4);
        it.run_for(seconds(20));
        if (typed.gave_up_data &&
            std::max({it.disk_of(0), it.disk_of(1), it.disk_of(2)}) < state::disk::consistent) {
            return; // they were the last good ones: primary --force has to choose
        }
        it.all_equal();
        for (const auto& each : it.nodes) {
            assert_int_equal(each->device_size(0), it.nodes[0]->device_size(0));
        }
    });
}

void slow_resyncs_between_secondaries_come_to_an_end(void**) {
    mesh_settings given = hosts(5);
    given.each.disk.resync_rate_kib = 250;
    with_each_seed(given, [](mesh_story& it) {
        start(it, 5);
        assert_done(it.skip_first_sync(0));
        it.calm_down();
        const auto primary = static_cast<unsigned>(it.random.below(5));
        assert_done(it.promote(primary));
        it.calm_down();
        write_a_little(it, primary);
        for (unsigned id = 0; id < 5; ++id) {
            it.nodes[id]->crash(true);
            it.note_lost_cache(id);
        }
        start(it, 5);
        it.run_for(seconds(40));
        assert_true(it.is_in_sync());
        assert_done(it.promote(0));
        it.all_equal();
        for (unsigned id = 0; id < 5; ++id) {
            assert_in_range(it.received_kib(id), 0, 8 * it.nodes[0]->device_size(0) / 2);
        }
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
        cmocka_unit_test(a_pair_with_a_past_becomes_a_mesh),
        cmocka_unit_test(a_pair_with_a_past_becomes_a_mixed_mesh),
        cmocka_unit_test(a_mesh_with_a_past_takes_up_the_language_of_drbd_9),
        in_both_languages(a_mesh_with_a_past_comes_up_as_a_pair),
        in_both_languages(the_survivors_of_a_primary_come_up_as_a_pair),
        cmocka_unit_test(a_secondary_is_synced_by_another_below_a_busy_primary_without_a_disk),
        in_both_languages(commands_overlap),
        in_both_languages(slow_resyncs_between_secondaries_come_to_an_end),
    };
    const int failed =
        cmocka_run_group_tests_name("simulation_mesh_reconfiguration", tests, nullptr, nullptr);
    if (failed != 0 && count == 4) {
        fmt::print("# at seed {}\n", running_seed);
    }
    if (failed == 0 && running_seed == 0) {
        fmt::print("# no story has that name\n");
        return 2;
    }
    return failed;
}
