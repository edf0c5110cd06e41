#include "kernel/replica/core/application/read_path.hpp"

#include <cerrno>
#include <cstring>

#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using wire::command;

bool read_path::good_here(const volume& target, const app_request& read) const {
    return target.has_disk() && read.local != local_part::failed &&
           context_.plane->reads.own_disk_has(read);
}

void read_path::begin_again(app_request& read) {
    read.block_id = 0;
    read.started = false;
    read.target->waiting_data.push_back(read);
    read.target->retry_data = true;
}

bool read_path::prefer_peer(volume& target, const app_request& read) {
    const peer_volume* const there = context_.plane->reads.peer_to_read_from(target);
    if (there == nullptr) {
        return false;
    }
    using options::read_balancing;
    const auto striped = [&](unsigned shift) { return ((read.sector * 512) >> shift & 1U) != 0; };
    switch (target.options.read_balancing) {
    case read_balancing::prefer_local:
        return false;
    case read_balancing::prefer_remote:
        return true;
    case read_balancing::round_robin:
        round_robin_ = !round_robin_;
        return round_robin_;
    case read_balancing::least_pending:
        return target.counters.local_pending > there->counters.pending_reads;
    case read_balancing::when_congested_remote:
        return target.counters.local_pending > 32;
    case read_balancing::striping_32k:
        return striped(15);
    case read_balancing::striping_64k:
        return striped(16);
    case read_balancing::striping_128k:
        return striped(17);
    case read_balancing::striping_256k:
        return striped(18);
    case read_balancing::striping_512k:
        return striped(19);
    case read_balancing::striping_1m:
        return striped(20);
    }
    return false;
}

void read_path::start_directly(app_request& read) {
    volume& target = *read.target;
    const bool has_failed = read.local == local_part::failed;
    read.started = true;
    if (target.has_disk(disk::up_to_date) && !has_failed) {
        from_disk(read);
    } else if (peer_volume* const there = context_.plane->reads.source(target, nullptr)) {
        from_peer(read, *there);
    } else {
        finish(read, has_failed ? EIO : EAGAIN);
    }
}

void read_path::start(app_request& read) {
    if (read.parent->is_direct) {
        start_directly(read);
        return;
    }
    volume& target = *read.target;
    const bool is_local = good_here(target, read) && !prefer_peer(target, read);
    context_.plane->reads.read_begins(read, is_local);
    is_local ? from_disk(read) : from_good_peer(read, false);
}

void read_path::from_good_peer(app_request& read, bool own_disk_has_failed) {
    peer_volume* const there = context_.plane->reads.peer_to_read_from(*read.target);
    there != nullptr ? from_peer(read, *there)
                     : context_.plane->reads.no_source(read, own_disk_has_failed);
}

void read_path::from_disk(app_request& read) {
    read.started = true;
    read.local = local_part::pending;
    read.target->counters.read_sectors += read.sectors();
    write_path_.submit_local(read);
}

void read_path::from_peer(app_request& read, peer_volume& there) {
    read.started = true;
    read.at[there.peer.id].net = net_part::sent;
    write_path_.assign_block_id(read);
    ++there.counters.net_pending;
    ++there.counters.pending_reads;
    there.peer.link.send(channel::data, there.number, command::data_request,
                         wire::block_request{read.sector, read.block_id, read.size, 0});
}

void read_path::local_done(app_request& read) {
    if (read.parent->is_direct) {
        read.local == local_part::done ? finish(read, 0) : start_directly(read);
        return;
    }
    if (read.local == local_part::done) {
        context_.plane->reads.read_ended(read, true);
        return;
    }
    // Whatever the policy did with the disk: the peer may have the data.
    from_good_peer(read, true);
}

// The device may write into the read's memory whenever it likes, so the reader gets other memory.
void read_path::disk_given_up(app_request& read) {
    if (!read.left_to_disk && !leave_memory_to_disk(read)) {
        finish(read, EIO);
        return;
    }
    local_done(read);
}

void read_path::disk_attached(volume& target) {
    for (app_request* each : target.application_requests) {
        if (each->op == io_request::operation::read && each->local == local_part::failed) {
            each->local = local_part::none;
        }
    }
}

bool read_path::leave_memory_to_disk(app_request& read) {
    io_request& parent = *read.parent;
    buffer_ref other = context_.memory.peer.allocate_urgently(parent.buffer.size());
    if (!other) {
        return false;
    }
    const buffer_ref old = parent.buffer;
    std::memcpy(other.data(), old.data(), parent.buffer.size());
    volume& target = *read.target;
    for (app_request* each : target.application_requests) {
        if (each->parent == &parent) {
            each->memory = other.data() + (each->memory - old.data());
            each->buffer = other;
            each->left_to_disk = each->on_disk ? old : buffer_ref{};
        }
    }
    parent.buffer = std::move(other);
    return true;
}

static bool is_sent_to(const app_request& read, const peer_volume& there) {
    return read.target == &there.own && read.op == io_request::operation::read &&
           read.at[there.peer.id].net == net_part::sent;
}

static void end_at_peer(app_request& read, peer_volume& there, net_part result) {
    --there.counters.net_pending;
    --there.counters.pending_reads;
    read.at[there.peer.id].net = result;
}

void read_path::reply_received(peer_volume& there, const wire::data_header& head,
                               std::uint32_t size, const buffer_ref& data) {
    app_request* const read = write_path_.find(head.block_id);
    if (read == nullptr || !is_sent_to(*read, there) || read->sector != head.sector ||
        read->size != size) {
        there.peer.protocol_error("DATA_REPLY for a read that is not under way");
        return;
    }
    std::memcpy(read->memory, data.data(), size);
    end_at_peer(*read, there, net_part::acknowledged);
    read->parent->is_direct ? finish(*read, 0) : context_.plane->reads.read_ended(*read, false);
}

void read_path::refused(peer_volume& there, const wire::block_ack& ack) {
    app_request* const read = write_path_.find(ack.block_id);
    if (read == nullptr || !is_sent_to(*read, there)) {
        there.peer.protocol_error("NEG_DREPLY for a read that is not under way");
        return;
    }
    end_at_peer(*read, there, net_part::failed);
    if (!read->parent->is_direct) {
        context_.plane->reads.peer_failed(*read, there);
    } else if (peer_volume* const next = context_.plane->reads.source(there.own, read)) {
        from_peer(*read, *next);
    } else {
        finish(*read, EIO);
    }
}

void read_path::peer_lost(peer_volume& there) {
    for (app_request* each : there.own.application_requests) {
        if (is_sent_to(*each, there)) {
            end_at_peer(*each, there, net_part::none);
            each->parent->is_direct ? finish(*each, EAGAIN) : begin_again(*each);
        }
    }
}

void read_path::finish(app_request& read, int error) {
    write_path_.finish(read, error);
}

} // namespace lockstep::replica
