#include "simulation/cluster/daemon_process.hpp"

#include <utility>

#include <fmt/format.h>

namespace lockstep::simulation {

namespace {

constexpr std::chrono::seconds corosync_token{1};

std::string name_of(arbiter::node_id node) {
    return fmt::format("node {}", node);
}

} // namespace

daemon_process::daemon_process(world& in, arbiter::test::member& its,
                               const daemon_settings& settings)
    : world_(in), member_(its), settings_(settings) {
    if (!has_engine()) {
        return;
    }
    node_programs::daemon_calls calls;
    calls.is_up = [this] { return member_.up(); };
    calls.ask = [this](std::uint64_t request, const daemon::request& what) {
        at_daemon([this, request, what] {
            using cause = arbiter::fence_cause;
            member_.mind->fence_asked(
                resource, request,
                what.reason == daemon::fence_reason::own_disk           ? cause::own_disk
                : what.reason == daemon::fence_reason::peer_disk        ? cause::disk
                : what.reason == daemon::fence_reason::unconfirmed_disk ? cause::unconfirmed_disk
                                                                        : cause::link,
                {what.link, what.call});
        });
    };
    calls.give_up = [this](std::uint64_t request) {
        at_daemon([this, request] { member_.mind->fence_given_up(resource, request); });
    };
    programs_.emplace(world_, side(), std::move(calls));
    events_.emplace(world_, side(), [this](const engines::engine_facts& now_is) {
        resources_->engine(resource, now_is);
    });
    engine().on_helper = [this](const replica::helper_call& call) {
        events_->helper_called(call);
        return programs_->handler_started(call);
    };
    engine().on_helper_killed = [this](std::uint64_t id) { programs_->handler_ended(id); };
    engine().on_changed = [this, before = engine().on_changed] {
        if (before) {
            before();
        }
        events_->engine_changed();
    };
}

// --- the process ---

void daemon_process::started() {
    ++life_;
    paused_ = false;
    telling_ = false;
    wakes_ = arbiter::never;
    daemon::node_ports& needs = *this;
    resources_ = std::make_unique<daemon::local_resources>(*member_.mind, needs, member_.id(),
                                                           name_of(member_.id()), corosync_token);
    if (has_engine()) {
        resources_->serve(terms());
        events_->listen();
    }
    resources_->leave(standby_ ? daemon::departure::standby : daemon::departure::none);
    configured(member_.book->members());
}

daemon::resource_terms daemon_process::terms() const {
    const bool is_pair = world_.size() == 2;
    daemon::resource_terms its;
    its.arbitration = {resource,
                       member_.id(),
                       is_pair ? 3 - member_.id() : 0,
                       is_pair ? settings_.lease : 0,
                       settings_.outdate_limit,
                       is_pair && settings_.fencing_device,
                       link_dropped_,
                       settings_.places};
    for (unsigned other = 0; other < world_.size() && !is_pair; ++other) {
        if (other != side()) {
            its.arbitration.mesh.push_back({other + 1, 1U << other, world_.has_disk(other)});
            if (settings_.fencing_device) {
                its.arbitration.fenceable.insert(other + 1);
            }
        }
    }
    its.has_disk = world_.has_disk(side());
    its.policy.by = settings_.places ? daemon::promotion::self : daemon::promotion::manual;
    its.policy.move_back = settings_.moves_back;
    if (settings_.preferred != 0) {
        its.policy.prefer = {name_of(settings_.preferred)};
    }
    if (settings_.has_services) {
        services::service_step& clients = its.policy.services.emplace_back();
        clients.what = services::unit_step{"clients"};
        clients.name = "clients";
    }
    its.protects = true;
    return its;
}

void daemon_process::ended() {
    ++life_;
    paused_ = false;
    held_.clear();
    resources_.reset();
    if (has_engine()) {
        events_->listen_no_more();
        programs_->daemon_ended();
    }
}

void daemon_process::pause(bool paused) {
    paused_ = paused;
    if (has_engine()) {
        events_->pause(paused);
    }
    for (const auto& each :
         paused ? std::deque<std::function<void()>>{} : std::exchange(held_, {})) {
        at_daemon(each);
    }
}

void daemon_process::at_daemon(std::function<void()> what) {
    if (!member_.up()) {
        return;
    }
    if (paused_) {
        held_.push_back(std::move(what));
        return;
    }
    world_.events.after(0, [this, what = std::move(what), life = life_] {
        if (life != life_) {
            return;
        }
        if (paused_) {
            held_.push_back(what);
        } else {
            what();
        }
    });
}

void daemon_process::engine_ended() {
    events_->engine_ended();
    programs_->engine_ended();
}

// With the machine all that runs there has ended.
void daemon_process::power_lost() {
    services_.run = false;
    if (programs_) {
        programs_->power_lost();
    }
}

// --- the arbiter ---

void daemon_process::command(arbiter::engine_command what) {
    at_daemon([this, what] { resources_->obey(resource, what); });
}

void daemon_process::answer(std::uint64_t request, arbiter::fence_answer with) {
    programs_->answer(request, with);
}

void daemon_process::committed() {
    at_daemon([this] { resources_->committed(resource); });
}

void daemon_process::configured(const arbiter::node_set& members) {
    if (resources_) {
        resources_->configured(members);
        at_daemon([this] { resources_->look(); });
    }
}

void daemon_process::delivered(arbiter::node_id from, const arbiter::message& what) {
    if (!resources_) {
        return;
    }
    if (const auto* const said = std::get_if<arbiter::report>(&what)) {
        resources_->received(from, *said);
    } else {
        resources_->majority_may_differ();
    }
}

// --- what the resources need ---

void daemon_process::run(const std::string& /*resource*/, engines::command what,
                         engines::engine_commands::on_end ended) {
    programs_->run(what, [this, ended = std::move(ended)](const engines::command_end& how) {
        at_daemon([ended, how] { ended(how); });
    });
}

std::unique_ptr<daemon::service_set>
daemon_process::make_services(const std::string& /*resource*/,
                              const std::vector<services::service_step>& /*steps*/) {
    const auto tell = [this](void (daemon::local_resource::*what)()) {
        return [this, what] { at_daemon([this, what] { (resources_->find(resource)->*what)(); }); };
    };
    return std::make_unique<node_services>(
        world_.events, world_.random, services_,
        node_services::calls{
            tell(&daemon::local_resource::services_run),
            tell(&daemon::local_resource::services_stopped),
            [this](const auto& how) {
                at_daemon([this, how] { resources_->find(resource)->services_failed(how); });
            },
            [this] { at_daemon([this] { resources_->find(resource)->services_synced({}); }); }});
}

void daemon_process::wake_resources_at(arbiter::instant when) {
    if (when >= wakes_) {
        return;
    }
    wakes_ = when;
    world_.events.at(std::max(when, now()), [this, when, life = life_] {
        if (life == life_ && wakes_ == when) {
            wakes_ = arbiter::never;
            at_daemon([this] { resources_->timer(); });
        }
    });
}

void daemon_process::changed() {
    if (!std::exchange(telling_, true)) {
        at_daemon([this] {
            telling_ = false;
            tell();
        });
    }
}

void daemon_process::tell() {
    if (const auto news = resources_->news()) {
        member_.broadcast(*news);
    }
    const daemon::local_resource* const its = resources_->find(resource);
    if (its != nullptr && its->is_primary()) {
        resources_->forget(who_promotes); // has waited for it
    }
    if (its != nullptr && its->is_free()) {
        resources_->forget(who_demotes);
    }
}

void daemon_process::refuse(daemon::asker /*who*/, const std::string& why) {
    problem(why);
}

void daemon_process::note(const std::string& line) {
    if (has_engine()) {
        world_.say(side(), fmt::format("lockstepd: {}", line));
    }
}

void daemon_process::problem(const std::string& line) {
    note(line);
}

// --- people ---

void daemon_process::ask_to_promote(bool asked) {
    if (asked && member_.up()) {
        note("lockstep promote");
    }
    at_daemon([this, asked] {
        if (asked) {
            resources_->find(resource)->promote(who_promotes);
        } else {
            resources_->forget(who_promotes);
        }
    });
}

void daemon_process::demote() {
    note("lockstep demote");
    at_daemon([this] { resources_->find(resource)->demote(who_demotes); });
}

void daemon_process::release() {
    note("lockstep release");
    at_daemon([this] { member_.book->propose(resource, arbiter::set_held{false}); });
}

void daemon_process::evict(arbiter::node_id to) {
    note(fmt::format("lockstep evict --to {}", to));
    at_daemon([this, to] { member_.book->propose(resource, arbiter::move_to{to}); });
}

void daemon_process::leave(daemon::departure how) {
    note(how == daemon::departure::none      ? "lockstep online"
         : how == daemon::departure::standby ? "lockstep standby"
                                             : "lockstep leave");
    at_daemon([this, how] {
        standby_ =
            how == daemon::departure::standby || (standby_ && how != daemon::departure::none);
        if (how == daemon::departure::leaves) {
            resources_->begin_shutdown(); // as lockstep-leave.service does
        }
        resources_->leave(how);
    });
}

daemon::explanation daemon_process::explain() const {
    return daemon::explain(resources_->known_of(resource, name_of));
}

} // namespace lockstep::simulation
