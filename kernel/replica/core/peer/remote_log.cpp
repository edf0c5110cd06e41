#include "kernel/replica/core/peer/remote_log.hpp"

#include <algorithm>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

// A frozen Primary is often fenced within this time, and needs its log then.
constexpr instant hold_time_max = seconds(30);
constexpr instant completion_poll = milliseconds(5);

// A receipt costs a write nothing only if that waits for the peer anyway.
static bool writes_wait_for_peer(const options::net_options& net) {
    return net.protocol == options::protocol::c && !net.write_back;
}

remote_log::remote_log(peer_volume& there)
    : there_(there), wake_up_(there.own.context.clock, [] {}) {}

bool remote_log::has_link() const {
    return there_.peer.link.up && there_.peer.link.serial == link_serial_;
}

bool remote_log::disk_is_unchanged() const {
    const volume& own = there_.own;
    return own.has_disk(disk::outdated) && own.move == nullptr &&
           own.disk->keeps_bitmap(there_.peer.id) && there_.bits().sets() == expected_sets_;
}

bool remote_log::is_in_sync() const {
    const volume& own = there_.own;
    const options::net_options& net = there_.peer.net;
    const connection now = there_.state.connection;
    const bool carries_writes = own.state.role == role::primary
                                    ? writes_wait_for_peer(net)
                                    : there_.state.peer_role == role::primary;
    return carries_writes && !net.allow_two_primaries &&
           (now == connection::connected || is_verify(now)) &&
           there_.state.peer_disk == disk::up_to_date && own.has_disk(disk::up_to_date) &&
           own.move == nullptr && own.disk->says_primary() && own.options.al_updates &&
           own.disk->keeps_bitmap(there_.peer.id) && there_.bits().weight() == 0;
}

bool remote_log::holds_writes() const {
    const volume& own = there_.own;
    const resource_context& context = own.context;
    return context.now() < wait_until_ && context.plane->writes.is_halted(own) &&
           !context.fails_all(own) && !context.demoting() && !own.prepares_detach &&
           !own.removing && !own.resizing;
}

void remote_log::send(const wire::remote_log_order& order) {
    there_.peer.link.send(channel::data, there_.number, wire::command::remote_log_order, order);
}

// --- writes ---

void remote_log::sending(app_request& write) {
    peer_half& half = write.at[there_.peer.id];
    half.log_number = half.awaited_receipt = 0;
    if (is_open() && has_link()) {
        half.log_number = ++sent_;
        half.awaited_receipt = recent_.enter(write.sector, sent_);
        unflushed_sectors_ += write.sectors();
    }
}

void remote_log::receipt_received(const wire::remote_log_receipt& receipt) {
    logged_ = std::clamp(receipt.number, logged_, sent_);
}

void remote_log::mark(const app_request& write) {
    bitmap& bits = there_.bits();
    const bool was_expected = bits.sets() == expected_sets_;
    bits.set(write.sector, write.sectors());
    expected_sets_ = was_expected ? bits.sets() : expected_sets_;
}

bool remote_log::admit(const app_request& write) {
    if (state_ != state::off &&
        (write.at[there_.peer.id].log_number == 0 || !writes_wait_for_peer(there_.peer.net))) {
        end();
    }
    return covers(write);
}

bool remote_log::covers(const app_request& write) const {
    const std::uint64_t awaited = write.at[there_.peer.id].awaited_receipt;
    return state_ == state::off ||
           (awaited > started_at_ ? awaited <= logged_ : state_ == state::starting);
}

bool remote_log::admit(const peer_request& write) {
    if (is_open() && has_link() && write.target == &there_ && write.link_serial == link_serial_) {
        return true;
    }
    end();
    return state_ == state::off;
}

// --- the life of a log ---

void remote_log::disk_attaches() {
    state_ = state::off;
}

void remote_log::start() {
    volume& own = there_.own;
    std::uint64_t& id = own.disk->checkpoint_block.remote_log_id;
    id = id != 0 ? id : own.context.world.random_number() | 1U;
    state_ = state::starting;
    link_serial_ = there_.peer.link.serial;
    expected_sets_ = there_.bits().sets();
    first_arrival_ = own.context.arrivals + 1;
    started_at_ = ++sent_;
    flush_ticket_ = wait_until_ = 0;
    recent_.reset(own.context.memory.remote_log.extents);
    send({id, own.context.memory.remote_log.extents, started_at_});
}

void remote_log::turn_off() {
    state_ = state::off;
    peer_writes::retry_log(there_.own);
    there_.own.context.settle_again();
}

void remote_log::end() {
    if (state_ == state::off || state_ == state::ending) {
        return;
    }
    const bool tells_peer = is_open() && has_link();
    if (state_ == state::starting || there_.own.disk == nullptr) {
        turn_off();
    } else {
        state_ = state::ending;
        there_.own.disk->checkpoint_block.remote_log_peers &= ~stored_bit_;
        there_.own.disk->store_checkpoint_block();
    }
    if (tells_peer) {
        send({});
    }
}

void remote_log::release_writes() {
    if (state_ == state::closed) {
        wait_until_ = 0;
    }
}

void remote_log::check() {
    if (state_ == state::off || state_ == state::ending) {
        return;
    }
    if (state_ == state::active && !has_link()) {
        state_ = state::closed;
        wait_until_ = there_.own.context.now() + hold_time_max;
    }
    const bool holds = state_ == state::closed ? !there_.peer.link.up : has_link() && is_in_sync();
    if (!holds || !disk_is_unchanged()) {
        end();
    }
}

// The flush covers the writes before the oldest one that is not complete.
void remote_log::request_flush() {
    volume& own = there_.own;
    std::uint64_t first_open = sent_ + 1;
    for (const app_request* each : own.application_requests) {
        if (each->is_write() && each->started && !each->completed) {
            first_open = std::min(first_open, each->at[there_.peer.id].log_number);
        }
    }
    const bool has_earlier_writes = own.peer_requests.any([this](const peer_request& each) {
        return each.is_write() && each.arrival < first_arrival_;
    });
    if (has_earlier_writes || logged_ < started_at_ ||
        first_open <= std::max(started_at_, flushing_through_ + 1)) {
        wait_until_ = own.context.now() + completion_poll;
        wake_up_.arm(wait_until_);
        return;
    }
    flushing_through_ = first_open - 1;
    unflushed_sectors_ = 0;
    flush_ticket_ = own.disk->request_flush();
}

void remote_log::flush_ended() {
    local_disk& local = *there_.own.disk;
    flush_ticket_ = 0;
    if (std::exchange(state_, state::active) == state::starting) {
        stored_bit_ = 1U << local.checkpoint_index(there_.peer.id);
        local.checkpoint_block.remote_log_peers |= stored_bit_;
        local.store_checkpoint_block();
    }
    send({local.checkpoint_block.remote_log_id, 0, flushing_through_});
}

void remote_log::settle() {
    volume& own = there_.own;
    const remote_log_policy& policy = own.context.memory.remote_log;
    check();
    switch (state_) {
    case state::off:
        if (own.has_disk() && own.disk->log != nullptr &&
            own.disk->log->occupied() > policy.extents && is_in_sync() &&
            there_.peer.handshake.peer_knows(rule_holds_remote_log)) {
            start();
        }
        break;
    case state::starting:
    case state::active:
        if (flush_ticket_ != 0) {
            if (own.disk->has_flushed(flush_ticket_)) {
                flush_ended();
            }
        } else if (own.context.now() >= wait_until_ &&
                   (state_ == state::starting || sent_ - flushing_through_ >= policy.flush_writes ||
                    unflushed_sectors_ >= policy.flush_sectors)) {
            request_flush();
        }
        break;
    case state::closed:
        if (!own.waiting_remote_log.any(
                [this](const app_request& each) { return !covers(each); })) {
            break;
        }
        marker("remote-log-holds-writes", holds_writes());
        holds_writes() ? wake_up_.arm(wait_until_) : end();
        break;
    case state::ending:
        if (own.disk == nullptr || (own.disk->stored_remote_log_peers() & stored_bit_) == 0) {
            turn_off();
        }
        break;
    }
}

} // namespace lockstep::replica
