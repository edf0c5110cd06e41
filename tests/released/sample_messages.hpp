// The values from which the releases encoded messages.txt: 30d5ab7b in format 4, 6c8715d7 in
// format 5.
#pragma once

#include <vector>

#include "daemon/arbiter/message.hpp"
#include "daemon/arbiter/sole_voter.hpp"

namespace lockstep::released {

inline arbiter::ledger_state sample_state() {
    arbiter::ledger_state state;
    state.promised = 41;
    state.votes = true;
    state.cluster.at = {41, 7};
    state.cluster.incarnation = 0x1100;
    state.cluster.nodes = {{1, 1}, {2, 3}};
    state.cluster.before = {{1, 1}};
    arbiter::resource_record& record = state.resources["db"];
    record.at = {40, 5};
    record.incarnation = 0x1200;
    record.lineage = 0x1300;
    record.epoch = 9;
    record.primary = 2;
    record.in_sync = {1, 2};
    record.held = true;
    record.preferred = 1;
    return state;
}

// Any two flags differ in at least one of the entries for the bits 1, 2, 4 and 8.
inline arbiter::report::entry sample_entry(unsigned bit) {
    const auto flag = [bit](unsigned number) { return (number & bit) != 0; };
    arbiter::report::entry entry;
    entry.resource = "db";
    entry.running = flag(1);
    entry.primary = flag(2);
    entry.up_to_date = flag(3);
    entry.connected = flag(4);
    entry.able = flag(5);
    entry.rank = 0x2100;
    entry.services = arbiter::report::service_state::failed;
    entry.trouble = {arbiter::trouble::kind::other, {}, "the unit has failed"};
    entry.is_pinned = flag(6);
    entry.rules.is_automatic = flag(7);
    entry.rules.moves_back = flag(8);
    entry.rules.is_spread = flag(9);
    entry.rules.with = {"a"};
    entry.rules.apart = {"b", "c"};
    entry.rules.after = {"d"};
    return entry;
}

inline std::vector<arbiter::message> sample_messages() {
    using namespace arbiter;
    std::vector<message> all = {
        present{0x3100, 4},
        hello{{{1, 5}, {2, 6}}, sample_state(), {3}, true, false},
        hello{{{1, 5}, {2, 6}}, sample_state(), {3}, false, true},
        promised{42},
        acknowledged{42, {{true, "", 7, 1}, {false, "db", 2, 0x1300}}},
        votes_again{43},
        excuse{3},
        outdate_request{"db", {42, 2}},
        outdate_answer{"db", {42, 2}, false},
        report{true, {sample_entry(1), sample_entry(2), sample_entry(4), sample_entry(8)}},
    };
    for (const change& what :
         std::vector<change>{create_resource{77}, remove_resource{}, found_set{1}, leave_set{2},
                             join_set{3}, claim{true, false}, claim{false, true}, resign{true},
                             set_held{true}, move_to{2}, set_nodes{{{1, 1}, {2, 3}}},
                             finish_nodes{}, join_by_quorum{}, set_configuration{{12, 0x4100}}}) {
        all.emplace_back(proposal{{42, 2}, false, "db", what, proposal::stage::ordered, 3});
    }
    return all;
}

// Those, and the fields that format 5 has added.
inline std::vector<arbiter::message> sample_messages_of_0_4() {
    using namespace arbiter;
    std::vector<message> all = sample_messages();
    ledger_state sole = sample_state();
    sole.resources[sole_voter_record] = right_to_decide_alone(2, 41);
    all.emplace_back(hello{{{1, 5}, {2, 6}}, sole, {}, false, false, true});
    all.emplace_back(proposal{{42, 2}, false, "db", create_resource{77, true}});
    using enum trouble::kind;
    report troubles;
    for (const trouble::kind what :
         {none, other, start_failed, monitor_failed, stop_failed, start_in_doubt, monitor_in_doubt,
          promotion_failed, demotion_failed, excluded, behind, distant_copy, incomplete_data,
          blocks_differ, awaits_resource}) {
        report::entry& entry = troubles.resources.emplace_back(sample_entry(1));
        entry.trouble = {what, "step", "detail",
                         what == stop_failed ? trouble::force::without_sync
                                             : trouble::force::after_sync};
        entry.pause = 0x5100;
    }
    all.emplace_back(troubles);
    return all;
}

} // namespace lockstep::released
