// The fault matrix in virtual time. After one partial failure the service must run again without an
// administrator. If a daemon then says "Safe", the Primary loses power, and another node must take
// over.
#include <algorithm>

#include <fmt/format.h>

#include "simulated_probes.hpp"

namespace lockstep::simulation {

namespace {

constexpr instant probe_interval = 250 * millisecond;
constexpr instant named_within = 15 * second;

class partial_failures {
public:
    explicit partial_failures(const run_options& options)
        : is_verbose_(options.verbose), random_(options.seed), bed_(make_testbed(options)),
          probes_(*bed_) {
        bed_->on_write_acknowledged = [this](unsigned id) {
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
                                        : static_cast<unsigned>(random_.below(bed_->members()));
            const auto all = faults_of(victim, round == 0);
            endure(all[random_.below(all.size())], victim);
        }
        result_.failure += bed_->broken_promise();
        return result_;
    }

private:
    struct fault {
        const char* name;
        std::function<void(bool)> set;
        instant served_within = 20 * second;
        bool moves_nothing = false;
    };

    auto since_now(instant& mark) {
        return [this, &mark](bool is_on) { mark = is_on ? bed_->now() : arbiter::never; };
    }

    std::vector<fault> faults_of(unsigned id, bool with_errors) {
        node_faults& its = probes_.injected[id];
        std::vector<fault> all = {
            {"power loss", [=, this](bool on) { bed_->set_power(id, !on); }},
            {"cluster network fails", since_now(its.is_cut_off)},
            {"corosync stops", since_now(its.corosync_is_stopped), second, true},
            {"lockstepd dies", [=, this](bool on) { bed_->set_daemon(id, !on); }, second, true},
            {"system disk hangs",
             [this, id, mark = since_now(its.system_disk_hangs)](bool on) {
                 mark(on);
                 bed_->hang_system_disk(id, on);
             },
             second, true},
            {"lockstepd hangs",
             [this, id, mark = since_now(its.daemon_hangs)](bool on) {
                 mark(on);
                 bed_->hang_daemon(id, on);
             },
             second, true}};
        node* const engine = bed_->host(id);
        if (engine == nullptr) {
            return all;
        }
        const auto cut = [=, this](bool on) {
            for (auto* each : bed_->links_of(id)) {
                each->cut = on;
            }
        };
        all.insert(all.end(), {{"replication fails", cut},
                               {"partition",
                                [cut, mark = since_now(its.is_cut_off)](bool on) {
                                    cut(on);
                                    mark(on);
                                }},
                               {"one link fails one way",
                                [link = bed_->links_of(id).front(), side = random_.below(2)](
                                    bool on) { link->cut_from.at(side) = on; }},
                               {"engine dies",
                                [=, this](bool on) {
                                    if (on && engine->alive()) {
                                        bed_->set_engine(id, false);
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
        all.push_back({"service is broken", [&services = bed_->services(id)](bool on) {
                           services.are_broken = on && services.run; // it may have moved
                           if (on) {
                               services.on_death();
                           }
                       }});
        if (node_programs* const handlers = bed_->handlers(id)) {
            all.push_back(
                {"fence handler hangs", [handlers, link = bed_->links_of(id).front()](bool on) {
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
        for (unsigned id = 0; id < bed_->members() && is_settled && is_well(); ++id) {
            if (probes_.says_safe(id)) {
                say(fmt::format("{} says Safe, so {} loses power", id, writer_));
                bed_->set_power(writer_, false);
                ++result_.crashes;
                return expect_service(30 * second);
            }
        }
    }

    // Services outlive their daemon.
    bool serves(unsigned id) {
        const node* const engine = bed_->host(id);
        const auto* const resource = probes_.resource_on(id);
        return engine != nullptr && engine->alive() &&
               engine->state().role == state::role::primary &&
               (resource == nullptr ||
                resource->services().steps.front().state == promoter::step_state::running);
    }

    void pass(instant time) {
        for (const instant end = bed_->now() + time; bed_->now() < end && is_well();
             bed_->advance(probe_interval)) {
            probes_.run();
            for (unsigned id = 0; id < bed_->members(); ++id) {
                if (probes_.injected[id].engine_hangs != arbiter::never &&
                    bed_->host(id)->alive()) {
                    bed_->host(id)->stand_still(2 * probe_interval);
                } else if (serves(id) && bed_->host(id)->requests_open() < 4 &&
                           bed_->host(id)->awake_at() <= bed_->now()) {
                    bed_->use_device(id);
                }
            }
        }
    }

    void expect(const char* what, instant limit, const std::function<bool()>& holds) {
        for (const instant end = bed_->now() + limit; is_well() && !holds(); pass(probe_interval)) {
            if (bed_->now() > end) {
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

    // `lockstep reload`: no probe can tell that a service would start again.
    void confirm_repair(unsigned id) {
        if (auto* const resource = probes_.resource_on(id);
            resource != nullptr && !resource->doubt().empty()) {
            resource->configure(resource->terms());
        }
    }

    void expect_redundancy() {
        expect("all nodes say Safe", 120 * second, [this, calm = 0]() mutable {
            for (unsigned id = 0; id < bed_->members(); ++id) {
                bed_->set_power(id, true);
                confirm_repair(id);
                calm = probes_.says_safe(id) && bed_->replicas_are_in_sync() ? calm : 0;
            }
            return ++calm > 12;
        });
        expect_service(10 * second);
        bed_->advance(second);
        if (is_well()) {
            bed_->compare_replicas();
        }
    }

    bool is_well() { return result_.failure.empty() && bed_->broken_promise().empty(); }

    void fail(const std::string& what) {
        if (is_well()) {
            result_.failure = what + "\n    " + bed_->description();
        }
    }

    void say(const std::string& what) const {
        if (is_verbose_) {
            fmt::print("{:12.6f} == {}\n", static_cast<double>(bed_->now()) / second, what);
        }
    }

    const bool is_verbose_;
    random_source random_;
    std::unique_ptr<testbed> bed_;
    simulated_probes probes_;
    unsigned writer_ = 0; // of the last acknowledged write
    run_result result_;
};

} // namespace

run_result run_partial_failures(const run_options& options) {
    return partial_failures(options).run();
}

} // namespace lockstep::simulation
