// For stories of a mesh, whose course is known: each step has ended before the next one begins.
#pragma once

#include "kernel/replica/timers.hpp"
#include "mesh_world.hpp"

// Last: it makes a macro of the name fail.
#include "unit/cmocka.hpp"

namespace lockstep::simulation {

enum class fate : std::uint8_t { done, failed, waits };

// It begins with all in sync, and node 0 Primary.
struct mesh_story : mesh_world {
    explicit mesh_story(const mesh_settings& given = {}) : mesh_world(1, given) {
        for (unsigned id = 0; id < size(); ++id) {
            adjust(id);
        }
        calm_down();
        assert_true(promote(0, true).ok);
        all_equal();
    }

    void calm_down() { run_for(replica::seconds(5)); }

    replica::outcome promote(unsigned id, bool force = false) {
        return await([&](const replica::on_outcome& done) { engine(id).primary(force, done); });
    }

    void demote(unsigned id) {
        assert_true(await([&](const replica::on_outcome& done) {
                        engine(id).secondary_with_errors(done);
                    }).ok);
    }

    void kill(unsigned id) {
        nodes[id]->crash(true);
        calm_down();
    }

    fate write(unsigned id, std::uint64_t block = 0) {
        const auto before = errors;
        submit(id, 0, operation::write, block * 8, 8, true);
        calm_down();
        if (nodes[id]->requests_open() != 0) {
            return fate::waits;
        }
        return errors == before ? fate::done : fate::failed;
    }

    std::uint64_t received_kib(unsigned id) {
        std::uint64_t sum = 0;
        const auto status = nodes[id]->status();
        for (const auto& each : status.volumes[0].at) {
            sum += each.received_kib;
        }
        return sum;
    }

    // Those that run, and with all that was acknowledged.
    void all_equal() {
        calm_down();
        assert_string_equal(is_in_sync() ? "" : describe().c_str(), "");
        settle();
        assert_string_equal(failure().c_str(), "");
    }
};

} // namespace lockstep::simulation
