// Collects the effects of the event that the core is handling, and remembers who waits for the end
// of each command and task. Sans I/O.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "daemon/resource/effects.hpp"

namespace lockstep::daemon {

class outbox {
public:
    using command_call = std::function<void(const arbiter::command_end&)>;
    using task_call = std::function<void(const result<std::string>&)>;

    // --- for the parts of the core ---

    arbiter::instant now() const { return now_; } // the time of the event
    void add(effect what) { effects_.push_back(std::move(what)); }
    void run(const std::string& resource, arbiter::engine_command what, command_call ended);
    void run(effects::run_task::kind what, std::string input, task_call ended);
    void reply(client_number who, answer what) { add(effects::reply{who, std::move(what)}); }
    void refuse(client_number who, std::string why) { reply(who, {1, std::move(why)}); }
    void note(std::string line) { add(effects::log{false, std::move(line)}); }
    void problem(std::string line) { add(effects::log{true, std::move(line)}); }
    // local_resources::timer() is called then at the latest.
    void wake_resources_at(arbiter::instant when) { wakes_ = std::min(wakes_, when); }
    // Something has changed that other daemons are told, or that a request waits for.
    void changed() { has_changed_ = true; }

    // --- for node_core ---

    void begin_event(arbiter::instant now) { now_ = now; }
    void command_ended(ticket number, const arbiter::command_end& how);
    void task_ended(ticket number, const result<std::string>& how);
    arbiter::instant resources_wake() const { return wakes_; }
    void clear_wake() { wakes_ = arbiter::never; }
    bool take_change() { return std::exchange(has_changed_, false); }
    std::vector<effect> take_effects() { return std::exchange(effects_, {}); }

private:
    arbiter::instant now_ = 0;
    arbiter::instant wakes_ = arbiter::never;
    bool has_changed_ = false;
    std::vector<effect> effects_;
    ticket last_ticket_ = 0;
    std::map<ticket, command_call> commands_;
    std::map<ticket, task_call> tasks_;
};

} // namespace lockstep::daemon
