#include "simulation/cluster/daemon_process.hpp"

#include <utility>

#include <fmt/format.h>

namespace lockstep::simulation {

namespace {

corosync::cluster_settings cluster_for(arbiter::node_id self, arbiter::node_id nodes,
                                       const daemon_settings& settings) {
    corosync::cluster_settings made = cluster_of(self, nodes);
    if (settings.quorum_device) {
        made.quorum.device = "net";
        made.quorum.device_algorithm = "ffsplit";
    }
    return made;
}

daemon::request request_for(daemon::verb what, const std::string& node = {}) {
    const bool is_for_node = what == daemon::verb::standby || what == daemon::verb::online ||
                             what == daemon::verb::leave || what == daemon::verb::begin_shutdown;
    return {what, is_for_node ? "" : daemon_process::resource_name, node};
}

} // namespace

daemon_process::daemon_process(world& in, arbiter::test::member& its, arbiter::node_id nodes,
                               const daemon_settings& settings)
    : core_host(its, cluster_for(its.id(), nodes, settings)), world_(in), settings_(settings) {
    if (!has_engine()) {
        return;
    }
    node_programs::daemon_calls calls;
    calls.is_up = [this] { return core() != nullptr; };
    calls.ask = [this](std::uint64_t request, daemon::request what) {
        what.what = daemon::verb::fence_peer;
        what.resource = resource_name;
        at_daemon([this, request, what] {
            handlers_[request] = ask(what, [this, request](const daemon::answer& said) {
                programs_->answer(request, static_cast<arbiter::fence_answer>(said.code));
            });
        });
    };
    calls.give_up = [this](std::uint64_t request) {
        at_daemon([this, request] { give_up(handlers_[request]); });
    };
    programs_.emplace(world_, side(), std::move(calls));
    events_.emplace(world_, side(), [this](const engines::engine_facts& now_is) {
        post(daemon::events::engine_reported{resource_name, now_is});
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
    if (has_engine()) {
        post(daemon::events::configured{{terms()}});
        events_->listen();
    }
    on_start();
    if (settings_.quorum_device && settings_.fencing_device) {
        beat();
    }
}

// Only the fencing beside a quorum device needs the heartbeats.
void daemon_process::beat() {
    call_at(now() + second, [this] {
        member().broadcast_other(
            daemon::group_message(supervision::message(supervision::heartbeat{now()})));
        beat();
    });
}

daemon::resource_terms daemon_process::terms() {
    const bool is_pair = world_.size() == 2;
    daemon::resource_terms its;
    its.arbitration = {resource_name,
                       member().id(),
                       is_pair ? 3 - member().id() : 0,
                       is_pair ? settings_.lease : 0,
                       settings_.outdate_limit,
                       is_pair && settings_.fencing_device,
                       has_dropped_link(resource_name),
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
        its.policy.prefer = {fmt::format("n{}", settings_.preferred)};
    }
    if (settings_.has_services) {
        services::service_step& clients = its.policy.services.emplace_back();
        clients.what = services::unit_step{"clients"};
        clients.name = "clients";
        clients.after_settling = !settings_.has_leased_address;
        clients.stop_limit = {};
    }
    its.protects = true;
    return its;
}

void daemon_process::stopped() {
    ++life_;
    paused_ = false;
    held_.clear();
    chain_.reset();
    handlers_.clear();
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
    if (!member().up()) {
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

void daemon_process::post_soon(daemon::event what) {
    at_daemon([this, what = std::move(what)] { post(what); });
}

// --- effects ---

void daemon_process::call_at(arbiter::instant when, std::function<void()> what) {
    world_.events.at(when, [this, what = std::move(what), life = life_] {
        if (life == life_) {
            paused_ ? held_.push_back(what) : what();
        }
    });
}

void daemon_process::carry_out(const daemon::effects::run_command& order) {
    at_daemon([this, order] {
        programs_->run(order.what, [this, number = order.number](const arbiter::command_end& how) {
            post_soon(daemon::events::command_ended{number, how});
        });
    });
}

void daemon_process::carry_out(const daemon::effects::order_services& order) {
    const auto report = [this](bool has_ended) {
        at_daemon([this, has_ended, state = chain_->facts().state] {
            const services::chain_facts now_is = chain_->facts();
            post(daemon::events::services_reported{resource_name, now_is,
                                                   has_ended && now_is.state == state});
        });
    };
    if (order.what == daemon::effects::order_services::kind::replace) {
        chain_ = std::make_unique<node_services>(world_.events, world_.random, services_,
                                                 [report] { report(true); });
    }
    chain_->carry_out(order);
    report(false);
}

void daemon_process::note(const std::string& line) {
    if (has_engine()) {
        world_.say(side(), fmt::format("lockstepd: {}", line));
    }
}

// --- people ---

// As with `lockstep --wait 1`: a request that is late must not disturb a later phase of the run.
void daemon_process::type(daemon::verb what, const std::string& node) {
    note(fmt::format("lockstep {} {}", name_of(what), node));
    at_daemon([this, what, node] {
        call_at(now() + second, [this, who = ask(request_for(what, node))] { give_up(who); });
    });
}

void daemon_process::ask_to_promote(bool asked) {
    if (asked && member().up()) {
        note("lockstep promote");
    }
    at_daemon([this, asked] {
        give_up(std::exchange(promotion_, asked ? ask(request_for(daemon::verb::promote)) : 0));
    });
}

void daemon_process::demote() {
    note("lockstep demote");
    at_daemon([this] { ask(request_for(daemon::verb::demote)); });
}

void daemon_process::release() {
    type(daemon::verb::release);
}

void daemon_process::evict(arbiter::node_id to) {
    type(daemon::verb::evict, std::to_string(to));
}

void daemon_process::leave(daemon::departure how) {
    if (how == daemon::departure::leaves) {
        type(daemon::verb::begin_shutdown); // as lockstep-leave.service does
    }
    type(how == daemon::departure::none      ? daemon::verb::online
         : how == daemon::departure::standby ? daemon::verb::standby
                                             : daemon::verb::leave);
}

daemon::explanation daemon_process::explain() const {
    return daemon::explain(core()->resources().known_of(resource_name));
}

} // namespace lockstep::simulation
