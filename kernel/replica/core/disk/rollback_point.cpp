#include "kernel/replica/core/disk/rollback_point.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {
namespace {

using state::copy_state;

bool is_attached(const volume& each) {
    return each.attaching == nullptr && each.has_disk(disk::negotiating);
}

bool is_missing(const volume& each) {
    return !each.is_client && !is_attached(each);
}

bool is_inconsistent(const volume& each) {
    return is_attached(each) &&
           (each.state.disk == disk::inconsistent ||
            (each.state.disk == disk::negotiating && !each.disk->says_consistent()));
}

// Its state may still be UpToDate, because the sender's answer to the refusal is under way.
bool lacks_refused_write(const volume& each) {
    return !each.is_client && std::ranges::any_of(each.at, &peer_volume::has_write_gap);
}

bool has_id(const volume& each) {
    return is_attached(each) && each.disk->checkpoint_block.rollback_id != 0;
}

bool has_reason(const volume& each) {
    return is_attached(each) && each.disk->checkpoint_block.unusable_reason != 0;
}

bool has_id_or_reason(const volume& each) {
    return has_id(each) || has_reason(each);
}

bool is_blank(const volume& each) {
    return is_attached(each) &&
           state::identity(each.disk->super.uuids.current) == state::uuid_just_created;
}

void each_attached(const resource_context& context, auto use) {
    for (const auto& [number, each] : context.volumes) {
        if (is_attached(*each)) {
            use(*each, each->disk->checkpoint_block);
        }
    }
}

bool is_source(const peer_volume& there) {
    const connection now = there.state.connection;
    return now == connection::starting_sync_t || now == connection::wf_bitmap_t ||
           now == connection::wf_sync_uuid || is_sync_target(now);
}

bool is_writer(const peer* each) {
    return each->common.peer_role == role::primary || each->any_volume(is_source);
}

// What this peer overwrites is saved, or else the reason is stored.
bool is_watched(const peer* each) {
    return (each->net.protocol == options::protocol::a ||
            each->net.resync_undo == options::resync_undo::yes) &&
           (!each->is_connected() || each->handshake.peer_is_lockstep());
}

// Without a writer it is unknown which peer will be next, so all of them count.
bool is_distant_copy(const resource_context& context) {
    const auto& peers = context.peers;
    if (context.common.role == role::primary) {
        return false;
    }
    if (std::ranges::any_of(peers, is_writer)) {
        return std::ranges::any_of(
            peers, [](const peer* each) { return is_writer(each) && is_watched(each); });
    }
    return std::ranges::any_of(peers, &peer::has_net) &&
           std::ranges::all_of(peers,
                               [](const peer* each) { return !each->has_net || is_watched(each); });
}

bool is_turned_off(const resource_context& context) {
    const bool has_writer = std::ranges::any_of(context.peers, is_writer);
    return std::ranges::any_of(context.peers, [has_writer](const peer* each) {
        return each->net.resync_undo == options::resync_undo::no &&
               (has_writer ? is_writer(each) : each->has_net);
    });
}

bool are_all_in_sync(const resource_context& context) {
    return all_volumes(context, [&context](const volume& each) {
        return each.is_client ||
               (each.has_disk(disk::up_to_date) && context.plane->disks.misses_no_write(each));
    });
}

// A sync target that has stored its state as Inconsistent has no earlier one.
std::optional<copy_state> obstacle_to_point(const resource_context& context) {
    if (any_volume(context, is_missing)) {
        return copy_state::disk_was_missing;
    }
    if (any_volume(context, is_blank)) {
        return copy_state::first_sync;
    }
    if (any_volume(context, [](const volume& each) {
            return is_inconsistent(each) && !each.disk->says_consistent();
        })) {
        return copy_state::not_saved;
    }
    return is_turned_off(context) ? std::optional(copy_state::undo_off) : std::nullopt;
}

std::optional<state::copy_status> stored_reason(const resource_context& context) {
    std::optional<state::copy_status> oldest;
    each_attached(context, [&oldest](const volume&, const format::checkpoint_block& block) {
        if (block.unusable_reason != 0 && (!oldest || block.unusable_since < oldest->since)) {
            oldest = {state::copy_state_of(block.unusable_reason), block.unusable_since};
        }
    });
    return oldest;
}

// A failed disk may never store its block.
bool is_storing(const volume& each) {
    return each.disk != nullptr && each.attaching == nullptr &&
           (is_attached(each) ? !each.disk->checkpoint_block_is_stored()
                              : each.disk->storing_checkpoints());
}

} // namespace

// --- events ---

void rollback_point::disk_attaches(volume& target, std::uint64_t new_sectors) {
    format::checkpoint_block& block = target.disk->checkpoint_block;
    const std::uint64_t sectors = target.disk->super.la_size_sectors;
    files_.erase(target.number);
    if (block.rollback_id == 0) {
        return;
    }
    const bool has_shrunk = new_sectors < sectors;
    const std::uint64_t blocks_max =
        has_shrunk
            ? 0
            : context_.world.save_for_rollback(target.number, block.rollback_id, sectors, false);
    if (blocks_max != 0) {
        files_[target.number] = {blocks_max, sectors};
        return;
    }
    block.rollback_id = block.rollback_uuid = 0;
    if (std::exchange(block.is_rolled_back, 0) == 0) {
        block.unusable_reason =
            static_cast<std::uint8_t>(has_shrunk ? copy_state::shrunk : copy_state::undo_off);
        block.unusable_since = context_.world.unix_time();
    }
}

// A point that begins before a growth need not save the new part.
void rollback_point::size_changes(const volume& target, std::uint64_t new_sectors) {
    if (new_sectors < target.size_sectors && (is_complete_ || is_distant_copy(context_))) {
        give_up(obstacle_to_point(context_).value_or(copy_state::shrunk));
    } else if (new_sectors > target.size_sectors && is_distant_copy(context_)) {
        begin();
    }
}

void rollback_point::write_arrives(const peer& from) {
    if (is_watched(&from) && context_.common.role != role::primary && !are_all_in_sync(context_)) {
        begin();
    }
}

void rollback_point::writes_lose_order() {
    if (is_distant_copy(context_)) {
        marker("held-epochs-at-link-loss");
        const bool is_consistent_afterwards = !is_recorded() || recovery_.has_value();
        begin();
        if (is_consistent_afterwards) {
            recovery_ = recovery{context_.arrivals};
        }
    }
}

void rollback_point::saving_failed() {
    marker("rollback-point-given-up");
    give_up(copy_state::undo_failed);
}

bool rollback_point::holds(disk_request& request) {
    if (request.device != backing::data || request.op == disk_request::operation::read ||
        request.op == disk_request::operation::flush) {
        return false;
    }
    check_disks(true);
    if (is_holding_) {
        held_.push_back(&request);
    }
    return is_holding_;
}

bool rollback_point::holds_superblock(const volume& target) {
    check_disks(false);
    return is_holding_ && is_attached(target);
}

// --- the beginning ---

bool rollback_point::is_recorded() const {
    return is_complete_ || !origins_.empty() || any_volume(context_, has_reason);
}

// A missing disk matters only when another one goes on without it, or gives up its state.
void rollback_point::check_disks(bool is_writing) {
    const auto gives_up_state = [](const volume& each) {
        return is_inconsistent(each) && !has_id(each) && each.disk->says_consistent();
    };
    const bool is_broken = any_volume(context_, is_missing)
                               ? is_writing || any_volume(context_, gives_up_state)
                               : any_volume(context_, is_inconsistent) ||
                                     (is_writing && any_volume(context_, lacks_refused_write));
    if (is_broken && is_distant_copy(context_)) {
        begin();
    }
}

void rollback_point::begin() {
    recovery_.reset();
    judge_stored_ids();
    if (is_recorded()) {
        return;
    }
    if (const auto obstacle = obstacle_to_point(context_)) {
        give_up(*obstacle);
        return;
    }
    is_holding_ = true;
    each_attached(context_, [this](const volume& each, const auto&) {
        origins_[each.number] = {each.disk->stored_uuid(), each.size_sectors};
    });
    step_ = step::removing_ids; // if there are any, judge_stored_ids() has begun that
    context_.settle_again();
}

void rollback_point::create_files() {
    const auto origins = std::exchange(origins_, {});
    if (any_volume(context_, [&origins](const volume& each) {
            return !each.is_client && !(is_attached(each) && origins.contains(each.number));
        })) {
        give_up(copy_state::disk_was_missing);
        return;
    }
    for (const auto& [number, was] : origins) {
        const volume* const target = context_.find(number);
        if (target == nullptr) {
            continue;
        }
        const std::uint64_t id = context_.world.random_number() | 1U;
        const std::uint64_t blocks_max =
            context_.world.save_for_rollback(number, id, was.sectors, true);
        if (blocks_max == 0) {
            give_up(copy_state::undo_off);
            return;
        }
        files_[number] = {blocks_max, was.sectors};
        target->disk->checkpoint_block.rollback_id = id;
        target->disk->checkpoint_block.rollback_uuid = was.uuid;
        target->disk->store_checkpoint_block();
    }
    is_complete_ = true;
    step_ = step::storing_ids;
}

// --- the end ---

// `unknown` stands for no reason.
void rollback_point::remove_ids(copy_state reason) {
    const state::copy_status stored =
        reason == copy_state::unknown ? state::copy_status{}
                                      : stored_reason(context_).value_or(
                                            state::copy_status{reason, context_.world.unix_time()});
    // A failed disk takes part, because the host may hold its writes until the id is removed.
    for (const auto& [number, each] : context_.volumes) {
        if (each->disk == nullptr || each->attaching != nullptr) {
            continue;
        }
        format::checkpoint_block& block = each->disk->checkpoint_block;
        block.rollback_id = block.rollback_uuid = 0;
        block.is_rolled_back = 0;
        block.unusable_reason = static_cast<std::uint8_t>(stored.state);
        block.unusable_since = stored.since;
        each->disk->store_checkpoint_block();
    }
    is_complete_ = false;
    origins_.clear();
    recovery_.reset();
    step_ = step::removing_ids;
    context_.settle_again();
}

void rollback_point::give_up(copy_state reason) {
    if (reason != copy_state::first_sync && !any_volume(context_, has_reason) &&
        any_volume(context_, is_attached)) {
        context_.log(log_level::warning,
                     fmt::format("This copy is unusable for a takeover until all volumes are in "
                                 "sync: {}.",
                                 state::text(reason)));
    }
    remove_ids(reason);
    is_holding_ = true;
}

// Ids that an attach has found, after a crash, a rollback or the exchange of a disk.
void rollback_point::judge_stored_ids() {
    if (!any_volume(context_, has_id) || any_volume(context_, is_missing)) {
        return;
    }
    const auto is_rolled_back = [](const volume& each) {
        return has_id(each) && each.disk->checkpoint_block.is_rolled_back != 0;
    };
    if (any_volume(context_, [](const volume& each) { return !each.is_client && !has_id(each); })) {
        const bool has_lost_point = is_complete_ || any_volume(context_, has_reason) ||
                                    any_volume(context_, is_inconsistent);
        // While this engine has a point, only a detached disk can lack its id.
        const copy_state reason = any_volume(context_, is_blank) ? copy_state::first_sync
                                  : is_complete_                 ? copy_state::disk_was_missing
                                                                 : copy_state::not_saved;
        has_lost_point ? give_up(reason) : remove_ids(copy_state::unknown);
    } else if (all_volumes(context_, [&](const volume& each) {
                   return each.is_client || is_rolled_back(each);
               })) {
        remove_ids(copy_state::unknown);
    } else {
        is_complete_ = true;
        each_attached(context_, [](const volume& each, format::checkpoint_block& block) {
            if (std::exchange(block.is_rolled_back, 0) != 0) { // that rollback was interrupted
                each.disk->store_checkpoint_block();
            }
        });
    }
}

// Resync data may contain writes whose predecessors still wait in their epochs, so the disks are
// consistent only when those are durable.
bool rollback_point::has_recovered() {
    const bool lacks_write = std::ranges::any_of(
        context_.peers, [](const peer* each) { return each->epochs.has_failed(); });
    marker("recovery-waits-for-lost-write", lacks_write);
    if (lacks_write || any_volume(context_, [](const volume& each) {
            return is_missing(each) || is_inconsistent(each) || lacks_refused_write(each);
        })) {
        recovery_.reset();
        return false;
    }
    if (!recovery_ && are_all_in_sync(context_) &&
        all_volumes(context_, [](const volume& each) { return each.move == nullptr; })) {
        recovery_ = recovery{context_.arrivals};
    }
    if (!recovery_ || any_volume(context_, [this](const volume& each) {
            return peer_writes::writes_until(each, recovery_->arrival);
        })) {
        return false;
    }
    bool is_durable = true;
    each_attached(context_, [&](const volume& each, const auto&) {
        if (!recovery_->flushes.contains(each.number)) {
            recovery_->flushes[each.number] = each.disk->request_flush();
            context_.settle_again();
        }
        is_durable &=
            each.disk->has_flushed(recovery_->flushes[each.number]) && each.disk->says_consistent();
    });
    return is_durable;
}

// --- the end of a round ---

void rollback_point::finish_step() {
    if (std::exchange(step_, step::idle) == step::removing_ids) {
        std::erase_if(files_, [this](const auto& entry) {
            const volume* const target = context_.find(entry.first);
            // A disk that was attached meanwhile has kept its id.
            const bool is_unused = target != nullptr && target->disk != nullptr &&
                                   target->disk->checkpoint_block.rollback_id == 0;
            if (is_unused) {
                context_.world.stop_saving(entry.first);
            }
            return is_unused;
        });
        if (!origins_.empty()) {
            create_files();
        }
    }
    context_.world.changed();
}

void rollback_point::release() {
    const bool goes_on = step_ != step::idle;
    is_holding_ = goes_on;
    for (disk_request* const each : std::exchange(held_, {})) {
        const volume* const target = context_.find(each->volume);
        if (target == nullptr || target->disk.get() != each->disk || !is_attached(*target)) {
            context_.defer([each] { local_disk::finish(*each, EIO); });
        } else if (goes_on) {
            held_.push_back(each);
        } else {
            context_.world.submit(*each);
        }
    }
    for (const auto& [number, each] : context_.volumes) {
        if (each->disk != nullptr && (!goes_on || !is_attached(*each))) {
            each->disk->resume_superblock();
        }
    }
}

void rollback_point::settle() {
    std::erase_if(files_, [this](const auto& entry) {
        const volume* const target = context_.find(entry.first);
        return target == nullptr || target->disk == nullptr; // the host has closed it, and keeps it
    });
    each_attached(context_, [](volume& each, const auto&) {
        for (peer_volume* source : each.at) {
            source->has_write_gap &= each.state.disk != disk::inconsistent;
        }
    });
    if (recovery_ && any_volume(context_, is_missing)) {
        marker("disk-lost-during-recovery");
        recovery_.reset(); // its unfinished writes have failed
    }
    // That disk may lack the id of the point, or another one may be attached in its place.
    if ((!origins_.empty() || step_ == step::storing_ids) && any_volume(context_, is_missing)) {
        marker("disk-lost-before-rollback-point");
        give_up(copy_state::disk_was_missing);
    }
    // Usually the next superblock repeats a failed write of the counters, but it is held here.
    each_attached(context_, [this](const volume& each, const auto&) {
        if (step_ != step::idle && each.disk->checkpoint_block_is_overdue()) {
            marker("rollback-point-after-failed-checkpoint");
            each.disk->store_checkpoint_block();
        }
    });
    if (step_ != step::idle && !any_volume(context_, is_storing)) {
        finish_step();
    }
    if (is_holding_) {
        release();
    }
    if (context_.common.role == role::primary) {
        if (is_complete_ || !origins_.empty() || any_volume(context_, has_id_or_reason)) {
            remove_ids(copy_state::unknown);
        }
    } else {
        if (is_complete_ && !any_volume(context_, has_id) && !any_volume(context_, is_missing)) {
            give_up(obstacle_to_point(context_).value_or(copy_state::not_saved));
        }
        judge_stored_ids();
        check_disks(false);
        if (is_complete_ && is_turned_off(context_)) {
            give_up(copy_state::undo_off);
        } else if (step_ == step::idle && any_volume(context_, has_id_or_reason) &&
                   has_recovered()) {
            remove_ids(copy_state::unknown);
        }
    }
    const state::copy_state before = std::exchange(status_, judge()).state;
    if (status_.state == copy_state::rollback_at_risk && before != status_.state) {
        warn_of_risk();
    }
}

// --- status ---

bool rollback_point::is_at_risk(const peer_volume& source) const {
    const auto found = files_.find(source.number);
    if (found == files_.end() || !is_source(source) || !is_attached(source.own)) {
        return false;
    }
    const std::uint64_t size = source.own.size_sectors;
    const std::uint64_t new_part = (size - std::min(size, found->second.sectors)) / 8;
    return std::max(source.run.total_bits, source.bits().weight()) >
           found->second.blocks_max + new_part;
}

void rollback_point::warn_of_risk() const {
    for (const peer* remote : context_.peers) {
        remote->each_volume([this](const peer_volume& each) {
            if (is_at_risk(each)) {
                context_.log(
                    log_level::warning, each,
                    fmt::format(
                        "The resync may overwrite {} MiB, but only {} MiB can be saved for "
                        "a rollback (--undo-size). Beyond that, this copy is unusable until "
                        "the resync ends.",
                        each.bits().weight() / 256, files_.at(each.number).blocks_max / 256));
            }
        });
    }
    context_.world.changed();
}

state::copy_status rollback_point::judge() const {
    if (any_volume(context_, is_missing) || !any_volume(context_, is_attached)) {
        return {copy_state::no_disk, stored_reason(context_).value_or(state::copy_status{}).since};
    }
    if (is_complete_) {
        const bool is_risky = std::ranges::any_of(context_.peers, [this](const peer* remote) {
            return remote->any_volume([this](const peer_volume& each) { return is_at_risk(each); });
        });
        return {is_risky ? copy_state::rollback_at_risk : copy_state::has_rollback};
    }
    if (const auto reason = stored_reason(context_)) {
        return *reason;
    }
    // A crash would still find the reason that is being removed.
    if (step_ == step::removing_ids && state::is_unusable(status_.state) &&
        status_.state != copy_state::no_disk) {
        return status_;
    }
    if (origins_.empty() && any_volume(context_, is_inconsistent)) {
        return {any_volume(context_, is_blank) ? copy_state::first_sync : copy_state::not_saved};
    }
    return {copy_state::consistent};
}

} // namespace lockstep::replica
