// What a node of a mixed mesh shows, put before the table of DRBD 9.
#include "kernel/state/presentation.hpp"

#include "kernel/state/numbered_handshake.hpp"
#include "unit/cmocka.hpp"

using namespace lockstep::state;

namespace {

constexpr std::uint64_t first = 0x1000'0000'0000'0000;
constexpr std::uint64_t second = 0x2000'0000'0000'0000;
constexpr std::uint64_t third = 0x3000'0000'0000'0000;
constexpr std::uint64_t aside = 0x4000'0000'0000'0000;

constexpr std::array lineages{blank_lineage, lineage{first}, lineage{second, first},
                              lineage{third, second, first}, lineage{aside, first}};

// `traits`, as bits: the receiver's three claims, whether it resolves conflicts, whether it has
// marks.
numbered_decision at_receiver(const presentation& shown, const lineage& sender, const lineage& own,
                              std::uint64_t base, disk own_disk, unsigned traits) {
    handshake_input input;
    input.protocol_version = 121;
    input.resolve_conflicts = (traits & 8U) != 0;
    input.self.uuids = {own[0], base};
    input.self.bits = traits & 16U;
    input.self.disk = input.disk_in_state = own_disk;
    input.peer.uuids = {shown.current, shown.base};
    input.peer.disk = shown.disk;
    numbered_input numbered;
    numbered.self.claims = {(traits & 1U) != 0, (traits & 2U) != 0, (traits & 4U) != 0};
    std::copy(own.begin() + 1, own.end(), numbered.self.history.begin());
    std::copy(sender.begin() + 1, sender.end(), numbered.peer.history.begin());
    return decide_numbered(input, numbered);
}

void comes_to(sync_role there, sync_role here, const lineage& ours, const lineage& theirs,
              disk their_disk) {
    for (const std::uint64_t base : {std::uint64_t{0}, theirs[0], theirs[1], theirs[2]}) {
        const presentation shown = present(here, {ours, {}}, disk::up_to_date, {theirs, {}}, base);
        assert_true(role_towards(shown, theirs[0], their_disk) == there);
        for (unsigned traits = 0; traits < 32; ++traits) {
            // Who claims a crash or a lost quorum is never told that there is nothing to do.
            if (here != sync_role::none || (traits & 5U) == 0) {
                assert_true(at_receiver(shown, ours, theirs, base, their_disk, traits).sync ==
                            there);
            }
        }
    }
}

void the_table_follows_the_plan_whatever_the_receiver_claims(void**) {
    for (const lineage& source : std::span(lineages).subspan(1)) {
        comes_to(sync_role::none, sync_role::none, source, source, disk::up_to_date);
        for (const lineage& target : lineages) {
            if (kinship_of({source, {}}, {target, {}}) == kinship::older) {
                continue;
            }
            comes_to(sync_role::source, sync_role::target, target, source, disk::up_to_date);
            for (const disk each : {disk::inconsistent, disk::outdated, disk::up_to_date}) {
                comes_to(sync_role::target, sync_role::source, source, target, each);
            }
        }
    }
}

void a_target_gets_everything_unless_it_has_had_the_generation_from_which_the_bitmap_counts(
    void**) {
    const lineage source{third, second, first};
    for (const lineage& target : {lineage{first}, lineage{aside, first}}) {
        for (const std::uint64_t base : {first, second}) {
            const presentation shown =
                present(sync_role::target, {target, {}}, disk::up_to_date, {source, {}}, base);
            assert_true(at_receiver(shown, target, source, base, disk::up_to_date, 0).full ==
                        (base == second));
        }
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_table_follows_the_plan_whatever_the_receiver_claims),
        cmocka_unit_test(
            a_target_gets_everything_unless_it_has_had_the_generation_from_which_the_bitmap_counts),
    };
    return cmocka_run_group_tests_name("state_presentation", tests, nullptr, nullptr);
}
