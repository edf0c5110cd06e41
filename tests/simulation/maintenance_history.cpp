// Random maintenance of a pair or a mesh under load, one node at a time. No step justifies an I/O
// error, a lost write, a split brain or a forced promotion, so the checks have no exemption.
#include <fmt/format.h>

#include "kernel/replica/timers.hpp"
#include "mesh_world.hpp"
#include "random_run.hpp"

namespace lockstep::simulation {

namespace {

using replica::milliseconds;
using replica::on_outcome;
using replica::outcome;
using replica::seconds;

constexpr std::uint64_t extents = 5;
constexpr std::uint64_t used_blocks = 64; // at the start of each extent

mesh_settings maintenance_settings(const run_options& options) {
    constexpr std::array<std::pair<unsigned, unsigned>, 5> shapes{
        {{3, 0}, {3, 0}, {2, 1}, {3, 1}, {4, 0}}};
    random_source random(~options.seed);
    mesh_settings made;
    made.verbose = options.verbose;
    std::tie(made.disks, made.clients) =
        options.mesh ? shapes.at(random.below(shapes.size())) : std::pair(2U, 0U);
    node_settings& each = made.each;
    each.resource.quorum = options.mesh ? options::node_count::majority : options::node_count::off;
    each.resource.on_no_quorum = options::on_no_data::io_error;
    each.device_sectors = extents * format::al_extent_sectors;
    each.log_slots_max = 2;
    each.disk.rs_discard_granularity = 1U << 20U;
    return made;
}

class maintenance_history : public mesh_world {
public:
    explicit maintenance_history(const run_options& options)
        : mesh_world(options.seed, maintenance_settings(options)) {}

    run_result run(std::uint32_t steps) {
        using step = void (maintenance_history::*)(unsigned);
        constexpr std::array<std::pair<const char*, step>, 6> kinds{{
            {"restore", &maintenance_history::restore_snapshot},
            {"replace", &maintenance_history::replace_disk},
            {"corrupt", &maintenance_history::corrupt_and_scrub},
            {"hang", &maintenance_history::hang_disk},
            {"restart", &maintenance_history::stop},
            {"switch", &maintenance_history::switch_over},
        }};
        adjust_all();
        run_for(seconds(1));
        require([&](const on_outcome& done) { engine(0).new_current_uuid(0, true, done); });
        run_for(seconds(1));
        promote(below(size()));
        for (auto left = steps != 0 ? steps : 4; left > 0 && failure().empty(); --left) {
            const auto& [name, act] = kinds.at(random.below(kinds.size()));
            const unsigned id = below(settings.disks);
            work(random.below(seconds(1)));
            say(fmt::format("== {} {}", name, id));
            (this->*act)(id);
            recover(id);
        }
        result_.failure = failure();
        result_.requests = completed;
        result_.settings = fmt::format("{} disks, {} clients", settings.disks, settings.clients);
        return result_;
    }

private:
    unsigned below(unsigned limit) { return static_cast<unsigned>(random.below(limit)); }
    unsigned other_than(unsigned id) { return (id + 1 + below(size() - 1)) % size(); }
    disk& disk_of(unsigned id) { return nodes[id]->data_disk(0); }

    void require(const std::function<void(on_outcome)>& command) {
        if (const outcome end = await(command); !end.ok) {
            fail(end.text + describe());
        }
    }

    void adjust_all() {
        for (unsigned id = 0; id < size(); ++id) {
            adjust(id);
        }
    }

    void promote(unsigned id) {
        primary_ = id;
        ++result_.promotions;
        require([&](const on_outcome& done) { engine(id).primary(false, done); });
    }

    // Block 0 of each extent is left to corrupt_and_scrub().
    void submit_some() {
        constexpr std::array kinds{operation::write, operation::write,        operation::write,
                                   operation::read,  operation::write_zeroes, operation::discard};
        for (unsigned left = 1 + below(3); left > 0 && nodes[primary_]->requests_open() < 16;
             --left) {
            const operation kind = kinds.at(random.below(kinds.size()));
            submit(primary_, 0, kind,
                   random.below(extents) * format::al_extent_sectors +
                       8 * random.between(1, used_blocks),
                   8, kind == operation::write && random.percent(30));
        }
    }

    // Requests may be in flight at the end.
    void work(instant time) {
        const instant end = events.now() + time;
        while (failure().empty() && events.now() <= end) {
            run_for(random.below(time / 2 + milliseconds(1)));
            submit_some();
            run_for(random.below(milliseconds(2)));
        }
    }

    void switch_over(unsigned id) {
        require([&](const on_outcome& done) { engine(primary_).secondary(done); });
        promote(id);
    }

    void stop(unsigned id) {
        nodes[id]->crash(random.percent(50));
        ++result_.crashes;
        if (id == primary_) {
            promote(other_than(id));
        }
        work(random.below(seconds(2)));
    }

    void take_disk_out(unsigned id) {
        if (random.percent(60)) {
            stop(id);
            return;
        }
        require([&](const on_outcome& done) { engine(id).detach(0, false, done); });
        work(random.below(seconds(1)));
    }

    // A snapshot of the last two seconds cannot be detected; see doc/disks.md.
    void restore_snapshot(unsigned id) {
        const disk::image taken = disk_of(id).snapshot();
        submit(primary_, 0, operation::write, 8, 8);
        work(seconds(2));
        take_disk_out(id);
        disk_of(id).restore(taken);
    }

    void replace_disk(unsigned id) {
        const disk::image content =
            random.percent(50) ? empty_ : disk_of(below(settings.disks)).snapshot();
        take_disk_out(id);
        disk_of(id).restore(content);
        create_metadata(nodes[id]->metadata_at(0));
    }

    void corrupt_and_scrub(unsigned id) {
        const std::uint64_t sector = random.below(extents) * format::al_extent_sectors;
        submit(primary_, 0, operation::write, sector, 8, true);
        run_for(seconds(1));
        disk_of(id).write_now(sector * sector_bytes, std::vector(sector_bytes, std::byte{7}));
        work(0);
        replica::scrub::totals found;
        require([&](const on_outcome& done) {
            engine(primary_).scrub(0, sector, sector + 16 * used_blocks,
                                   [&found, done](const outcome& end, const auto& totals) {
                                       found = totals;
                                       done(end);
                                   });
            submit_some();
        });
        if ((settings.disks == 2 ? found.differing : found.repaired[id]) != 1) {
            fail("the scrub did not find exactly the corrupt block");
        } else if (settings.disks == 2) {
            work(milliseconds(100));
            require([&](const on_outcome& done) { engine(id).invalidate(0, done, false); });
        }
    }

    void hang_disk(unsigned id) {
        disk_of(id).faults.hung = true;
        work(random.below(seconds(5)));
        disk_of(id).unhang();
    }

    // The resync of a Secondary may be interrupted once.
    void recover(unsigned id) {
        adjust_all();
        work(random.below(milliseconds(600)));
        if (id != primary_ && random.percent(30)) {
            say(fmt::format("== interrupt {}", id));
            random.percent(50) ? stop(id) : between(id, primary_).break_connection();
            adjust_all();
        }
        for (unsigned calm = 0, turn = 0; calm < 4 && failure().empty(); ++turn) {
            run_for(milliseconds(500));
            calm = is_in_sync() && nodes[primary_]->requests_open() == 0 ? calm + 1 : 0;
            if (turn == 200) {
                fail("the nodes do not get in sync" + describe());
            }
        }
        if (errors != 0) {
            fail("a request has failed" + describe());
        }
        settle();
    }

    disk::image empty_ = disk_of(0).snapshot();
    unsigned primary_ = 0;
    run_result result_;
};

} // namespace

run_result run_maintenance(const run_options& options) {
    return maintenance_history(options).run(options.steps);
}

} // namespace lockstep::simulation
