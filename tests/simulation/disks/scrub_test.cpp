// Scrub finds and repairs silent corruption, and raises no false alarm under load.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

using replica::scrub::totals;

struct scrubbing : mesh_story {
    explicit scrubbing(mesh_settings given)
        : mesh_story((given.each.device_sectors = 4096, given)) {
        submit(0, 0, operation::write, 0, 1600, true);
        all_equal();
    }

    void corrupt(unsigned id, std::uint64_t block) {
        nodes[id]->data_disk(0).write_now(block * 4096 + 512,
                                          std::vector(512, static_cast<std::byte>(id + 1)));
    }

    replica::outcome scrub(unsigned id) {
        return await([&](const auto& done) {
            engine(id).scrub(0, 0, ~std::uint64_t{0},
                             [this, done](const auto& end, const totals& result) {
                                 found = result;
                                 done(end);
                             });
        });
    }

    totals found;
};

void the_majority_repairs_each_disk_also_the_primarys(void**) {
    for (const std::optional<unsigned> primary :
         {std::optional(0U), std::optional(3U), std::optional<unsigned>()}) {
        scrubbing it(hosts(3, 1));
        it.demote(0);
        assert_true(!primary || it.promote(*primary).ok);
        it.calm_down();
        for (const unsigned id : {0U, 1U, 2U}) {
            it.corrupt(id, id);
            it.corrupt(id, 127 + id);
        }
        assert_done(it.scrub(primary.value_or(1)));
        assert_int_equal(it.found.differing, 0);
        assert_true(it.found.repaired == (decltype(it.found.repaired){{0, 2}, {1, 2}, {2, 2}}));
        it.all_equal();
    }
}

void three_different_blocks_are_marked_until_they_are_equal(void**) {
    scrubbing it(hosts(3));
    it.corrupt(1, 70);
    it.corrupt(2, 70);
    assert_done(it.scrub(0));
    it.calm_down();
    assert_int_equal(it.found.differing, 1);
    assert_true(it.found.repaired.empty());
    assert_int_equal(it.called(0, "out-of-sync"), 1);
    assert_int_equal(it.marked_kib(0, 1) + it.marked_kib(1, 2) + it.marked_kib(2, 0), 12);
    assert_true(it.write(0, 70) == fate::done);
    assert_done(it.scrub(0));
    it.all_equal();
}

void of_two_disks_the_administrator_names_the_wrong_one(void**) {
    for (const mesh_settings& given : {hosts(2, 0, options::node_count::off), hosts(2, 1)}) {
        for (const unsigned wrong : {0U, 1U}) {
            scrubbing it(given);
            it.corrupt(wrong, 3);
            it.corrupt(wrong, 150);
            assert_done(it.scrub(0));
            it.calm_down();
            assert_int_equal(it.found.differing, 2);
            assert_int_equal(it.marked_kib(1, 0), 8);
            const std::uint64_t before = it.received_kib(wrong);
            assert_done(
                it.await([&](const auto& done) { it.engine(wrong).invalidate(0, done, false); }));
            it.all_equal();
            assert_int_equal(it.received_kib(wrong) - before, 8);
        }
    }
}

void writes_in_flight_are_no_difference(void**) {
    for (mesh_settings given : {hosts(2, 0, options::node_count::off), hosts(3)}) {
        for (const auto protocol : {options::protocol::a, options::protocol::c}) {
            given.distant_protocol = protocol;
            scrubbing it(given);
            it.on_acknowledged = [&it](unsigned, const client_request&) {
                it.events.after(1'000'000, [&it] {
                    it.submit(0, 0, mesh_world::operation::write, it.random.below(1500), 9);
                });
            };
            for (unsigned depth = 0; depth < 4; ++depth) {
                it.on_acknowledged(0, {});
            }
            for (unsigned turn = 0; turn < 20; ++turn) {
                assert_done(it.scrub(0));
                assert_int_equal(it.found.differing + it.found.repaired.size(), 0);
            }
            it.on_acknowledged = nullptr;
            it.all_equal();
            assert_true(it.completed() > 20);
        }
    }
}

void a_scrub_says_why_it_cannot_run_or_end(void**) {
    scrubbing it(hosts(3));
    assert_true(says(it.scrub(1), "another node is Primary"));
    it.nodes[2]->data_disk(0).faults.hung = true;
    assert_true(says(it.scrub(0), "did not answer"));
    it.kill(2);
    assert_done(it.scrub(0));
    assert_int_equal(it.found.disks, 2);
    assert_done(it.disconnect(1, 0));
    assert_true(says(it.scrub(0), "fewer than two disks"));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_majority_repairs_each_disk_also_the_primarys),
        cmocka_unit_test(three_different_blocks_are_marked_until_they_are_equal),
        cmocka_unit_test(of_two_disks_the_administrator_names_the_wrong_one),
        cmocka_unit_test(writes_in_flight_are_no_difference),
        cmocka_unit_test(a_scrub_says_why_it_cannot_run_or_end),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
