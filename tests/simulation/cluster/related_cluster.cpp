#include "simulation/cluster/related_cluster.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/resource/what_if.hpp"

namespace lockstep::simulation {

using services::chain_state;

static std::string name_of_node(arbiter::node_id node) {
    return fmt::format("n{}", node);
}

class related_cluster::machine final : public daemon::node_ports {
public:
    machine(related_cluster& in, node_id id) : cluster_(in), id_(id) {}

    void start_daemon() {
        wakes_ = arbiter_wakes = arbiter::never;
        is_reporting_ = false;
        resources = std::make_unique<daemon::local_resources>(
            *cluster_.group_.at(id_).mind, *this, id_, name_of_node(id_), std::chrono::seconds(1));
        for (const auto& [name, policy] : cluster_.settings_.named()) {
            resources->serve(terms_of(name, policy));
            report_engine(name);
        }
        resources->leave(is_standby ? daemon::departure::standby : daemon::departure::none);
        resources->configured(cluster_.group_.at(id_).book->members());
    }
    void stop_daemon() {
        ++life_;
        resources.reset();
    }
    // Never, if the daemon ends before.
    void later(instant delay, std::function<void()> what) {
        cluster_.events_.emplace(cluster_.now_ + delay,
                                 [this, life = life_, what = std::move(what)] {
                                     if (life == life_ && resources) {
                                         what();
                                     }
                                 });
    }
    void report_engine(const std::string& resource) {
        later(cluster_.random.below(5 * millisecond),
              [this, resource] { resources->engine(resource, cluster_.facts_of(resource, id_)); });
    }
    instant now() const override { return cluster_.now_; }

    bool is_on = true;
    bool is_standby = false;
    instant booted = 1;
    instant arbiter_wakes = arbiter::never;
    std::map<std::string, replica> replicas;
    std::unique_ptr<daemon::local_resources> resources;

private:
    daemon::resource_terms terms_of(const std::string& name,
                                    const daemon::resource_policy& policy) const {
        daemon::resource_terms terms;
        terms.arbitration = {name, id_, 0, second / 2, 5 * second, false, false, true};
        for (node_id other = 1; other <= nodes; ++other) {
            if (other != id_) {
                terms.arbitration.mesh.push_back({other, 1U << other});
            }
        }
        terms.policy = policy;
        terms.policy.services.emplace_back().name = "service";
        terms.protects = true;
        return terms;
    }

    // As engine_commands does, it runs the commands for one resource in their order.
    void run(const std::string& resource, engines::command what,
             engines::engine_commands::on_end ended) override {
        instant& ends = last_command_ends_[resource];
        ends = std::max(ends, now()) + cluster_.random.below(50 * millisecond);
        later(ends - now(), [this, resource, what, ended] {
            replica& its = replicas[resource];
            const arbiter::engine_facts facts = cluster_.facts_of(resource, id_);
            const bool is_refused = what == engines::command::promote
                                        ? facts.peer_primary || !facts.up_to_date
                                        : what == engines::command::demote && its.is_started;
            cluster_.require(what != engines::command::demote_with_errors,
                             fmt::format("{} is demoted by force on {}", resource, id_));
            if (!is_refused &&
                (what == engines::command::promote || what == engines::command::demote)) {
                its.is_primary = what == engines::command::promote;
                cluster_.engines_changed(resource);
            }
            ended({is_refused ? 11 : 0, false, "refused"});
        });
    }
    std::unique_ptr<daemon::service_set>
    make_services(const std::string& resource, const std::vector<services::service_step>&) override;
    void wake_resources_at(instant when) override {
        if (when < wakes_) {
            wakes_ = when;
            later(when - std::min(when, now()), [this, when] {
                if (wakes_ == when) {
                    wakes_ = arbiter::never;
                    resources->timer();
                }
            });
        }
    }
    void changed() override {
        if (!std::exchange(is_reporting_, true)) {
            later(0, [this] {
                is_reporting_ = false;
                if (const auto news = resources->news()) {
                    cluster_.group_.at(id_).broadcast(*news);
                }
            });
        }
    }
    void refuse(daemon::asker /*who*/, const std::string& /*why*/) override {}
    void note(const std::string& /*line*/) override {}
    void problem(const std::string& /*line*/) override {}

    related_cluster& cluster_;
    const node_id id_;
    std::uint64_t life_ = 0;
    instant wakes_ = arbiter::never;
    bool is_reporting_ = false;
    std::map<std::string, instant> last_command_ends_;
};

// As a real chain, it acts only from the loop, and first looks at what runs.
class related_cluster::service final : public daemon::service_set {
public:
    service(related_cluster& in, node_id node, std::string resource)
        : cluster_(in), host_(*in.machines_[node - 1]), node_(node),
          resource_(std::move(resource)) {
        own().on_failure = [this] {
            if (state_ == chain_state::running) {
                fail(services::verb::look);
            }
        };
    }

    void start(instant /*not_before*/) override {
        if (!std::exchange(is_wanted_, true) || state_ == chain_state::failed) {
            state_ = chain_state::looking;
            next(millisecond, [this] { go_on_starting(); });
        }
    }
    void stop() override {
        is_wanted_ = false;
        if (state_ != chain_state::stopped) {
            state_ = chain_state::stopping;
        }
        next(0, [this] { go_on_stopping(); });
    }
    void hold_starts(bool is_held) override {
        is_held_ = is_held;
        if (state_ == chain_state::waiting) {
            next(0, [this] { go_on_starting(); });
        }
    }
    void pause() override { cluster_.require(false, "nobody has asked for maintenance"); }
    void restart(std::size_t /*step*/) override {
        cluster_.require(false, "nobody has named a step");
    }
    void sync() override {
        cluster_.require(false, resource_ + " is about to be demoted by force");
    }
    services::chain_facts facts() const override {
        services::chain_facts all;
        all.state = state_;
        all.steps.resize(1);
        return all;
    }

private:
    replica& own() { return host_.replicas[resource_]; }
    daemon::local_resource& owner() { return *host_.resources->find(resource_); }
    void next(instant delay, std::function<void()> what) {
        host_.later(delay, [this, turn = ++turn_, what = std::move(what)] {
            if (turn == turn_) {
                what();
            }
        });
    }
    instant duration() {
        return cluster_.random.below(cluster_.random.percent(90) ? 100 * millisecond : 4 * second);
    }
    void fail(services::verb during) {
        state_ = chain_state::failed;
        own().is_running &= during == services::verb::stop;
        next(0, [this, during] { owner().services_failed({"service", during, "it is broken"}); });
    }

    void go_on_starting() {
        if (!own().is_running && is_held_) {
            state_ = chain_state::waiting;
            return;
        }
        state_ = chain_state::starting;
        if (!own().is_running) {
            cluster_.check_start(resource_, node_);
            own().is_started = true;
        }
        next(own().is_running ? 0 : duration(), [this] {
            if (own().is_broken) {
                return fail(services::verb::start);
            }
            own().is_running = true;
            state_ = chain_state::running;
            owner().services_run();
        });
    }
    void go_on_stopping() {
        if (own().is_started && !own().cannot_stop) {
            cluster_.check_stop(resource_, node_);
            own().is_running = false;
        }
        next(own().is_started ? duration() : 0, [this] {
            if (own().is_started && own().cannot_stop) {
                return fail(services::verb::stop);
            }
            own().is_started = false;
            state_ = chain_state::stopped;
            owner().services_stopped();
        });
    }

    related_cluster& cluster_;
    machine& host_;
    const node_id node_;
    const std::string resource_;
    chain_state state_ = chain_state::unknown;
    bool is_wanted_ = false;
    bool is_held_ = false;
    std::uint64_t turn_ = 0;
};

std::unique_ptr<daemon::service_set>
related_cluster::machine::make_services(const std::string& resource,
                                        const std::vector<services::service_step>&) {
    return std::make_unique<service>(cluster_, id_, resource);
}

related_cluster::related_cluster(std::uint64_t seed, const std::string& text)
    : random(seed),
      settings_(
          settings::parse_document(text, "lockstep.conf").and_then(daemon::policies::read).value()),
      group_(seed, nodes) {
    create_records();
    for (node_id node = 1; node <= nodes; ++node) {
        machines_.push_back(std::make_unique<machine>(*this, node));
        group_.at(node).around = this;
    }
    for (const auto& each : machines_) {
        each->start_daemon();
    }
}

related_cluster::~related_cluster() = default;

void related_cluster::create_records() {
    group_.settle();
    arbiter::ledger& book = *group_.at(1).book;
    book.found_cluster(7, 1);
    group_.settle();
    book.propose_cluster(arbiter::set_nodes{{{1, 1}, {2, 1}, {3, 1}}});
    for (const arbiter::change& change :
         std::vector<arbiter::change>{arbiter::create_resource{7}, arbiter::found_set{1},
                                      arbiter::join_set{2}, arbiter::join_set{3}}) {
        group_.settle();
        for (const auto& each : settings_.named()) {
            book.propose(each.first, change);
        }
    }
    group_.settle();
}

// Messages and stores take up to some milliseconds, in any order with the other events.
void related_cluster::advance(instant time) {
    const instant end = now_ + time;
    while (failure().empty()) {
        const instant next = events_.empty() ? arbiter::never : events_.begin()->first;
        if (group_.has_work() && (next > now_ + millisecond || random.percent(70))) {
            group_.step();
        } else if (next <= end) {
            now_ = std::max(now_, next);
            events_.extract(events_.begin()).mapped()();
        } else if (!group_.has_work()) {
            now_ = end;
            return;
        }
    }
}

void related_cluster::command_for(node_id at, const std::string& resource,
                                  arbiter::engine_command what) {
    machines_[at - 1]->later(0, [this, at, resource, what] { daemon_on(at).obey(resource, what); });
}

void related_cluster::committed_for(node_id at, const std::string& resource,
                                    const arbiter::resource_record&) {
    machines_[at - 1]->later(0, [this, at, resource] { daemon_on(at).committed(resource); });
}

void related_cluster::set_timer(node_id at, instant when) {
    machine& host = *machines_[at - 1];
    if (std::exchange(host.arbiter_wakes, when) != when && when != arbiter::never) {
        host.later(when - std::min(when, now_), [this, &host, at, when] {
            if (host.arbiter_wakes == when) {
                host.arbiter_wakes = arbiter::never;
                group_.at(at).mind->timer();
            }
        });
    }
}

void related_cluster::configured(node_id at, const arbiter::node_set& members) {
    if (machine& host = *machines_[at - 1]; host.resources) {
        host.resources->configured(members);
        host.later(0, [&host] { host.resources->look(); });
    }
}

void related_cluster::delivered(node_id at, node_id from, const arbiter::message& what) {
    if (const auto* const report = std::get_if<arbiter::report>(&what)) {
        daemon_on(at).received(from, *report);
    } else {
        daemon_on(at).majority_may_differ();
    }
}

arbiter::engine_facts related_cluster::facts_of(const std::string& resource, node_id node) {
    arbiter::engine_facts facts;
    facts.running = true;
    facts.started = machines_[node - 1]->booted;
    facts.primary = at(resource, node).is_primary;
    facts.up_to_date = at(resource, node).is_synced;
    for (node_id other = 1; other <= nodes; ++other) {
        if (other != node && machines_[other - 1]->is_on) {
            facts.mesh.connected |= 1U << other;
            facts.mesh.up_to_date |= at(resource, other).is_synced ? 1U << other : 0;
            facts.peer_primary |= at(resource, other).is_primary;
        }
    }
    return facts;
}

void related_cluster::engines_changed(const std::string& resource) {
    for (const auto& each : machines_) {
        each->report_engine(resource);
    }
}

void related_cluster::set_power(node_id node, bool is_on) {
    machine& host = *machines_[node - 1];
    host.is_on = is_on;
    if (is_on) {
        host.booted = now_;
        group_.start(node);
        host.start_daemon();
    } else {
        host.stop_daemon();
    }
    for (auto& [name, its] : host.replicas) {
        if (is_on) {
            host.later(random.below(3 * second), [this, node, resource = name] {
                at(resource, node).is_synced = true;
                engines_changed(resource);
            });
        } else {
            last_ran_[name] = its.is_running ? now_ : last_ran_[name];
            its = {.is_synced = false};
        }
        engines_changed(name);
    }
    if (!is_on) {
        group_.crash(node);
    }
}

void related_cluster::restart_daemon(node_id node) {
    machine& host = *machines_[node - 1];
    host.is_standby = host.resources->is_leaving();
    host.stop_daemon();
    group_.crash(node);
    advance(random.below(second));
    group_.start(node);
    host.start_daemon();
}

void related_cluster::break_service(const std::string& resource, node_id node) {
    last_ran_[resource] = now_;
    at(resource, node).is_broken = true;
    at(resource, node).on_failure();
}

bool related_cluster::evict(const std::string& resource, std::optional<node_id> to) {
    const node_id node = machines_[0]->is_on ? 1 : 2;
    const auto planned = daemon::plan_eviction(daemon_on(node).node().plan.input(), resource, to,
                                               name_of_node, name_of_node);
    return planned &&
           group_.at(node).book->propose(planned->recorded_for, arbiter::move_to{planned->to});
}

bool related_cluster::restart(const std::string& resource) {
    const node_id node = place_of(resource);
    daemon::local_resource* const its = node != 0 ? daemon_on(node).find(resource) : nullptr;
    if (its == nullptr || !its->runs()) {
        return false;
    }
    its->restart(std::nullopt);
    return true;
}

daemon::local_resources& related_cluster::daemon_on(node_id node) {
    return *machines_[node - 1]->resources;
}

related_cluster::replica& related_cluster::at(const std::string& resource, node_id node) {
    return machines_[node - 1]->replicas[resource];
}

arbiter::node_id related_cluster::place_of(const std::string& resource) {
    for (node_id node = 1; node <= nodes; ++node) {
        if (at(resource, node).is_running) {
            return node;
        }
    }
    return 0;
}

std::string related_cluster::take_events() {
    return std::exchange(log_, {});
}

void related_cluster::require(bool holds, const std::string& what) {
    if (!holds && failure_.empty()) {
        failure_ = fmt::format("{}; before that: {}", what, log_);
    }
}

// A node learns by a message that a predecessor elsewhere has stopped, so that may be a moment ago.
void related_cluster::check_start(const std::string& resource, node_id node) {
    const daemon::resource_policy& policy = settings_.of(resource);
    const std::string start = fmt::format("{} starts on {}", resource, node);
    require(at(resource, node).is_primary && place_of(resource) == 0,
            start + " twice, or on a Secondary");
    require(!policy.excludes(name_of_node(node)), start + ", which is excluded");
    for (const std::string& each : policy.with) {
        require(at(each, node).is_running || (at(each, node).is_started && last_ran_[each] == now_),
                fmt::format("{} without {}", start, each));
    }
    for (const std::string& each : policy.after) {
        require(place_of(each) != 0 || now_ < last_ran_[each] + 100 * millisecond,
                fmt::format("{} before {}", start, each));
    }
    for (const auto& [other, its] : settings_.named()) {
        const bool is_rival =
            std::ranges::count(policy.apart, other) + std::ranges::count(its.apart, resource) != 0;
        require(!is_rival || !at(other, node).is_started,
                fmt::format("{} beside {}", start, other));
    }
    log_ += fmt::format("{}+{}@{}", log_.empty() ? "" : " ", resource, node);
}

void related_cluster::check_stop(const std::string& resource, node_id node) {
    for (const auto& [other, its] : settings_.named()) {
        require(std::ranges::count(its.with, resource) == 0 || !at(other, node).is_started,
                fmt::format("{} stops on {} before {}", resource, node, other));
    }
    last_ran_[resource] = now_;
    log_ += fmt::format("{}-{}@{}", log_.empty() ? "" : " ", resource, node);
}

} // namespace lockstep::simulation
