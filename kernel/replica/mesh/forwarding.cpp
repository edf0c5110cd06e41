#include "kernel/replica/mesh/forwarding.hpp"

#include <cerrno>
#include <cstring>

#include "kernel/replica/core/integrity/digests.hpp"

namespace lockstep::replica::mesh {

namespace {

std::uint32_t memory_at_leader(const io_request& request) {
    const bool has_data =
        request.op == io_request::operation::read || request.op == io_request::operation::write;
    return has_data ? std::bit_ceil(request.size) : 0;
}

// A frozen leader holds these buffers, and needs others for the packets that end the freeze.
bool fits_window(const forwarding_facts& own, const io_request& next) {
    std::uint64_t bytes = memory_at_leader(next);
    for (const auto& each : own.sent) {
        bytes += memory_at_leader(*each.request);
    }
    return own.sent.size() < forward_window && bytes <= max_io_bytes;
}

void send_to_leader(peer& leader, io_request& request) {
    forwarding_facts& own = node_of(leader.all).forwarding;
    own.sent.push_back({&request, ++own.last_id});
    if (request.op == io_request::operation::write) {
        send_forward_data(leader, request, own.last_id);
        return;
    }
    leader.link.send(channel::data, request.volume, wire::command::forward_request,
                     wire::forward_request{own.last_id, request.offset / 512, request.size,
                                           static_cast<std::uint8_t>(request.op),
                                           request.may_unmap});
}

void take_back_sent(forwarding_facts& own) {
    for (const auto& each : own.sent) {
        own.waiting.push(*each.request);
    }
    own.sent.clear();
}

bool fails_forwarding(const volume& target) {
    const forwarding_facts& own = node_of(*target.owner).forwarding;
    const options::resource_options& wanted = target.owner->resource_options;
    const auto policy = wanted.quorum != options::node_count::off ? wanted.on_no_quorum
                                                                  : wanted.on_no_data_accessible;
    return own.has_lost_data || (own.is_blocked && policy == options::on_no_data::io_error);
}

// Null: the request was taken back.
io_request* take_sent(forwarding_facts& own, std::uint64_t id) {
    const auto found = std::ranges::find(own.sent, id, &forwarding_facts::sent_request::id);
    if (found == own.sent.end()) {
        return nullptr;
    }
    io_request* const request = found->request;
    own.sent.erase(found);
    return request;
}

} // namespace

peer* sharing_leader(const machinery& all) {
    peer* const leader = node_of(all).leader;
    return leader != nullptr && leader->net.allow_two_primaries && state_of(*leader).heard &&
                   state_of(*leader).heard->is_primary
               ? leader
               : nullptr;
}

void forward(machinery& all, io_request& request) {
    node_of(all).forwarding.waiting.push(request);
}

bool has_grant(const volume& target) {
    const peer* const leader = node_of(*target.owner).leader;
    if (leader == nullptr) {
        return false;
    }
    const auto& grant = state_of(leader->of(target)).grant_received;
    return grant && grant->claim == node_of(*target.owner).backed &&
           (grant->served != 0 || state_of(target).forwarded_generation == 0);
}

void drive_forwarding(machinery& all) {
    forwarding_facts& own = node_of(all).forwarding;
    peer* const leader = node_of(all).leader;
    if (const std::pair now(node_of(all).backed, leader != nullptr ? leader->link.serial : 0);
        std::exchange(own.sent_to, now) != now) {
        take_back_sent(own);
    }
    bool has_room = !all.common.suspended_user;
    own.waiting.take_if([&](io_request& request) {
        const volume* const target = all.find(request.volume);
        if (is_primary(all)) {
            all.writes.submit(request);
        } else if (target == nullptr || fails_forwarding(*target)) {
            all.end_io(request, EIO);
        } else if (has_grant(*target) && leader != nullptr) {
            has_room = has_room && fits_window(own, request);
            if (has_room) {
                send_to_leader(*leader, request);
            }
            return has_room;
        } else if (own.is_primary) {
            return false;
        } else {
            all.end_io(request, EAGAIN); // a Secondary's read, which needs another source
        }
        return true;
    });
}

void fail_forwarded(machinery& all) {
    forwarding_facts& own = node_of(all).forwarding;
    // The next grant then waits for the end of these requests at the leader.
    if (!own.sent.empty() && node_of(all).leader != nullptr) {
        node_of(all).leader->drop_link(connection::network_failure,
                                       "forwarded requests were given up");
    }
    take_back_sent(own);
    own.waiting.take_if([&all](io_request& request) {
        all.end_io(request, EIO);
        return true;
    });
}

bool has_forwarded_writes(const volume& target, const state::lineage& line) {
    const state::lineage own{state_of(target).forwarded_generation};
    return own[0] == 0 || state::is_in(line, own[0]) ||
           state::kinship_of({line, {}}, {own, {}}) == kinship::newer;
}

void grant_received(peer_volume& from, const wire::forward_grant& grant) {
    machinery& all = from.peer.all;
    state_of(from).grant_received = grant;
    look_again(all);
    if (!forwards(all) || grant.served == 0) {
        return;
    }
    if (has_forwarded_writes(from.own, grant.lineage)) {
        state_of(from.own).forwarded_generation = grant.served;
    } else if (!std::exchange(node_of(all).forwarding.has_lost_data, true)) {
        all.log(log_level::error, from,
                "The other Primary lacks writes of this node, so I/O fails here until a demotion");
        all.world.changed();
    }
}

void forward_reply_received(peer_volume& from, const wire::forward_reply& reply) {
    if (io_request* const request = take_sent(node_of(from.peer.all).forwarding, reply.id)) {
        from.peer.all.end_io(
            *request, reply.has_succeeded && request->op != io_request::operation::read ? 0 : EIO);
    }
}

void read_data_received(peer_volume& from, std::uint64_t id, const buffer_ref& data) {
    if (io_request* const request = take_sent(node_of(from.peer.all).forwarding, id)) {
        const bool fits =
            request->op == io_request::operation::read && request->size == data.size();
        if (fits) {
            std::memcpy(request->buffer.data(), data.data(), data.size());
        }
        from.peer.all.end_io(*request, fits ? 0 : EIO);
    }
}

void send_forward_data(peer& to, const io_request& request, std::uint64_t id) {
    const wire::data_header head{
        request.offset / 512, id, 0,
        request.op == io_request::operation::read ? wire::forward_flag_reply : 0};
    to.find(request.volume)->counters.sent_sectors += request.size / 512;
    to.link.send_data(
        request.volume, wire::command::forward_data, head,
        digest_of(to.handshake.integrity_algorithm(), {request.buffer.data(), request.size}),
        request.buffer.data(), request.size, request.buffer);
}

} // namespace lockstep::replica::mesh
