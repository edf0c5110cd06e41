// A random history of a mesh: rounds of trouble under load, each followed by peace. Then all disks
// have to be equal, with what was acknowledged, and nobody may have been asked to solve a split
// brain.
#include <fmt/format.h>

#include "kernel/replica/api/timers.hpp"
#include "mesh_history_settings.hpp"
#include "random_run.hpp"
#include "simulation/world/checks.hpp"
#include "simulation/world/error_checker.hpp"
#include "simulation/world/faults.hpp"
#include "simulation/world/mesh_constraint.hpp"
#include "simulation/world/mesh_world.hpp"

namespace lockstep::simulation {

namespace {

using replica::milliseconds;
using replica::on_outcome;
using replica::outcome;
using replica::seconds;

constexpr std::uint64_t extent_sectors = format::al_extent_sectors;

class mesh_history : public mesh_world {
public:
    explicit mesh_history(const run_options& options)
        : mesh_world(options.seed, draw_mesh_settings(options)), steps_(options.steps),
          is_dense_(options.dense), is_recovering_(options.recovering),
          is_indirect_(options.indirect), has_all_faults_(options.all_faults) {
        if (has_all_faults_) {
            faults_.draw_timer_order();
        }
        // The meta connection then overtakes a backlog of writes.
        if ((settings.distant_protocol == options::protocol::a || settings.protocol_changes) &&
            random.percent(50)) {
            const unsigned distant = settings.disks - 1;
            for (unsigned id = 0; id < distant; ++id) {
                between(id, distant).faults.data_bytes_per_second = random.between(200, 2000)
                                                                    << 10U;
            }
        }
    }

    run_result run() {
        begin();
        for (unsigned round = 0; round < 2 && failure().empty(); ++round) {
            if (is_indirect_) {
                leave_one_behind_a_secondary();
            } else if (random.percent(25)) {
                lose_primary_under_load();
            } else if (random.percent(15)) {
                spoil_one_disk();
            }
            // Few kinds of trouble in each round, and these often.
            std::vector<std::size_t> kinds;
            for (auto count = random.between(1, 7); count > 0; --count) {
                kinds.push_back(random.below(troubles_.size()));
            }
            for (auto left = steps_ != 0 ? steps_ : random.between(3, 40);
                 left > 0 && failure().empty(); --left) {
                is_dense_&& random.percent(80) ? flap() : step(kinds);
                if (settings.each.disk.on_io_error == options::on_io_error::pass_on &&
                    random.percent(20)) {
                    fail_some_requests();
                }
                if (settings.protocol_changes && random.percent(40)) {
                    change_protocol();
                }
                if (is_recovering_ && random.percent(25)) {
                    replace_engines();
                }
            }
            make_peace();
        }
        result_.failure = failure();
        result_.requests = completed();
        result_.settings =
            fmt::format("{} disks, {} clients, quorum {}", settings.disks, settings.clients,
                        static_cast<int>(settings.each.resource.quorum));
        return result_;
    }

private:
    // A command of an administrator, or else a fault of faults.hpp.
    struct trouble {
        std::string_view name;
        void (*command)(mesh_history& it, unsigned id, unsigned other) = nullptr;
    };
    static const std::array<trouble, 19> usual_troubles;

    static std::vector<trouble> list_troubles(bool with_all_faults) {
        std::vector<trouble> listed(usual_troubles.begin(), usual_troubles.end());
        for (const faults::kind& each : faults::all()) {
            if (with_all_faults &&
                std::ranges::find(listed, each.name, &trouble::name) == listed.end()) {
                listed.push_back({each.name});
            }
        }
        return listed;
    }

    bool has_quorum() const { return settings.each.resource.quorum != options::node_count::off; }
    bool relies_on_fencing() const {
        return !has_quorum() && settings.fencing == options::fencing::resource_and_stonith;
    }
    bool has_distant_node() const {
        return settings.distant_protocol != options::protocol::c || settings.protocol_changes;
    }
    unsigned any_node() { return static_cast<unsigned>(random.below(size())); }
    volume_number any_volume() {
        return static_cast<volume_number>(random.below(settings.each.volumes));
    }
    std::vector<unsigned> primaries(bool with_further = false) const {
        std::vector<unsigned> found;
        for (unsigned id = 0; id < size(); ++id) {
            if (is_primary(id) || (with_further && forwards(id))) {
                found.push_back(id);
            }
        }
        return found;
    }

    bool is_idle() const { return quiet() && !has_open_commands(); }

    void expect(const char* what, const std::function<bool()>& condition) {
        for (const instant end = events.now() + seconds(200); failure().empty() && !condition();
             run_for(milliseconds(250))) {
            if (events.now() > end) {
                fail_with(fmt::format("not reached: {}{}", what, describe()));
            }
        }
    }

    void promote_or_fail(unsigned id, bool force) {
        id = settings.is_mixed && id >= settings.disks ? 0 : id; // it needs a disk there

        if (const outcome end =
                await([&](const on_outcome& done) { engine(id).primary(force, done); });
            !end.ok) {
            fail_with(fmt::format("node {} is not promoted: {}{}", id, end.text, describe()));
        }
        ++result_.promotions;
    }

    void begin() {
        for (unsigned id = 0; id < size(); ++id) {
            adjust(id);
        }
        run_for(settings.is_mixed ? seconds(10) : milliseconds(500));
        first_size_ = nodes[0]->device_size(0);
        if (first_size_ > extent_sectors || random.percent(70)) {
            for (volume_number volume = 0; volume < settings.each.volumes; ++volume) {
                await([&](const on_outcome& done) {
                    engine(0).new_current_uuid(volume, true, done);
                });
            }
            promote_or_fail(is_dense_ && random.percent(70) ? size() - 1 : any_node(), false);
        } else {
            promote_or_fail(0, true);
            load();
        }
        make_peace();
    }

    // The last request is still open when the next fault comes.
    void commit_some(unsigned id) {
        const volume_number volume = any_volume();
        for (std::uint64_t at = 0, count = random.between(2, 5); at < count; ++at) {
            run_until([&] { return nodes[id]->requests_open() == 0; }, milliseconds(20));
            if (is_primary(id) && nodes[id]->requests_open() < 40) {
                at % 2 == 0 ? submit(id, volume, operation::flush, 0, 0)
                            : submit(id, volume, operation::write, 8 * random.below(25), 8);
            }
        }
    }

    void load() {
        for (const unsigned id : primaries(true)) {
            if (settings.each.commit_pattern == 0 && random.percent(80)) {
                commit_some(id);
                continue;
            }
            for (auto count = random.below(6); count > 0 && nodes[id]->requests_open() < 40;
                 --count) {
                const bool is_aligned = random.percent(70);
                const std::uint64_t sectors =
                    is_aligned ? 8 * random.between(1, 2) : random.between(1, 12);
                const std::uint64_t extent = random.below(
                    first_size_ / extent_sectors + (first_size_ % extent_sectors != 0 ? 1 : 0));
                const std::uint64_t first =
                    extent * extent_sectors + random.below(is_dense_ ? dense_sectors : 200) /
                                                  (is_aligned ? 8 : 1) * (is_aligned ? 8 : 1);
                const std::uint64_t kind = random.below(100);
                if (kind < 15) {
                    submit(id, any_volume(), operation::flush, 0, 0);
                } else if (kind < 40) {
                    submit(id, any_volume(), operation::read, first, sectors);
                } else if (kind < 43 && has_all_faults_) {
                    discard(id, any_volume(), first, sectors);
                } else {
                    const bool is_fua = random.percent(30);
                    submit(id, any_volume(), kind < 45 ? operation::write_zeroes : operation::write,
                           first, sectors, is_fua);
                }
            }
        }
    }

    void pass_time() {
        if (random.percent(40)) {
            const std::uint64_t goal = changes + random.between(1, 25);
            run_until([&] { return changes >= goal; }, seconds(2)); // just after a change of state
            return;
        }
        constexpr std::array pauses{milliseconds(2), milliseconds(15), milliseconds(120),
                                    milliseconds(900)};
        const instant pause = pauses.at(random.below(pauses.size()));
        for (auto count = random.between(1, 4); count > 0; --count) {
            load();
            run_for(random.below(pause));
        }
    }

    void try_promotion(unsigned id) {
        // Only quorum makes a promotion safe after several faults (doc/replicas.md, "Fencing").
        // The administrator decides whether to do without what a distant node has missed.
        if (has_quorum() && !has_distant_node() && constraint_.permits(id)) {
            say(fmt::format("== primary {}", id));
            engine(id).primary(false, tracked(id));
        }
    }

    void step(const std::vector<std::size_t>& kinds) {
        const auto writers = primaries(true);
        const unsigned id = !writers.empty() && random.percent(20) ? writers.front() : any_node();
        const auto other = static_cast<unsigned>((id + random.between(1, size() - 1)) % size());
        if (!nodes[id]->alive() || random.percent(20)) {
            say(fmt::format("== mend {}", id));
            mend(id);
        } else if (random.percent(writers.empty() ? 60 : 15)) {
            try_promotion(id);
        } else {
            const trouble& chosen = troubles_.at(kinds[random.below(kinds.size())]);
            load();
            run_for(random.below(random.percent(50) ? 300'000 : 3'000'000));
            if (chosen.command != nullptr) {
                say(fmt::format("== {} {} ({})", chosen.name, id, other));
                chosen.command(*this, id, other);
            } else {
                faults_.cause(chosen.name, id, other);
            }
        }
        pass_time();
    }

    // Like drbdadm adjust on one node after the other. The next fault may meet the change.
    void change_protocol() {
        settings.distant_protocol = random.percent(50)   ? options::protocol::c
                                    : random.percent(70) ? options::protocol::a
                                                         : options::protocol::b;
        say(fmt::format("== protocol {}", static_cast<int>(settings.distant_protocol)));
        load();
        const unsigned first = any_node();
        for (unsigned count = 0; count < size(); ++count) {
            run_for(random.below(300'000));
            const unsigned id = (first + count) % size();
            for (unsigned other = 0; other < size() && nodes[id]->alive(); ++other) {
                if (other != id && (id == settings.disks - 1 || other == settings.disks - 1) &&
                    engine(id).find_peer(other)) {
                    options::net_options net = nodes[id]->settings().net;
                    net.protocol = settings.distant_protocol;
                    if (!peer(id, other).change_net_options(net).ok) {
                        peer(id, other).disconnect(true, tracked(id));
                    }
                }
            }
        }
    }

    void replace_engines() {
        load();
        run_for(random.below(3'000'000));
        for (const unsigned id : primaries()) {
            replace_engine(id);
        }
        pass_time();
    }

    void fail_some_requests() {
        const unsigned id = any_node();
        say(fmt::format("== data errors {}", id));
        disk_faults& faults = nodes[id]->data_disk(any_volume()).faults;
        faults.spares_metadata = true;
        faults.read_error_permille = faults.write_error_permille = 200;
        pass_time();
        if (random.percent(70)) {
            faults.read_error_permille = faults.write_error_permille = 0;
        }
    }

    // For too short a time for any timeout, and while other things go on.
    void flap() {
        const unsigned id = any_node();
        const auto writers = primaries();
        const unsigned other =
            !writers.empty() && random.percent(70) ? writers.front() : any_node();
        const instant time = random.below(milliseconds(random.percent(50) ? 20 : 450));
        say(fmt::format("== flap {} ({}) for {} ms", id, other, time / milliseconds(1)));
        if (id == other) {
            const unsigned slow = any_node();
            nodes[slow]->data_disk(any_volume()).faults.hung = true;
            events.after(4 * time, [this, slow] { faults_.mend_disks(slow); });
        } else {
            faults_.flap(id, other, time, random.percent(60));
        }
        flaps_until_ = std::max(flaps_until_, events.now() + 4 * time);
        load();
        pass_time();
    }

    void crash(unsigned id) {
        if (nodes[id]->alive()) {
            nodes[id]->crash(random.percent(50));
            note_lost_cache(id);
            ++result_.crashes;
        }
    }

    void mend(unsigned id) {
        faults_.mend_links(id);
        faults_.mend_disks(id);
        adjust(id);
    }

    // From peace: the others go on by themselves, with all that was acknowledged.
    void lose_primary_under_load() {
        const options::resource_options& given = settings.each.resource;
        if ((given.quorum != options::node_count::majority && !relies_on_fencing()) ||
            (settings.disks < 3 && given.quorum_minimum_redundancy != options::node_count::off)) {
            return;
        }
        const unsigned dead = primaries().front();
        const auto next = static_cast<unsigned>((dead + random.between(1, size() - 1)) % size());
        const bool has_near_copy =
            !has_distant_node() || (settings.disks > 2 && dead != settings.disks - 1);
        const bool can_fence =
            settings.fencing == options::fencing::dont_care || next < settings.disks;
        if (!has_near_copy || !can_fence || (settings.is_mixed && next >= settings.disks)) {
            return;
        }
        // A node that has just been resynced may not be promoted until unfence-peer has ended.
        expect("the successor is unfenced", [this, next] { return constraint_.permits(next); });
        between(dead, next).hold_up_one_channel(random);
        load();
        run_for(random.below(milliseconds(4)));
        load();
        run_for(random.below(200'000));
        say(fmt::format("== {} dies, {} takes over", dead, next));
        crash(dead);
        if (random.percent(50) || given.quorum_minimum_redundancy != options::node_count::off) {
            run_for(seconds(4));
            expect("survivors in sync", [this] { return is_in_sync(); });
            compare_good_disks(*this);
        }
        promote_or_fail(next, false);
        if (forwards(next)) {
            expect("a new leader", [this] { return !primaries().empty(); });
        }
        serve_without_errors();
        expect("survivors in sync", [this] { return is_in_sync(); });
        compare_good_disks(*this);
    }

    // From peace. The faults that follow meet its resync at any stage.
    void leave_one_behind_a_secondary() {
        const auto id = static_cast<unsigned>(random.below(settings.disks));
        const auto near =
            static_cast<unsigned>((id + random.between(1, settings.disks - 1)) % settings.disks);
        say(fmt::format("== {} reaches only {}", id, near));
        cut_off(id, true);
        load();
        run_for(seconds(4));
        pass_time();
        between(id, near).faults.cut = false;
        run_until([&] { return nodes[id]->state().disk == state::disk::inconsistent; }, seconds(8));
        for (auto turns = random.below(40); turns > 0; --turns) {
            if (random.percent(10)) {
                between(near, random.percent(50) ? id : (near + 1) % size())
                    .hold_up_one_channel(random);
            }
            load();
            run_for(random.below(random.percent(5) ? seconds(8) : milliseconds(8)));
        }
    }

    // From peace: a disk is to get everything anew.
    void spoil_one_disk() {
        const auto id = static_cast<unsigned>(random.below(settings.disks));
        if (first_size_ < extent_sectors) {
            say(fmt::format("== invalidate {}", id));
            load();
            await([&](const on_outcome& done) { engine(id).invalidate(0, done); });
            // Its source hears of a write later than it does, or its answer comes late.
            for (unsigned turn = 0; turn < 60; ++turn) {
                const unsigned one = any_node();
                if (random.percent(10)) {
                    between(one, (one + 1) % size()).hold_up_one_channel(random);
                }
                load();
                run_for(random.below(milliseconds(8)));
            }
        }
    }

    void serve_without_errors() {
        const std::uint64_t before = errors();
        for (volume_number volume = 0; volume < settings.each.volumes && !primaries().empty();
             ++volume) {
            submit(primaries().front(), volume, operation::read, 0, 216);
        }
        load();
        expect("requests end", [this] { return is_idle(); });
        if (errors() != before) {
            fail_with("requests fail in peace" + describe());
        }
    }

    void demote(unsigned id) {
        await([&](const on_outcome& done) { demote_by_force(id, done); });
    }

    // One that has met newer data, or has lost the data of its users, needs an administrator.
    bool is_stranded(unsigned id) {
        return (settings.each.net.write_back && nodes[id]->status().fails_io) ||
               std::ranges::any_of(
                   nodes[id]->status().volumes, [this](const replica::volume_status& each) {
                       return each.lacks_data ||
                              (settings.is_mixed && each.state.disk == state::disk::diskless);
                   });
    }

    void make_peace() {
        if (flaps_until_ > events.now()) {
            run_for(flaps_until_ - events.now());
        }
        say("== peace");
        for (unsigned id = 0; id < size(); ++id) {
            faults_.mend_disks(id);
        }
        if (random.percent(30)) {
            run_for(seconds(6));
            if (is_idle()) {
                compare_good_disks(*this);
            }
            check_waits_have_reasons(*this);
        }
        unsigned calm = 0;
        expect("all in sync", [&] {
            for (unsigned id = 0; id < size(); ++id) {
                mend(id);
            }
            run_for(milliseconds(400));
            for (const unsigned id : primaries(true)) {
                if (is_stranded(id) || (is_primary(id) && primaries().size() > 1)) {
                    demote(id);
                }
            }
            calm = is_in_sync() && is_idle() ? calm + 1 : 0;
            return calm == 3;
        });
        for (const auto& each : nodes) {
            for (const char* handler : {"split-brain", "out-of-sync"}) {
                if (each->helpers_called.contains(handler)) {
                    fail_with(fmt::format("node {} has called {}", each->side(), handler));
                }
            }
        }
        if (!failure().empty()) {
            return;
        }
        settle();
        const bool can_unfence = !primaries().empty() && primaries().front() < settings.disks &&
                                 constraint_.permits(primaries().front());
        if (!can_unfence && settings.fencing != options::fencing::dont_care) {
            run_for(seconds(1));
            constraint_.remove();
        }
        if (primaries().empty()) {
            promote_or_fail(any_node(), false);
        }
        if (settings.each.net.allow_two_primaries) {
            promote_or_fail(any_node(), false);
        }
        expect("all are unfenced", [this] { return constraint_.permits_all(); });
        if (is_recovering_ && random.percent(50)) {
            const std::uint64_t before = errors();
            replace_engines();
            expect("in sync after a restart", [this] { return is_in_sync() && is_idle(); });
            if (errors() != before) {
                fail_with("an engine restart makes requests fail" + describe());
            }
            run_for(seconds(1));
        }
        serve_without_errors();
        if (settings.distant_congestion != options::on_congestion::block) {
            expect("in sync after congestion", [this] { return is_in_sync(); });
            run_for(seconds(1));
        }
    }

    void grow() {
        for (auto& each : nodes) {
            each->grow_device(0, each->data_disk(0).sectors() + 128);
        }
        for (unsigned left = random.percent(20) ? 2 : 1; left > 0; --left) {
            if (const unsigned id = any_node(); nodes[id]->alive()) {
                engine(id).resize(0, nodes[id]->properties_now(0), {}, tracked(id));
            }
        }
    }

    mesh_constraint constraint_{*this};
    error_checker error_checker_{*this};
    faults faults_{*this,
                   random,
                   {.power_off = [this](unsigned id) { crash(id); },
                    .power_on = [this](unsigned id) { adjust(id); },
                    .kill_engine = [this](unsigned id) { nodes[id]->kill(); }}};
    std::uint32_t steps_;
    bool is_dense_;
    bool is_recovering_;
    bool is_indirect_;
    bool has_all_faults_;
    std::vector<trouble> troubles_ = list_troubles(has_all_faults_);
    instant flaps_until_ = 0;
    std::uint64_t first_size_ = 0;
    run_result result_;
};

const std::array<mesh_history::trouble, 19> mesh_history::usual_troubles{{
    {"crash"},
    {"crash of two"},
    {"reboot"},
    {"power failure"},
    {"kill"},
    {"cut off"},
    {"cut"},
    {"break"},
    {"hold up"},
    {"disconnect",
     [](mesh_history& it, unsigned id, unsigned other) {
         it.peer(id, other).disconnect(it.random.percent(20), it.tracked(id));
     }},
    {"leave",
     [](mesh_history& it, unsigned id, unsigned) {
         for (unsigned each = 0; each < it.size(); ++each) {
             if (each != id) {
                 it.peer(id, each).disconnect(false, it.tracked(id));
             }
         }
     }},
    {"secondary",
     [](mesh_history& it, unsigned id, unsigned) {
         it.random.percent(50) ? it.engine(id).secondary(it.tracked(id))
                               : it.demote_by_force(id, it.tracked(id));
     }},
    {"detach",
     [](mesh_history& it, unsigned id, unsigned) {
         const bool is_forced = it.random.percent(30);
         it.engine(id).detach(it.any_volume(), is_forced, it.tracked(id));
     }},
    {"disk dies"},
    {"disk errs"},
    {"disk hangs"},
    {"disk is slow"},
    {"verify",
     [](mesh_history& it, unsigned id, unsigned other) {
         it.peer(id, other).verify(it.any_volume(), 0, 256, it.tracked(id));
     }},
    {"grow", [](mesh_history& it, unsigned, unsigned) { it.grow(); }},
}};

} // namespace

run_result run_mesh(const run_options& options) {
    return mesh_history(options).run();
}

} // namespace lockstep::simulation
