#include "simulation/cluster/related_cluster.hpp"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include <fmt/format.h>

namespace lockstep::simulation {

using services::chain_state;

static std::string name_of_node(arbiter::node_id node) {
    return fmt::format("n{}", node);
}

class related_cluster::machine final : public core_host {
public:
    machine(related_cluster& in, node_id id)
        : core_host(in.group_.at(id), cluster_of(id, nodes)), cluster_(in), id_(id) {}

    // Never, if the daemon ends before.
    void later(instant delay, std::function<void()> what) {
        cluster_.events_.emplace(cluster_.now_ + delay,
                                 [this, life = life_, what = std::move(what)] {
                                     if (life == life_ && core() != nullptr) {
                                         what();
                                     }
                                 });
    }
    void report_engine(const std::string& resource) {
        later(cluster_.random.below(5 * millisecond), [this, resource] {
            post(daemon::events::engine_reported{resource, cluster_.facts_of(resource, id_)});
        });
    }
    instant now() const override { return cluster_.now_; }

    void hang_installation(bool hangs) {
        installation_hangs_ = hangs;
        if (!hangs && hung_installation_) {
            carry_out(*std::exchange(hung_installation_, std::nullopt));
        }
    }

    bool is_on = true;
    std::map<std::uint64_t, apply::version> versions; // on its disk
    instant booted = 1;
    std::map<std::string, replica> replicas;

private:
    void started() override {
        configure();
        for (const auto& each : cluster_.settings_.named()) {
            report_engine(each.first);
        }
    }
    void stopped() override;
    void call_at(instant when, std::function<void()> what) override {
        later(when - now(), std::move(what));
    }
    void configure() {
        daemon::events::configured all;
        for (const auto& [name, policy] : cluster_.settings_.named()) {
            all.resources.push_back(terms_of(name, policy));
        }
        post(all);
    }
    daemon::installed_version files_on_disk() const override { return installed_; }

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
        terms.policy.services.back().what =
            services::unit_step{fmt::format("unit{}", installed_.id)};
        terms.protects = true;
        return terms;
    }

    // As engine_commands does, it runs the commands for one resource in their order.
    void carry_out(const daemon::effects::run_command& order) override {
        const std::string resource = order.resource;
        const arbiter::engine_command what = order.what;
        instant& ends = last_command_ends_[resource];
        ends = std::max(ends, now()) + cluster_.random.below(50 * millisecond);
        later(ends - now(), [this, resource, what, number = order.number] {
            replica& its = replicas[resource];
            const arbiter::engine_facts facts = cluster_.facts_of(resource, id_);
            const bool is_refused = what == arbiter::engine_command::promote
                                        ? facts.peer_primary || !facts.up_to_date
                                        : what == arbiter::engine_command::demote && its.is_started;
            cluster_.require(what != arbiter::engine_command::demote_with_errors,
                             fmt::format("{} is demoted by force on {}", resource, id_));
            if (!is_refused && (what == arbiter::engine_command::promote ||
                                what == arbiter::engine_command::demote)) {
                its.is_primary = what == arbiter::engine_command::promote;
                cluster_.engines_changed(resource);
            }
            post(daemon::events::command_ended{number, {is_refused ? 11 : 0, false, "refused"}});
        });
    }
    using core_host::carry_out;
    void carry_out(const daemon::effects::order_services& order) override;
    void carry_out(const daemon::effects::log& order) override {
        // Nodes that pass a resource to and fro may need no time for that, and start nothing.
        cluster_.require(++lines_logged_ < 100 * (10 + replicas.size()),
                         "a daemon never comes to rest");
        if (std::getenv("LOCKSTEP_VERBOSE") != nullptr) {
            fmt::print("{:.3f} n{}: {}\n", static_cast<double>(now()) / second, id_, order.line);
        }
    }
    void carry_out(const daemon::effects::run_task& order) override;
    result<std::string> output_of(const daemon::effects::run_task& order);

    related_cluster& cluster_;
    const node_id id_;
    std::uint64_t life_ = 0;
    std::size_t lines_logged_ = 0;
    daemon::installed_version installed_;
    bool installation_hangs_ = false;
    std::optional<daemon::effects::run_task> hung_installation_;
    std::map<std::string, std::shared_ptr<service>> services_;
    std::map<std::string, instant> last_command_ends_;
};

// As a real chain, it acts only from the loop, and first looks at what runs.
class related_cluster::service {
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

    ~service() {
        ++*turn_;
        own().on_failure = [] {};
    }
    service(const service&) = delete;
    service& operator=(const service&) = delete;

    void carry_out(daemon::effects::order_services::kind what) {
        using kind = daemon::effects::order_services::kind;
        cluster_.require(what != kind::pause && what != kind::restart, "nobody has asked for that");
        if (what == kind::start) {
            start();
        } else if (what == kind::stop) {
            stop();
        } else if (what != kind::replace) {
            hold_starts(what == kind::hold_starts);
        }
    }
    void report(bool has_ended) {
        host_.post(daemon::events::services_reported{
            resource_,
            {state_, {{}}, state_ == chain_state::failed ? failure_ : std::nullopt, {}},
            has_ended});
    }

private:
    void start() {
        if (!std::exchange(is_wanted_, true) || state_ == chain_state::failed) {
            state_ = chain_state::looking;
            next(millisecond, [this] { go_on_starting(); });
        }
    }
    void stop() {
        is_wanted_ = false;
        if (state_ != chain_state::stopped) {
            state_ = chain_state::stopping;
        }
        next(0, [this] { go_on_stopping(); });
    }
    void hold_starts(bool is_held) {
        is_held_ = is_held;
        if (state_ == chain_state::waiting) {
            next(0, [this] { go_on_starting(); });
        }
    }
    replica& own() { return host_.replicas[resource_]; }
    void next(instant delay, std::function<void()> what) {
        host_.later(delay, [last = turn_, turn = ++*turn_, what = std::move(what)] {
            if (turn == *last) {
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
        failure_ = {"service", during, "it is broken"};
        next(0, [this] { report(true); });
    }

    void go_on_starting() {
        if (!own().is_running && is_held_) {
            state_ = chain_state::waiting;
            report(false);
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
            report(true);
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
            report(true);
        });
    }

    related_cluster& cluster_;
    machine& host_;
    const node_id node_;
    const std::string resource_;
    chain_state state_ = chain_state::unknown;
    bool is_wanted_ = false;
    bool is_held_ = false;
    std::optional<services::chain_failure> failure_;
    const std::shared_ptr<std::uint64_t> turn_ = std::make_shared<std::uint64_t>(0);
};

void related_cluster::machine::stopped() {
    ++life_;
    hung_installation_.reset();
    services_.clear();
}

// A request of these tests has the content of its file in the place of the path.
void related_cluster::machine::carry_out(const daemon::effects::run_task& order) {
    using task = daemon::effects::run_task::kind;
    cluster_.require(order.what != task::sync_services,
                     order.input + " is about to be demoted by force");
    if (order.what == task::read_file) {
        post(daemon::events::task_ended{order.number, order.input});
    } else if (order.what == task::store_standby || order.what == task::clear_standby) {
        core_host::carry_out(order);
    } else if (order.what == task::install_version && installation_hangs_) {
        hung_installation_ = order;
    } else {
        const bool is_slow =
            order.what == task::install_version || order.what == task::adjust_engines;
        later(cluster_.random.below(is_slow ? second : 50 * millisecond), [this, order] {
            post(daemon::events::task_ended{order.number, output_of(order)});
        });
    }
}

result<std::string> related_cluster::machine::output_of(const daemon::effects::run_task& order) {
    using task = daemon::effects::run_task::kind;
    const std::uint64_t id = std::strtoull(order.input.c_str(), nullptr, 16);
    if (order.what == task::store_version) {
        const apply::version offered = apply::decode_version(order.input).value();
        versions[offered.id] = offered;
    } else if (order.what == task::load_version) {
        return versions.contains(id) ? result<std::string>(apply::encode(versions.at(id)))
                                     : fail("it is not stored");
    } else if (order.what == task::install_version) {
        cluster_.require(versions.contains(id), "a version is installed that the node lacks");
        installed_ = id == installed_.id ? installed_ : daemon::installed_version{id};
    } else if (order.what == task::reload) {
        configure();
    } else if (order.what == task::complete_version) {
        installed_.is_adjusted |= id == installed_.id;
        std::uint64_t missing = id;
        while (versions.contains(missing)) {
            missing = versions.at(missing).parent;
        }
        return missing != 0 ? fmt::format("{:x}", missing) : "";
    }
    return std::string();
}

void related_cluster::machine::carry_out(const daemon::effects::order_services& order) {
    if (order.what == daemon::effects::order_services::kind::replace) {
        services_.erase(order.resource);
        services_[order.resource] = std::make_shared<service>(cluster_, id_, order.resource);
    }
    services_.at(order.resource)->carry_out(order.what);
    later(0, [this, resource = order.resource] { services_.at(resource)->report(false); });
}

related_cluster::related_cluster(std::uint64_t seed, const std::string& text)
    : random(seed),
      settings_(
          settings::parse_document(text, "lockstep.conf").and_then(daemon::policies::read).value()),
      group_(seed, nodes) {
    create_records();
    std::vector<arbiter::test::whole_daemon*> all;
    for (node_id node = 1; node <= nodes; ++node) {
        all.push_back(machines_.emplace_back(std::make_unique<machine>(*this, node)).get());
    }
    group_.run_daemons(all);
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
    } else {
        group_.crash(node);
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
}

void related_cluster::restart_daemon(node_id node) {
    group_.crash(node);
    advance(random.below(second));
    group_.start(node);
}

void related_cluster::break_service(const std::string& resource, node_id node) {
    last_ran_[resource] = now_;
    at(resource, node).is_broken = true;
    at(resource, node).on_failure();
}

// The command waits for a second, so that it does not disturb the later ones.
bool related_cluster::is_accepted(node_id node, const daemon::request& what,
                                  core_host::on_answer answered) {
    machine& host = *machines_[node - 1];
    const bool is_patient = static_cast<bool>(answered);
    const auto is_refused = std::make_shared<bool>(false);
    const auto who = host.ask(what, [is_refused, answered = std::move(answered)](const auto& said) {
        *is_refused = said.code != 0;
        if (answered) {
            answered(said);
        }
    });
    if (!is_patient) {
        host.later(second, [&host, who] { host.give_up(who); });
    }
    return !*is_refused;
}

bool related_cluster::evict(const std::string& resource, std::optional<node_id> to) {
    return is_accepted(machines_[0]->is_on ? 1 : 2,
                       {daemon::verb::evict, resource, to ? name_of_node(*to) : ""});
}

bool related_cluster::restart(const std::string& resource) {
    const node_id node = place_of(resource);
    return node != 0 && is_accepted(node, {daemon::verb::restart, resource, {}});
}

void related_cluster::set_standby(node_id node, bool is_on) {
    is_accepted(node, {is_on ? daemon::verb::standby : daemon::verb::online, {}, {}});
}

bool related_cluster::apply(node_id node, core_host::on_answer answered) {
    const auto chosen = arbiter::configuration_in(daemon_on(node).book()->state());
    daemon::request what{daemon::verb::apply_version, {}, {}};
    what.argument = apply::encode(apply::version{chosen.number + 1, ++versions_made_, chosen.id});
    return is_accepted(node, what, std::move(answered));
}

void related_cluster::hang_installation(node_id node, bool hangs) {
    machines_[node - 1]->hang_installation(hangs);
}

std::size_t related_cluster::versions_on(node_id node) const {
    return machines_[node - 1]->versions.size();
}

const core_host& related_cluster::daemon_on(node_id node) const {
    return *machines_[node - 1];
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
