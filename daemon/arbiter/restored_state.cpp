#include "daemon/arbiter/restored_state.hpp"

#include <limits>
#include <string_view>

namespace lockstep::arbiter {

constexpr const char* position_record = "/position";
constexpr std::string_view seen_records = "/seen/";

version position_of(const ledger_state& state) {
    constexpr std::uint64_t end_of_view = std::numeric_limits<std::int64_t>::max();
    return state.position.value_or(version{state.promised, end_of_view});
}

version position_of_records(const ledger_state& state) {
    version sum{state.promised, state.cluster.at.counter};
    for (const auto& [name, record] : state.resources) {
        sum.counter += record.at.counter;
    }
    return sum;
}

void merge_positions(node_map<version>& into, const node_map<version>& other) {
    for (const auto& [node, position] : other) {
        into[node] = std::max(into[node], position);
    }
}

std::set<std::string> leave_all_sets(ledger_state& state, const node_set& restored) {
    std::set<std::string> names;
    for (auto& [name, record] : state.resources) {
        for (const node_id each : restored) {
            if (record.in_sync.erase(each) != 0) {
                names.insert(name);
            }
            // A Primary may add itself to a set that has members. Otherwise status names it.
            if (record.primary == each && !record.in_sync.empty()) {
                record.primary.reset();
            }
        }
    }
    return names;
}

// The record has the version 0.0, which the next view of an earlier release replaces.
static resource_record record_of_position(const version& position, std::optional<node_id> node) {
    resource_record made;
    made.removed = true;
    made.epoch = position.view;
    made.incarnation = position.counter + 1; // 0 would stand for no record
    made.preferred = node;
    return made;
}

ledger_state with_positions_as_records(ledger_state state) {
    if (state.position) {
        state.resources[position_record] = record_of_position(*state.position, std::nullopt);
    }
    for (const auto& [node, position] : state.seen) {
        state.resources[std::string(seen_records) + std::to_string(node)] =
            record_of_position(position, node);
    }
    return state;
}

ledger_state with_positions_from_records(ledger_state state) {
    std::erase_if(state.resources, [&state](const auto& each) {
        const auto& [name, record] = each;
        if (name != position_record && !name.starts_with(seen_records)) {
            return false;
        }
        if (const version position{record.epoch, record.incarnation - 1}; record.at == version{}) {
            if (record.preferred) {
                state.seen[*record.preferred] = position;
            } else {
                state.position = position;
            }
        }
        return true;
    });
    return state;
}

} // namespace lockstep::arbiter
