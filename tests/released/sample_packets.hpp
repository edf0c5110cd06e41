// The values from which the releases encoded their packets.txt. Any two fields of a packet differ
// in at least one sample, so exchanging two fields changes the bytes.
#pragma once

#include <numeric>

#include "kernel/wire/integrity_payloads.hpp"
#include "kernel/wire/mesh_payloads.hpp"

namespace lockstep::released {

inline constexpr wire::protocol mesh_rules{.version = 101, .features = 15, .is_mesh = true};

template <std::size_t Count>
std::array<std::uint64_t, Count> counting_from(std::uint64_t first) {
    std::array<std::uint64_t, Count> values{};
    std::iota(values.begin(), values.end(), first);
    return values;
}

// Calls use(command, volume, payload) in the order of e9994da6's file.
template <class Use>
void each_sample(Use use) {
    using wire::command;
    for (unsigned bit = 1; bit <= 4; bit *= 2) {
        const auto flag = [bit](unsigned number) { return (number & bit) != 0; };
        use(command::node_report, wire::whole_resource,
            wire::node_report{.claim = flag(1) ? 0x1101U : 0U,
                              .backed = 0x1101,
                              .is_primary = flag(1),
                              .discards = flag(2),
                              .parts = flag(3),
                              .leaves_outdated = flag(4)});
        use(command::replica_report, 1,
            wire::replica_report{.lineage = counting_from<33>(0x2100),
                                 .bases = counting_from<32>(0x2200),
                                 .position = 0x4000000000002301,
                                 .roster = 0x2401,
                                 .size_sectors = 0x2500,
                                 .capacity_sectors = 0x2600,
                                 .marked = 0x27,
                                 .source = 0x20,
                                 .block_bytes = 4096,
                                 .disk = 8,
                                 .is_witness = flag(1),
                                 .is_gone = flag(2),
                                 .to_you = {.roster_seen = 0x2801,
                                            .run = 0x2901,
                                            .end_position = 0x2a00,
                                            .replication = 16,
                                            .is_ready = flag(3),
                                            .pauses = flag(4),
                                            .is_equal = flag(5),
                                            .is_left_out = flag(6),
                                            .skips_sync = flag(7)}});
    }
    use(command::roster, 2,
        wire::roster{.id = 0x3101,
                     .lineage = counting_from<33>(0x3200),
                     .position = 0x3300,
                     .recipients = 7,
                     .in_step = 3,
                     .witnesses = 8});
    use(command::in_step_notice, 3, wire::in_step_notice{.roster = 0x4101});
    use(command::resize_request, 4,
        wire::resize_request{
            .id = 0x5101, .size_sectors = 0x5200, .is_order = true, .assume_clean = false});
    use(command::resize_reply, 5,
        wire::resize_reply{.id = 0x6101, .capacity_sectors = 0x6200, .has_succeeded = true});
    use(command::dagtag, wire::whole_resource, wire::dagtag{0x7100});
    use(command::peer_ack, wire::whole_resource, wire::peer_ack{.nodes = 5, .position = 0x8100});
}

// Calls use(rules, command, volume, payload) in the order of 51837eae's file.
template <class Use>
void each_later_sample(Use use) {
    using wire::command;
    wire::protocol rules = mesh_rules;
    rules.checks_integrity = true;
    for (const std::uint32_t version : {2U, 3U}) {
        rules.mesh_version = version;
        for (unsigned bit = 1; bit <= 4; bit *= 2) {
            const auto flag = [bit](unsigned number) { return (number & bit) != 0; };
            use(rules, command::node_report, wire::whole_resource,
                wire::node_report{.claim = 0x1101,
                                  .backed = 0x1101,
                                  .is_primary = flag(1),
                                  .primary_path = 5,
                                  .forwards = version == 3 && flag(2)});
            use(rules, command::replica_report, 1,
                wire::replica_report{.lineage = counting_from<33>(0x2100),
                                     .disk = 8,
                                     .to_you = {.replication = 16,
                                                .has_no_vote = flag(1),
                                                .invalidates = flag(2),
                                                .keeps_bitmap = version == 3 && flag(3),
                                                .is_indirect = flag(4)},
                                     .voters = {.current = 7, .next = 15},
                                     .defers_resync = flag(5)});
        }
        use(rules, command::roster, 2,
            wire::roster{.id = 0x3101,
                         .lineage = counting_from<33>(0x3200),
                         .recipients = 7,
                         .in_step = 3,
                         .voters = {.current = 7, .next = 15}});
    }
    use(rules, command::forward_grant, 3,
        wire::forward_grant{0x4101, 0x4200, counting_from<33>(0x4300)});
    use(rules, command::forward_request, 3, wire::forward_request{0x5101, 0x5200, 8192, 4, true});
    use(rules, command::forward_reply, 3, wire::forward_reply{0x6101, true});
    use(rules, command::checkpoint, 4, wire::checkpoint{0x7100, 0x7200, true, 0x7300, 0x7400});
    use(rules, command::scrub_request, 5,
        wire::scrub_request{0x8101, 0x8200, 8192, wire::scrub_op::record, 2, 1});
    use(rules, command::scrub_reply, 5,
        wire::scrub_reply{0x9101, true, false, counting_from<64>(0x9200)});
    use(rules, command::security_notice, wire::whole_resource,
        wire::security_notice{true, 0xa100, 0xa200});
    use(rules, command::use_notice, wire::whole_resource,
        wire::use_notice{0xb100, 0xb200, true, true, false});
    use(rules, command::use_notice, wire::whole_resource,
        wire::use_notice{0xb100, 0xb200, true, false, true});
}

// Calls use(rules, command, volume, payload) in the order of 30d5ab7b's file.
template <class Use>
void each_sample_of_0_3(Use use) {
    using wire::command;
    wire::protocol rules = mesh_rules;
    rules.checks_integrity = true;
    rules.mesh_version = 3;
    use(rules, command::rs_equal_blocks, 1, wire::rs_equal_blocks{0x1100, 65536, {0x1201}});
    use(rules, command::remote_log_order, 2, wire::remote_log_order{0x2100, 0x22, 0x2300});
    use(rules, command::remote_log_receipt, 3, wire::remote_log_receipt{0x3100});
    use(rules, command::lag_notice, wire::whole_resource, wire::lag_notice{0x4100, 0x4200});
}

// Calls use(rules, command, volume, payload) in the order of 6c8715d7's file.
template <class Use>
void each_sample_of_0_4(Use use) {
    using wire::command;
    wire::protocol rules = mesh_rules;
    rules.checks_integrity = true;
    rules.mesh_version = 3;
    use(rules, command::early_roster, 1,
        wire::early_roster{0x1100,
                           {.id = 0x1201,
                            .lineage = counting_from<33>(0x1300),
                            .recipients = 7,
                            .in_step = 3,
                            .voters = {.current = 7, .next = 15}}});
    use(rules, command::copy_notice, 2, wire::copy_notice{2, 0x2100, 5});
}

} // namespace lockstep::released
