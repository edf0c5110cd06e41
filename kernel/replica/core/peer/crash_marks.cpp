#include "kernel/replica/core/peer/crash_marks.hpp"

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

void crash_marks::bitmap_loaded(std::uint64_t log_id) {
    awaited_id_ = log_id;
    if (log_id != 0) {
        there_.bits().track_sets();
    }
}

void crash_marks::log_received(std::uint64_t id, const_byte_span entries) {
    received_id_ = id;
    link_serial_ = there_.peer.link.serial;
    entries_.assign(entries.begin(), entries.end());
    settle(); // the peer's state may follow within the same event
}

void crash_marks::narrow() {
    bitmap& bits = there_.bits();
    const std::uint64_t before = bits.weight();
    // The handshake may have told the peer already that the bitmap is not empty.
    bits.keep_run(bits.find_next_set(0), 1);
    for (std::size_t at = 0; at + 8 <= entries_.size(); at += 8) {
        const auto entry = load_big<std::uint64_t>(entries_.data() + at);
        bits.keep_run(entry >> wire::remote_log_count_bits,
                      entry & ((1U << wire::remote_log_count_bits) - 1));
    }
    bits.clear_untracked();
    marker("crash-marks-narrowed", bits.weight() < before);
    there_.own.context.log(
        log_level::info, there_,
        fmt::format("The peer has logged the writes before the crash: {} KB of {} KB stay marked.",
                    bits.weight() * 4, before * 4));
    there_.own.context.world.changed();
}

void crash_marks::settle() {
    const volume& own = there_.own;
    if (awaited_id_ == 0 && entries_.empty()) {
        return;
    }
    const bool is_current = there_.peer.link.up && there_.peer.link.serial == link_serial_;
    if (awaited_id_ != 0 && own.attaching == nullptr) {
        if (!own.has_disk(disk::negotiating) || !there_.bits().tracks_sets()) {
            awaited_id_ = 0;
        } else if (there_.state.connection > connection::connected || there_.has_differences ||
                   own.disk->super.has(format::md_flag::has_differences) ||
                   there_.bits().weight() == 0) {
            awaited_id_ = 0;
            there_.bits().stop_tracking();
        } else if (is_current && received_id_ == awaited_id_) {
            awaited_id_ = 0;
            narrow();
        }
    }
    if (!is_current || received_id_ == 0 || own.has_disk()) {
        received_id_ = 0;
        entries_ = std::vector<std::byte>();
    }
}

} // namespace lockstep::replica
