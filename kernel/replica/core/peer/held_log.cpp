#include "kernel/replica/core/peer/held_log.hpp"

#include <algorithm>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

constexpr std::size_t logged_writes_max = 32768;

static std::uint64_t log_entry(std::uint64_t sector, std::uint64_t sectors) {
    const std::uint64_t first = sector / bitmap::sectors_per_bit;
    const std::uint64_t last = (sector + sectors - 1) / bitmap::sectors_per_bit;
    return first << wire::remote_log_count_bits | (last - first + 1);
}

bool held_log::is_open() const {
    return there_.peer.link.up && there_.peer.link.serial == link_serial_;
}

void held_log::drop() {
    id_ = 0;
    owes_receipt_ = false;
    writes_ = std::vector<std::uint64_t>();
}

void held_log::order_received(const wire::remote_log_order& order) {
    if (order.id == 0) {
        drop();
    } else if (order.extents != 0) {
        id_ = order.id;
        link_serial_ = there_.peer.link.serial;
        is_valid_ = there_.own.has_disk(disk::up_to_date);
        owes_receipt_ = true;
        recent_.reset(order.extents);
        writes_.resize(logged_writes_max);
        forgotten_ = last_ = order.number;
    } else if (order.id == id_ && order.number <= last_) {
        forgotten_ = std::max(forgotten_, order.number);
    }
}

void held_log::write_received(const peer_request& write) {
    if (id_ == 0 || write.size == 0) {
        return;
    }
    if (!is_open()) {
        drop(); // the peer's disk may still name the log, which lacks this write
        return;
    }
    is_valid_ &= write.sectors() <= format::al_extent_sectors; // as the write path cuts them
    writes_[++last_ % writes_.size()] = log_entry(write.sector, write.sectors());
    owes_receipt_ |= recent_.enter(write.sector, last_) == last_;
}

// Without a buffer the peer keeps its marks, which is only slower.
void held_log::offer() {
    link& to = there_.peer.link;
    if (id_ == 0 || !is_valid_ || is_open() || last_ - forgotten_ > writes_.size() ||
        !there_.own.has_disk() || !there_.peer.handshake.peer_knows(rule_holds_remote_log) ||
        std::exchange(offered_in_, to.serial) == to.serial) {
        return;
    }
    const std::size_t entries = last_ - forgotten_ + recent_.slots().size();
    const auto size = static_cast<std::uint32_t>((entries * 8 + 511) / 512 * 512);
    const buffer_ref buffer = there_.own.context.memory.peer.allocate_urgently(size);
    if (!buffer) {
        return;
    }
    const byte_span bytes = buffer.bytes().first(size);
    std::ranges::fill(bytes, std::byte{});
    byte_writer out(bytes);
    for (std::uint64_t index = 0; index < last_ - forgotten_; ++index) {
        out.put(writes_[(last_ - index) % writes_.size()]);
    }
    for (const recent_extents::slot& each : recent_.slots()) {
        if (each.entered_by != 0) {
            out.put(log_entry(std::uint64_t{each.extent} * format::al_extent_sectors,
                              format::al_extent_sectors));
        }
    }
    to.send_data(there_, wire::command::remote_log_ranges, {0, id_}, bytes, buffer);
}

void held_log::settle() {
    if (id_ == 0) {
        return;
    }
    if (!is_open()) {
        if (is_resync_running(there_.state.connection)) {
            drop(); // the bitmaps have been exchanged
        }
    } else if (std::exchange(owes_receipt_, false)) {
        there_.peer.link.send(channel::meta, there_.number, wire::command::remote_log_receipt,
                              wire::remote_log_receipt{last_});
    }
}

} // namespace lockstep::replica
