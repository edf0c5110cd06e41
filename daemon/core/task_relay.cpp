#include "daemon/core/task_relay.hpp"

#include <nlohmann/json.hpp>

namespace lockstep::daemon {

using arbiter::node_id;
using arbiter::node_set;

void task_relay::begin(client_number who, const std::string& task) {
    if (task.size() > apply::version_bytes_max) {
        node_.out.refuse(who, "the task is larger than a message");
        return;
    }
    const std::uint64_t id = node_.new_identity();
    open_[id] = {who, node_.arbiter.book().members()};
    node_.send(apply::message{apply::message::kind::task, id, task});
}

void task_relay::received(node_id from, const apply::message& what) {
    if (what.what == apply::message::kind::task) {
        node_.out.run(effects::run_task::kind::node_task, what.payload,
                      [this, id = what.id](const result<std::string>& outcome) {
                          node_.send(apply::message{apply::message::kind::outcome, id,
                                                    outcome ? *outcome : outcome.error().text()});
                      });
    } else if (const auto found = open_.find(what.id);
               found != open_.end() && what.what == apply::message::kind::outcome) {
        found->second.awaited.erase(from);
        found->second.outcomes[node_.cluster.name_of(from)] = what.payload;
        answer_finished();
    }
}

void task_relay::members_changed(const node_set& members) {
    for (auto& [id, task] : open_) {
        task.awaited.erase_if([&members](node_id each) { return !members.contains(each); });
    }
    answer_finished();
}

void task_relay::answer_finished() {
    std::erase_if(open_, [this](const auto& each) {
        const open_task& task = each.second;
        if (task.awaited.empty()) {
            node_.out.reply(
                task.who, {0, nlohmann::json(task.outcomes)
                                  .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)});
        }
        return task.awaited.empty();
    });
}

} // namespace lockstep::daemon
