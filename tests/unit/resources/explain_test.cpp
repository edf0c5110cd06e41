// Why a resource is primary here, or is not: every cause that there is has its word, what was seen,
// and what would change it.
#include <cstring>
#include <set>
#include <string>

#include "daemon/resource/explain.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::daemon;
using reason = arbiter::pair_arbiter::reason;
using placement::rule;

constexpr arbiter::node_id alpha = 1;
constexpr arbiter::node_id beta = 2;

struct scene {
    scene() : known(members, reports) {
        record.at = {4, 2};
        record.primary = beta;
        record.in_sync = {alpha, beta};
        cluster.nodes = {{alpha, 1}, {beta, 1}, {3, 1}};
        reports[beta].trouble = {arbiter::trouble::kind::other, {}, "unit x: failed"};
        known.self = alpha;
        known.has_replica = true;
        known.by = promotion::self;
        known.protects = true;
        known.record = &record;
        known.cluster = &cluster;
        known.name_of = [](arbiter::node_id node) {
            return std::string(node == alpha ? "alpha" : node == beta ? "beta" : "gamma");
        };
        known.waits_for = reason::not_wanted;
    }

    arbiter::node_set members = {alpha};
    placement::reports::of_nodes reports;
    arbiter::resource_record record;
    arbiter::cluster_record cluster;
    known_of_resource known;
};

std::set<cause> seen;

void says(const known_of_resource& known, cause because, const char* evidence) {
    const explanation its = explain(known);
    seen.insert(because);
    assert_int_equal(static_cast<int>(cause_of(known)), static_cast<int>(because));
    if (std::strstr(its.evidence.c_str(), evidence) == nullptr) {
        fail_msg("%s: %s", its.word.c_str(), its.evidence.c_str());
    }
    assert_false(its.why.empty());
}

void what_the_arbiter_waits_for_comes_first(void**) {
    scene now;
    std::set<std::string> words;
    for (int each = static_cast<int>(reason::no_engine);
         each <= static_cast<int>(reason::peer_data); ++each) {
        now.known.waits_for = static_cast<reason>(each);
        words.insert(explain(now.known).word);
        seen.insert(cause_of(now.known));
    }
    assert_int_equal(words.size(), 13);
    now.known.waits_for = reason::no_majority;
    says(now.known, cause::no_majority, "daemons online: alpha, with 1 of 3 votes");
    now.known.waits_for = reason::other_primary;
    says(now.known, cause::other_primary, "record 4.2: primary beta, in sync alpha beta");
    now.known.waits_for = reason::fencing;
    says(now.known, cause::fencing, "record 4.2");
    now.known.engine.split_brain = true; // nothing else helps
    says(now.known, cause::split_brain, "in sync alpha beta");
}

void who_places_it_comes_next(void**) {
    scene now;
    now.known.has_replica = false;
    says(now.known, cause::no_replica, "primary beta");
    now.known.has_replica = now.known.is_primary = true;
    says(now.known, cause::primary, "record");
    now.known.is_primary = false;
    now.known.trouble = "unit y: failed";
    says(now.known, cause::trouble, "unit y");
    now.known.trouble.clear();
    now.known.by = promotion::manual;
    says(now.known, cause::manual, "record");
    now.known.decision.chosen = {beta, rule::moved};
    says(now.known, cause::elsewhere, "moved to beta by hand");
    now.known.decision.chosen = {};
    now.known.by = promotion::pacemaker;
    says(now.known, cause::pacemaker, "record");
    now.record.in_sync = {beta}; // Pacemaker could not promote it
    says(now.known, cause::not_in_sync, "in sync beta");
    now.record.in_sync = {alpha, beta};
    now.record.in_sync = {alpha, beta};
    now.known.engine.consistent = true; // all were off, and beta is not back
    says(now.known, cause::peer_data, "in sync alpha beta");
    now.known.engine.consistent = false;
    now.known.by = promotion::self;
    now.known.two_primaries = true;
    says(now.known, cause::two_primaries, "record");
    now.known.two_primaries = now.known.protects = false;
    says(now.known, cause::not_protected, "record");
}

void then_where_it_was_placed(void**) {
    scene now;
    now.known.decision.chosen = {std::nullopt, rule::held};
    says(now.known, cause::held, "record");
    now.known.decision.chosen = {std::nullopt, rule::unknown_yet};
    says(now.known, cause::unknown_yet, "record");
    now.known.decision.chosen = {std::nullopt, rule::nobody};
    says(now.known, cause::nobody_able, "beta: unit x: failed; beta: in sync, but offline");
    now.reports[alpha].running = true;
    now.record.in_sync = {beta};
    says(now.known, cause::nobody_able, "alpha: its data lacks acknowledged writes; beta:");
    now.record.in_sync = {alpha, beta};
    now.known.decision.chosen = {beta, rule::stays};
    says(now.known, cause::elsewhere, "runs on beta");
    now.known.decision.chosen = {beta, rule::failed};
    says(now.known, cause::elsewhere, "can run on beta");
    now.known.decision.chosen = {beta, rule::back};
    says(now.known, cause::elsewhere, "beta is preferred");
    now.known.decision.chosen = {beta, rule::best};
    says(now.known, cause::elsewhere, "beta is the best");
    now.known.decision.chosen = {alpha, rule::best};
    says(now.known, cause::commit, "record");
}

void a_record_that_is_missing_is_not_a_missing_majority(void**) {
    scene now;
    now.known.waits_for = reason::no_majority;
    now.known.has_majority = true;
    now.known.record = nullptr;
    says(now.known, cause::no_record, "no committed record of it: lockstep create");
    now.cluster.nodes.clear();
    says(now.known, cause::no_record, "lockstep init");
    now.known.is_recorded = true; // and about to be committed
    says(now.known, cause::commit, "");
    now.record.in_sync.clear();
    now.known.record = &now.record;
    now.known.waits_for = reason::not_in_sync;
    says(now.known, cause::nobody_in_sync, "in sync none");
}

void a_primary_that_is_frozen_says_by_what(void**) {
    scene now;
    now.known.is_primary = now.known.engine.primary = true;
    now.known.engine.suspended = "no-data,fencing";
    now.known.engine.connected = true;
    now.record.in_sync = {alpha};
    // Whatever the arbiter waits for: it would not help.
    for (const reason each : {reason::nothing, reason::not_in_sync, reason::no_majority}) {
        now.known.waits_for = each;
        says(now.known, cause::no_data, "its disk is not UpToDate, the peer is not UpToDate");
    }
    now.known.waits_for = reason::nothing;
    now.known.engine.up_to_date = true;
    now.known.engine.suspended = "fencing";
    says(now.known, cause::unanswered, "suspended:fencing; record 4.2");
    now.known.engine.suspended = "user,fencing";
    says(now.known, cause::suspended, "suspended:user,fencing");
    now.known.engine.suspended.clear();
    says(now.known, cause::primary, "record");
    now.known.trouble = "unit z: failed";
    says(now.known, cause::trouble, "unit z");
    now.known.waits_for = reason::no_quorum;
    says(now.known, cause::no_quorum, "record");
}

void the_relation_that_decides_is_named(void**) {
    scene now;
    now.known.decision = {{beta, rule::with}, "db"};
    says(now.known, cause::elsewhere, "it runs with db, and the node of that group is beta");
    now.known.decision = {{std::nullopt, rule::apart}, "db"};
    says(now.known, cause::relation, "apart from db");
    now.known.decision = {{alpha, rule::moved}, "db", false, "db"};
    says(now.known, cause::relation, "db has not left its node");
    now.known.is_behind = true;
    says(now.known, cause::behind, "record");
    now.known.is_excluded = true;
    says(now.known, cause::excluded, "record");
    now.known.is_primary = true;
    now.known.awaited = "db";
    says(now.known, cause::awaits, "it starts after db");
}

void a_restored_machine_is_named(void**) {
    scene now;
    now.known.waits_for = reason::no_majority;
    now.known.distrusted_vote = "beta: it was restored";
    now.known.remedy_for_vote = "start the other one";
    says(now.known, cause::no_majority, "beta: it was restored");
    assert_string_equal(explain(now.known).remedy.c_str(), "start the other one");
    now.known.waits_for = reason::not_in_sync;
    now.record.in_sync.clear();
    now.record.epoch = 1;
    says(now.known, cause::current_copy_lost, "in sync none");
}

void every_cause_was_seen(void**) {
    assert_int_equal(seen.size(), causes);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(what_the_arbiter_waits_for_comes_first),
        cmocka_unit_test(who_places_it_comes_next),
        cmocka_unit_test(then_where_it_was_placed),
        cmocka_unit_test(a_record_that_is_missing_is_not_a_missing_majority),
        cmocka_unit_test(a_primary_that_is_frozen_says_by_what),
        cmocka_unit_test(the_relation_that_decides_is_named),
        cmocka_unit_test(a_restored_machine_is_named),
        cmocka_unit_test(every_cause_was_seen),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
