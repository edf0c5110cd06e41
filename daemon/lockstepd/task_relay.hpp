// Carries a task of `lockstep add` or `lockstep doctor` to all members, and their outcomes back.
// The daemons do not look into either; see daemon/cli/lockstep_setup/node_tasks.hpp.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "daemon/config/version.hpp"
#include "daemon/lockstepd/apply_helper.hpp"
#include "daemon/lockstepd/group_link.hpp"

namespace lockstep::daemon {

class task_relay {
public:
    task_relay(const node_environment& env, group_link& group)
        : env_(env), group_(group), helper_(env) {}

    void begin(client_number who, const std::string& path, const arbiter::node_set& members);
    void received(arbiter::node_id from, const apply::message& what);
    void members_changed(const arbiter::node_set& members);

private:
    struct open_task {
        client_number who = 0;
        arbiter::node_set awaited;
        std::map<std::string, std::string> outcomes{}; // by the name of the node
    };

    void run_next();
    void answer_finished();

    const node_environment& env_;
    group_link& group_;
    std::map<std::uint64_t, open_task> open_;
    std::deque<apply::message> queue_; // the first is under way on this node
    apply_helper helper_;
};

} // namespace lockstep::daemon
