#include "kernel/replica/mesh/common/open_writes.hpp"

#include <utility>

#include "kernel/base/marker.hpp"
#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

static bool covers(const open_write& write, std::uint64_t sector, std::uint64_t sectors) {
    return write.sector < sector + sectors && sector < write.sector + write.sectors;
}

// The activity log of the leader covers what its own disk gets.
static bool needs_mark(const open_write& write, const peer_volume& peer_device) {
    const bool is_logged_there =
        is_our_leader(peer_device.peer) && (write.recipients & bit_of(peer_device)) != 0;
    return !is_logged_there && peer_device.own.disk != nullptr &&
           peer_device.own.disk->keeps_bitmap(peer_device.peer.id);
}

template <class Use>
void open_write_list::each_write(const volume& device, Use use) const {
    for (open_write* each : writes_) {
        if (each->device == &device) {
            use(*each);
        }
    }
}

void open_write_list::mark(const open_write& write, peer_volume& peer_device) {
    if (needs_mark(write, peer_device)) {
        // A report says only whether a bitmap is empty.
        schedule_of(resource_).changed_if(peer_device.bits().weight() == 0);
        peer_device.lag.write_missed(write.arrived);
        peer_device.bits().set(write.sector, write.sectors);
    }
}

void open_write_list::mark_as_missed(const open_write& write, peer_volume& peer_device) {
    if ((write.recipients & bit_of(peer_device)) == 0) {
        protocol_of(resource_).peer_missed_open_write(peer_device);
    }
    mark(write, peer_device);
}

void open_write_list::forget(open_write& write) {
    marked_ -= write.is_marked ? 1 : 0;
    writes_.remove(write);
    pool_.give_back(write);
    if (peer* const held = std::exchange(held_link_, nullptr)) {
        held->link.release_data();
    }
}

void open_write_list::hold_link_until_ack(peer& sender) {
    held_link_ = &sender;
    sender.link.hold_data();
}

void open_write_list::give_up_oldest() {
    open_write& oldest = *writes_.front();
    for (peer_volume* each : oldest.device->at) {
        is_our_leader(each->peer) ? mark(oldest, *each) : mark_as_missed(oldest, *each);
    }
    forget(oldest);
}

bool open_write_list::write_arrives(peer_request& write) {
    peer& sender = write.target->peer;
    volume& device = write.target->own;
    volume_state& own = state_of(device);
    if (!is_our_leader(sender) || (own.membership.recipients & own_bit(device)) == 0 ||
        write.size == 0) {
        return false;
    }
    own.position += write.sectors();
    write.is_counted = true;
    open_write* const added = pool_.take();
    LOCKSTEP_CHECK(added != nullptr);
    *added = {{},
              &device,
              write.sector,
              write.sectors(),
              sender.writes.stream_position,
              // The set in which an overtaken write was sent may have had other recipients.
              own.overtaken ? own_bit(device) | bit_of(sender) : own.membership.recipients,
              resource_.now()};
    writes_.push_back(*added);
    if (own.overtaken && own.position >= own.membership.position) {
        own.overtaken.reset();
        device.disk->store_after_peer_writes();
        schedule_of(resource_).changed();
    }
    // The leader's PEER_ACK also waits for a distant peer.
    if (is_full() && std::ranges::any_of(resource_.peers, [](const peer* each) {
            return each->net.protocol == options::protocol::a;
        })) {
        pool_.grow(2 * resource_.memory.buffered_requests_max);
    }
    if (is_full() || device.state.disk == disk::inconsistent) {
        protocol_of(resource_).write_received(write);
    }
    return true;
}

void open_write_list::peer_ack_received(peer& sender, const wire::peer_ack& ack) {
    while (is_our_leader(sender) && !writes_.empty() && writes_.front()->position <= ack.position) {
        const open_write write = *writes_.front();
        forget(*writes_.front());
        for (peer_volume* each : write.device->at) {
            protocol_of(resource_).peer_ack_received(write, *each,
                                                     (ack.nodes & bit_of(*each)) != 0);
        }
    }
    pool_.shrink();
}

void open_write_list::give_up(volume& device) {
    each_write(device, [&](open_write& write) {
        for (peer_volume* each : device.at) {
            mark_as_missed(write, *each);
        }
        forget(write);
    });
    pool_.shrink();
}

void open_write_list::mark_for(peer_volume& peer_device) {
    each_write(peer_device.own, [&](open_write& write) {
        mark(write, peer_device);
        write.recipients |= bit_of(peer_device);
    });
}

void open_write_list::doubt_recipients(const volume& device) {
    const node_mask in_sync = state_of(device).membership.in_step;
    each_write(device, [in_sync](open_write& write) { write.recipients &= in_sync; });
}

void open_write_list::log_forgets(volume& device, std::uint64_t sector, std::uint64_t sectors) {
    each_write(device, [&](open_write& write) {
        if (covers(write, sector, sectors) && !std::exchange(write.is_marked, true)) {
            ++marked_;
            for (peer_volume* each : device.at) {
                mark(write, *each);
            }
        }
    });
}

void open_write_list::restore_marks(peer_volume& peer_device) {
    if (marked_ > 0) {
        each_write(peer_device.own, [&](const open_write& write) {
            if (write.is_marked) {
                mark(write, peer_device);
            }
        });
    }
}

void open_write_list::clear_marks(peer_volume& peer_device) {
    const auto before = peer_device.bits().weight();
    if (before == 0 || peer_device.has_differences ||
        peer_device.state.connection > connection::connected) {
        return;
    }
    volume& device = peer_device.own;
    // A growth marks its new part while the peers still count as in sync.
    if (device.move != nullptr) {
        marker("marks-kept-during-growth");
        return;
    }
    peer_device.bits().clear_all();
    each_write(device, [&](const open_write& write) {
        if (write.is_marked && needs_mark(write, peer_device)) {
            peer_device.lag.write_missed(write.arrived);
            peer_device.bits().set(write.sector, write.sectors);
        }
    });
    if (peer_device.bits().weight() == 0 && !device.disk->storing_bitmap() &&
        device.move == nullptr) {
        device.disk->store_bitmap();
    }
    schedule_of(resource_).changed_if(peer_device.bits().weight() != before);
}

void open_write_list::clear_marks_in_sync(volume& device) {
    const node_mask in_sync = state_of(device).membership.in_step;
    for (peer_volume* each : device.at) {
        if ((in_sync & own_bit(device)) != 0 && (in_sync & bit_of(*each)) != 0) {
            clear_marks(*each);
        }
    }
}

bool open_write_list::overlaps(const volume& device, std::uint64_t sector,
                               std::uint64_t sectors) const {
    bool found = false;
    each_write(device, [&](const open_write& write) { found |= covers(write, sector, sectors); });
    return found;
}

bool open_write_list::is_lacked_by(const peer_volume& peer_device) const {
    bool found = false;
    each_write(peer_device.own, [&](const open_write& write) {
        found |= (write.recipients & bit_of(peer_device)) == 0;
    });
    return found;
}

} // namespace lockstep::replica::mesh
