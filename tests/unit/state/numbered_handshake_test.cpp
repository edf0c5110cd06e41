// The table of DRBD 9: one meeting for each rule, and all meetings of a small world.
#include <utility>
#include <vector>

#include "kernel/state/numbered_handshake.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::state;

constexpr std::uint64_t x = 0x10;
constexpr std::uint64_t y = 0x20;
constexpr std::uint64_t z = 0x30;

struct party {
    generation uuids;
    lockstep::state::claims claims = {};
    lockstep::state::disk disk = disk::up_to_date;
    lockstep::state::role role = role::secondary;
    std::uint64_t bits = 0;
    bool discards = false;
    std::uint64_t day0 = 0;
};

struct terms {
    std::uint32_t version = 121;
    bool is_asynchronous = false;
};

numbered_decision decided(const party& self, const party& peer, terms agreed = {},
                          bool resolves = true) {
    handshake_input input;
    numbered_input numbered;
    const auto tell = [](const party& of, replica_record& record, numbered_record& rest) {
        record.uuids = of.uuids;
        record.disk = of.disk;
        record.role = of.role;
        record.bits = of.bits;
        record.discard_my_data = of.discards;
        rest.claims = of.claims;
        rest.history[0] = of.uuids.history[0];
        rest.other_bases[7] = of.day0;
    };
    tell(self, input.self, numbered.self);
    tell(peer, input.peer, numbered.peer);
    input.disk_in_state = self.disk;
    input.protocol_version = agreed.version;
    input.is_asynchronous = agreed.is_asynchronous;
    input.resolve_conflicts = resolves;
    return decide_numbered(input, numbered);
}

constexpr claims crashed{.crashed_primary = true};
constexpr claims reconnects{.reconnects = true};
constexpr claims lost_quorum{.lost_quorum = true};

void each_rule_decides_its_meeting(void**) {
    using enum sync_role;
    const struct {
        const char* rule;
        sync_role sync;
        party self;
        party peer;
        terms agreed = {};
    } rows[] = {
        {"just-created-both", none, {{4}}, {{0}}},
        {"just-created-peer", source, {{x}}, {{4}}},
        {"sync-source-missed-finish", source, {{x, y}}, {{x | 1}}},
        {"reconnected", none, {{x}, {true, true, true}}, {{x}, reconnects}},
        {"lost-quorum", source, {{x}, {true, true, true}}, {{x}, reconnects}, {119}},
        {"crashed-primary", source, {{x}, crashed}, {{x}, reconnects}, {121, true}},
        {"reconnected", target, {{x}, crashed}, {{x}, reconnects}, {120, true}},
        {"reconnected", target, {{x}, crashed}, {{x}, reconnects}},
        {"lost-quorum", source, {{x}, lost_quorum}, {{x}, lost_quorum}},
        {"both-off", target, {{x}, crashed}, {{x}, crashed}},
        {"both-off", source, {{x}, crashed}, {{x}}},
        {"both-off", target, {{x}, crashed, disk::consistent}, {{x}}},
        {"both-off", source, {{x}, crashed, disk::consistent}, {{x}}, {118}},
        {"both-off", target, {{x}, crashed}, {{x}, {}, disk::up_to_date, role::primary}},
        {"both-off", source, {{x}}, {{x}, {}, disk::inconsistent}},
        {"bitmap-self", source, {{y, x | 1}}, {{x}}},
        {"bitmap-self", target, {.uuids = {y, x}, .discards = true}, {{x}}},
        {"bitmap-self", source, {.uuids = {y, x}, .discards = true}, {{x}}, {120}},
        {"bitmap-peer-other", target, {{x}}, {.uuids = {y}, .day0 = x}},
        {"history-self", source, {{y, 0, {x}}}, {{x}}},
        {"bitmap-both", target, {.uuids = {y, x}, .discards = true}, {{z, x}}},
    };
    for (const auto& row : rows) {
        const numbered_decision found = decided(row.self, row.peer, row.agreed);
        assert_string_equal(found.rule.data(), row.rule);
        assert_true(found.sync == row.sync && !found.refused());
        assert_int_equal(found.full,
                         found.rule == "history-self" || found.rule == "just-created-peer");
    }
}

void what_both_have_changed_is_refused(void**) {
    assert_true(decided({{y, x}}, {{z, x}}).refusal == refusal::split_brain);
    assert_true(decided({{y, 0, {x}}}, {{z, 0, {x}}}).refusal == refusal::split_brain);
    assert_true(decided({{y}}, {{z}}).refusal == refusal::unrelated_data);
    // It has missed the end of a resync, and so has written without a new generation.
    assert_true(decided({.uuids = {y, x}, .bits = 1}, {{z, y}}).refusal == refusal::split_brain);
}

// DRBD 9 forgets its base in that attempt: with that for our generation we would be strangers.
void an_end_that_was_missed_with_nothing_marked_does_not_take_us_back(void**) {
    const numbered_decision found =
        decided({{x}, {}, disk::consistent}, {{x, y}, {}, disk::consistent});
    assert_true(found.amendment == amendment::new_generation);
}

void check_meeting(const party& one, const party& other, terms agreed) {
    const numbered_decision here = decided(one, other, agreed, true);
    const numbered_decision there = decided(other, one, agreed, false);
    if (here.refused() || there.refused() || here.amendment != amendment::none ||
        there.amendment != amendment::none) {
        return;
    }
    if (here.sync == sync_role::none) {
        assert_true(there.sync == sync_role::none && one.uuids.current == other.uuids.current);
        const bool has_source = one.disk > disk::inconsistent &&
                                one.uuids.current != uuid_just_created &&
                                (one.role != role::primary || other.role != role::primary);
        // Who claims both is no Lockstep node.
        const bool one_is_ours = !(one.claims.lost_quorum && one.claims.reconnects) &&
                                 (agreed.version > 118 || one.disk >= other.disk);
        assert_false(has_source && one_is_ours && one.bits + other.bits != 0);
        return;
    }
    assert_true(there.sync != sync_role::none && there.sync != here.sync &&
                there.full == here.full);
    const party& source = here.sync == sync_role::source ? one : other;
    const party& target = here.sync == sync_role::source ? other : one;
    assert_true(source.disk > disk::inconsistent);
    assert_false(target.role == role::primary && target.disk >= disk::consistent);
}

void check_all(const std::vector<party>& parties, std::initializer_list<terms> all_terms) {
    for (const terms agreed : all_terms) {
        for (const party& one : parties) {
            for (const party& other : parties) {
                check_meeting(one, other, agreed);
            }
        }
    }
}

// Who connects has one source with usable data, overwrites no Primary, and forgets no marks.
void all_meetings_of_one_generation_end_alike_on_both_nodes(void**) {
    std::vector<party> parties;
    for (unsigned bits = 0; bits < 128; ++bits) {
        const auto has = [bits](unsigned which) { return (bits >> which & 1U) != 0; };
        for (const disk each :
             {disk::inconsistent, disk::outdated, disk::consistent, disk::up_to_date}) {
            parties.push_back({{x, has(0) ? y : 0},
                               {has(1), has(2), has(3)},
                               each,
                               has(4) ? role::primary : role::secondary,
                               has(5) ? 1U : 0U,
                               has(6)});
        }
    }
    check_all(parties, {{118}, {119}, {120}, {121}, {121, true}});
}

void all_meetings_of_three_generations_end_alike_on_both_nodes(void**) {
    constexpr std::uint64_t uuids[] = {0, x, y, z};
    std::vector<party> parties;
    for (unsigned bits = 0; bits < 1024; ++bits) {
        const auto has = [bits](unsigned which) { return (bits >> which & 1U) != 0; };
        parties.push_back({{bits % 4 == 0 ? uuid_just_created : uuids[bits % 4],
                            uuids[bits / 4 % 4],
                            {uuids[bits / 16 % 4]}},
                           {},
                           has(6) ? disk::inconsistent : disk::up_to_date,
                           has(7) ? role::primary : role::secondary,
                           has(8) ? 1U : 0U,
                           has(9)});
    }
    check_all(parties, {{121}});
}

void a_resync_that_is_broken_off_goes_on_by_its_bitmap(void**) {
    const std::pair<generation, generation> meetings[] = {
        {{y, z}, {4}}, {{y, x}, {x}}, {{y, x}, {z, x}}};
    for (const auto& [source, target] : meetings) {
        const party later{
            as_numbered_target(target, source.bitmap, role::secondary), {}, disk::inconsistent};
        assert_true(decided({source}, later).rule == "bitmap-self");
    }
    for (const generation& source : {generation{y, x}, generation{y, 0, {z}}}) {
        assert_true(
            decided({as_numbered_source(source, z)}, {{z, x}, {}, disk::inconsistent}).rule ==
            "bitmap-self");
    }
}

void a_primary_that_crashed_ahead_of_its_peer_yields_to_no_better_disk(void**) {
    const party was_primary{.uuids = {x}, .claims = crashed, .disk = disk::consistent, .bits = 1};
    assert_true(decided(was_primary, {{x}}, {120, true}).amendment == amendment::new_generation);
    assert_true(decided(was_primary, {{x}}, {120, false}).amendment == amendment::none);
    const party successor{.uuids = {x}, .role = role::primary};
    assert_true(decided(was_primary, successor, {120, true}).amendment == amendment::none);
}

// The target will take the base as its generation, so the source must keep it.
void a_source_that_crashed_keeps_the_base_for_an_outdated_target(void**) {
    const party source{.uuids = {x, y}, .disk = disk::consistent};
    const party target{.uuids = {x}, .disk = disk::outdated};
    assert_true(decided(source, target).amendment == amendment::new_generation);
    assert_true(decided(target, source).amendment == amendment::take_its_base);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(each_rule_decides_its_meeting),
        cmocka_unit_test(what_both_have_changed_is_refused),
        cmocka_unit_test(an_end_that_was_missed_with_nothing_marked_does_not_take_us_back),
        cmocka_unit_test(a_source_that_crashed_keeps_the_base_for_an_outdated_target),
        cmocka_unit_test(all_meetings_of_one_generation_end_alike_on_both_nodes),
        cmocka_unit_test(all_meetings_of_three_generations_end_alike_on_both_nodes),
        cmocka_unit_test(a_resync_that_is_broken_off_goes_on_by_its_bitmap),
        cmocka_unit_test(a_primary_that_crashed_ahead_of_its_peer_yields_to_no_better_disk),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
