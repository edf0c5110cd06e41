// Under protocol A or B a failover may lose the last writes, but never one that a later write
// on the survivor depends on.
#include "simulation/stories/mesh_story.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

constexpr std::uint64_t blocks = 120;

// Writes each block once, in bursts. A burst starts when the one before it has completed.
std::vector<std::uint64_t> write_bursts(mesh_story& story) {
    std::vector<std::uint64_t> burst_of_block;
    for (std::uint64_t burst = 0, last = story.random.between(2, blocks / 4); burst < last;
         ++burst) {
        for (auto count = story.random.between(1, 4); count > 0; --count) {
            story.submit(0, 0, mesh_story::operation::write, burst_of_block.size() * 8, 8);
            burst_of_block.push_back(burst);
        }
        assert_true(story.run_until([&] { return story.nodes[0]->requests_open() == 0; },
                                    replica::seconds(5)));
    }
    return burst_of_block;
}

// Returns whether the survivor has lost some writes, but not all.
bool check_survivor(const mesh_settings& given, std::uint64_t seed) {
    mesh_story story(given, mesh_story::unstarted{}, seed);
    story.adjust_all();
    assert_done(story.promote(0, true));
    story.all_equal();
    node& survivor = *story.nodes.back();
    survivor.data_disk(0).faults.latency_max = replica::milliseconds(20);
    const auto burst_of_block = write_bursts(story);
    story.run_for(story.random.below(replica::milliseconds(60)));
    for (const auto& each : story.nodes) {
        if (each.get() != &survivor || story.random.percent(50)) {
            each->crash(true);
        }
    }
    story.calm_down();
    std::uint64_t first_incomplete = blocks;
    for (std::uint64_t at = 0; at < burst_of_block.size() * 8; ++at) {
        sector content;
        survivor.data_disk(0).read_now(at * sector_bytes, content);
        if (model::identify(at, content.data()).value_or(0) == 0) {
            first_incomplete = std::min(first_incomplete, burst_of_block[at / 8]);
        } else {
            assert_in_range(burst_of_block[at / 8], 0, first_incomplete);
        }
    }
    return first_incomplete > 0 && first_incomplete < blocks;
}

void check_failovers(mesh_settings given) {
    given.each.device_sectors = 2048;
    for (const auto protocol : {options::protocol::a, options::protocol::b}) {
        given.distant_protocol = protocol;
        unsigned partial = 0;
        for (std::uint64_t seed = 1; seed <= 100; ++seed) {
            partial += check_survivor(given, seed) ? 1 : 0;
        }
        assert_true(partial > 10);
    }
}

void the_survivor_of_a_pair_has_a_prefix_of_the_writes(void**) {
    check_failovers(hosts(2, 0, options::node_count::off));
}

void the_distant_replica_of_a_mesh_has_a_prefix_of_the_writes(void**) {
    check_failovers(hosts(3));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_survivor_of_a_pair_has_a_prefix_of_the_writes),
        cmocka_unit_test(the_distant_replica_of_a_mesh_has_a_prefix_of_the_writes),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
