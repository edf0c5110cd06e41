#include "kernel/replica/mesh/common/forwarded_io.hpp"

#include <algorithm>
#include <utility>

#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh {

// A forced demotion of the leader is no error for the users of another Primary.
void forwarded_io::forwarded_request::io_done(io_request&, int error) {
    now = error == 0 ? stage::succeeded : sender->all.demoting() ? stage::waiting : stage::failed;
}

bool forwarded_io::forwarded_request::is_obsolete() const {
    return !sender->link.up || sender->link.serial != link_serial ||
           role_of(*sender).own_id() != candidacy_id;
}

void forwarded_io::request_received(peer_volume& sender, const wire::forward_request& asked,
                                    const buffer_ref& data) {
    const std::uint64_t own_id = role_of(resource_).own_id();
    if (!grants_[sender] || grants_[sender]->claim != own_id) {
        return; // the peer repeats it when it learns of the demotion
    }
    if (std::cmp_greater_equal(
            std::ranges::count(requests_, &sender.peer, &forwarded_request::sender),
            forward_window)) {
        sender.peer.protocol_error("the peer forwards too many requests");
        return;
    }
    if (spare_.empty()) {
        spare_.emplace_back();
    }
    requests_.splice(requests_.end(), spare_, spare_.begin());
    forwarded_request& made = requests_.back();
    const auto op = static_cast<io_request::operation>(asked.op);
    made.request = {.op = op,
                    .fua = op == io_request::operation::write ||
                           op == io_request::operation::write_zeroes,
                    .may_unmap = asked.may_unmap,
                    .volume = sender.number,
                    .offset = asked.sector * 512,
                    .size = asked.bytes,
                    .buffer = data};
    made.sender = &sender.peer;
    made.id = asked.id;
    made.candidacy_id = own_id;
    made.link_serial = sender.peer.link.serial;
    made.now = forwarded_request::stage::waiting;
}

void forwarded_io::submit(forwarded_request& one) {
    io_request& request = one.request;
    if (request.op == io_request::operation::read && !request.buffer) {
        request.buffer = resource_.memory.peer.allocate(request.size);
        if (!request.buffer) {
            return;
        }
    }
    one.now = forwarded_request::stage::submitted;
    request.sink = &one;
    resource_.writes.submit(request);
}

// False: the peer must first learn the generation that has the write.
bool forwarded_io::send_reply(const forwarded_request& one) {
    const peer_volume& peer_device = *one.sender->find(one.request.volume);
    if (const auto& grant = grants_[peer_device];
        grant && grant->served != led_set(peer_device.own).served_generation()) {
        return false;
    }
    const bool has_succeeded = one.now == forwarded_request::stage::succeeded;
    if (has_succeeded && one.request.op == io_request::operation::read) {
        send_forward_data(*one.sender, one.request, one.id);
    } else {
        one.sender->link.send(channel::data, peer_device.number, wire::command::forward_reply,
                              wire::forward_reply{one.id, has_succeeded});
    }
    return true;
}

// True: the leader is done with the request.
bool forwarded_io::advance(forwarded_request& one) {
    using enum forwarded_request::stage;
    if (one.now != submitted && one.is_obsolete()) {
        schedule_of(resource_).changed(); // a grant may be due now
        return true;
    }
    if (one.now == waiting && !resource_.demoting()) {
        submit(one);
    }
    return one.now > submitted && !one.is_obsolete() && send_reply(one);
}

void forwarded_io::drive() {
    for (auto next = requests_.begin(); next != requests_.end();) {
        if (const auto each = next++; advance(*each)) {
            each->request.buffer.reset();
            spare_.splice(spare_.end(), requests_, each);
        }
    }
}

void forwarded_io::send_grants(volume& device) {
    const leader* const self = role_of(resource_).as_leader();
    if (self == nullptr) {
        return;
    }
    const replica_set& set = self->volumes[device].set;
    each_neighbour(device, [&](peer_volume& peer_device, const report&) {
        peer& remote = peer_device.peer;
        auto& sent = grants_[peer_device];
        const bool is_due =
            sent && sent->claim == self->candidacy_id
                ? sent->served != set.served_generation()
                : remote.link.rules.mesh_version >= 3 &&
                      (remote.net.allow_two_primaries || state_of(remote).received->forwards);
        const auto is_left_over = [&remote](const forwarded_request& each) {
            return each.sender == &remote && each.is_obsolete();
        };
        if (is_due && has_same_vote(remote) && std::ranges::none_of(requests_, is_left_over) &&
            can_send(resource_)) {
            const wire::forward_grant grant{self->candidacy_id, set.served_generation(),
                                            set.announced().lineage};
            sent = grant;
            remote.link.send(channel::data, device.number, wire::command::forward_grant, grant);
        }
    });
}

} // namespace lockstep::replica::mesh
