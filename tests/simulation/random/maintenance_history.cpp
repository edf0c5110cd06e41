// Random maintenance of a pair or a mesh under load, one node at a time. No step justifies an I/O
// error, a lost write, a split brain or a forced promotion, so the checks have no exemption.
#include <fmt/format.h>

#include "kernel/replica/api/timers.hpp"
#include "metadata_dump.hpp"
#include "random_run.hpp"
#include "simulation/world/mesh_world.hpp"

namespace lockstep::simulation {

namespace {

using replica::milliseconds;
using replica::on_outcome;
using replica::outcome;
using replica::seconds;

// The activity log has one or two slots. Only small devices get the steps that cause a full resync.
constexpr std::uint64_t small_extents = 4;
constexpr std::uint64_t large_extents = 40;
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
    const bool is_small = random.percent(50);
    each.device_sectors = (is_small ? small_extents : large_extents) * format::al_extent_sectors;
    each.log_slots_max = is_small ? 1 : 2;
    each.disk.rs_discard_granularity = 1U << 20U;
    return made;
}

class maintenance_history : public mesh_world {
public:
    explicit maintenance_history(const run_options& options)
        : mesh_world(options.seed, maintenance_settings(options)) {}

    run_result run(std::uint32_t steps) {
        using step = void (maintenance_history::*)(unsigned);
        constexpr std::array<std::pair<const char*, step>, 8> kinds{{
            {"rejoin", &maintenance_history::remove_and_add_host},
            {"restore", &maintenance_history::restore_snapshot},
            {"replace", &maintenance_history::replace_disk},
            {"dump", &maintenance_history::restore_metadata},
            {"corrupt", &maintenance_history::corrupt_and_scrub},
            {"hang", &maintenance_history::hang_disk},
            {"restart", &maintenance_history::stop},
            {"switch", &maintenance_history::switch_over},
        }};
        const std::size_t first_kind = extents_ == large_extents ? 3 : size() == 2 ? 1 : 0;
        adjust_all();
        run_for(seconds(1));
        require([&](const on_outcome& done) { engine(0).new_current_uuid(0, true, done); });
        run_for(seconds(1));
        promote(below(size()));
        for (auto left = steps != 0 ? steps : 4; left > 0 && failure().empty(); --left) {
            const auto& [name, act] = kinds.at(random.between(first_kind, kinds.size() - 1));
            const unsigned id = below(settings.disks);
            work(random.below(seconds(1)));
            say(fmt::format("== {} {}", name, id));
            (this->*act)(id);
            recover(id);
        }
        result_.failure = failure();
        result_.requests = completed();
        result_.settings = fmt::format("{} disks, {} clients", settings.disks, settings.clients);
        return result_;
    }

private:
    unsigned below(unsigned limit) { return static_cast<unsigned>(random.below(limit)); }
    unsigned other_than(unsigned id) { return (id + 1 + below(size() - 1)) % size(); }
    disk& disk_of(unsigned id) { return nodes[id]->data_disk(0); }

    void require(const std::function<void(on_outcome)>& command) {
        if (const outcome end = await(command); !end.ok) {
            fail_with(end.text + describe());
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
            const bool is_fua = kind == operation::write && random.percent(30);
            const std::uint64_t extent = random.below(extents_);
            submit(primary_, 0, kind,
                   extent * format::al_extent_sectors + 8 * random.between(1, used_blocks), 8,
                   is_fua);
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

    // The other engines may stop too, so that only the metadata tell which disk is behind.
    void restore_metadata(unsigned id) {
        stop(id);
        const bool all_stop = random.percent(50);
        if (all_stop) {
            submit(primary_, 0, operation::write, 8, 8, true);
            run_until([this] { return nodes[primary_]->requests_open() == 0; }, seconds(60));
            work(0);
        }
        for (const auto& each : nodes) {
            if (all_stop && each->alive()) {
                each->kill();
            }
            if (!each->alive() && each->side() < settings.disks && random.percent(80) &&
                !dump_and_restore(each->metadata_at(0))) {
                fail_with("dump-md or restore-md has failed");
            }
        }
        if (all_stop) {
            adjust_all();
            await_sync();
            promote(below(size()));
        }
    }

    // A dead host is removed, and added as a new one. If a majority is left, another is down then.
    void remove_and_add_host(unsigned id) {
        if (settings.clients != 0 && random.percent(50)) {
            id = size() - 1;
        }
        stop(id);
        unconfigured = {id};
        on_each_running_node([&](unsigned each) {
            require([&](const on_outcome& done) { peer(each, id).disconnect(true, done); });
            peer(each, id).remove();
            require([&](const on_outcome& done) { engine(each).forget_peer(id, done); });
        });
        await_sync();
        if (const unsigned down = other_than(id); size() > 3 && down != primary_) {
            say(fmt::format("== {} is down", down));
            stop(down);
        }
        unconfigured.clear();
        has_new_host = true;
        disk_of(id).restore(empty_);
        adjust(id);
        on_each_running_node([this](unsigned each) { adjust(each); });
        adjust_all();
        work(seconds(1));
        await_sync();
        has_new_host = false;
    }

    void on_each_running_node(const std::function<void(unsigned)>& act) {
        for (unsigned turn = 0, first = below(size()); turn < size(); ++turn) {
            if (const unsigned id = (first + turn) % size(); nodes[id]->alive()) {
                say(fmt::format("== reconfigure {}", id));
                act(id);
                work(random.below(milliseconds(800)));
            }
        }
    }

    void corrupt_and_scrub(unsigned id) {
        const std::uint64_t sector = random.below(extents_) * format::al_extent_sectors;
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
            fail_with("the scrub did not find exactly the corrupt block");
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

    void await_sync() {
        for (unsigned calm = 0, turn = 0; calm < 4 && failure().empty(); ++turn) {
            run_for(milliseconds(500));
            calm = is_in_sync() && nodes[primary_]->requests_open() == 0 ? calm + 1 : 0;
            if (turn == 200) {
                fail_with("the nodes do not get in sync" + describe());
            }
        }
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
        await_sync();
        if (errors() != 0) {
            fail_with("a request has failed" + describe());
        }
        settle();
    }

    disk::image empty_ = disk_of(0).snapshot();
    std::uint64_t extents_ = settings.each.device_sectors / format::al_extent_sectors;
    unsigned primary_ = 0;
    run_result result_;
};

} // namespace

run_result run_maintenance(const run_options& options) {
    return maintenance_history(options).run(options.steps);
}

} // namespace lockstep::simulation
