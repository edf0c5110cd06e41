// A random run of a mesh whose daemons place it. When all is mended, one node has to serve with
// everything that was acknowledged, without an administrator; and another one when that is lost.
#include <fmt/format.h>

#include "simulation/cluster/cluster_setup.hpp"
#include "simulation/world/faults.hpp"

namespace lockstep::simulation {

namespace {

// Nodes count from 0 here, as in the world. The cluster counts from 1.
class mesh_cluster_history {
public:
    explicit mesh_cluster_history(const run_options& options)
        : has_all_faults_(options.all_faults), world_(options.seed, draw_mesh_for_cluster(options)),
          cluster_(prepare_for_cluster(world_), options.seed,
                   {{.places = true, .has_services = true}, world_.size()}) {
        if (has_all_faults_) {
            faults_.draw_timer_order();
        }
    }

    run_result run() {
        make_peace();
        for (auto left = random_.between(1, 25); left > 0 && going_on(); --left) {
            has_all_faults_&& random_.percent(50) ? faults_.cause_any() : trouble();
            pass(random_.below(random_.percent(50) ? 200 * millisecond : 4 * second));
        }
        make_peace();
        if (going_on()) {
            lose_primary();
            make_peace();
        }
        if (going_on()) {
            demote_by_hand();
            make_peace();
        }
        result_.failure = world_.failure();
        result_.crashes = cluster_.power_losses();
        result_.requests = world_.completed();
        result_.settings =
            fmt::format("{} disks, {} clients", world_.settings.disks, world_.settings.clients);
        return result_;
    }

private:
    bool going_on() const { return world_.failure().empty(); }
    daemon_process& daemon(unsigned id) { return cluster_.at(id + 1); }

    void pass(instant time) {
        for (const instant end = world_.events.now() + time;
             world_.events.now() < end && going_on(); world_.run_for(20 * millisecond)) {
            for (unsigned id = 0; id < world_.size(); ++id) {
                if (has_load_ && world_.is_primary(id) && world_.nodes[id]->requests_open() < 4 &&
                    random_.percent(10)) {
                    const auto op =
                        random_.percent(70) ? world::operation::write : world::operation::read;
                    world_.submit(id, 0, op, 8 * random_.below(20), 8, true);
                }
            }
        }
    }

    // Only the daemons connect, promote or demote an engine that runs.
    void mend(unsigned id) {
        faults_.mend_links(id);
        faults_.mend_disks(id);
        cluster_.mend(id + 1);
        if (daemon(id).is_leaving()) {
            daemon(id).leave(daemon::departure::none);
        }
    }

    void trouble() {
        const unsigned size = world_.size();
        auto id = static_cast<unsigned>(random_.below(size));
        for (unsigned each = 0; each < size; ++each) {
            id = world_.is_primary(each) && random_.percent(30) ? each : id;
        }
        const auto other = static_cast<unsigned>((id + random_.between(1, size - 1)) % size);
        // A name without a function is a fault of faults.hpp.
        const std::vector<std::pair<const char*, std::function<void()>>> kinds{
            {"mend", [&] { mend(id); }},
            {"crash", {}},
            {"kill", {}},
            {"cut off", {}},
            {"cut", {}},
            {"disk dies", {}},
            {"kill daemon", [&] { cluster_.kill_daemon(id + 1); }},
            {"split corosync",
             [&] {
                 cluster_.split({{id + 1, 1}, {other + 1, random_.below(3)}});
             }},
            {"heal corosync", [&] { cluster_.heal(); }},
            {"leave", [&] { daemon(id).leave(daemon::departure::leaves); }},
            {"evict", [&] { daemon(id).evict(other + 1); }},
            {"drbdadm primary",
             [&] {
                 if (world_.has_disk(id)) {
                     world_.engine(id).primary(false, [](const replica::outcome&) {});
                 }
             }},
        };
        const bool is_mended =
            !cluster_.daemon_up(id + 1) || !cluster_.engine_up(id + 1) || random_.percent(25);
        const auto& [name, cause] = kinds[is_mended ? 0 : random_.below(kinds.size())];
        if (cause) {
            world_.say(fmt::format("== {} {} ({})", name, id, other));
            cause();
        } else {
            faults_.cause(name, id, other);
        }
    }

    // The one node on which services run, if that is the primary of the record and of the engines.
    std::optional<unsigned> server() {
        std::optional<unsigned> found;
        for (unsigned id = 0; id < world_.size(); ++id) {
            if (!daemon(id).services().run) {
                continue;
            }
            if (found || !cluster_.daemon_up(id + 1) || !world_.is_primary(id) ||
                daemon(id).explain().word != "primary") {
                return std::nullopt;
            }
            found = id;
        }
        return found;
    }

    void expect(const char* what, const std::function<bool()>& holds) {
        const instant end = world_.events.now() + 120 * second;
        for (unsigned calm = 0; calm < 8 && going_on(); calm = holds() ? calm + 1 : 0) {
            pass(500 * millisecond);
            if (world_.events.now() > end) {
                world_.fail_with(fmt::format("not reached: {}; {}", what, cluster_.describe()));
            }
        }
    }

    void make_peace() {
        world_.say("== peace");
        has_load_ = false;
        cluster_.heal();
        expect("one node serves, and all are in sync", [this] {
            for (unsigned id = 0; id < world_.size(); ++id) {
                mend(id);
            }
            return server() && world_.is_in_sync() && !cluster_.record().held &&
                   cluster_.record().in_sync.size() == world_.settings.disks;
        });
        if (going_on()) {
            world_.settle();
        }
        has_load_ = true;
    }

    void lose_primary() {
        const unsigned lost = server().value();
        const auto how = random_.below(3);
        world_.say(fmt::format("== {} is lost in the way {}", lost, how));
        how == 0 ? cluster_.power_off(lost + 1) : world_.cut_off(lost, true);
        if (how == 1) {
            cluster_.split({{lost + 1, 1}});
        }
        expect("another node serves", [&] { return server().value_or(lost) != lost; });
        ++result_.promotions;
    }

    // By the daemon's command, also just after its start, or by drbdadm.
    void demote_by_hand() {
        const unsigned id = server().value();
        const auto how = random_.below(3);
        world_.say(fmt::format("== {} is demoted by hand in the way {}", id, how));
        has_load_ = false;
        if (how == 2) {
            cluster_.kill_daemon(id + 1);
            mend(id);
            // The command waits until the daemon has listed the engines.
            world_.run_until([&] {
                return daemon(id).resource(daemon_process::resource_name)->engine().has_value();
            });
        }
        pass(random_.below(second));
        if (how == 0) {
            world_.engine(id).secondary([](const replica::outcome&) {});
        } else {
            daemon(id).demote();
        }
        expect("it is on hold, and nobody is primary", [&] {
            return cluster_.record().held && !cluster_.record().primary && !world_.is_primary(id);
        });
        daemon(id).release();
    }

    const bool has_all_faults_;
    mesh_world world_;
    cluster cluster_;
    random_source& random_ = world_.random;
    faults faults_{world_, random_, cluster_.machines()};
    bool has_load_ = false;
    run_result result_;
};

} // namespace

run_result run_mesh_cluster(const run_options& options) {
    return mesh_cluster_history(options).run();
}

} // namespace lockstep::simulation
