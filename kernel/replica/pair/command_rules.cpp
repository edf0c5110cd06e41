// drbdsetup's commands in a pair.
#include <algorithm>
#include <cerrno>

#include "kernel/replica/core/scrub/scrub.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/promotion.hpp"
#include "kernel/replica/pair/recovery.hpp"

namespace lockstep::replica::pair {

namespace {

// It is Outdated unless the peer, with which it is being compared, says that it has everything.
void outdate_negotiating(volume& target, const on_outcome& done) {
    notes(target).negotiated_disk = std::min(notes(target).negotiated_disk, disk::outdated);
    target.disk->set_flags(target.disk->super.flags & ~format::md_flag::was_up_to_date);
    target.disk->store_superblock([done](bool stored) {
        done(stored ? outcome{}
                    : refused(format::attach_error::md_io, "the metadata could not be stored",
                              "look at the log"));
    });
}

void give_up_waiting(machinery& all) {
    for (auto& [number, each] : all.volumes) {
        if (!each->has_disk(disk::up_to_date) &&
            !(peer_of(all).link.up && sends_data(at_peer(*each).state))) {
            all.writes.end_waiting(*each, EIO);
            all.writes.end_queued(*each, EIO);
        }
    }
}

struct pair_commands final : command_rules {
    void after_handshake(machinery& all, std::function<void()> action) const override {
        pair_of(all).handshake.when_over(std::move(action));
    }

    void promote(machinery& all, bool force, on_outcome done) const override {
        replica::promote(all, force, std::move(done));
    }

    void demote(machinery& all, bool force, on_outcome done) const override {
        replica::demote(all, force, std::move(done));
    }

    // Lifts any suspension, and answers for the peer and the disk that are absent.
    outcome resume_io(machinery& all) const override {
        if (all.common.suspended() && peer_of(all).is_connected() &&
            !peer_of(all).all_volumes_met()) {
            // The peer, which lets us wait, goes by the generations that it has been told, and
            // would not hear of one that is made now.
            peer_of(all).reconnect("resume-io does not wait for the end of the handshake");
        }
        pair_of(all).generations.make_due();
        if (peer_of(all).is_connected()) {
            pair_of(all).send_again();
        } else {
            peer_of(all).transfers.give_up_peer();
        }
        const bool without_data = all.common.suspended_no_data;
        pair_of(all).fencing.overruled();
        const auto result = force_state(all, state_change{}
                                                 .with_suspended_user(false)
                                                 .with_suspended_no_data(false)
                                                 .with_suspended_fencing(false));
        if (without_data) {
            give_up_waiting(all);
        }
        all.writes.thawed();
        return outcome_of(result);
    }

    outcome connect(peer& to, const options::net_options& net) const override {
        return begin_connecting(to.all, net);
    }

    void disconnect(peer& from, on_outcome done) const override {
        disconnect_politely(from.all, std::move(done));
    }

    void repeat_failed_fencing(machinery& all) const override {
        pair_of(all).fencing.repeat_failed();
    }

    void outdate(volume& target, const on_outcome& done) const override {
        if (target.state.disk == disk::negotiating) {
            outdate_negotiating(target, done);
        } else {
            pair_of(*target.owner).commands.change_volume(target, change_to(disk::outdated), done);
        }
    }

    void invalidate(volume& target, peer_volume*, bool reset_bitmap,
                    const on_outcome& done) const override {
        machinery& all = *target.owner;
        if (!at_peer(target).connected()) {
            // Without a peer it is a mark for later: everything is out of sync.
            const auto result = request_state(target, change_to(disk::inconsistent));
            if (result >= verdict::success && target.disk != nullptr && reset_bitmap) {
                target.disk->bits.set_all();
                target.disk->bits.mark_all_dirty();
                target.disk->store_bitmap();
            }
            done(outcome_of(result));
            return;
        }
        if (!reset_bitmap) {
            done(scrub::overwrite_own_marked_blocks(at_peer(target)));
            return;
        }
        pair_of(all).commands.change_volume(target, change_to(connection::starting_sync_t), done);
    }

    void invalidate_remote(peer_volume& there, bool reset_bitmap,
                           const on_outcome& done) const override {
        if (!reset_bitmap) {
            done(refused(162, "a pair does not support invalidate-remote --reset-bitmap=no",
                         "on the peer: drbdadm invalidate --reset-bitmap=no"));
            return;
        }
        volume& target = there.own;
        machinery& all = *target.owner;
        if (target.disk == nullptr) {
            done(no_disk());
            return;
        }
        if (there.connected() && there.state.peer_disk < disk::inconsistent) {
            done(outcome_of(verdict::no_remote_disk));
            return;
        }
        if (!there.connected() && all.common.role == role::primary) {
            target.disk->bits.set_all();
            target.disk->bits.mark_all_dirty();
            target.disk->store_bitmap();
            if (notes(there).handshake_sent && !there.lacks_it()) {
                there.peer.sent.connect_again("invalidate-remote: the peer has an earlier bitmap");
            }
            done({});
            return;
        }
        pair_of(all).commands.change_volume(target, change_to(connection::starting_sync_s), done);
    }

    void new_current_uuid(volume& target, bool clear_bitmap,
                          const on_outcome& done) const override {
        machinery& all = *target.owner;
        local_disk& own = *target.disk;
        const bool skip = at_peer(target).state.connection == connection::connected &&
                          peer_of(all).link.rules.version >= 90 &&
                          own.super.uuids.current == state::uuid_just_created && clear_bitmap;
        if (at_peer(target).state.connection != connection::standalone && !skip) {
            done(refused(151, "Need to be StandAlone", "disconnect first"));
            return;
        }
        own.set_generation(state::new_current_by_admin(own.generation(), all.world.random_number(),
                                                       target.state.role, skip));
        notes(target).effective_generation = own.super.uuids.current;
        if (clear_bitmap) {
            own.checkpoint_block.counters = {}; // this disk is about to be cloned
            own.bits.clear_all();
            own.store_bitmap();
        }
        if (skip) {
            pair_of(all).states.send_uuids(at_peer(target), wire::uuid_flag::skip_initial_sync);
            if (notes(at_peer(target)).uuids) {
                // It takes the generation over, and does not say so.
                notes(at_peer(target)).uuids->current = own.super.uuids.current;
                notes(at_peer(target)).uuids->bitmap = 0;
            }
            force_state(target, change_to(disk::up_to_date).with_peer(disk::up_to_date));
        }
        own.store_superblock([done](bool stored) {
            done(stored ? outcome{} : refused(118, "IO error on the meta data", "look at the log"));
        });
    }

    void resize(volume& target, const disk_properties& properties,
                const resize_arguments& arguments, const on_outcome& done) const override {
        pair_of(*target.owner).sizes.resize(target, properties, arguments, done);
    }

    void volume_added(volume& target) const override {
        machinery& all = *target.owner;
        if (peer_of(all).link.up && !peer_of(all).handshake.before_parameters() &&
            !at_peer(target).connected()) {
            pair_of(all).handshake.send_added(at_peer(target));
        }
    }

    void prepare_removal(volume& target, const std::function<void()>& then) const override {
        if (!at_peer(target).connected()) {
            then();
            return;
        }
        pair_of(*target.owner)
            .commands.change_volume(target, change_to(connection::wf_report_params),
                                    [then](const outcome&) { then(); });
    }

    void volume_removed(volume& target) const override {
        pair_of(*target.owner).volumes.erase(target);
        pair_of(*target.owner).peer_volumes.erase(at_peer(target));
    }

    std::string_view restart_obstacle(const machinery& all) const override {
        return recovery_obstacle(all);
    }

    void continue_as_primary(machinery& all,
                             const per_peer<recovery_facts>& before) const override {
        recover_primary(all, before);
    }
};

} // namespace

const command_rules& rules_for_commands = pair_commands{};

} // namespace lockstep::replica::pair
