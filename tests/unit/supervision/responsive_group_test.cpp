// Daemons in one ordered group, of which some hang.
#include "daemon/supervision/responsive_group.hpp"

#include <deque>
#include <random>

#include "daemon/arbiter/codec.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::supervision;

struct daemons {
    daemons() {
        for (const node_id id : all) {
            groups
                .try_emplace(id, id, 4 * second,
                             responsive_group::hooks{
                                 [this, id](const message& what) { order.emplace_back(id, what); },
                                 [this, id](const node_set& members) {
                                     views[id][delivered[id]] = members;
                                 }})
                .first->second.configured(all);
        }
    }

    void run(const node_set& awake, unsigned beats) {
        for (; beats > 0; --beats) {
            for (const node_id id : awake) {
                groups.at(id).beat();
            }
            for (const node_id id : awake) {
                while (delivered[id] < order.size()) {
                    const auto& [from, what] = order[delivered[id]++];
                    groups.at(id).heard(from);
                    groups.at(id).received(from, what);
                }
            }
        }
    }

    const node_set all = {1, 2, 3};
    std::deque<std::pair<node_id, message>> order;
    std::map<node_id, std::size_t> delivered;
    std::map<node_id, std::map<std::size_t, node_set>> views; // by position in the order
    std::map<node_id, responsive_group> groups;
};

void a_silent_daemon_is_excluded_until_it_speaks(void**) {
    daemons now;
    now.run({1, 2}, 9);
    assert_true(now.groups.at(1).members() == now.all);
    now.run({1, 2}, 3);
    assert_true(now.groups.at(1).members() == node_set({1, 2}));
    now.run(now.all, 2);
    assert_true(now.groups.at(1).members() == now.all);
    assert_int_equal(now.views[1].size(), 3); // the daemon that hung has blamed nobody
}

void nobody_is_excluded_beside_an_old_daemon(void**) {
    daemons now;
    now.groups.at(1).announced(2, arbiter::codec_format_of_supervision - 1);
    now.run({1}, 30);
    assert_true(now.order.empty());
}

void undelivered_heartbeats_blame_corosync(void**) {
    daemons now;
    for (int beat = 0; beat < 30; ++beat) {
        now.groups.at(1).beat();
    }
    assert_true(now.groups.at(1).corosync_is_stalled());
    assert_int_equal(now.order.size(), 1);
    assert_true(now.groups.at(1).members() == now.all);
}

void all_members_of_a_view_get_it_at_the_same_message(void**) {
    for (unsigned seed = 1; seed <= 200; ++seed) {
        std::mt19937 random(seed);
        daemons now;
        for (int round = 0; round < 10; ++round) {
            node_set awake = now.all;
            awake.erase_if([&](node_id) { return random() % 2 == 0; });
            now.run(awake, static_cast<unsigned>(random() % 15));
        }
        now.run(now.all, 3);
        assert_true(now.groups.at(1).members() == now.all);
        for (const auto& [position, members] : now.views[1]) {
            for (const node_id each : members) {
                assert_true(now.views[each][position] == members);
            }
        }
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_daemon_is_excluded_until_it_speaks),
        cmocka_unit_test(nobody_is_excluded_beside_an_old_daemon),
        cmocka_unit_test(undelivered_heartbeats_blame_corosync),
        cmocka_unit_test(all_members_of_a_view_get_it_at_the_same_message),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
