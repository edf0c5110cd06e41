// The fault matrix in virtual time. After one partial failure the service must run again without an
// administrator. If a daemon then says "Safe", the Primary loses power, and another node must take
// over.
#include <algorithm>

#include <fmt/format.h>

#include "cluster_setup.hpp"
#include "simulated_probes.hpp"
#include "witness.hpp"

namespace lockstep::simulation {

namespace {

constexpr instant probe_interval = 250 * millisecond;
constexpr instant named_within = 15 * second;

history_settings pair_settings() {
    history_settings made;
    made.node.device_sectors = 2048;
    made.node.net.ping_int_s = 1;
    made.node.disk.fencing = options::fencing::resource_and_stonith;
    made.disk_errors = true;
    return made;
}

std::unique_ptr<world> make_world(const run_options& options) {
    if (options.mesh) {
        auto mesh = std::make_unique<mesh_world>(options.seed, draw_mesh_for_cluster(options));
        prepare_for_cluster(*mesh);
        return mesh;
    }
    auto pair = std::make_unique<pair_world>(options.seed, pair_settings().node);
    prepare_for_cluster(*pair);
    pair->verbose = options.verbose;
    pair->models[0].zeroes_before(pair->nodes[0]->data_sectors(0));
    return pair;
}

// The simulated corosync passes through partial memberships. With four voters that is an even
// split, which is a second fault for a pair.
cluster_settings draw_cluster(std::uint64_t seed, unsigned engines) {
    random_source random(~seed);
    const daemon_settings daemon{.places = true,
                                 .has_services = true,
                                 .fencing_device = random.percent(50),
                                 .has_leased_address = true};
    return {daemon, engines > 2 ? engines : random.percent(70) ? 3U : 5U};
}

// Nodes count from 0 here, as in the world. The cluster counts from 1.
class partial_failures {
public:
    explicit partial_failures(const run_options& options)
        : random_(options.seed), world_(make_world(options)),
          cluster_(*world_, options.seed, draw_cluster(options.seed, world_->size())),
          probes_(cluster_) {
        if (auto* const pair = dynamic_cast<pair_world*>(world_.get())) {
            witness_.emplace(cluster_, *pair, pair_);
        }
        world_->on_acknowledged =
            [this, check = world_->on_acknowledged](unsigned id, const client_request& write) {
                if (check) {
                    check(id, write);
                }
                writer_ = id;
                ++result_.requests;
            };
    }

    run_result run() {
        expect_redundancy();
        // A disk that returns errors twice within an hour is left to the administrator.
        for (unsigned round = 0; round < 2 && is_well(); ++round) {
            const unsigned victim = random_.percent(50)
                                        ? writer_
                                        : static_cast<unsigned>(random_.below(cluster_.size()));
            const auto all = faults_of(victim, round == 0);
            endure(all[random_.below(all.size())], victim);
        }
        result_.failure += world_->failure();
        return result_;
    }

private:
    struct fault {
        const char* name;
        std::function<void(bool)> set;
        instant served_within = 20 * second;
        bool moves_nothing = false;
    };

    network_faults* one_link_of(unsigned id) {
        return &world_->between(id, (id + 1) % world_->size()).faults;
    }

    void use_device(unsigned id) {
        world_->write(id, 0, 8 * world_->random.below(20), 8, true);
        world_->read(id, 0, 8 * world_->random.below(20), 8);
    }

    auto since_now(instant& mark) {
        return [this, &mark](bool is_on) { mark = is_on ? world_->events.now() : arbiter::never; };
    }

    std::vector<fault> faults_of(unsigned id, bool with_errors) {
        node_faults& its = probes_.injected[id];
        std::vector<fault> all = {
            {"power loss",
             [=, this](bool on) { on ? cluster_.power_off(id + 1) : cluster_.power_on(id + 1); }},
            {"cluster network fails", since_now(its.is_cut_off)},
            {"corosync stops", since_now(its.corosync_is_stopped), second, true},
            {"lockstepd dies",
             [=, this](bool on) {
                 on ? cluster_.kill_daemon(id + 1) : cluster_.start_daemon(id + 1);
             },
             second, true},
            {"system disk hangs",
             [this, id, mark = since_now(its.system_disk_hangs)](bool on) {
                 mark(on);
                 cluster_.hang_system_disk(id + 1, on);
             },
             second, true},
            {"lockstepd hangs",
             [this, id, mark = since_now(its.daemon_hangs)](bool on) {
                 mark(on);
                 cluster_.hang_daemon(id + 1, on);
             },
             second, true}};
        node* const engine = cluster_.engine(id + 1);
        if (engine == nullptr) {
            return all;
        }
        const auto cut = [=, this](bool on) { world_->cut_off(id, on); };
        all.insert(all.end(),
                   {{"replication fails", cut},
                    {"partition",
                     [cut, mark = since_now(its.is_cut_off)](bool on) {
                         cut(on);
                         mark(on);
                     }},
                    {"one link fails one way", [link = one_link_of(id), side = random_.below(2)](
                                                   bool on) { link->cut_from.at(side) = on; }},
                    {"engine dies",
                     [=, this](bool on) {
                         if (on && engine->alive()) {
                             cluster_.kill_engine(id + 1);
                         }
                     }},
                    {"engine hangs", since_now(its.engine_hangs)},
                    {"keeper dies", [&its](bool on) { its.keeper_is_dead |= on; }}});
        add_program_faults(id, all);
        if (engine->settings().is_client) {
            return all;
        }
        disk& data = engine->data_disk(0);
        all.push_back({"disk hangs",
                       [&data, mark = since_now(its.disk_hangs)](bool on) {
                           mark(on);
                           if (on) {
                               data.faults.hung = true;
                           } else {
                               data.unhang();
                           }
                       },
                       35 * second, true});
        all.push_back({"disk is slow",
                       [&data](bool on) { data.faults.latency_max = (on ? 500 : 2) * millisecond; },
                       5 * second, true});
        if (with_errors) {
            all.push_back(
                {"disk dies", [&data](bool on) { data.faults.dead = on; }, 5 * second, true});
        }
        return all;
    }

    // These show only on the Primary.
    void add_program_faults(unsigned id, std::vector<fault>& all) {
        if (id != writer_) {
            return;
        }
        all.push_back({"service is broken", [&services = cluster_.at(id + 1).services()](bool on) {
                           services.are_broken = on && services.run; // it may have moved
                           if (on) {
                               services.on_death();
                           }
                       }});
        if (witness_) { // only a pair calls the handler
            node_programs* const handlers = cluster_.at(id + 1).programs();
            all.push_back({"fence handler hangs", [handlers, link = one_link_of(id)](bool on) {
                               handlers->hang_next_handler(on);
                               link->cut = on;
                           }});
        }
    }

    void endure(const fault& what, unsigned victim) {
        const unsigned primary = writer_;
        const auto flaps = random_.percent(50) || std::string_view(what.name) == "disk dies"
                               ? 0
                               : random_.between(1, 3);
        const bool lasts = flaps == 0 || random_.percent(30);
        result_.settings += fmt::format("{} on {}, {} flaps{}; ", what.name, victim, flaps,
                                        lasts ? ", then lasting" : "");
        for (auto left = 2 * flaps; left > 0; --left) {
            set(what, left % 2 == 0);
            pass(random_.below(6 * second));
        }
        if (lasts) {
            expect_redundancy();
            set(what, true);
            pass(std::max(named_within, what.served_within));
            expect_service(5 * second);
        }
        if (what.moves_nothing && writer_ != primary) {
            fail("the service has moved");
        }
        cut_power_if_safe(lasts);
        if (lasts) {
            set(what, false);
        }
        expect_redundancy();
        cut_power_if_safe(true);
        expect_redundancy();
    }

    void set(const fault& what, bool is_on) {
        say(fmt::format("{}: {}", what.name, is_on));
        what.set(is_on);
    }

    void cut_power_if_safe(bool is_settled) {
        for (unsigned id = 0; id < cluster_.size() && is_settled && is_well(); ++id) {
            if (probes_.says_safe(id)) {
                say(fmt::format("{} says Safe, so {} loses power", id, writer_));
                cluster_.power_off(writer_ + 1);
                ++result_.crashes;
                return expect_service(30 * second);
            }
        }
    }

    // Services outlive their daemon.
    bool serves(unsigned id) {
        const node* const engine = cluster_.engine(id + 1);
        const auto* const resource = probes_.resource_on(id);
        return engine != nullptr && engine->alive() &&
               engine->state().role == state::role::primary &&
               (resource == nullptr || cluster_.at(id + 1).services().run);
    }

    void pass(instant time) {
        for (const instant end = world_->events.now() + time;
             world_->events.now() < end && is_well(); world_->run_for(probe_interval)) {
            probes_.run();
            for (unsigned id = 0; id < cluster_.size(); ++id) {
                if (probes_.injected[id].engine_hangs != arbiter::never &&
                    cluster_.engine(id + 1)->alive()) {
                    cluster_.engine(id + 1)->stand_still(2 * probe_interval);
                } else if (serves(id) && cluster_.engine(id + 1)->requests_open() < 4 &&
                           cluster_.engine(id + 1)->awake_at() <= world_->events.now()) {
                    use_device(id);
                }
            }
        }
    }

    void expect(const char* what, instant limit, const std::function<bool()>& holds) {
        for (const instant end = world_->events.now() + limit; is_well() && !holds();
             pass(probe_interval)) {
            if (world_->events.now() > end) {
                fail(fmt::format("not reached: {}", what));
            }
        }
    }

    void expect_service(instant limit) {
        expect("a node that clients reach acknowledges writes", limit,
               [this, before = result_.requests] {
                   return result_.requests > before &&
                          probes_.injected[writer_].is_cut_off == arbiter::never;
               });
    }

    // No probe can tell that a service would start again, so the verdict asks for a move there.
    void confirm_repair(unsigned id) {
        if (const auto* const resource = probes_.resource_on(id);
            resource != nullptr && resource->doubt() && resource->is_able() &&
            !resource->is_serving()) {
            cluster_.at(id + 1).evict(id + 1);
        }
    }

    void expect_redundancy() {
        expect("all nodes say Safe", 120 * second, [this, calm = 0]() mutable {
            for (unsigned id = 0; id < cluster_.size(); ++id) {
                cluster_.power_on(id + 1);
                confirm_repair(id);
                calm = probes_.says_safe(id) && world_->is_in_sync() ? calm : 0;
            }
            return ++calm > 12;
        });
        expect_service(10 * second);
        world_->run_for(second);
        if (is_well()) {
            world_->settle();
        }
    }

    bool is_well() { return result_.failure.empty() && world_->failure().empty(); }

    void fail(const std::string& what) {
        if (is_well()) {
            result_.failure = what + "\n    " + cluster_.describe();
        }
    }

    void say(const std::string& what) const { world_->say("== " + what); }

    random_source random_;
    std::unique_ptr<world> world_;
    cluster cluster_;
    const history_settings pair_ = pair_settings();
    std::optional<witness> witness_;
    simulated_probes probes_;
    unsigned writer_ = 0; // of the last acknowledged write
    run_result result_;
};

} // namespace

run_result run_partial_failures(const run_options& options) {
    return partial_failures(options).run();
}

} // namespace lockstep::simulation
