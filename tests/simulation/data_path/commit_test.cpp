// A write and its flush take one round trip, and are as durable as with two.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

const mesh_settings pair = hosts(2, 0, options::node_count::off);

struct database : mesh_story {
    using mesh_story::mesh_story;

    unsigned primary = 0;
    std::uint64_t next_block = 0;

    bool is_idle() const { return nodes[primary]->requests_open() == 0; }
    void wait() {
        assert_true(run_until([this] { return is_idle(); }, replica::seconds(30)));
    }
    void start_write() { submit(primary, 0, operation::write, next_block++ % 50 * 8, 8); }
    bool flush_is_immediate() {
        submit(primary, 0, operation::flush, 0, 0);
        const bool has_ended = is_idle();
        wait();
        return has_ended;
    }
    bool commit(unsigned writes = 1) {
        for (; writes > 0; --writes) {
            start_write();
            wait();
        }
        return flush_is_immediate();
    }
    void commit_often() {
        for (unsigned count = 0; count < 20; ++count) {
            commit();
        }
    }
    void lose_power_on_all_disks() {
        for (unsigned id = 0; id < settings.disks; ++id) {
            nodes[id]->crash(false);
            note_lost_cache(id);
        }
    }
};

void commits_with_an_immediate_flush_survive_a_power_loss(void**) {
    for (const mesh_settings& given : {pair, hosts(2, 1), hosts(3)}) {
        database it(given);
        it.commit_often();
        assert_true(it.commit());
        std::vector<std::byte> written(it.next_block * 4096);
        it.nodes[0]->data_disk(0).read_now(0, written);
        it.lose_power_on_all_disks();
        for (unsigned id = 0; id < given.disks; ++id) {
            std::vector<std::byte> found(written.size());
            it.nodes[id]->data_disk(0).read_now(0, found);
            assert_true(found == written);
        }
    }
}

void a_journal_gets_fua_only_for_its_commit_records(void**) {
    database it(pair);
    it.commit(3);
    const auto before = it.nodes[1]->data_disk(0).counters.fua_writes;
    for (unsigned count = 0; count < 24; ++count) {
        assert_int_equal(it.commit(1), count >= 4);
        assert_false(it.commit(3));
    }
    // A few more are metadata.
    assert_in_range(it.nodes[1]->data_disk(0).counters.fua_writes - before, 20, 25);
}

void a_flush_reaches_the_disks_after_anything_unexpected(void**) {
    database it(hosts(3));
    it.commit_often();
    assert_false(it.commit(2));

    it.commit_often();
    it.start_write();
    it.submit(0, 0, mesh_world::operation::flush, 0, 0);
    assert_int_equal(it.nodes[0]->requests_open(), 2);
    it.wait();
    assert_false(it.commit());

    it.commit_often();
    it.start_write();
    it.wait();
    it.kill(2);
    assert_false(it.flush_is_immediate());
}

void a_distant_peer_does_not_slow_commits(void**) {
    mesh_settings given = hosts(3);
    given.distant_protocol = options::protocol::a;
    database it(given);
    it.commit_often();
    assert_true(it.commit());
}

void a_diskless_primary_continues_after_all_disks_lost_power(void**) {
    database it(hosts(2, 1));
    it.demote(0);
    it.primary = 2;
    assert_done(it.promote(2));
    it.commit_often();
    assert_true(it.commit());
    it.lose_power_on_all_disks();
    it.adjust_all();
    assert_true(it.write(2) == fate::done);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(commits_with_an_immediate_flush_survive_a_power_loss),
        cmocka_unit_test(a_journal_gets_fua_only_for_its_commit_records),
        cmocka_unit_test(a_flush_reaches_the_disks_after_anything_unexpected),
        cmocka_unit_test(a_distant_peer_does_not_slow_commits),
        cmocka_unit_test(a_diskless_primary_continues_after_all_disks_lost_power),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
