// Finds the code of an action or a query by its name.
//
// Each is a struct with a `name`, its arguments as fields, and run(). For the driver that function
// takes a `driver`; for a node it takes `apply_here_options`. A query also has a type `answer`, and
// changes nothing. Journals hold these names and fields, so a release may only add to them.
#pragma once

#include <string>

#include "daemon/cli/change/journal.hpp"
#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/transaction/cluster_link.hpp"

namespace lockstep::daemon {

class driver;

template <class Action>
change::action in_driver(std::string text, const Action& what, node_list needed = {}) {
    return {Action::name, json_text(what), std::move(text), change::place::driver,
            std::move(needed)};
}

template <class Action>
change::action in_driver_on(const std::string& node, std::string text, const Action& what,
                            change::if_offline absent = change::if_offline::needed) {
    return {Action::name, json_text(what), std::move(text), change::place::driver_on_node,
            {node},       absent};
}

// With no nodes there is nothing to do.
template <class Action>
change::action on_nodes(const node_list& nodes, std::string text, const Action& what,
                        change::if_offline absent = change::if_offline::needed) {
    return nodes.empty() ? change::action{}
                         : change::action{Action::name,         json_text(what), std::move(text),
                                          change::place::nodes, nodes,           absent};
}

template <class Condition>
change::action only_after(const Condition& condition, change::action what) {
    if (!what.name.empty()) {
        what.condition = {Condition::name, json_text(condition)};
    }
    return what;
}

result<> run_in_driver(const change::action& what, driver& with);
// It returns the reply. A node that is about to join answers only queries.
std::string run_call_here(const node_call& what, const apply_here_options& how,
                          bool only_queries = false);

} // namespace lockstep::daemon
