// What a write waits for before it goes to the peer and to our disk: earlier writes to the same
// blocks, then the activity log.
#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

namespace {

// Another write is on its way to the same blocks. One of the other Primary's that waits for the
// answer to an earlier one of ours goes first, where that one decides: else it could wait for ever,
// as each of ours that it refuses would begin again before it.
bool must_wait(const volume& target, const app_request& write) {
    if (target.in_flight.overlaps(write.sector, write.sectors())) {
        return true;
    }
    const peer_request* const first = target.peer_waiting_overlap.front();
    return first != nullptr && first->target->peer.net.allow_two_primaries &&
           !first->target->peer.link.resolve_conflicts &&
           target.peer_waiting_overlap.any([&write](const peer_request& each) {
               return each.is_write() && overlap(each, write);
           });
}

bool lacks_trim(const peer* other) {
    return other->link.up && !other->handshake.before_parameters() && !other->link.rules.has_trim();
}

// The Secondaries of a mesh have logs too. They store the extent while this node does, so that the
// write waits for one transaction and not for two.
void announce_miss(const volume& target, const wire::block_range& write) {
    for (const peer_volume* each : target.at) {
        peer& remote = each->peer;
        if (remote.link.up && remote.link.rules.is_mesh && remote.link.rules.checks_integrity &&
            remote.handshake.peer_knows(rule_knows_log_hint) && sends_data(each->state) &&
            remote.net.protocol == options::protocol::c &&
            target.context.memory.peer.available(buffer_pool::smallest)) {
            remote.link.send(channel::data, target.number, wire::command::log_hint, write);
        }
    }
}

} // namespace

void write_path::start_write(app_request& write) {
    volume& target = *write.target;
    // A discard that our disk can't do is advisory: it is left out on both sides.
    if (write.op == io_request::operation::discard &&
        ((target.has_disk() && !target.disk->frees_space()) ||
         std::ranges::any_of(context_.peers, lacks_trim))) {
        write.local = local_part::done;
        finish(write, 0);
        return;
    }
    if (!target.waiting_overlap.empty() || must_wait(target, write)) {
        for (peer_volume* each : target.at) {
            each->pace.throttle().application_waits();
        }
        target.waiting_overlap.push_back(write);
        return;
    }
    write.interval.owner = &write;
    target.in_flight.insert(write.interval, write.sector, write.sectors());
    enter_log(write);
}

void write_path::retry_overlaps(volume& target) {
    while (app_request* write = target.waiting_overlap.front()) {
        if (must_wait(target, *write)) {
            return;
        }
        target.waiting_overlap.remove(*write);
        write->interval.owner = write;
        target.in_flight.insert(write->interval, write->sector, write->sectors());
        enter_log(*write);
    }
}

void write_path::enter_log(app_request& write) {
    volume& target = *write.target;
    // The log that a move of the metadata leaves behind would forget it: go() holds it back.
    if (!target.has_disk() || !target.options.al_updates || target.log_suspended ||
        target.disk->log == nullptr || write.extent_held || target.move != nullptr) {
        go(write);
        return;
    }
    // A slot may come free only after a resync, which this write must not keep from its blocks.
    if (context_.plane->writes.is_halted(target) && !context_.fails_all(target)) {
        hold(write);
        return;
    }
    if (!target.waiting_slot.empty()) {
        target.waiting_slot.push_back(write);
        return;
    }
    const std::uint32_t extent = activity_log::extent_of_sector(write.sector);
    const auto begun = target.disk->enter_log(extent, extent);
    write.by_intent = begun.by_intent;
    if (begun.grant != activity_log::grant::full) {
        target.disk->log_ahead_of(write.sector, write.sectors());
    }
    switch (begun.grant) {
    case activity_log::grant::active:
        write.extent_held = true;
        go(write);
        return;
    case activity_log::grant::wait_transaction:
        write.extent_held = true;
        write.ticket = begun.ticket;
        target.waiting_log.push_back(write);
        target.disk->pump_log();
        if (target.disk->log->references(extent) == 1) {
            announce_miss(target, {write.sector, write.size, 0});
        }
        return;
    case activity_log::grant::full:
        target.waiting_slot.push_back(write);
        // Epochs hold extents until the peer acknowledges them.
        context_.hurry_peers();
        return;
    }
}

void write_path::log_committed(volume& target) {
    if (target.disk == nullptr || target.disk->log == nullptr) {
        return;
    }
    const std::uint64_t committed = target.disk->log->committed();
    while (app_request* write = target.waiting_log.front()) {
        if (write->ticket > committed) {
            break;
        }
        target.waiting_log.remove(*write);
        go(*write);
    }
    peer_writes::log_committed(target);
}

void write_path::retry_slots(volume& target) {
    while (app_request* write = target.waiting_slot.pop_front()) {
        // enter_log() queues behind those who wait; this one is the first of them.
        intrusive_list<app_request, in_waiting> others;
        others.append(target.waiting_slot);
        enter_log(*write);
        const bool is_still_full = !target.waiting_slot.empty();
        target.waiting_slot.append(others);
        if (is_still_full) {
            return;
        }
    }
}

} // namespace lockstep::replica
