// How much a node wants to be promoted, from the state that the engine tells.
#include <fstream>
#include <string>

#include "agent/status/event_reducer.hpp"
#include "ocf/promotion_score.hpp"
#include "unit/ocf/call.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::ocf;
using enum state::disk;

using disks = std::vector<state::disk>;

resource_state state_with(disks own, disks peers, bool primary = false) {
    resource_state now;
    now.running = true;
    now.primary = primary;
    now.disks = std::move(own);
    now.peers.push_back({true, false, false, std::move(peers)});
    return now;
}

struct record {
    bool lacks_writes = false;
    bool promoted_elsewhere = false;
};

std::optional<int> score(const resource_state& now, const variables& with = {}, record its = {}) {
    variables all = with;
    all.emplace("OCF_RESKEY_adjust_master_score", "1 20 300 4000");
    return promotion_score(
        now, called("monitor", all).with,
        {[its] { return its.lacks_writes; }, [its] { return its.promoted_elsewhere; }});
}

void current_data_count_most_with_a_known_peer(void**) {
    assert_int_equal(score(state_with({up_to_date}, {up_to_date})).value(), 4000);
    assert_int_equal(score(state_with({up_to_date}, {inconsistent})).value(), 4000);
    assert_int_equal(score(state_with({up_to_date}, {unknown}, true)).value(), 4000);
}

void current_data_count_less_without_the_peer(void**) {
    assert_int_equal(score(state_with({up_to_date}, {unknown})).value(), 300);
    assert_int_equal(score(state_with({up_to_date, up_to_date}, {up_to_date, unknown})).value(),
                     300);
    resource_state alone = state_with({up_to_date}, {});
    alone.peers.clear();
    assert_int_equal(score(alone).value(), 300);
}

void the_peers_data_alone_count_little(void**) {
    assert_int_equal(score(state_with({inconsistent}, {up_to_date})).value(), 20);
    assert_int_equal(score(state_with({diskless}, {up_to_date}, true)).value(), 20);
    assert_int_equal(
        score(state_with({up_to_date, inconsistent}, {up_to_date, up_to_date})).value(), 20);
}

void consistent_data_count_as_configured(void**) {
    assert_int_equal(score(state_with({consistent}, {unknown})).value(), 1);
    assert_int_equal(score(state_with({consistent, up_to_date}, {unknown, unknown})).value(), 1);
    assert_int_equal(
        score(state_with({consistent}, {unknown}), {{"OCF_RESKEY_adjust_master_score", "0 1 2 3"}})
            .value(),
        0);
}

void worse_data_count_nothing(void**) {
    for (const state::disk each : {diskless, failed, inconsistent, outdated}) {
        assert_int_equal(score(state_with({each}, {unknown})).value(), 0);
        assert_int_equal(score(state_with({up_to_date, each}, {unknown, unknown})).value(), 0);
    }
    assert_int_equal(score(state_with({outdated}, {outdated})).value(), 0);
    assert_int_equal(score({}).value(), 0);
}

void a_moment_in_between_changes_nothing(void**) {
    assert_false(score(state_with({attaching}, {unknown})).has_value());
    assert_false(score(state_with({negotiating}, {unknown})).has_value());
}

void without_quorum_there_is_no_score(void**) {
    resource_state now = state_with({up_to_date}, {up_to_date}, true);
    now.quorate = false;
    assert_int_equal(score(now).value(), 0);
}

void a_node_without_disks_counts_one_less(void**) {
    resource_state now = state_with({diskless}, {up_to_date});
    now.client = true;
    assert_int_equal(score(now).value(), 3999);
    now.peers.push_back({false, false, false, {unknown}});
    assert_int_equal(score(now).value(), 299);
    now.primary = true;
    assert_int_equal(score(now).value(), 3999);
    now.peers.erase(now.peers.begin());
    assert_int_equal(score(now).value(), 0);
}

void a_peer_without_disks_says_nothing_about_data(void**) {
    resource_state now = state_with({up_to_date}, {up_to_date});
    now.peers.push_back({true, false, true, {diskless}});
    assert_int_equal(score(now).value(), 4000);
}

void a_healthy_primary_can_forbid_a_score(void**) {
    constexpr const char* option = "OCF_RESKEY_remove_master_score_if_peer_primary";
    resource_state now = state_with({up_to_date}, {up_to_date});
    now.peers.front().primary = true;
    assert_int_equal(score(now).value(), 4000);
    assert_int_equal(score(now, {{option, "true"}}).value(), 0);
    assert_int_equal(score(now, {{option, "unexpected"}}, {false, true}).value(), 4000);
    assert_int_equal(score(now, {{option, "unexpected"}}, {false, false}).value(), 0);
    now.peers.front().disks = {inconsistent};
    assert_int_equal(score(now, {{option, "true"}}).value(), 4000);
}

void who_lacks_writes_has_no_score(void**) {
    constexpr record lacking{true, false};
    assert_int_equal(score(state_with({up_to_date}, {unknown}), {}, lacking).value(), 0);
    assert_int_equal(score(state_with({up_to_date}, {up_to_date}), {}, lacking).value(), 0);
    assert_int_equal(score(state_with({up_to_date}, {unknown}, true), {}, lacking).value(), 0);
    // It serves the peer's data.
    assert_int_equal(score(state_with({diskless}, {up_to_date}, true), {}, lacking).value(), 20);
}

resource_state state_in(const std::string& events) {
    std::ifstream file(EVENT_FIXTURES + events);
    assert_true(file.good());
    std::string listing;
    for (std::string line; std::getline(file, line) && line != "exists -";) {
        listing += line + "\n";
    }
    return state_of(status::parse_listing(listing, "data").value().value());
}

void the_in_kernel_drbds_events_are_read(void**) {
    const resource_state now = state_in("drbd84_pair");
    assert_true(now.running && !now.primary && now.quorate && !now.client);
    assert_true((now.disks == disks{up_to_date, inconsistent}));
    assert_true((now.minors == std::vector<std::uint32_t>{0, 1}));
    assert_int_equal(now.peers.size(), 1);
    assert_true(now.is_connected() && now.peer_is_primary());
    assert_true((now.peers.front().disks == disks{up_to_date, up_to_date}));
    assert_int_equal(score(now).value(), 20);
}

void what_drbd_9_alone_says_is_read(void**) {
    std::string listing;
    for (const char* line :
         {"exists resource name:r0 role:Secondary suspended:no",
          "exists resource name:other role:Primary suspended:no",
          "exists connection name:r0 peer-node-id:1 conn-name:b connection:Connected role:Primary",
          "exists connection name:r0 peer-node-id:2 conn-name:c connection:Connecting role:Unknown",
          "exists device name:r0 volume:0 minor:7 disk:Diskless client:yes quorum:no",
          "exists peer-device name:r0 peer-node-id:1 conn-name:b volume:0 replication:Established "
          "peer-disk:UpToDate peer-client:no",
          "exists peer-device name:r0 peer-node-id:2 conn-name:c volume:0 replication:Off "
          "peer-disk:DUnknown peer-client:no"}) {
        listing += std::string(line) + "\n";
    }
    const resource_state now = state_of(status::parse_listing(listing, "r0").value().value());
    assert_true(now.running && !now.primary && now.client && !now.quorate);
    assert_true(now.peers.at(0).connected && now.peers.at(0).primary);
    assert_false(now.peers.at(1).connected || now.is_connected());
    assert_false(status::parse_listing(listing, "r1").value().has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(current_data_count_most_with_a_known_peer),
        cmocka_unit_test(current_data_count_less_without_the_peer),
        cmocka_unit_test(the_peers_data_alone_count_little),
        cmocka_unit_test(consistent_data_count_as_configured),
        cmocka_unit_test(worse_data_count_nothing),
        cmocka_unit_test(a_moment_in_between_changes_nothing),
        cmocka_unit_test(without_quorum_there_is_no_score),
        cmocka_unit_test(a_node_without_disks_counts_one_less),
        cmocka_unit_test(a_peer_without_disks_says_nothing_about_data),
        cmocka_unit_test(a_healthy_primary_can_forbid_a_score),
        cmocka_unit_test(who_lacks_writes_has_no_score),
        cmocka_unit_test(the_in_kernel_drbds_events_are_read),
        cmocka_unit_test(what_drbd_9_alone_says_is_read),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
