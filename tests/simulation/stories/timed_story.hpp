// A story with fixed delays, in which the time of a request counts its waits.
#pragma once

#include "simulation/stories/mesh_story.hpp"

namespace lockstep::simulation {

inline mesh_settings timed_pair() {
    return hosts(2, 0, options::node_count::off);
}

inline mesh_settings without_caches(mesh_settings given) {
    given.each.without_cache = given.each.reporting_no_cache = ~0U;
    return given;
}

inline mesh_settings with_write_back(mesh_settings given) {
    given.each.net.write_back = true;
    return given;
}

struct timed_story : mesh_story {
    static constexpr instant long_wait = 4 * millisecond; // all others are 200 times shorter

    using mesh_story::mesh_story;

    void set_delays(instant round_trip, instant flush) {
        for (unsigned id = 0; id < size(); ++id) {
            nodes[id]->data_disk(0).faults = {.latency_max = 0, .flush_latency = flush};
            for (unsigned other = 0; other < id; ++other) {
                between(id, other).faults.delay_min = round_trip / 2;
                between(id, other).faults.delay_max = 0;
                between(id, other).faults.cuts_anywhere = false;
            }
        }
    }

    // How many long waits the request has had.
    unsigned waits_of(operation op, std::uint64_t sector, std::uint64_t sectors, bool fua = false) {
        const instant began = events.now();
        submit(0, 0, op, sector, sectors, fua);
        assert_true(run_until([this] { return quiet(); }, second));
        assert_int_equal(errors(), 0);
        return static_cast<unsigned>((events.now() - began + long_wait / 2) / long_wait);
    }

    // W is a write, F a flush, and U a write with FUA. Each waits for the one before.
    unsigned waits_of(std::string_view stream) {
        unsigned sum = 0;
        for (const char each : stream) {
            sum += each == 'F' ? waits_of(operation::flush, 0, 0)
                               : waits_of(operation::write, next_block++ % 100 * 8, 8, each == 'U');
        }
        return sum;
    }

    // All nodes lose their power. Each disk must then have what the Primary's had.
    void assert_all_disks_survive() {
        std::vector<std::byte> written(std::size_t{100} * 4096);
        nodes[0]->data_disk(0).read_now(0, written);
        for (unsigned id = 0; id < settings.disks; ++id) {
            std::vector<std::byte> found(written.size());
            nodes[id]->crash(false);
            nodes[id]->data_disk(0).read_now(0, found);
            assert_true(found == written);
        }
    }

    std::uint64_t next_block = 0;
};

} // namespace lockstep::simulation
