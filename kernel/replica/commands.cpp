// What an administrator can ask of a resource: the methods of `resource` behind drbdsetup's
// commands.
#include <algorithm>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/command_target.hpp"
#include "kernel/replica/disk/attach_job.hpp"
#include "kernel/replica/machinery.hpp"
#include "kernel/replica/mesh/disk_commands.hpp"
#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/resize.hpp"
#include "kernel/replica/option_checks.hpp"
#include "kernel/replica/pair/promotion.hpp"
#include "kernel/replica/pair/recovery.hpp"
#include "kernel/replica/scrub/scrub.hpp"

namespace lockstep::replica {

using state::connection;
using state::disk;
using state::role;
using state::verdict;

namespace {

// It is Outdated unless the peer, with which it is being compared, says that it has everything.
void outdate_negotiating(volume& target, const on_outcome& done) {
    target.negotiated_disk = std::min(target.negotiated_disk, disk::outdated);
    target.disk->set_flags(target.disk->super.flags & ~format::md_flag::was_up_to_date);
    target.disk->store_superblock([done](bool stored) {
        done(stored ? outcome{}
                    : refused(format::attach_error::md_io, "the metadata could not be stored",
                              "look at the log"));
    });
}

// Lifts what froze I/O, whatever it was, and answers for the peer and the disk that are not there.
outcome go_on(machinery& all) {
    if (all.mesh) {
        mesh::resume_io(all);
        return {};
    }
    if (all.common.suspended() && all.peer.is_connected() && !all.peer.all_volumes_met()) {
        // The peer, which lets us wait, goes by the generations that it has been told, and would
        // not hear of one that is made now.
        all.states.drop_link(connection::network_failure,
                             "resume-io does not wait for the end of the handshake");
    }
    all.generations.make_due();
    if (all.peer.is_connected()) {
        all.peer.transfers.send_again();
    } else {
        all.peer.transfers.give_up_peer();
    }
    const bool without_data = all.common.suspended_no_data;
    all.fencing.overruled();
    const auto result = all.states.change_all(state::state_change{}
                                                  .with_suspended_user(false)
                                                  .with_suspended_no_data(false)
                                                  .with_suspended_fencing(false),
                                              state::change_kind::hard);
    if (without_data) {
        all.writes.give_up_waiting();
    }
    all.writes.thawed();
    return outcome_of(result);
}

} // namespace

outcome resource::add_volume(volume_number number, std::uint32_t minor, bool is_client) {
    machinery& all = *machinery_;
    if (all.find(number) != nullptr) {
        return refused(161, fmt::format("Volume {} exists already", number),
                       "use another volume number, or del-minor first");
    }
    if (number != 0 && all.peer.is_connected() && !all.peer.link.rules.has_volumes()) {
        return refused(162, "the peer's protocol version carries volume 0 only",
                       "disconnect first; such a peer can't have this volume");
    }
    auto made = std::make_unique<volume>(all, all.peer, all.clock, number, minor);
    all.introduce_peers(*made);
    made->mesh.is_client = is_client;
    made->state = all.common;
    made->at_peer.state = all.peer.common;
    made->state.disk = disk::diskless;
    made->at_peer.state.peer_disk = disk::unknown;
    volume& added = *made;
    all.volumes.emplace(number, std::move(made));
    if (all.mesh) {
        all.mesh->is_due = true;
    } else if (all.peer.link.up && !all.peer.handshake.before_parameters()) {
        all.peer.handshake.send_added(added.at_peer);
    }
    all.world.changed();
    all.settle();
    return {};
}

outcome resource::may_remove_volume(volume_number number) const {
    return machinery_->removal.allowed(number);
}

void resource::remove_volume(volume_number number, on_outcome done) {
    machinery_->removal.remove(number, std::move(done));
    machinery_->settle();
}

void resource::attach(volume_number number, const disk_properties& properties,
                      const options::disk_options& options, on_outcome done) {
    machinery& all = *machinery_;
    // In the middle of a handshake the peer has just been told that there is no disk.
    all.peer.handshake.when_over([&all, number, properties, options, done = std::move(done)] {
        with_volume(all, number, done, [&](volume& target) {
            if (auto refused = check_disk_options(all, target, options); !refused.ok) {
                done(std::move(refused));
                return;
            }
            all.disks.attach(target, properties, options, done);
        });
    });
    all.settle();
}

void resource::detach(volume_number number, bool force, on_outcome done) {
    const auto begin = [this, force, done](volume& target) {
        machinery_->disks.detach(target, force, done);
    };
    if (force) {
        with_volume(*machinery_, number, done, begin);
    } else {
        with_known_disk(*machinery_, number, done, begin);
    }
}

void resource::become_client(volume_number number) {
    if (volume* const found = machinery_->find(number);
        found != nullptr && found->disk == nullptr) {
        found->mesh.is_client = true;
    }
    if (machinery_->mesh) {
        machinery_->mesh->is_due = true;
        machinery_->settle();
    }
}

void resource::primary(bool force, on_outcome done) {
    (machinery_->mesh ? mesh::promote : promote)(*machinery_, force, std::move(done));
    machinery_->settle();
}

std::string_view resource::recovery_obstacle() const {
    return replica::recovery_obstacle(*machinery_);
}

outcome resource::recover_primary(const per_peer<recovery_facts>& before) {
    outcome result = replica::recover_primary(*machinery_, before);
    machinery_->settle();
    return result;
}

void resource::secondary(on_outcome done) {
    (machinery_->mesh ? mesh::demote : demote)(*machinery_, false, std::move(done));
    machinery_->settle();
}

void resource::secondary_with_errors(on_outcome done) {
    (machinery_->mesh ? mesh::demote : demote)(*machinery_, true, std::move(done));
    machinery_->settle();
}

void resource::outdate(volume_number number, on_outcome done) {
    if (machinery_->common.role == role::primary) {
        // What is written here is the newest by definition.
        outcome primary = outcome_of(verdict::no_up_to_date_disk);
        primary.remedy = "a Primary's data can't be Outdated: demote it first";
        done(std::move(primary));
        return;
    }
    with_known_disk(*machinery_, number, done, [this, done](volume& target) {
        if (machinery_->mesh) {
            mesh::outdate(target, done);
            return;
        }
        if (target.state.disk == disk::negotiating) {
            outdate_negotiating(target, done);
            return;
        }
        machinery_->commands.change_volume(target, state::state_change{}.with(disk::outdated),
                                           done);
    });
}

void resource::scrub(volume_number number, std::uint64_t start_sector, std::uint64_t stop_sector,
                     const scrub::on_scrubbed& done) {
    with_volume(
        *machinery_, number, [&done](const outcome& end) { done(end, {}); },
        [&](volume& target) {
            scrub::start(target, {start_sector, stop_sector}, done);
        });
}

void resource::invalidate(volume_number number, on_outcome done, bool reset_bitmap) {
    machinery& all = *machinery_;
    with_known_disk(all, number, done, [&all, done, reset_bitmap](volume& target) {
        if (target.disk == nullptr) {
            done(no_disk());
            return;
        }
        if (all.mesh) {
            mesh::invalidate(target, reset_bitmap, done);
            return;
        }
        if (!target.at_peer.connected()) {
            // Without a peer it is a mark for later: everything is out of sync.
            const auto result = all.states.change(
                target, state::state_change{}.with(disk::inconsistent), state::change_kind::soft);
            if (result >= verdict::success && target.disk != nullptr && reset_bitmap) {
                target.disk->bits.set_all();
                target.disk->bits.mark_all_dirty();
                target.disk->store_bitmap([](bool) {});
            }
            done(outcome_of(result));
            return;
        }
        if (!reset_bitmap) {
            done(scrub::overwrite_own_marked_blocks(target.at_peer));
            return;
        }
        all.commands.change_volume(target, state::state_change{}.with(connection::starting_sync_t),
                                   done);
    });
}

void resource::suspend_io(on_outcome done) {
    machinery& all = *machinery_;
    all.suspension.suspend(std::move(done));
    all.settle();
}

void resource::checkpoint(std::function<void()> done) {
    machinery_->checkpoints.advance_now(std::move(done));
    machinery_->settle();
}

void resource::resume_io(on_outcome done) {
    machinery& all = *machinery_;
    // In the middle of a handshake the peer compares the generations that it has just been told:
    // one made now would be unknown to it, and to us look like a split brain.
    all.peer.handshake.when_over([&all, done = std::move(done)] {
        done(go_on(all));
        all.settle();
    });
}

void resource::new_current_uuid(volume_number number, bool clear_bitmap, on_outcome done) {
    machinery& all = *machinery_;
    with_volume(all, number, done, [&](volume& target) {
        if (target.disk == nullptr || target.state.disk < disk::inconsistent) {
            done(no_disk());
            return;
        }
        if (all.mesh) {
            mesh::new_current_uuid(target, clear_bitmap, done);
            return;
        }
        local_disk& own = *target.disk;
        const bool skip = target.at_peer.state.connection == connection::connected &&
                          all.peer.link.rules.version >= 90 &&
                          own.super.uuids.current == state::uuid_just_created && clear_bitmap;
        if (target.at_peer.state.connection != connection::standalone && !skip) {
            done(refused(151, "Need to be StandAlone", "disconnect first"));
            return;
        }
        own.set_generation(state::new_current_by_admin(own.generation(), all.world.random_number(),
                                                       target.state.role, skip));
        target.effective_generation = own.super.uuids.current;
        if (clear_bitmap) {
            own.super.checkpoints = {}; // this disk is about to be cloned
            own.bits.clear_all();
            own.store_bitmap([](bool) {});
        }
        if (skip) {
            all.states.send_uuids(target.at_peer, wire::uuid_flag::skip_initial_sync);
            if (target.at_peer.uuids) {
                // It takes the generation over, and does not say so.
                target.at_peer.uuids->current = own.super.uuids.current;
                target.at_peer.uuids->bitmap = 0;
            }
            all.states.change(
                target, state::state_change{}.with(disk::up_to_date).with_peer(disk::up_to_date),
                state::change_kind::hard);
        }
        own.store_superblock([done](bool stored) {
            done(stored ? outcome{} : refused(118, "IO error on the meta data", "look at the log"));
        });
    });
}

void resource::force_resync(volume_number number, const on_outcome& done) {
    with_volume(*machinery_, number, done,
                [&done](volume& target) { mesh::force_resync(target, done); });
}

void resource::resize(volume_number number, const disk_properties& properties,
                      const resize_arguments& arguments, on_outcome done) {
    machinery& all = *machinery_;
    // In the middle of a handshake the two have just agreed on a size.
    all.peer.handshake.when_over([&all, number, properties, arguments, done = std::move(done)] {
        with_volume(all, number, done, [&](volume& target) {
            all.mesh ? mesh::resize(target, arguments, done)
                     : all.sizes.resize(target, properties, arguments, done);
        });
    });
    all.settle();
}

outcome resource::change_disk_options(volume_number number, const options::disk_options& options) {
    machinery& all = *machinery_;
    volume* target = all.find(number);
    if (target == nullptr) {
        return no_such_volume();
    }
    if (auto refused = check_disk_options(all, *target, options); !refused.ok) {
        return refused;
    }
    const options::disk_options before = target->options;
    target->options = options;
    target->options.size_sectors = before.size_sectors; // resize changes it
    if (target->disk != nullptr) {
        target->options.al_extents = before.al_extents;
        target->options.al_updates = before.al_updates;
        target->disk->watch_deadline();
    }
    all.peer.resync.options_changed(target->at_peer);
    all.order.look();
    if (target->at_peer.connected()) {
        all.peer.handshake.send_sync_settings(target->at_peer);
    }
    all.world.changed();
    all.settle();
    return {};
}

void resource::change_activity_log(volume_number number, const options::disk_options& options,
                                   on_outcome done) {
    machinery& all = *machinery_;
    with_known_disk(all, number, done, [&all, options, done](volume& target) {
        const bool same = options.al_extents == target.options.al_extents &&
                          options.al_updates == target.options.al_updates;
        if (same || target.disk == nullptr) {
            target.options.al_extents = options.al_extents;
            target.options.al_updates = options.al_updates;
            done({});
            return;
        }
        const bool busy = target.move != nullptr || target.resizing || target.leaving ||
                          std::ranges::any_of(target.at, [](const peer_volume* each) {
                              return each->state.connection > connection::connected;
                          });
        if (busy) {
            done(refused(124, "al-extents and al-updates can't change during a resync or a resize",
                         "wait until it has ended"));
            return;
        }
        all.moves.renew_log(target, options,
                            [&all, number = target.number, done](const result<>& renewed) {
                                all.moves.end(*all.find(number));
                                done(renewed ? outcome{}
                                             : refused(renewed.error().code, renewed.error().what,
                                                       renewed.error().remedy));
                            });
    });
}

outcome resource::change_resource_options(const options::resource_options& options) {
    if (outcome begun =
            options.quorum != options::node_count::off ? mesh::begin(*machinery_) : outcome{};
        !begun.ok) {
        return begun;
    }
    if (machinery_->mesh) {
        machinery_->mesh->is_due = true;
    }
    machinery_->resource_options = options;
    machinery_->world.changed();
    machinery_->settle();
    return {};
}

} // namespace lockstep::replica
