// Walks the table of states and events in daemon/resource/resource_state.hpp.
#include <algorithm>
#include <array>
#include <fstream>
#include <iterator>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "daemon/resource/resource_state.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using daemon::resource_event;
using daemon::resource_state;

constexpr std::array event_names = {"idle",      "promote",   "serve",   "demote",
                                    "stopped",   "succeeded", "refused", "failed",
                                    "secondary", "due",       "retry"};
constexpr std::array goal_states = {"idle", "promoting", "serving", "stopping"};

using state_table = std::map<std::string, std::map<std::string, std::string>>;

state_table documented() {
    state_table table;
    std::vector<std::string> head;
    std::ifstream header(STATE_HEADER);
    for (std::string line; std::getline(header, line) && line != "#pragma once";) {
        std::istringstream cells(line.starts_with("//   ") ? line.substr(2) : "");
        const std::vector<std::string> row(std::istream_iterator<std::string>(cells), {});
        head = !row.empty() && row[0] == "state" ? row : head;
        for (std::size_t at = 1; at < row.size() && row != head; ++at) {
            table[row[0]][head.at(at)] = row[at];
        }
    }
    return table;
}

void every_cell_of_the_table_is_true(void**) {
    state_table table = documented();
    std::vector<resource_state> reached(1);
    for (std::size_t at = 0; at < reached.size(); ++at) {
        const resource_state from = reached[at];
        const std::string name(from.name());
        for (std::size_t event = 0; event < event_names.size(); ++event) {
            const std::string cell = table[name][event_names.at(event)];
            const std::string expected = cell == "=" ? name
                                         : cell == "goal"
                                             ? goal_states.at(static_cast<std::size_t>(from.goal()))
                                             : cell;
            const auto next = from.after(static_cast<resource_event>(event), 1);
            const std::string place = name + " and " + event_names.at(event) + ": ";
            assert_string_equal((place + std::string(next ? next->name() : "!")).c_str(),
                                (place + expected).c_str());
            if (next && event < goal_states.size()) {
                assert_int_equal(next->goal(), event);
            }
            if (next && std::ranges::none_of(reached, [&](const resource_state& each) {
                    return each.name() == next->name() && each.goal() == next->goal();
                })) {
                reached.push_back(*next);
            }
        }
    }
    assert_int_equal(table.size(), 9);
    assert_int_equal(reached.size(), 7 + 2 * goal_states.size());
}

void a_new_goal_does_not_prolong_a_time_limit(void**) {
    for (const resource_event end : {resource_event::succeeded, resource_event::refused}) {
        resource_state state;
        for (const resource_event each : {resource_event::demote, resource_event::stopped, end}) {
            state = state.after(each, 1000).value_or(resource_state{});
        }
        assert_int_equal(state.time_limit(), 500'001'000);
        state = state.after(resource_event::demote, 2000).value_or(resource_state{});
        assert_int_equal(state.time_limit(), 500'001'000);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(every_cell_of_the_table_is_true),
        cmocka_unit_test(a_new_goal_does_not_prolong_a_time_limit),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
