#include "kernel/replica/mesh/forwarded_io.hpp"

#include "kernel/replica/mesh/forwarding.hpp"
#include "kernel/replica/mesh/reports.hpp"

namespace lockstep::replica::mesh {

namespace {

bool is_obsolete(const forwarded_request& one) {
    const peer& from = *one.from;
    return !from.link.up || from.link.serial != one.link || node_of(from.all).claim != one.claim;
}

void accept_forwarded(peer_volume& from, const wire::forward_request& asked,
                      const buffer_ref& data) {
    node& own = node_of(from.peer.all);
    if (!state_of(from).grant_sent || state_of(from).grant_sent->claim != own.claim) {
        return; // the peer repeats it when it hears of the demotion
    }
    if (std::cmp_greater_equal(
            std::ranges::count(own.forwarded, &from.peer, &forwarded_request::from),
            forward_window)) {
        from.peer.drop_link(connection::protocol_error, "the peer forwards too many requests");
        return;
    }
    if (own.spare_forwarded.empty()) {
        own.spare_forwarded.emplace_back();
    }
    own.forwarded.splice(own.forwarded.end(), own.spare_forwarded, own.spare_forwarded.begin());
    forwarded_request& made = own.forwarded.back();
    const auto op = static_cast<io_request::operation>(asked.op);
    made.request = {.op = op,
                    .fua = op == io_request::operation::write ||
                           op == io_request::operation::write_zeroes,
                    .may_unmap = asked.may_unmap,
                    .volume = from.number,
                    .offset = asked.sector * 512,
                    .size = asked.bytes,
                    .buffer = data};
    made.from = &from.peer;
    made.id = asked.id;
    made.claim = own.claim;
    made.link = from.peer.link.serial;
    made.now = forwarded_request::stage::waiting;
}

void submit_forwarded(machinery& all, forwarded_request& one) {
    io_request& request = one.request;
    if (request.op == io_request::operation::read && !request.buffer) {
        request.buffer = all.memory.peer.allocate(request.size);
        if (!request.buffer) {
            return;
        }
    }
    one.now = forwarded_request::stage::submitted;
    request.sink = &one;
    all.writes.submit(request);
}

// False: the peer must first learn the generation that has the write.
bool send_forward_reply(const forwarded_request& one) {
    const peer_volume& there = *one.from->find(one.request.volume);
    if (state_of(there).grant_sent &&
        state_of(there).grant_sent->served != state_of(there.own).office.served) {
        return false;
    }
    const bool has_succeeded = one.now == forwarded_request::stage::succeeded;
    if (has_succeeded && one.request.op == io_request::operation::read) {
        send_forward_data(*one.from, one.request, one.id);
    } else {
        one.from->link.send(channel::data, there.number, wire::command::forward_reply,
                            wire::forward_reply{one.id, has_succeeded});
    }
    return true;
}

// True: the leader is done with the request.
bool advance_forwarded(machinery& all, forwarded_request& one) {
    using enum forwarded_request::stage;
    if (one.now != submitted && is_obsolete(one)) {
        look_again(all);
        return true;
    }
    if (one.now == waiting && !all.demoting()) {
        submit_forwarded(all, one);
    }
    return one.now > submitted && !is_obsolete(one) && send_forward_reply(one);
}

} // namespace

// A forced demotion of the leader is no error for the users of another Primary.
void forwarded_request::io_done(io_request&, int error) {
    now = error == 0 ? stage::succeeded : from->all.demoting() ? stage::waiting : stage::failed;
}

void send_grants(volume& target) {
    machinery& all = *target.owner;
    const office& ours = state_of(target).office;
    each_neighbour(target, [&](peer_volume& there, const report&) {
        auto& sent = state_of(there).grant_sent;
        const bool is_due =
            sent && sent->claim == node_of(all).claim
                ? sent->served != ours.served
                : there.peer.link.rules.mesh_version >= 3 &&
                      (there.peer.net.allow_two_primaries || state_of(there.peer).heard->forwards);
        if (is_due && is_primary(all) && backs_same(there.peer) &&
            std::ranges::none_of(node_of(all).forwarded,
                                 [&there](const forwarded_request& each) {
                                     return each.from == &there.peer && is_obsolete(each);
                                 }) &&
            can_send(all)) {
            sent = {node_of(all).claim, ours.served, ours.roster.lineage};
            there.peer.link.send(channel::data, target.number, wire::command::forward_grant, *sent);
        }
    });
}

void forward_request_received(peer_volume& from, const wire::forward_request& asked) {
    accept_forwarded(from, asked, {});
}

void forwarded_write_received(peer_volume& from, const wire::data_header& head,
                              const buffer_ref& data) {
    accept_forwarded(from,
                     {head.block_id, head.sector, data.size(),
                      static_cast<std::uint8_t>(io_request::operation::write)},
                     data);
}

void drive_forwarded(machinery& all) {
    node& own = node_of(all);
    for (auto next = own.forwarded.begin(); next != own.forwarded.end();) {
        if (const auto each = next++; advance_forwarded(all, *each)) {
            each->request.buffer.reset();
            own.spare_forwarded.splice(own.spare_forwarded.end(), own.forwarded, each);
        }
    }
}

} // namespace lockstep::replica::mesh
