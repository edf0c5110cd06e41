// How the checkpoint block reaches the disk on its own; it also precedes each superblock.
#include <utility>

#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/disk/local_disk.hpp"
#include "kernel/replica/core/integrity/checkpoints.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

std::uint64_t local_disk::checkpoint_block_offset() const {
    return layout.activity_log_offset +
           format::checkpoint_block_index(layout.striping) * format::block_bytes;
}

void local_disk::checkpoints_loaded(const_byte_span superblock, const_byte_span last_log_block) {
    checkpoint_block =
        format::stored_checkpoints(superblock, last_log_block).checked_against(stored_uuid_);
    staged_checkpoints_ = format::decode_checkpoint_block(last_log_block);
    stored_remote_log_peers_ = staged_checkpoints_.remote_log_peers;
}

format::checkpoint_block local_disk::with_uuids(format::checkpoint_block value) const {
    value.valid_for = value.depends_on_uuid() ? std::array{stored_uuid_, super.uuids.current}
                                              : std::array<std::uint64_t, 2>{};
    return value;
}

void local_disk::copy_checkpoint_block(on_stored done) {
    format::encode(with_uuids(checkpoint_block), {log_buffer_, format::block_bytes});
    write_log_buffer(checkpoint_block_offset(), std::move(done));
}

void local_disk::stage_checkpoints(format::checkpoint_block value) {
    value = with_uuids(value);
    // A write that fails may have reached the disk.
    stored_remote_log_peers_ |= value.remote_log_peers;
    checkpoints_due_ |= value != staged_checkpoints_;
    staged_checkpoints_ = value;
    format::encode(value, {checkpoint_buffer_, format::block_bytes});
}

void local_disk::write_checkpoint_block(disk_request& request,
                                        void (*finished)(disk_request&, int)) {
    write_metadata(request, checkpoint_block_offset(), {checkpoint_buffer_, format::block_bytes},
                   finished);
}

void local_disk::store_checkpoints(const format::checkpoint_table& next) {
    LOCKSTEP_CHECK(!superblock_dirty() && !storing_checkpoints());
    format::checkpoint_block value = checkpoint_block;
    value.counters = next;
    stage_checkpoints(value);
    write_checkpoint_block(checkpoint_request_, call<&local_disk::checkpoints_written>);
}

void local_disk::store_checkpoint_block() {
    block_is_wanted_ = true;
    context_.settle_again();
}

// A superblock that is only due must not delay the block: it may wait for the very writes that wait
// for the block.
void local_disk::write_wanted_checkpoint_block() {
    if (storing_checkpoints() || (super_writing_ && !super_due_) || super_held_ || bitmap_held_) {
        return;
    }
    block_is_wanted_ = false;
    stage_checkpoints(checkpoint_block);
    write_checkpoint_block(checkpoint_request_, [](disk_request& done, int error) {
        auto& self = *static_cast<local_disk*>(done.owner);
        if (error != 0) {
            self.metadata_failed("the checkpoint block could not be written", error);
        }
        self.checkpoints_written(error);
    });
}

// No request depends on the counters, so an error does not detach the disk.
void local_disk::checkpoints_written(int error) {
    if (abandoned_) {
        return;
    }
    checkpoints_due_ = error != 0;
    for (std::size_t index = 0; error == 0 && index < format::peers_max; ++index) {
        checkpoint_block.counters.at(index).own = staged_checkpoints_.counters.at(index).own;
    }
    stored_remote_log_peers_ =
        error == 0 ? staged_checkpoints_.remote_log_peers : stored_remote_log_peers_;
    was_written |= error != 0;
    if (std::exchange(super_due_, false)) {
        write_superblock_now();
    }
    error == 0 ? checkpoints_.stored(owner_) : checkpoints_.schedule();
}

} // namespace lockstep::replica
