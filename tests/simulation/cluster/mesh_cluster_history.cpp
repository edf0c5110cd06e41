// A random history of a mesh whose daemons place it. When all is mended one node has to serve, with
// all that was acknowledged and without a word of an administrator; and another when that is lost.
#include <algorithm>

#include <fmt/format.h>

#include "mesh_cluster.hpp"
#include "simulation/random/random_run.hpp"

namespace lockstep::simulation {

namespace {

class mesh_cluster_history : mesh_cluster {
public:
    explicit mesh_cluster_history(const run_options& options) : mesh_cluster(options) {}

    run_result run() {
        begin();
        make_peace();
        for (auto left = random.between(1, 25); left > 0 && failure().empty(); --left) {
            trouble();
            pass(random.below(random.percent(50) ? 200 * millisecond : 4 * second));
        }
        make_peace();
        if (failure().empty()) {
            lose_primary();
            make_peace();
        }
        if (failure().empty()) {
            demote_by_hand();
            make_peace();
        }
        result_.failure = failure().empty() ? group_.fault() : failure();
        result_.requests = completed();
        result_.settings = fmt::format("{} disks, {} clients", settings.disks, settings.clients);
        return result_;
    }

private:
    // Nobody but the daemons connects, promotes or demotes an engine that runs.
    void mend(unsigned id) {
        cut_off(id, false);
        nodes[id]->data_disk(0).faults = {};
        if (!nodes[id]->alive()) {
            adjust(id);
        } else if (id < settings.disks && nodes[id]->state().disk == state::disk::diskless) {
            nodes[id]->attach(0, [](const replica::outcome&) {});
        }
        start_daemon(id);
        if (daemons_[id]->resources().is_leaving()) {
            daemons_[id]->resources().leave(daemon::departure::none);
        }
    }

    void trouble() {
        auto id = static_cast<unsigned>(random.below(size()));
        for (unsigned each = 0; each < size(); ++each) {
            id = is_primary(each) && random.percent(30) ? each : id;
        }
        const auto other = static_cast<unsigned>((id + random.between(1, size() - 1)) % size());
        const std::vector<std::pair<const char*, std::function<void()>>> kinds{
            {"mend", [&] { mend(id); }},
            {"power off", [&] { power_off(id); }},
            {"kill engine", [&] { nodes[id]->kill(); }},
            {"kill daemon", [&] { end_daemon(id); }},
            {"cut off", [&] { cut_off(id, true); }},
            {"cut", [&] { between(id, other).faults.cut = true; }},
            {"split corosync",
             [&] {
                 group_.split({{id + 1, 1}, {other + 1, random.below(3)}});
             }},
            {"heal corosync", [&] { group_.heal(); }},
            {"disk dies", [&] { nodes[id]->data_disk(0).faults.dead = true; }},
            {"leave", [&] { daemons_[id]->resources().leave(daemon::departure::leaves); }},
            {"evict",
             [&] {
                 group_.at(id + 1).book->propose(mesh_daemon::resource,
                                                 arbiter::move_to{other + 1});
             }},
            {"drbdadm primary",
             [&] {
                 if (id < settings.disks) {
                     engine(id).primary(false, [](const replica::outcome&) {});
                 }
             }},
        };
        const bool is_mended = !daemons_[id] || !nodes[id]->alive() || random.percent(25);
        const auto& [name, cause] = kinds[is_mended ? 0 : random.below(kinds.size())];
        say(fmt::format("== {} {} ({})", name, id, other));
        cause();
    }

    // The one node on which services run, if that is the primary of the record and of the engines.
    std::optional<unsigned> server() {
        std::optional<unsigned> found;
        for (unsigned id = 0; id < size(); ++id) {
            if (!machines_[id].services.run) {
                continue;
            }
            if (found || !daemons_[id] || !is_primary(id) ||
                daemons_[id]->explain().word != "primary") {
                return std::nullopt;
            }
            found = id;
        }
        return found;
    }

    void expect(const char* what, const std::function<bool()>& holds) {
        const instant end = events.now() + 120 * second;
        for (unsigned calm = 0; calm < 8 && failure().empty(); calm = holds() ? calm + 1 : 0) {
            pass(500 * millisecond);
            if (events.now() > end) {
                std::string said = describe();
                for (const auto& each : daemons_) {
                    said += each ? fmt::format("\n#   {}: {}", each->explain().word,
                                               each->explain().evidence)
                                 : "";
                }
                fail_with(fmt::format("not reached: {}{}", what, said));
            }
        }
    }

    void make_peace() {
        say("== peace");
        has_load_ = false;
        group_.heal();
        expect("one node serves, and all are in sync", [this] {
            for (unsigned id = 0; id < size(); ++id) {
                mend(id);
            }
            const auto* const record = group_.at(1).book->committed_resource(mesh_daemon::resource);
            return server() && is_in_sync() && record != nullptr && !record->held &&
                   record->in_sync.size() == settings.disks;
        });
        settle();
        has_load_ = true;
    }

    void lose_primary() {
        const unsigned lost = *server();
        const auto how = random.below(3);
        say(fmt::format("== {} is lost in the way {}", lost, how));
        how == 0 ? power_off(lost) : cut_off(lost, true);
        if (how == 1) {
            group_.split({{lost + 1, 1}});
        }
        expect("another node serves", [&] { return server().value_or(lost) != lost; });
        ++result_.promotions;
    }

    // By the daemon's command, also just after its start, or by drbdadm.
    void demote_by_hand() {
        const unsigned id = *server();
        const auto how = random.below(3);
        say(fmt::format("== {} is demoted by hand in the way {}", id, how));
        has_load_ = false;
        if (how == 2) {
            end_daemon(id);
            mend(id);
        }
        pass(random.below(second));
        if (how == 0) {
            engine(id).secondary([](const replica::outcome&) {});
        } else {
            daemons_[id]->demote();
        }
        arbiter::ledger& book = *group_.at(id + 1).book;
        expect("it is on hold, and nobody is primary", [&] {
            const auto* const record = book.committed_resource(mesh_daemon::resource);
            return record != nullptr && record->held && !record->primary && !is_primary(id);
        });
        book.propose(mesh_daemon::resource, arbiter::set_held{false});
    }
};

} // namespace

run_result run_mesh_cluster(const run_options& options) {
    return mesh_cluster_history(options).run();
}

} // namespace lockstep::simulation
