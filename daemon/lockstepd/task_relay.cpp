#include "daemon/lockstepd/task_relay.hpp"

#include <nlohmann/json.hpp>

#include "daemon/lockstepd/random.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

using arbiter::node_id;
using arbiter::node_set;

void task_relay::begin(client_number who, const std::string& path, const node_set& members) {
    const auto task = read_file_unchanged(path);
    if (!task || task->size() > apply::version_bytes_max) {
        env_.refuse(who, task ? "the task is larger than a message" : task.error().text());
        return;
    }
    const std::uint64_t id = random_identity();
    open_[id] = {who, members};
    group_.send(apply::message{apply::message::kind::task, id, *task});
}

void task_relay::received(node_id from, const apply::message& what) {
    if (what.what == apply::message::kind::task) {
        queue_.push_back(what);
        if (queue_.size() == 1) {
            run_next();
        }
    } else if (const auto found = open_.find(what.id);
               found != open_.end() && what.what == apply::message::kind::outcome) {
        found->second.awaited.erase(from);
        found->second.outcomes[env_.cluster.name_of(from)] = what.payload;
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
            env_.reply(task.who,
                       {0, nlohmann::json(task.outcomes)
                               .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)});
        }
        return task.awaited.empty();
    });
}

void task_relay::run_next() {
    helper_.run("task", queue_.front().payload, [this](const result<std::string>& outcome) {
        group_.send(apply::message{apply::message::kind::outcome, queue_.front().id,
                                   outcome ? *outcome : outcome.error().text()});
        queue_.pop_front();
        if (!queue_.empty()) {
            run_next();
        }
    });
}

} // namespace lockstep::daemon
