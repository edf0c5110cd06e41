#include "kernel/replica/pair/promotion.hpp"

#include <memory>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

namespace {

outcome outcome_of_storing(bool all_stored) {
    outcome result;
    if (!all_stored) {
        result.info.emplace_back(
            "the metadata of a volume could not be stored; its disk is being detached");
    }
    return result;
}

// One attempt to become Primary, from the first question to the stored identifiers.
class promotion : public std::enable_shared_from_this<promotion> {
public:
    promotion(machinery& all, bool force, on_outcome done)
        : all_(all), force_(force), done_(std::move(done)) {}

    void begin() {
        was_primary_ = all_.common.role == role::primary;
        // --force also stands for a volume that was added to a Primary.
        forcing_ = was_primary_ && force_;
        if (was_primary_ && forced_volume() == nullptr) {
            done_(outcome_of(verdict::nothing_to_do));
            return;
        }
        wanted_ = wanted_.with(role::primary);
        // A dead peer is found out now, and not by a refusal that it can't give.
        auto self = shared_from_this();
        peer_of(all_).keepalive.ping(
            [self](bool) { self->all_.defer([self] { self->attempt(); }); });
    }

private:
    // What the former Primary has sent, and told its users to be safe, may still be on its way to
    // the disk, or wait for it: what our users do comes behind that.
    void attempt() {
        if (peer_of(all_).common.connection == connection::tear_down) {
            // A write that it has sent would come after ours.
            peer_of(all_).drop_link(connection::tear_down, {});
        }
        auto self = shared_from_this();
        auto left = std::make_shared<std::size_t>(all_.volumes.size());
        if (*left == 0) {
            ask_for_role();
        }
        for (auto& [number, each] : all_.volumes) {
            peer_writes::when_written(*each, [self, left] {
                if (--*left == 0) {
                    self->ask_for_role();
                }
            });
        }
    }

    // A former Primary that does not know yet may still complete reads: whatever has decided that
    // it is out, nothing is written here before that has ended.
    bool wait_for_lease() {
        const instant left = pair_of(all_).reads.left_to_peer();
        if (left == 0 || !is_granted()) {
            return false;
        }
        all_.log(log_level::info, "waiting for the end of the peer's read lease");
        attempt_in(left);
        return true;
    }

    void refuse(const char* why) const {
        outcome refusal = outcome_of(verdict::no_up_to_date_disk);
        refusal.info.emplace_back(why);
        done_(refusal);
    }

    bool wait_for_confirmation() {
        if (force_ || !pair_of(all_).fencing.has_unconfirmed_disk() ||
            std::exchange(confirmed_, true)) {
            return false;
        }
        pair_of(all_).fencing.confirm_disks([self = shared_from_this()](bool is_current) {
            if (is_current) {
                self->attempt();
                return;
            }
            self->refuse(
                "the peer's detached disk may have newer data, and the fence-peer handler did not "
                "confirm the local disk. Attach the disk on the peer");
        });
        return true;
    }

    bool is_granted() const {
        const volume* const forced = forced_volume();
        const verdict now =
            forced != nullptr
                ? pair_of(all_).states.try_change(*forced, wanted_.with(disk::up_to_date))
                : pair_of(all_).states.try_change_all(wanted_);
        return now >= verdict::success;
    }

    bool lost_disk_forbids_it() const {
        if (force_ || !any_volume(all_, [](const volume& each) {
                return notes(at_peer(each)).is_out_for_lost_disk;
            })) {
            return false;
        }
        refuse("the detached local disk is newer than the peer's, or records "
               "the peer as Outdated: attach it first");
        return true;
    }

    void ask_for_role() {
        if (lost_disk_forbids_it() || wait_for_lease() || wait_for_confirmation()) {
            return;
        }
        auto self = shared_from_this();
        const auto heard = [self](outcome result) { self->judged(std::move(result)); };
        if (volume* target = forced_volume()) {
            forced_.insert(target->number);
            pair_of(all_).commands.change_volume(*target, wanted_.with(disk::up_to_date), heard);
        } else {
            pair_of(all_).commands.change_resource(wanted_, heard);
        }
    }

    // The first volume whose disk --force has to declare good.
    volume* forced_volume() const {
        if (!forcing_) {
            return nullptr;
        }
        for (auto& [number, each] : all_.volumes) {
            if (needs_force(*each)) {
                return each.get();
            }
        }
        return nullptr;
    }

    static bool needs_force(const volume& target) {
        return target.state.disk >= disk::inconsistent && target.state.disk < disk::up_to_date &&
               at_peer(target).state.peer_disk < disk::up_to_date;
    }

    void judged(outcome result) {
        if (!forcing_ && static_cast<verdict>(result.code) == verdict::nothing_to_do) {
            done_(std::move(result)); // another one has overtaken it
            return;
        }
        if (result.ok) {
            forced_volume() != nullptr ? attempt() : promoted();
            return;
        }
        const auto code = ++tries_ > 8 ? verdict::unknown_error : static_cast<verdict>(result.code);
        const bool lacks_data = code == verdict::no_up_to_date_disk;
        if (lacks_data && force_ && !std::exchange(forcing_, true) && forced_volume() != nullptr) {
            attempt();
        } else if (!asked_ &&
                   (lacks_data ? any_consistent() : code == verdict::primary_needs_peer)) {
            ask(std::move(result), lacks_data);
        } else if (code == verdict::two_primaries && !std::exchange(waited_, true)) {
            // The other Primary may be found dead within a ping.
            attempt_in(deciseconds(peer_of(all_).net.ping_timeout_ds + 1));
        } else {
            done_(std::move(result));
        }
    }

    bool any_consistent() const {
        return any_volume(all_,
                          [](const volume& each) { return each.state.disk == disk::consistent; });
    }

    // Perhaps it was outdated while the handler ran.
    bool some_disk_is_behind() const {
        return any_volume(all_, [](const volume& each) {
            const disk own = each.state.disk;
            return own == disk::inconsistent || own == disk::outdated;
        });
    }

    void ask(outcome refusal, bool for_own_disk) {
        asked_ = true;
        auto self = shared_from_this();
        pair_of(all_).fencing.ask([self, refusal, for_own_disk](fencing::consent said) {
            const bool peer_is_out = said == fencing::consent::given;
            const bool peer_is_back = !peer_is_out && peer_of(self->all_).is_connected();
            // One that has come back can be asked itself; but not whether this node counts.
            if (!self->force_ &&
                (said == fencing::consent::refused || (!peer_is_out && !peer_is_back))) {
                self->done_(refusal);
                return;
            }
            if (peer_is_back) {
                self->attempt();
                return;
            }
            if (!peer_is_out) {
                self->all_.log(log_level::warning, "Forced into split brain situation!");
                self->wanted_ = self->wanted_.with_peer(disk::outdated);
            }
            if (for_own_disk && !self->some_disk_is_behind()) {
                // Nobody has newer data: what is Consistent is UpToDate.
                self->wanted_ = self->wanted_.with(disk::up_to_date);
            }
            self->attempt();
        });
    }

    void attempt_in(instant time) {
        auto self = shared_from_this();
        retry_ = std::make_unique<timer>(all_.clock, [self] {
            self->all_.defer([self] {
                self->retry_.reset();
                self->attempt();
            });
        });
        retry_->arm(all_.now() + time);
    }

    void promoted() {
        peer_of(all_).handshake.set_discard_my_data(false);
        if (forcing_) {
            all_.log(log_level::warning, "Forced to consider local data as UpToDate!");
        }
        for (auto& [number, each] : all_.volumes) {
            const bool untouched = was_primary_ && forced_.count(number) == 0;
            if (untouched) {
                continue;
            }
            if (!each->has_disk()) {
                // A word of the lost disk may have been on its way, from before.
                pair_of(all_).states.send_state(at_peer(*each));
                continue;
            }
            local_disk& own = *each->disk;
            // A volume that is in sync stays of one generation with its peer.
            const bool by_force =
                forcing_ && (forced_.count(number) != 0 || !at_peer(*each).connected());
            const bool new_one = state::promotion_makes_generation(at_peer(*each).whole_state(),
                                                                   own.generation(), by_force);
            // The link was lost while it was promoted, and nothing has been written: whether the
            // two go apart is open until somebody has answered.
            const bool is_open =
                !forcing_ && !at_peer(*each).connected() && each->state.suspended();
            if (new_one && !is_open) {
                pair_of(all_).generations.make_new(*each);
                // The disk that the peer has yet to attach may be the newer one.
                notes(*each).generation_is_idle = !forcing_ && each->state.suspended_fencing &&
                                                  !peer_of(all_).net.allow_two_primaries;
            } else {
                notes(*each).new_generation_due |= new_one;
                own.set_generation(state::with_role(own.generation(), role::primary));
                notes(*each).effective_generation = own.super.uuids.current;
            }
            if (forcing_ && at_peer(*each).connected()) {
                pair_of(all_).states.send_uuids(at_peer(*each));
            }
            pair_of(all_).states.send_state(at_peer(*each));
            if (was_primary_ && peer_of(all_).is_numbered()) {
                peer_of(all_).sent.connect_again(
                    "DRBD 9 syncs from a disk that was forced to UpToDate "
                    "only at a promotion, or when it connects");
            }
        }
        pair_of(all_).generations.store_all(
            [done = done_](bool stored) { done(outcome_of_storing(stored)); });
    }

    machinery& all_;
    bool force_;
    on_outcome done_;
    state_change wanted_;
    bool forcing_ = false;
    bool was_primary_ = false;
    std::set<volume_number> forced_;
    bool asked_ = false;
    bool confirmed_ = false;
    bool waited_ = false;
    unsigned tries_ = 0;
    std::unique_ptr<timer> retry_;
};

} // namespace

void promote(machinery& all, bool force, on_outcome done) {
    ++pair_of(all).promotions;
    const auto ended = [&all, done = std::move(done)](outcome result) {
        --pair_of(all).promotions;
        done(std::move(result));
    };
    std::make_shared<promotion>(all, force, ended)->begin();
}

// A peer that was fenced may have crashed as Primary, and lost its cache. Within one generation the
// in-kernel DRBD is the source then, whatever we know of it.
static bool peer_may_lack_writes(const machinery& all, const volume& target) {
    const bool replaces_it = at_peer(target).state.peer_disk == disk::outdated &&
                             !peer_of(all).lease.peer_was_lockstep();
    return replaces_it || target.disk->bits.weight() > 0;
}

// The peer was lost while I/O was suspended, and with it what it had not got of the writes that
// were completed. I/O is not going to be resumed, and the peer may be promoted.
static bool keeps_more_than_peer(const machinery& all, const volume& target) {
    return notes(target).new_generation_due && !pair_of(all).fencing.superseded() &&
           !at_peer(target).connected() && peer_may_lack_writes(all, target);
}

// Frozen under protocol C it has completed nothing without the peer, and a generation would look
// like changes if that one is promoted. What is marked is synced without one: after a crash by
// every peer, else by one of ours.
static bool marks_say_enough(const machinery& all, const volume& target) {
    return all.common.suspended_fencing && peer_of(all).net.protocol == options::protocol::c &&
           (target.crashed_primary || peer_of(all).lease.peer_was_lockstep());
}

// Suspended by hand it has marked what the peer lacks when that was lost.
static bool peer_lacks_nothing(const machinery& all, const volume& target) {
    return !all.common.suspended_fencing && !all.common.suspended_no_data &&
           !peer_may_lack_writes(all, target);
}

// A disk that is lost meanwhile may say Primary for ever, and become the source after a crash of
// both. The peer needs a generation of its own then, so it must know of that loss before it is
// promoted; but our consent would overtake our STATE, which goes by the other channel.
static void store_demotion(machinery& all, const on_outcome& done) {
    ++pair_of(all).unstored_demotions;
    pair_of(all).generations.store_all([&all, done](bool stored) {
        --pair_of(all).unstored_demotions;
        if (!stored && peer_of(all).net.protocol != options::protocol::c) {
            peer_of(all).sent.connect_again("our disk could not store that this node is Secondary");
        }
        done(outcome_of_storing(stored));
    });
}

static void become_secondary(machinery& all, const on_outcome& done) {
    pair_of(all).commands.change_resource(change_to(role::secondary), [&all, done](outcome result) {
        --all.demotions;
        if (!result.ok) {
            done(std::move(result));
            return;
        }
        for (auto& [number, each] : all.volumes) {
            if (each->has_disk()) {
                notes(*each).new_generation_due &=
                    !marks_say_enough(all, *each) && !peer_lacks_nothing(all, *each);
                if (keeps_more_than_peer(all, *each)) {
                    pair_of(all).generations.make_new(*each);
                }
                each->disk->set_generation(
                    state::with_role(each->disk->generation(), role::secondary));
            }
            // The peer was not asked, so it has to be told.
            pair_of(all).states.send_state(at_peer(*each));
        }
        store_demotion(all, done);
    });
}

void demote(machinery& all, bool force, on_outcome done) {
    if (all.common.role == role::secondary) {
        done(outcome_of(verdict::nothing_to_do));
        return;
    }
    const auto refused = pair_of(all).states.try_change_all(change_to(role::secondary));
    if (refused < verdict::success) {
        done(outcome_of(refused));
        return;
    }
    // While Primary the activity log covers what the replicas may differ in. Nothing may be under
    // way any more when the metadata stops saying Primary, and with it, that the log counts.
    ++all.demotions;
    all.demotion_is_forced = force;
    pair_of(all).fencing.fail_frozen_requests();
    const bool may_wait = !all.common.suspended() || pair_of(all).fencing.superseded();
    all.wait_idle(may_wait, [&all, done](bool idle) {
        if (!idle) {
            --all.demotions;
            outcome busy = outcome_of(verdict::device_in_use);
            busy.remedy = "requests are still under way: look at the peer, or resume-io";
            done(std::move(busy));
            return;
        }
        become_secondary(all, done);
    });
}

// The next change of a state would say the same to the superblocks, but it may never come.
static void note_behind(machinery& all) {
    const bool is_behind = pair_of(all).leaving_outdated > 0;
    for (auto& [number, each] : all.volumes) {
        if (each->disk == nullptr || each->state.disk <= disk::outdated) {
            continue;
        }
        constexpr std::uint32_t good = format::md_flag::was_up_to_date;
        const std::uint32_t flags = each->disk->super.flags;
        each->disk->set_flags(is_behind ? flags & ~good : flags | good);
    }
}

// The peer is a Primary that lets only an Outdated disk go. It writes alone as soon as it has
// agreed, so our disk says before that what it will be then.
static void leave_outdated(machinery& all, const on_outcome& done) {
    ++pair_of(all).leaving_outdated;
    note_behind(all);
    pair_of(all).generations.store_all([&all, done](bool) {
        const auto leave = change_to(connection::disconnecting);
        pair_of(all).commands.change_resource(
            leave.with(disk::outdated), [&all, done](outcome result) {
                const auto code = static_cast<verdict>(result.code);
                const bool has_none =
                    code == verdict::is_diskless || code == verdict::lower_than_outdated;
                --pair_of(all).leaving_outdated;
                if (!result.ok && !has_none) {
                    note_behind(all);
                    pair_of(all).generations.store_all();
                }
                done(has_none ? outcome{} : result);
            });
    });
}

void disconnect_politely(machinery& all, on_outcome done) {
    if (peer_of(all).common.connection == connection::standalone) {
        done(outcome_of(verdict::nothing_to_do));
        return;
    }
    const auto leave = change_to(connection::disconnecting);
    const auto close = [&all, done](const outcome& result) {
        if (result.ok) {
            peer_of(all).disconnect_at_once({}, parting::by_command);
        }
        done(result.ok ? outcome{} : result);
    };
    pair_of(all).commands.change_resource(leave, [&all, leave, close](outcome result) {
        switch (static_cast<verdict>(result.code)) {
        case verdict::primary_needs_peer:
            // A Primary with fencing leaves only a peer that knows that it is Outdated.
            pair_of(all).commands.change_resource(
                leave.with_peer(disk::outdated), [&all, leave, close](outcome second) {
                    if (static_cast<verdict>(second.code) == verdict::outdate_without_connection) {
                        pair_of(all).commands.change_resource(leave, close);
                    } else {
                        close(second);
                    }
                });
            return;
        case verdict::refused_by_peer:
            leave_outdated(all, close);
            return;
        default:
            close(result);
            return;
        }
    });
}

outcome begin_connecting(machinery& all, const options::net_options& net) {
    peer_of(all).net = net;
    peer_of(all).has_net = true;
    const auto judged = request_state(all, change_to(connection::unconnected));
    if (judged < verdict::success) {
        peer_of(all).has_net = false;
        return outcome_of(judged);
    }
    if (all.volumes.empty()) {
        peer_of(all).common.connection = connection::unconnected;
    }
    pair_of(all).states.start_connecting();
    return {};
}

void meet_again(machinery& all) {
    const auto failed = [&all](const outcome& why) {
        all.log(log_level::warning,
                fmt::format("DRBD 9 needs a reconnect to compare the new disk, which is not "
                            "possible now: {} The disk is detached again",
                            why.text));
        for (auto& [number, each] : all.volumes) {
            if (each->state.disk == disk::negotiating) {
                all.disks.detach(*each, true, [](const outcome&) {});
            }
        }
    };
    if (all.common.role == role::primary) {
        failed(refused(0, "this node is Primary, and depends on the peer's disk.", {}));
        return;
    }
    all.log(log_level::notice, "reconnecting: DRBD 9 compares disks only when it connects");
    disconnect_politely(all, [&all, net = peer_of(all).net, failed](const outcome& left) {
        // At once: whoever has asked for a disconnect meanwhile comes behind this, and gets it.
        const outcome begun = left.ok ? begin_connecting(all, net) : left;
        if (!begun.ok) {
            failed(begun);
        }
    });
}

} // namespace lockstep::replica
