#include "kernel/replica/mesh/common/forwarding.hpp"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

static std::uint32_t memory_at_leader(const io_request& request) {
    const bool has_data =
        request.op == io_request::operation::read || request.op == io_request::operation::write;
    return has_data ? std::bit_ceil(request.size) : 0;
}

static bool fails_requests(const machinery& resource) {
    const forwarder* const self = role_of(resource).as_forwarder();
    const options::resource_options& wanted = resource.resource_options;
    const auto policy = wanted.quorum != options::node_count::off ? wanted.on_no_quorum
                                                                  : wanted.on_no_data_accessible;
    return self != nullptr &&
           (self->has_lost_data || (self->is_blocked && policy == options::on_no_data::io_error));
}

// A frozen leader holds these buffers, and needs others for the packets that end the freeze.
bool forwarding_queue::fits_window(const io_request& next) const {
    std::uint64_t bytes = memory_at_leader(next);
    for (const sent_request& each : sent_) {
        bytes += memory_at_leader(*each.request);
    }
    return sent_.size() < forward_window && bytes <= max_io_bytes;
}

void forwarding_queue::send(peer& leader, io_request& request) {
    sent_.push_back({&request, ++last_id_});
    if (request.op == io_request::operation::write) {
        send_forward_data(leader, request, last_id_);
        return;
    }
    leader.link.send(channel::data, request.volume, wire::command::forward_request,
                     wire::forward_request{last_id_, request.offset / 512, request.size,
                                           static_cast<std::uint8_t>(request.op),
                                           request.may_unmap});
}

void forwarding_queue::add(io_request& request) {
    progress_at_ = is_idle() ? resource_.now() : progress_at_;
    waiting_.push(request);
}

bool forwarding_queue::is_stalled() const {
    return !is_idle() && resource_.now() > progress_at_ + seconds(1);
}

void forwarding_queue::take_back_sent() {
    for (const sent_request& each : sent_) {
        waiting_.push(*each.request);
    }
    sent_.clear();
}

io_request* forwarding_queue::take_sent(std::uint64_t id) {
    const auto found = std::ranges::find(sent_, id, &sent_request::id);
    if (found == sent_.end()) {
        return nullptr;
    }
    io_request* const request = found->request;
    sent_.erase(found);
    progress_at_ = resource_.now();
    return request;
}

const wire::forward_grant* forwarding_queue::grant_for(const volume& device) const {
    role_state& role = role_of(resource_);
    if (role.voted_peer() == nullptr) {
        return nullptr;
    }
    const auto& grant = grants_[role.voted_peer()->of(device)];
    const bool has_written =
        role.as_forwarder() != nullptr && role.as_forwarder()->generations[device] != 0;
    return grant && grant->claim == role.voted_id() && (grant->served != 0 || !has_written)
               ? &*grant
               : nullptr;
}

void forwarding_queue::drive() {
    peer* const leader = leader_of(resource_);
    if (const std::pair now(role_of(resource_).voted_id(),
                            leader != nullptr ? leader->link.serial : 0);
        std::exchange(sent_to_, now) != now) {
        take_back_sent();
    }
    bool has_room = !resource_.common.suspended_user;
    waiting_.take_if([&](io_request& request) {
        const volume* const device = resource_.find(request.volume);
        if (is_primary(resource_)) {
            resource_.writes.submit(request);
        } else if (device == nullptr || fails_requests(resource_)) {
            resource_.end_io(request, EIO);
        } else if (leader != nullptr && grant_for(*device) != nullptr) {
            has_room = has_room && fits_window(request);
            if (has_room) {
                send(*leader, request);
            }
            return has_room;
        } else if (is_forwarder(resource_)) {
            return false;
        } else {
            resource_.end_io(request, EAGAIN); // a Secondary's read, which needs another source
        }
        return true;
    });
}

void forwarding_queue::fail_all() {
    // The next grant then waits for the end of these requests at the leader.
    if (peer* const leader = leader_of(resource_); leader != nullptr && !sent_.empty()) {
        leader->reconnect("forwarded requests were given up");
    }
    take_back_sent();
    waiting_.take_if([this](io_request& request) {
        resource_.end_io(request, EIO);
        return true;
    });
}

void forwarding_queue::grant_received(peer_volume& sender, const wire::forward_grant& grant) {
    grants_[sender] = grant;
    forwarder* const self = role_of(resource_).as_forwarder();
    if (self == nullptr || grant.served == 0) {
        return;
    }
    if (includes_generation(grant.lineage, self->generations[sender.own])) {
        self->generations[sender.own] = grant.served;
    } else if (!std::exchange(self->has_lost_data, true)) {
        resource_.log(
            log_level::error, sender,
            "The other Primary lacks writes of this node, so I/O fails here until a demotion");
        resource_.world.changed();
    }
}

void forwarding_queue::reply_received(const wire::forward_reply& reply) {
    if (io_request* const request = take_sent(reply.id)) {
        resource_.end_io(
            *request, reply.has_succeeded && request->op != io_request::operation::read ? 0 : EIO);
    }
}

void forwarding_queue::read_data_received(std::uint64_t id, const buffer_ref& data) {
    if (io_request* const request = take_sent(id)) {
        const bool fits =
            request->op == io_request::operation::read && request->size == data.size();
        if (fits) {
            std::memcpy(request->buffer.data(), data.data(), data.size());
        }
        resource_.end_io(*request, fits ? 0 : EIO);
    }
}

bool includes_generation(const state::lineage& history, std::uint64_t generation) {
    return generation == 0 || state::is_in(history, generation) ||
           state::kinship_of({history, {}}, {state::lineage{generation}, {}}) == kinship::newer;
}

void send_forward_data(peer& remote, const io_request& request, std::uint64_t id) {
    const wire::data_header head{
        request.offset / 512, id, 0,
        request.op == io_request::operation::read ? wire::forward_flag_reply : 0};
    remote.link.send_data(*remote.find(request.volume), wire::command::forward_data, head,
                          {request.buffer.data(), request.size}, request.buffer);
}

} // namespace lockstep::replica::mesh
