#include "daemon/resource/outbox.hpp"

namespace lockstep::daemon {

void outbox::run(const std::string& resource, arbiter::engine_command what, command_call ended) {
    commands_[++last_ticket_] = std::move(ended);
    add(effects::run_command{last_ticket_, resource, what});
}

void outbox::run(effects::run_task::kind what, std::string input, task_call ended) {
    tasks_[++last_ticket_] = std::move(ended);
    add(effects::run_task{last_ticket_, what, std::move(input)});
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

} // namespace lockstep::daemon
