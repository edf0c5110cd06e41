// Carries a task of `lockstep add` or `lockstep doctor` to all members, and their outcomes back.
// The daemons do not look into either; see daemon/cli/lockstep_setup/node_tasks.hpp.
#pragma once

#include <map>
#include <string>

#include "daemon/config/version.hpp"
#include "daemon/resource/node_situation.hpp"

namespace lockstep::daemon {

class task_relay {
public:
    explicit task_relay(node_situation& node) : node_(node) {}

    void begin(client_number who, const std::string& task);
    void received(arbiter::node_id from, const apply::message& what);
    void members_changed(const arbiter::node_set& members);

private:
    struct open_task {
        client_number who = 0;
        arbiter::node_set awaited;
        std::map<std::string, std::string> outcomes{}; // by the name of the node
    };

    void answer_finished();

    node_situation& node_;
    std::map<std::uint64_t, open_task> open_;
};

} // namespace lockstep::daemon
