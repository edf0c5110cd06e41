// Stored state is used only while its node ids stand for the same nodes.
#include <string>

#include "daemon/cluster/store/node_names.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using daemon::node_names;

node_names stored() {
    return {"one", 1, {{1, "alpha", "a"}, {2, "beta", "b"}, {3, "gamma", "c"}, {4, "spare", "d"}}};
}

arbiter::ledger_state record() {
    arbiter::ledger_state state;
    state.cluster.incarnation = 5;
    state.cluster.nodes = {{1, 1}, {3, 1}};
    state.resources["r0"].in_sync = {1, 2};
    return state;
}

template <class Change>
std::string conflict_after(Change change, const node_names& before = stored()) {
    node_names current = before;
    change(current);
    const auto conflict = daemon::find_id_conflict(before, current, record(), "/state");
    return conflict ? conflict->what : "";
}

void has(const std::string& text, const char* part) {
    if (text.find(part) == std::string::npos) {
        fail_msg("no '%s' in: %s", part, text.c_str());
    }
}

void changed_ids_are_named(void**) {
    has(conflict_after([](node_names& it) { std::swap(it.nodes[1].id, it.nodes[2].id); }),
        "beta had id 2 and now has 3; gamma had id 3 and now has 2");
    has(conflict_after([](node_names& it) { std::swap(it.nodes[1].name, it.nodes[2].name); }),
        "beta had id 2 and now has 3");
    has(conflict_after([](node_names& it) { it.self = it.nodes[0].id = 9; }),
        "alpha had id 1 and now has 9");
    has(conflict_after([](node_names& it) {
            it.nodes[1] = {2, "delta", "e"};
        }),
        "id 2 belonged to beta and now belongs to delta");
}

void nodes_without_names_are_known_by_their_addresses(void**) {
    const node_names nameless{"one", 1, {{1, "", "a"}, {2, "", "b"}, {3, "", "c"}}};
    has(conflict_after([](node_names& it) { std::swap(it.nodes[1].id, it.nodes[2].id); }, nameless),
        "b had id 2 and now has 3");
    assert_true(
        conflict_after([](node_names& it) { it.nodes[0].name = "alpha"; }, nameless).empty());
}

void state_of_another_node_or_cluster_is_refused(void**) {
    has(conflict_after([](node_names& it) { it.self = 2; }),
        "belongs to alpha of cluster one, but this is beta of cluster one");
    has(conflict_after([](node_names& it) {
            it.cluster = "two";
            it.nodes[0].address = "x";
        }),
        "belongs to alpha of cluster one, but this is alpha of cluster two");
}

void harmless_changes_are_accepted(void**) {
    assert_true(conflict_after([](node_names& it) { it.nodes[0].name = "anna"; }).empty());
    assert_true(conflict_after([](node_names& it) { it.nodes[0].address = "x"; }).empty());
    assert_true(conflict_after([](node_names& it) { it.cluster = "two"; }).empty());
    assert_true(conflict_after([](node_names& it) { it.nodes[3] = {4, "delta", "e"}; }).empty());
    assert_true(conflict_after([](node_names& it) { it.nodes.resize(1); }).empty());
    assert_false(daemon::find_id_conflict({}, stored(), record(), "/state").has_value());
    assert_false(daemon::find_id_conflict(stored(), {"two", 2, {{2, "alpha", "a"}}}, {}, "/state")
                     .has_value());
}

void a_node_that_has_left_the_list_keeps_its_id_while_the_record_has_it(void**) {
    const node_names kept =
        daemon::names_to_store(stored(), {"one", 1, {{1, "alpha", "a"}}}, record());
    assert_int_equal(kept.nodes.size(), 3);
    assert_true(*daemon::parse_node_names(daemon::encode_node_names(kept)) == kept);
    const node_names reused{"one", 1, {{1, "alpha", "a"}, {2, "delta", "e"}}};
    assert_true(daemon::find_id_conflict(kept, reused, record(), "/state").has_value());
    assert_false(daemon::parse_node_names(R"({"cluster":"","self":1e99,"nodes":[]})").has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(changed_ids_are_named),
        cmocka_unit_test(nodes_without_names_are_known_by_their_addresses),
        cmocka_unit_test(state_of_another_node_or_cluster_is_refused),
        cmocka_unit_test(harmless_changes_are_accepted),
        cmocka_unit_test(a_node_that_has_left_the_list_keeps_its_id_while_the_record_has_it),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
