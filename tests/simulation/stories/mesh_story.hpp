// For stories of a mesh, whose course is known: each step has ended before the next one begins.
#pragma once

#include "kernel/replica/api/timers.hpp"
#include "simulation/world/checks.hpp"
#include "simulation/world/mesh_world.hpp"

// Last: it makes a macro of the name fail.
#include "unit/cmocka.hpp"

namespace lockstep::simulation {

enum class fate : std::uint8_t { done, failed, waits };

// A macro, so that a failure names the line of the story.
#define assert_done(command)                                                                       \
    do {                                                                                           \
        const replica::outcome ended = (command);                                                  \
        assert_string_equal(ended.ok ? "" : ended.text.c_str(), "");                               \
        assert_true(ended.ok);                                                                     \
    } while (false)

inline bool says(const replica::outcome& end, std::string_view words) {
    return !end.ok && end.text.find(words) != std::string::npos;
}

inline mesh_settings hosts(unsigned disks, unsigned clients = 0,
                           options::node_count quorum = options::node_count::majority) {
    mesh_settings made;
    made.disks = disks;
    made.clients = clients;
    made.each.resource.quorum = quorum;
    return made;
}

inline mesh_settings mixed(unsigned disks = 3, unsigned clients = 0) {
    mesh_settings made = hosts(disks, clients);
    made.is_mixed = true;
    return made;
}

inline bool every_mesh_is_mixed = false;

template <bool Mixed>
int choose_language(void**) {
    every_mesh_is_mixed = Mixed;
    return 0;
}

// In the place of cmocka_unit_test(): a story that holds in the language of DRBD 9, too.
#define in_both_languages(story)                                                                   \
    cmocka_unit_test(story), CMUnitTest {                                                          \
#story "_in_a_mixed_mesh", story, choose_language < true>, choose_language < false>,       \
            nullptr                                                                                \
    }

inline mesh_settings as_asked(mesh_settings given) {
    given.is_mixed |= every_mesh_is_mixed;
    given.verbose = std::getenv("SIMULATION_VERBOSE") != nullptr;
    return given;
}

// It begins with all in sync, and node 0 Primary.
struct mesh_story : mesh_world {
    explicit mesh_story(const mesh_settings& given = {}) : mesh_world(1, as_asked(given)) {
        adjust_all();
        assert_true(promote(0, true).ok);
        all_equal();
    }

    // Or with nothing: no node runs.
    struct unstarted {};
    mesh_story(const mesh_settings& given, unstarted, std::uint64_t seed = 1)
        : mesh_world(seed, as_asked(given)) {}

    void adjust_all() {
        for (unsigned id = 0; id < size(); ++id) {
            adjust(id);
        }
        calm_down();
    }
    // After a failure time stands still, and every request would seem to wait.
    void calm_down() {
        run_for(replica::seconds(5));
        assert_string_equal(failure().c_str(), "");
    }

    replica::outcome promote(unsigned id, bool force = false) {
        return await([&](const replica::on_outcome& done) { engine(id).primary(force, done); });
    }

    void demote(unsigned id) {
        assert_true(await([&](const replica::on_outcome& done) {
                        engine(id).secondary_with_errors(done);
                    }).ok);
    }

    replica::outcome detach(unsigned id) {
        return await([&](const auto& done) { engine(id).detach(0, false, done); });
    }
    replica::outcome outdate(unsigned id) {
        return await([&](const auto& done) { engine(id).outdate(0, done); });
    }
    replica::outcome invalidate(unsigned id) {
        return await([&](const auto& done) { engine(id).invalidate(0, done); });
    }
    replica::outcome disconnect(unsigned id, unsigned other) {
        return await([&](const auto& done) { peer(id, other).disconnect(false, done); });
    }
    replica::outcome skip_first_sync(unsigned id) {
        return await([&](const auto& done) { engine(id).new_current_uuid(0, true, done); });
    }
    void kill(unsigned id) {
        nodes[id]->crash(true);
        calm_down();
    }

    fate write(unsigned id, std::uint64_t block = 0) {
        const auto before = errors();
        submit(id, 0, operation::write, block * 8, 8, true);
        calm_down();
        if (nodes[id]->requests_open() != 0) {
            return fate::waits;
        }
        return errors() == before ? fate::done : fate::failed;
    }

    // Of node 2, behind its back; the Primary's verify has to find it.
    void spoil_block_and_verify() {
        assert_true(write(0) == fate::done);
        nodes[2]->data_disk(0).write_now(0, std::vector<std::byte>(4096));
        assert_done(await([&](const auto& done) { peer(0, 2).verify(0, 0, 256, done); }));
        calm_down();
    }

    state::disk disk_of(unsigned id) const { return nodes[id]->state().disk; }
    state::connection link(unsigned id, unsigned other) {
        return peer(id, other).state_of(0).connection;
    }
    replica::parting parted(unsigned id, unsigned other) {
        return nodes[id]->status().peers[*engine(id).find_peer(other)].parted;
    }
    std::uint64_t marked_kib(unsigned id, unsigned other) {
        return nodes[id]->status().volumes[0].at[*engine(id).find_peer(other)].out_of_sync_kib;
    }
    unsigned called(unsigned id, const std::string& handler) {
        return nodes[id]->helpers_called[handler];
    }
    std::uint64_t received_kib(unsigned id) {
        std::uint64_t sum = 0;
        const auto status = nodes[id]->status();
        for (const auto& each : status.volumes[0].at) {
            sum += each.received_kib;
        }
        return sum;
    }

    // Counts, from now on, the lines of its log that have these words.
    std::shared_ptr<const unsigned> watch_log(unsigned id, const std::string& words) {
        auto count = std::make_shared<unsigned>();
        nodes[id]->on_log = [count, words, next = nodes[id]->on_log](unsigned who,
                                                                     std::string_view line) {
            *count += line.find(words) != std::string_view::npos ? 1 : 0;
            if (next) {
                next(who, line);
            }
        };
        return count;
    }
    std::uint64_t generation(unsigned id) const {
        return nodes[id]->status().volumes[0].current_uuid;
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
