#include "kernel/replica/core/integrity/checkpoints.hpp"

#include "kernel/replica/core/integrity/divergence.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using state::disk_history;

namespace {

constexpr instant checkpoint_interval = seconds(1);
constexpr instant checkpoint_retry = milliseconds(20);
constexpr instant checkpoint_wait_max = milliseconds(500);

// Null if this disk keeps none for the peer.
format::checkpoint* counters_for(const peer_volume& there) {
    if (!there.own.has_disk(disk::negotiating) || !there.own.disk->keeps_bitmap(there.peer.id)) {
        return nullptr;
    }
    return &there.own.disk->checkpoint_block.counters.at(
        there.own.disk->checkpoint_index(there.peer.id));
}

bool exchanges_counters(const peer_volume& there) {
    return there.checkpoints.heard && counters_for(there) != nullptr;
}

void send_counters(peer_volume& there, bool wants_next = false) {
    const format::checkpoint ours = *counters_for(there);
    there.checkpoints.told = {ours.own, ours.seen};
    there.peer.link.send(channel::data, there.number, wire::command::checkpoint,
                         wire::checkpoint{ours.own, ours.seen, wants_next, there.bits().weight(),
                                          changed_since(there)});
}

void send_counters_if_changed(peer_volume& there) {
    if (exchanges_counters(there) &&
        there.checkpoints.told !=
            wire::checkpoint{counters_for(there)->own, counters_for(there)->seen}) {
        send_counters(there);
    }
}

bool awaits_counters(const peer_volume& there) {
    const checkpoint_facts& known = there.checkpoints;
    return known.awaited_above && exchanges_counters(there) &&
           (known.is_due || there.own.disk->storing_checkpoints() ||
            known.heard->own <= *known.awaited_above ||
            known.heard->seen != counters_for(there)->own);
}

} // namespace

checkpoints::checkpoints(resource_context& context)
    : context_(context), tick_(context.clock,
                               [this] {
                                   for (auto& [number, each] : context_.volumes) {
                                       advance(*each);
                                   }
                               }),
      deadline_(context.clock, [this] { answer(); }) {}

disk_history checkpoints::own_history(const peer_volume& there) {
    return exchanges_counters(there)
               ? state::history_by(counters_for(there)->own, there.checkpoints.heard->seen)
               : disk_history::continuous;
}

disk_history checkpoints::peer_history(const peer_volume& there) {
    return exchanges_counters(there)
               ? state::history_by(there.checkpoints.heard->own, counters_for(there)->seen)
               : disk_history::continuous;
}

void checkpoints::log_histories(const peer_volume& there) const {
    for (const auto& [whose, found] : {std::pair("The local", own_history(there)),
                                       std::pair("The peer's", peer_history(there))}) {
        if (found != disk_history::continuous) {
            context_.log(
                log_level::warning, there,
                std::string(whose) +
                    (found == disk_history::rolled_back ? " disk was restored to an earlier state"
                                                        : " disk was exchanged or cloned") +
                    ". The bitmaps do not cover the difference, so a full resync is required.");
        }
    }
}

void checkpoints::introduce(peer_volume& there) {
    there.held_log.offer();
    if (there.peer.link.rules.checks_integrity && counters_for(there) != nullptr) {
        note_peer_counter(there);
        send_counters(there);
    }
}

void checkpoints::note_peer_counter(peer_volume& there) {
    if (!exchanges_counters(there)) {
        return;
    }
    checkpoint_facts& known = there.checkpoints;
    format::checkpoint& ours = *counters_for(there);
    if (peer_history(there) == disk_history::continuous && known.heard->own > ours.seen) {
        ours.seen = known.heard->own;
        known.is_unstored = true;
    }
    if (known.is_unstored || there.own.disk->was_written) {
        schedule();
    }
    if (ours.own == 0 || std::exchange(known.heard->wants_next, false)) {
        known.is_due |= ours.own != 0;
        tick_.arm(context_.now());
    }
}

void checkpoints::received(peer_volume& from, const wire::checkpoint& said) {
    from.checkpoints.heard = said;
    from.peer_changes = {said.changed_blocks, said.changed_since, context_.world.unix_time()};
    note_peer_counter(from);
    send_counters_if_changed(from);
    answer_if_advanced();
}

void checkpoints::note_full_resync(peer_volume& there) {
    if (own_history(there) != disk_history::continuous) {
        there.checkpoints.is_repaired = true;
        tick_.arm(context_.now());
    }
}

void checkpoints::schedule() {
    tick_.arm_earlier(context_.now() + checkpoint_interval);
}

std::uint64_t checkpoints::next_counter(peer_volume& there) {
    // Values from this node's previous disk may still be on their way to the peer.
    constexpr std::uint64_t margin = 1024;
    checkpoint_facts& known = there.checkpoints;
    const std::uint64_t own = counters_for(there)->own;
    const bool is_due = std::exchange(known.is_due, false) || there.own.disk->was_written;
    if (own == 0 || known.is_repaired) {
        return (known.heard->seen != 0 ? known.heard->seen
                                       : context_.world.random_number() << 32U) +
               margin;
    }
    return is_due && own_history(there) == disk_history::continuous ? own + 1 : own;
}

void checkpoints::advance(volume& target) {
    if (std::ranges::none_of(target.at,
                             [](const peer_volume* each) { return exchanges_counters(*each); })) {
        return;
    }
    local_disk& device = *target.disk;
    const bool is_repaired = std::ranges::any_of(
        target.at, [](const peer_volume* each) { return each->checkpoints.is_repaired; });
    if (device.superblock_dirty() || device.storing_checkpoints() || target.move != nullptr ||
        (is_repaired && device.storing_bitmap())) {
        tick_.arm_earlier(context_.now() + checkpoint_retry);
        return;
    }
    format::checkpoint_table next = device.checkpoint_block.counters;
    // One full resync serves for all peers, so the absent ones must not ask for another.
    for (format::checkpoint& each : next) {
        each.own = is_repaired ? 0 : each.own;
    }
    bool is_unstored = false;
    for (peer_volume* each : target.at) {
        if (exchanges_counters(*each)) {
            next.at(device.checkpoint_index(each->peer.id)).own = next_counter(*each);
            is_unstored |= std::exchange(each->checkpoints.is_unstored, false);
        }
    }
    device.was_written = false;
    if (is_unstored || next != device.checkpoint_block.counters) {
        device.store_checkpoints(next);
    }
}

void checkpoints::stored(volume& target) {
    for (peer_volume* each : target.at) {
        each->checkpoints.is_repaired &= own_history(*each) != disk_history::continuous;
        send_counters_if_changed(*each);
    }
    answer_if_advanced();
}

void checkpoints::advance_now(std::function<void()> done) {
    for (peer* other : context_.peers) {
        other->each_volume([this](peer_volume& each) {
            each.checkpoints.awaited_above.reset();
            if (exchanges_counters(each) && each.connected() &&
                each.state.peer_disk >= disk::inconsistent) {
                each.checkpoints.is_due = true;
                each.checkpoints.awaited_above = each.checkpoints.heard->own;
                tick_.arm(context_.now());
                send_counters(each, true);
            }
        });
    }
    waiting_.push_back(std::move(done));
    deadline_.arm_earlier(context_.now() + checkpoint_wait_max);
    answer_if_advanced();
}

void checkpoints::answer_if_advanced() {
    if (!waiting_.empty() && std::ranges::none_of(context_.peers, [](const peer* each) {
            return each->any_volume(awaits_counters);
        })) {
        answer();
    }
}

void checkpoints::answer() {
    deadline_.cancel();
    for (auto& done : std::exchange(waiting_, {})) {
        context_.defer(std::move(done));
    }
}

} // namespace lockstep::replica
