// The peer's requests when the disk or the link is gone.
#include <cerrno>

#include "kernel/replica/core/peer/peer_writes.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

namespace data_flag = wire::data_flag;

void peer_writes::disk_given_up(volume& target) {
    for (peer_request* each : target.peer_requests) {
        each->extent_held = false;
    }
    intrusive_list<peer_request, in_waiting> waiting;
    waiting.append(target.peer_waiting_log);
    while (peer_request* write = waiting.pop_front()) {
        write->target->peer.writes.done(*write, EIO);
    }
    if (target.detach_forced) {
        give_up_disk(target);
    }
    target.retry_overlaps = true;
}

// What the device has is answered as failed now; release() leaves it to the device.
void peer_writes::give_up_disk(volume& target) {
    const auto with_device = [&target] {
        return std::ranges::find_if(
            target.peer_requests, [](const peer_request* each) { return each->disk.under_way(); });
    };
    while (peer_request* each = *with_device()) {
        each->disk.finished(each->disk, EIO);
    }
    for (peer* each : target.context.peers) {
        each->epochs.disk_given_up(*target.disk);
    }
}

// The peer may have told its application that this write is done, and its own disk may be gone.
bool peer_writes::was_promised(const peer_request& request) const {
    return request.what == peer_request::kind::write &&
           (request.is_counted ||
            (!peer_.net.allow_two_primaries && (request.flags & data_flag::send_write_ack) == 0));
}

void peer_writes::drop_waiting(intrusive_list<peer_request, in_waiting>& waiting) {
    intrusive_list<peer_request, in_waiting> all;
    all.append(waiting);
    while (peer_request* each = all.pop_front()) {
        if (&each->target->peer != &peer_ || was_promised(*each)) {
            waiting.push_back(*each);
        } else {
            peer_.requests.release(*each);
        }
    }
}

void peer_writes::link_lost() {
    stream_position = 0;
    for (auto& [number, target] : context_.volumes) {
        drop_waiting(target->peer_waiting_overlap);
        drop_waiting(target->peer_waiting_log);
        drop_waiting(target->reads_waiting);
    }
    peer_.each_volume([](peer_volume& each) {
        each.counters.unacked = 0;
        each.sequence = 0;
        each.peer_sequence = 0;
    });
    // Writes that are with the disk end by themselves; nobody waits for them.
    intrusive_list<peer_request, in_waiting> held_back;
    peer_.epochs.link_lost(held_back);
    drop_waiting(held_back);
    // Whatever they waited for is not going to be acknowledged any more.
    while (peer_request* write = held_back.pop_front()) {
        admit(*write);
    }
}

} // namespace lockstep::replica
