// What an administrator can ask of a resource: the methods of `resource` behind drbdsetup's
// commands.
#include <algorithm>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/assembly.hpp"
#include "kernel/replica/commands/command_target.hpp"
#include "kernel/replica/commands/option_checks.hpp"
#include "kernel/replica/core/scrub/scrub.hpp"
#include "kernel/replica/mesh/common/disk_commands.hpp"
#include "kernel/replica/resource.hpp"

namespace lockstep::replica {

outcome resource::add_volume(volume_number number, std::uint32_t minor, bool is_client) {
    assembly& all = *parts_;
    if (all.find(number) != nullptr) {
        return refused(161, fmt::format("Volume {} exists already", number),
                       "use another volume number, or del-minor first");
    }
    if (number != 0 && std::ranges::any_of(all.peers, [](const replica::peer* each) {
            return each->is_connected() && !each->link.rules.has_volumes();
        })) {
        return refused(162, "the peer's protocol version carries volume 0 only",
                       "disconnect first; such a peer can't have this volume");
    }
    volume& added = all.add_volume(number, minor);
    added.is_client = is_client;
    all.plane->commands.volume_added(added);
    all.world.changed();
    all.settle();
    return {};
}

outcome resource::may_remove_volume(volume_number number) const {
    return parts_->removal.allowed(number);
}

void resource::remove_volume(volume_number number, on_outcome done) {
    parts_->removal.remove(number, std::move(done));
    parts_->settle();
}

void resource::attach(volume_number number, const disk_properties& properties,
                      const options::disk_options& options, on_outcome done) {
    assembly& all = *parts_;
    // In the middle of a handshake the peer has just been told that there is no disk.
    all.plane->commands.after_handshake(
        all, [&all, number, properties, options, done = std::move(done)] {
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
        parts_->disks.detach(target, force, done);
    };
    if (force) {
        with_volume(*parts_, number, done, begin);
    } else {
        with_known_disk(*parts_, number, done, begin);
    }
}

void resource::become_client(volume_number number) {
    if (volume* const found = parts_->find(number); found != nullptr && found->disk == nullptr) {
        found->is_client = true;
    }
    parts_->plane->states.reconsider(*parts_);
    parts_->settle();
}

void resource::primary(bool force, on_outcome done) {
    parts_->access.promote(force, std::move(done));
    parts_->settle();
}

std::string_view resource::recovery_obstacle() const {
    const assembly& all = *parts_;
    return !all.acts_as_primary() || all.volumes.empty()
               ? "this node is not Primary"
               : all.plane->commands.restart_obstacle(all);
}

outcome resource::recover_primary(const per_peer<recovery_facts>& before) {
    constexpr int code_not_recoverable = 162;
    assembly& all = *parts_;
    LOCKSTEP_CHECK(all.common.role == role::secondary &&
                   std::ranges::none_of(all.peers, &replica::peer::has_net));
    for (const auto& [number, each] : all.volumes) {
        if (!before[only_peer].states.contains(number) || !each->has_disk(disk::consistent)) {
            return refused(code_not_recoverable,
                           fmt::format("the disk of volume {} is {} by its metadata", number,
                                       state::name(each->state.disk)),
                           {});
        }
    }
    all.log(log_level::notice, "continuing as Primary after the previous engine");
    all.plane->commands.continue_as_primary(all, before);
    all.access.continue_as_primary(before[only_peer].is_auto_promoted);
    all.settle();
    return {};
}

void resource::secondary(on_outcome done) {
    parts_->access.demote(false, std::move(done));
    parts_->settle();
}

void resource::secondary_with_errors(on_outcome done) {
    parts_->access.demote(true, std::move(done));
    parts_->settle();
}

void resource::outdate(volume_number number, on_outcome done) {
    if (parts_->acts_as_primary()) {
        // What is written here is the newest by definition.
        outcome primary = outcome_of(verdict::no_up_to_date_disk);
        primary.remedy = "a Primary's data can't be Outdated: demote it first";
        done(std::move(primary));
        return;
    }
    with_known_disk(*parts_, number, done, [this, done](volume& target) {
        parts_->plane->commands.outdate(target, done);
    });
}

void resource::scrub(volume_number number, std::uint64_t start_sector, std::uint64_t stop_sector,
                     const scrub::on_scrubbed& done) {
    with_volume(
        *parts_, number, [&done](const outcome& end) { done(end, {}); },
        [&](volume& target) {
            scrub::start(target, {start_sector, stop_sector}, done);
        });
}

void resource::invalidate(volume_number number, on_outcome done, bool reset_bitmap) {
    assembly& all = *parts_;
    with_known_disk(all, number, done, [&all, done, reset_bitmap](volume& target) {
        if (target.disk == nullptr) {
            done(no_disk());
            return;
        }
        all.plane->commands.invalidate(target, nullptr, reset_bitmap, done);
    });
}

void resource::suspend_io(on_outcome done) {
    assembly& all = *parts_;
    all.suspension.suspend(std::move(done));
    all.settle();
}

void resource::checkpoint(std::function<void()> done) {
    parts_->checkpoints.advance_now(std::move(done));
    parts_->settle();
}

void resource::prepare_restart(std::function<void()> done) {
    parts_->restart.begin(std::move(done));
    parts_->settle();
}

void resource::resume_io(on_outcome done) {
    assembly& all = *parts_;
    // In the middle of a handshake the peer compares the generations that it has just been told:
    // one made now would be unknown to it, and to us look like a split brain.
    all.plane->commands.after_handshake(all, [&all, done = std::move(done)] {
        done(all.plane->commands.resume_io(all));
        all.settle();
    });
}

void resource::new_current_uuid(volume_number number, bool clear_bitmap, on_outcome done) {
    assembly& all = *parts_;
    with_volume(all, number, done, [&](volume& target) {
        if (!target.has_disk()) {
            done(no_disk());
            return;
        }
        all.plane->commands.new_current_uuid(target, clear_bitmap, done);
    });
}

void resource::force_resync(volume_number number, const on_outcome& done) {
    with_volume(*parts_, number, done, [&](volume& target) {
        parts_->mesh() != nullptr ? mesh::force_resync(target, done)
                                  : done(mesh::force_resync_refusal());
    });
}

void resource::resize(volume_number number, const disk_properties& properties,
                      const resize_arguments& arguments, on_outcome done) {
    assembly& all = *parts_;
    // In the middle of a handshake the two have just agreed on a size.
    all.plane->commands.after_handshake(
        all, [&all, number, properties, arguments, done = std::move(done)] {
            with_volume(all, number, done, [&](volume& target) {
                all.plane->commands.resize(target, properties, arguments, done);
            });
        });
    all.settle();
}

outcome resource::change_disk_options(volume_number number, const options::disk_options& options) {
    assembly& all = *parts_;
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
    for (peer_volume* each : target->at) {
        each->peer.resync.options_changed(*each);
    }
    all.order.look();
    for (peer_volume* each : target->at) {
        if (each->connected()) {
            each->peer.handshake.send_sync_settings(*each);
        }
    }
    all.world.changed();
    all.settle();
    return {};
}

void resource::change_activity_log(volume_number number, const options::disk_options& options,
                                   on_outcome done) {
    assembly& all = *parts_;
    with_known_disk(all, number, done, [&all, options, done](volume& target) {
        const bool same = options.al_extents == target.options.al_extents &&
                          options.al_updates == target.options.al_updates;
        if (same || target.disk == nullptr) {
            target.options.al_extents = options.al_extents;
            target.options.al_updates = options.al_updates;
            done({});
            return;
        }
        const bool busy = target.move != nullptr || target.resizing || target.prepares_detach ||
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
                                done(renewed ? outcome{} : refused(renewed.error()));
                            });
    });
}

outcome resource::change_resource_options(const options::resource_options& options) {
    if (outcome begun =
            options.quorum != options::node_count::off ? parts_->become_mesh() : outcome{};
        !begun.ok) {
        return begun;
    }
    parts_->plane->states.reconsider(*parts_);
    parts_->access.options_changed(std::exchange(parts_->resource_options, options).auto_promote);
    parts_->world.changed();
    parts_->settle();
    return {};
}

} // namespace lockstep::replica
