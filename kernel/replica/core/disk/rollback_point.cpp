#include "kernel/replica/core/disk/rollback_point.hpp"

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

static bool wants_rollback(const options::net_options& net) {
    return net.resync_undo == options::resync_undo::under_protocol_a
               ? net.protocol == options::protocol::a
               : net.resync_undo == options::resync_undo::yes;
}

static bool becomes_target(const peer_volume* there) {
    const connection now = there->state.connection;
    return now == connection::starting_sync_t || now == connection::wf_bitmap_t ||
           now == connection::wf_sync_uuid || is_sync_target(now);
}

void rollback_point::disk_attaches() {
    format::checkpoint_block& block = own_.disk->checkpoint_block;
    blocks_max_ =
        block.rollback_id == 0
            ? 0
            : own_.context.world.save_for_rollback(own_.number, block.rollback_id,
                                                   own_.disk->super.la_size_sectors, false);
    state_ = blocks_max_ != 0 ? state::saving : state::none;
    block.rollback_id = blocks_max_ != 0 ? block.rollback_id : 0;
}

void rollback_point::resync_prepared(const peer_volume& source) {
    if (state_ != state::none || !becomes_target(&source) || !own_.has_disk(disk::outdated) ||
        own_.state.role == role::primary || own_.move != nullptr ||
        !wants_rollback(source.peer.net) || !source.peer.handshake.peer_is_lockstep()) {
        return;
    }
    const std::uint64_t id = own_.context.world.random_number() | 1U;
    blocks_max_ = own_.context.world.save_for_rollback(own_.number, id, own_.size_sectors, true);
    if (blocks_max_ != 0) {
        state_ = state::saving;
        own_.disk->checkpoint_block.rollback_id = id;
        own_.disk->checkpoint_block.rollback_uuid = own_.disk->super.uuids.current;
    }
}

void rollback_point::resync_started(const peer_volume& source) const {
    if (state_ == state::saving && becomes_target(&source) &&
        source.bits().weight() > blocks_max_) {
        own_.context.log(
            log_level::warning, source,
            fmt::format(
                "The resync may overwrite {} MiB, but only {} MiB can be saved for a rollback "
                "(--undo-size). Beyond that, this disk is unusable until the resync ends.",
                source.bits().weight() / 256, blocks_max_ / 256));
    }
}

void rollback_point::end() {
    state_ = state::ending;
    own_.disk->checkpoint_block.rollback_id = own_.disk->checkpoint_block.rollback_uuid = 0;
    own_.disk->store_checkpoint_block();
}

void rollback_point::give_up() {
    if (state_ == state::saving && own_.disk != nullptr) {
        marker("rollback-point-given-up");
        end();
    }
}

void rollback_point::settle() {
    if (state_ == state::none || own_.attaching != nullptr) {
        return;
    }
    if (own_.disk == nullptr) {
        state_ = state::none; // the host has closed the file with the disk, and keeps it
    } else if (state_ == state::ending) {
        if (own_.disk->checkpoint_block_is_stored()) {
            state_ = state::none;
            own_.context.world.stop_saving(own_.number);
        }
    } else if (own_.has_disk()) {
        const bool is_needed = any_volume(own_.context, [](const volume& each) {
            return !each.is_client &&
                   (!each.has_disk(disk::outdated) || each.disk->superblock_dirty() ||
                    std::ranges::any_of(each.at, becomes_target));
        });
        const bool is_unwanted = std::ranges::any_of(own_.at, [](const peer_volume* each) {
            return becomes_target(each) && each->peer.net.resync_undo == options::resync_undo::no;
        });
        // A Primary writes for its users, and the file does not cover a change of the size.
        if (!is_needed || is_unwanted || own_.state.role == role::primary || own_.move != nullptr) {
            end();
        }
    }
}

} // namespace lockstep::replica
