#include "simulation/cluster/node_programs.hpp"

#include <utility>

#include <fmt/format.h>

namespace lockstep::simulation {

using engines::command;

namespace {

constexpr instant command_limit = 150 * second;
constexpr instant demote_again_after = 250 * millisecond;
constexpr unsigned demotions_max = 20;
constexpr instant ask_again_after = second;

std::string_view name_of(command what) {
    switch (what) {
    case command::adjust:
        return "adjust";
    case command::isolate_primary:
    case command::drop_link:
        return "disconnect --force";
    case command::disconnect:
        return "disconnect";
    case command::connect:
        return "connect";
    case command::outdate:
        return "outdate";
    case command::outdate_peer:
        return "outdate-peer";
    case command::check_peer:
        return "check-peer";
    case command::promote:
        return "primary";
    case command::promote_alone:
        return "primary --peer-outdated";
    case command::demote:
        return "secondary";
    case command::demote_with_errors:
        break;
    }
    return "secondary --force";
}

bool is_outdated_or_less(const replica::outcome& end) {
    return end.ok || end.code == static_cast<int>(state::verdict::lower_than_outdated);
}

} // namespace

node_programs::node_programs(world& in, unsigned side, daemon_calls daemon)
    : world_(in), side_(side), daemon_(std::move(daemon)) {}

void node_programs::after(instant delay_max, std::function<void()> what) {
    world_.events.after(world_.random.below(delay_max), std::move(what));
}

// --- drbdadm ---

void node_programs::run(command what, engines::engine_commands::on_end ended) {
    world_.say(side_, fmt::format("lockstepd: drbdadm {}", name_of(what)));
    orders_.push_back({what, std::move(ended)});
    begin();
}

void node_programs::begin() {
    if (under_way_ || orders_.empty()) {
        return;
    }
    under_way_ = std::move(orders_.front());
    orders_.pop_front();
    tries_ = 0;
    const std::uint64_t number = ++number_;
    world_.events.after(command_limit, [this, number] { end(number, {-1, true, "too late"}); });
    const instant start = world_.random.percent(90) ? 20 * millisecond : 500 * millisecond;
    after(start, [this, number, what = under_way_->what, boot = boot_] {
        if (boot == boot_) {
            carry_out(number, what);
        }
    });
}

// Also if the daemon has ended meanwhile.
void node_programs::carry_out(std::uint64_t number, command what) {
    ++tries_;
    if (!engine().alive()) {
        end(number, {1, false, "no engine"});
        return;
    }
    const auto ended = [this, number, what](const replica::outcome& how) {
        const bool is_early = what == command::demote_with_errors &&
                              how.code == static_cast<int>(state::verdict::device_in_use);
        if (is_early && number == number_ && tries_ < demotions_max) {
            world_.events.after(demote_again_after,
                                [this, number, what] { carry_out(number, what); });
            return;
        }
        const bool good = what == command::outdate ? is_outdated_or_less(how) : how.ok;
        if (!good) {
            world_.say(side_, fmt::format("drbdadm {}: {}", name_of(what), how.text));
        }
        after(5 * millisecond, [this, number, good, text = how.text] {
            end(number, {good ? 0 : 1, false, text});
        });
    };
    at_engine([this, what, ended] { tell_engine(what, ended); });
}

// The command ends with its last connection, and fails if one of them does.
void node_programs::tell_each_connection(command what, const replica::on_outcome& ended) {
    const auto all = std::make_shared<std::pair<unsigned, replica::outcome>>(1, replica::outcome{});
    const auto one_ended = [all, ended](const replica::outcome& how) {
        all->second = how.ok ? all->second : how;
        if (--all->first == 0) {
            ended(all->second);
        }
    };
    for (unsigned other = 0; other < world_.size(); ++other) {
        if (other == side_ ||
            (what == command::isolate_primary &&
             world_.peer(side_, other).state_of(0).peer_role != state::role::primary)) {
            continue;
        }
        ++all->first;
        if (what == command::connect) {
            one_ended(world_.connect(side_, other));
        } else {
            world_.peer(side_, other).disconnect(what != command::disconnect, one_ended);
        }
    }
    one_ended({});
}

void node_programs::tell_engine(command what, replica::on_outcome ended) {
    replica::resource& machine = engine().machine();
    switch (what) {
    case command::adjust:
        world_.fail_with("the daemon runs `drbdadm adjust`, although no configuration has changed");
        break;
    case command::isolate_primary:
    case command::drop_link:
    case command::disconnect:
    case command::connect:
        tell_each_connection(what, ended);
        break;
    case command::outdate:
        machine.outdate(0, std::move(ended));
        break;
    case command::outdate_peer:
        machine.peer(only_peer).outdate_peer();
        ended({});
        break;
    case command::check_peer:
        machine.peer(only_peer).check_peer(std::move(ended));
        break;
    case command::promote_alone:
        machine.peer(only_peer).outdate_peer();
        [[fallthrough]];
    case command::promote:
        machine.primary(false, std::move(ended));
        break;
    case command::demote:
        machine.secondary(std::move(ended));
        break;
    case command::demote_with_errors:
        machine.secondary_with_errors(std::move(ended));
        break;
    }
}

// When it runs; not at all if it ends before.
void node_programs::at_engine(std::function<void()> what) {
    const auto again = [this, what, incarnation = engine().incarnation()] {
        if (engine().alive() && engine().incarnation() == incarnation) {
            at_engine(what);
        }
    };
    if (!engine().put_off(again)) {
        what();
    }
}

void node_programs::end(std::uint64_t number, const engines::command_end& how) {
    if (number != number_ || !under_way_) {
        return;
    }
    const order its = *std::exchange(under_way_, std::nullopt);
    its.ended(how);
    begin();
}

void node_programs::engine_ended() {
    while (!handlers_.empty()) {
        handler_ended(handlers_.begin()->first);
    }
    if (under_way_) {
        after(10 * millisecond, [this, number = number_] {
            end(number, {1, false, "the engine has ended"});
        });
    }
}

// --- the fence-peer handler ---

bool node_programs::handler_started(const replica::helper_call& call) {
    if (call.name != "fence-peer" && call.name != "fence-disk") {
        return false;
    }
    handlers_[call.id] = {engine().incarnation(), call.reason, call.link, std::nullopt};
    if (std::exchange(next_handler_hangs_, false)) {
        hung_handler_ = call.id;
    } else {
        after(50 * millisecond, [this, id = call.id] { handler_asks(id); });
    }
    return true;
}

void node_programs::restart_handlers() {
    if (const auto id = std::exchange(hung_handler_, std::nullopt)) {
        after(second, [this, id] { handler_asks(*id); });
    }
}

// It waits, and asks a daemon that was restarted again.
void node_programs::handler_asks(std::uint64_t id) {
    const auto found = handlers_.find(id);
    if (found == handlers_.end() || found->second.request) {
        return;
    }
    if (!daemon_.is_up()) {
        world_.events.after(ask_again_after, [this, id] { handler_asks(id); });
        return;
    }
    const std::uint64_t request = ++last_request_;
    found->second.request = request;
    daemon::request what;
    what.reason = daemon::reason_of(found->second.reason);
    what.link = found->second.link;
    what.call = id;
    daemon_.ask(request, what);
}

void node_programs::answer(std::uint64_t request, arbiter::fence_answer with) {
    for (auto each = handlers_.begin(); each != handlers_.end(); ++each) {
        const auto& [id, its] = *each;
        if (its.request != request) {
            continue;
        }
        world_.say(side_, fmt::format("lockstepd: fence-peer ({}) is answered by {}", its.reason,
                                      static_cast<int>(with)));
        const instant takes = world_.random.percent(80) ? 20 * millisecond : 3 * second;
        after(takes, [this, id = id, incarnation = its.engine, with] {
            engine().answer_helper(incarnation, id, static_cast<int>(with));
        });
        handlers_.erase(each);
        return;
    }
}

void node_programs::handler_ended(std::uint64_t id) {
    const auto found = handlers_.find(id);
    if (found == handlers_.end()) {
        return;
    }
    const handler its = found->second;
    handlers_.erase(found);
    if (its.request) {
        daemon_.give_up(*its.request);
    }
}

// drbdadm goes on, and nobody hears of it.
void node_programs::daemon_ended() {
    orders_.clear();
    under_way_.reset();
    ++number_;
    for (auto& [id, each] : handlers_) {
        if (std::exchange(each.request, std::nullopt)) {
            after(ask_again_after, [this, id = id] { handler_asks(id); });
        }
    }
}

} // namespace lockstep::simulation
