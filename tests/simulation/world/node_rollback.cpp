// The host's part of a rollback point, as kernel/host/undo_gate.hpp has it.
#include <cerrno>

#include "node.hpp"

namespace lockstep::simulation {

std::uint64_t node::save_for_rollback(volume_number volume, std::uint64_t id, std::uint64_t sectors,
                                      bool is_new) {
    const replica_scope scope(false);
    if (is_new) {
        rollback_files[volume] = {id, sectors};
    }
    const auto found = rollback_files.find(volume);
    if (found == rollback_files.end() || found->second.id != id) {
        return 0;
    }
    found->second.open_in_life = incarnation_;
    found->second.is_full = false;
    found->second.held.clear();
    return rollback_blocks_max;
}

void node::stop_saving(volume_number volume) {
    const replica_scope scope(false);
    if (auto file = rollback_files.extract(volume)) {
        for (replica::disk_request* each : file.mapped().held) {
            data_disk(volume).submit(*each, *this, incarnation_);
        }
    }
}

void node::release_disk(volume_number volume) {
    const replica_scope scope(false);
    ++disks_released;
    const auto found = rollback_files.find(volume);
    if (found == rollback_files.end() ||
        std::exchange(found->second.open_in_life, 0) != incarnation_) {
        return;
    }
    for (replica::disk_request* each : std::exchange(found->second.held, {})) {
        events_.after(0, [this, each, life = incarnation_] { disk_done(life, *each, EIO); });
    }
}

bool node::passes_rollback_gate(replica::disk_request& request) {
    using operation = replica::disk_request::operation;
    const auto found = rollback_files.find(request.volume);
    if (found == rollback_files.end() || found->second.open_in_life != incarnation_ ||
        request.device != replica::backing::data || request.op == operation::read ||
        request.op == operation::flush) {
        return true;
    }
    rollback_file& file = found->second;
    const std::uint64_t end = std::min(request.offset + request.size, file.sectors * sector_bytes);
    for (std::uint64_t block = request.offset / 4096; block * 4096 < end && !file.is_full;
         ++block) {
        if (file.blocks.contains(block)) {
            continue;
        }
        if (file.blocks.size() < rollback_blocks_max) {
            data_disk(request.volume).read_now(block * 4096, file.blocks[block]);
            continue;
        }
        file.is_full = true;
        ++rollback_files_filled;
        events_.after(0, [this, volume = request.volume, id = file.id, life = incarnation_] {
            const auto still = rollback_files.find(volume);
            if (life == incarnation_ && still != rollback_files.end() && still->second.id == id &&
                still->second.open_in_life == life) {
                const replica_scope back(true);
                resource_->rollback_failed(volume);
            }
        });
    }
    if (file.is_full) {
        file.held.push_back(&request);
    }
    return !file.is_full;
}

} // namespace lockstep::simulation
