// repair-md, which later versions of drbdadm 9 call before each attach. All nodes that were never
// seen count from one generation; DRBD before 9.1.15 could spoil that for the lowest of them.
#include <fmt/format.h>

#include "agent/drbdmeta/commands.hpp"

namespace lockstep::drbdmeta {

static bool align_unseen_nodes(format::superblock_v09& block, const console& out) {
    std::optional<std::uint64_t> right;
    bool has_changed = false;
    for (auto id = static_cast<std::int32_t>(block.peers.size()); id-- > 0;) {
        format::peer_record& record = block.peers.at(static_cast<std::size_t>(id));
        if (id == block.node_id || record.bitmap_index >= 0 || record.flags != 0) {
            continue;
        }
        right = right.value_or(record.bitmap_uuid);
        if (record.bitmap_uuid != *right) {
            out.remark(
                fmt::format("node {} was never seen, and counts from {:016X} instead of {:016X}\n",
                            id, record.bitmap_uuid, *right));
            record.bitmap_uuid = *right;
            has_changed = true;
        }
    }
    return has_changed;
}

outcome repair_md(const session& with) {
    with.expect_arguments(0);
    auto opened = metadata::open(with.call, with.out, with.minor);
    if (!opened) {
        return tl::unexpected(opened.error());
    }
    if (opened->found() == md_found::nowhere) {
        return stop_without_metadata(*opened);
    }
    if (opened->found() == md_found::at_last_known_place) {
        if (const auto moved = move_after_resize(*opened); !moved) {
            return tl::unexpected(moved.error());
        }
        opened->record_device();
    }
    // A mesh keeps there what it has heard of each node.
    const bool is_of_drbd_9 = opened->version() == md_version::v09 && opened->block.position == 0;
    if (!is_of_drbd_9 || !align_unseen_nodes(opened->block, with.out)) {
        return 0;
    }
    return with.call.dry_run ? outcome(1) : opened->write_superblock().map([] { return 0; });
}

} // namespace lockstep::drbdmeta
