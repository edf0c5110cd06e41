#include "daemon/resource/outbox.hpp"

namespace lockstep::daemon {

void outbox::add(effect what) {
    effects_.push_back(std::move(what));
}

void outbox::run(const std::string& resource, arbiter::engine_command what, command_call ended) {
    commands_[++last_ticket_] = std::move(ended);
    add(effects::run_command{last_ticket_, resource, what});
}

void outbox::run(effects::run_task::kind what, std::string input, task_call ended) {
    tasks_[++last_ticket_] = std::move(ended);
    add(effects::run_task{last_ticket_, what, std::move(input)});
}

void outbox::reply(client_number who, answer what) {
    add(effects::reply{who, std::move(what)});
}

void outbox::note(std::string line) {
    add(effects::log{false, std::move(line)});
}

void outbox::problem(std::string line) {
    add(effects::log{true, std::move(line)});
}

void outbox::command_ended(ticket number, const arbiter::command_end& how) {
    if (const auto waiting = commands_.extract(number)) {
        waiting.mapped()(how);
    }
}

void outbox::task_ended(ticket number, const result<std::string>& how) {
    if (const auto waiting = tasks_.extract(number)) {
        waiting.mapped()(how);
    }
}

std::vector<effect> outbox::take_effects() {
    return std::exchange(effects_, {});
}

} // namespace lockstep::daemon
