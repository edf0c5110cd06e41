// Runs queries and actions on the nodes. The daemons relay each as a task, in one order for all
// nodes, and only while they have a majority; see action_table.hpp for the other end.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"

namespace lockstep::daemon {

using node_list = std::vector<std::string>;

struct node_call {
    std::string action = "call"; // a node of 0.3.0 knows no such task
    std::string name{};
    nlohmann::json arguments{};
    node_list nodes{};      // empty: all
    std::uint64_t term = 0; // of the driver; 0: there is none

    LOCKSTEP_FIELDS(node_call, action, name, arguments, nodes, term)
};

// NOLINTNEXTLINE(bugprone-exception-escape): the default constructor of json throws nothing
struct node_reply {
    nlohmann::json answer{};
    std::string problem{};
    bool is_superseded = false; // the node knows of a later driver
    bool is_too_old = false;    // its release has no calls

    LOCKSTEP_FIELDS(node_reply, answer, problem, is_superseded)
};

// The outcomes of all online nodes, as their helpers have printed them. The code of an error is
// change::code_lost.
result<std::map<std::string, std::string>> relay_task(const std::string& task,
                                                      std::chrono::seconds limit);

class cluster_link {
public:
    std::uint64_t term = 0;
    // A node that is about to join has no daemon, so its calls go through this function.
    std::string guest;
    std::function<result<std::string>(const std::string& task)> ask_guest;

    // Offline nodes are missing.
    result<std::map<std::string, node_reply>>
    call(const std::string& name, const nlohmann::json& arguments, const node_list& nodes) const;
    // Fails with the problems of all nodes, unless each one has answered.
    result<std::map<std::string, nlohmann::json>>
    answers(const std::string& name, const nlohmann::json& arguments, const node_list& nodes) const;

    template <class Query>
    auto ask(const Query& what, const node_list& nodes) const {
        return answers(Query::name, what, nodes).and_then([](const auto& all) {
            return value_in<std::map<std::string, typename Query::answer>>(all);
        });
    }
    template <class Query>
    auto ask_one(const Query& what, const std::string& node) const {
        return ask(what, {node}).map([&node](const auto& all) { return all.at(node); });
    }
    template <class Action>
    result<> order(const Action& what, const node_list& nodes) const {
        return answers(Action::name, what, nodes).map([](const auto&) {});
    }
};

} // namespace lockstep::daemon
