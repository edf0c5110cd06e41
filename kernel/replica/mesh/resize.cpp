#include "kernel/replica/mesh/resize.hpp"

#include <memory>

#include <fmt/format.h>

#include "kernel/replica/core/disk/volume_size.hpp"
#include "kernel/replica/mesh/drbd9/mixed.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/sizes.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mesh {

namespace {

constexpr int code_busy = static_cast<int>(state::size_error::resize_during_resync);
constexpr int code_too_small = static_cast<int>(state::size_error::disk_too_small);
constexpr int code_no_disk = 138;
constexpr instant patience = seconds(100); // for each step that other nodes take

node_mask connected_disks(const volume& target) {
    node_mask found = 0;
    each_neighbour(target, [&found](const peer_volume& there, const report& said) {
        found |= has_disk(said) ? bit_of(there) : 0;
    });
    return found;
}

bool are_all_in_sync(const volume& target, bool skips_absent) {
    const wire::roster& roster =
        is_primary(*target.owner) ? state_of(target).office.roster : state_of(target).roster;
    const node_mask others = skips_absent ? connected_disks(target) : nodes_with_bitmaps(target);
    const bool is_at_rest = node_of(*target.owner).backed == 0;
    return target.has_disk(disk::up_to_date) && state_of(target).has_quorum &&
           target.move == nullptr && connected_disks(target) == others &&
           (is_at_rest || roster.in_step == (others | own_bit(target))) &&
           !any_neighbour(target, [is_at_rest](const peer_volume& there, const report& said) {
               return there.state.connection > connection::connected ||
                      (is_at_rest && has_disk(said) && !is_equal(there));
           });
}

outcome may_resize(const volume& target, const resize_arguments& arguments) {
    if (is_mixed(*target.owner)) {
        return mixed::not_with_drbd_9(
            "a resize", "run Lockstep on all hosts first: see beside-drbd-9.md in the manual");
    }
    if (!target.has_disk()) {
        return refused(code_no_disk, "this node has no disk",
                       "run the resize on a node with a disk");
    }
    if (!are_all_in_sync(target, arguments.assume_peer_has_space && is_primary(*target.owner))) {
        return refused(
            code_busy, "a resize needs all disks connected and in sync",
            "wait for that; a Primary grows without absent disks by --assume-peer-has-space");
    }
    return {};
}

bool would_stop_primary(const volume& target) {
    const machinery& all = *target.owner;
    return node_of(all).backed != 0 && all.resource_options.quorum != options::node_count::off &&
           !is_redundant(target, connected_disks(target) | own_bit(target), own_bit(target));
}

outcome interrupted(std::string_view why) {
    return refused(code_busy, fmt::format("the resize has not ended: {}", why),
                   "make no disk smaller yet; resize again when all are connected and in sync");
}

// Of a Primary: no other disk is equal to that one any more.
void single_out(volume& target, node_mask kept) {
    office& ours = state_of(target).office;
    ++ours.roster.position;
    ours.outdating |= ours.roster.in_step & ~kept;
    drop_member(target, ours.roster.recipients & ~kept);
    ours.generations_owed = std::max(ours.generations_owed, 1U);
}

class resize_job : public std::enable_shared_from_this<resize_job> {
public:
    resize_job(volume& target, const resize_arguments& arguments)
        : arguments_(arguments), others_(connected_disks(target)) {
        set_guard(target, true);
        ask(target, others_, phase::measuring);
    }

    // Empty: it goes on.
    std::optional<outcome> proceed(volume& target) {
        if (phase_ != phase::changing && !result_) {
            result_ = next_step(target);
        }
        if (result_) {
            set_guard(target, false);
        }
        return result_;
    }

private:
    enum class phase : std::uint8_t { measuring, ordering, leaving_others, changing, spreading };

    // Meanwhile this disk is no source, and takes no other resize.
    void set_guard(volume& target, bool is_on) {
        if (std::exchange(guards_, is_on) != is_on) {
            target.resizing = is_on;
            look_again(*target.owner);
        }
    }

    void enter(volume& target, phase next) {
        phase_ = next;
        deadline_ = target.owner->now() + patience;
        look_again(*target.owner);
    }

    void ask(volume& target, node_mask nodes, phase next) {
        asked_ = nodes;
        id_ = random_id(*target.owner);
        const bool is_order = next == phase::ordering;
        each_neighbour(target, [&](peer_volume& there, const report&) {
            if ((nodes & bit_of(there)) != 0) {
                state_of(there).resize_asked = id_;
                state_of(there).resize_reply.reset();
                there.peer.link.send(channel::data, target.number, wire::command::resize_request,
                                     wire::resize_request{id_,
                                                          is_order ? arguments_.size_sectors : 0,
                                                          is_order, arguments_.assume_clean});
            }
        });
        enter(target, next);
    }

    std::optional<outcome> next_step(volume& target) {
        if (!target.has_disk() || connected_disks(target) != others_) {
            return interrupted("a disk or a connection was lost");
        }
        if (target.owner->now() >= deadline_) {
            return interrupted("another node takes too long, see its log");
        }
        node_of(*target.owner).alarm.arm_earlier(deadline_);
        const bool is_overruled = phase_ == phase::spreading
                                      ? target.size_sectors != wanted_
                                      : is_first_ && !target.has_disk(disk::up_to_date);
        if (is_overruled) {
            return interrupted("another node has newer data");
        }
        if (phase_ == phase::spreading) {
            return is_spread(target) ? std::optional(outcome{}) : std::nullopt;
        }
        if (phase_ != phase::leaving_others) {
            return take_replies(target);
        }
        if (state_of(target).told_is_current) {
            change(target);
        }
        return std::nullopt;
    }

    std::optional<outcome> take_replies(volume& target) {
        std::uint64_t room = wire::sectors_max;
        for (const peer_volume* each : target.at) {
            const auto& reply = state_of(*each).resize_reply;
            if ((asked_ & bit_of(*each)) == 0) {
                continue;
            }
            if (state_of(*each).resize_asked != id_) {
                return interrupted("a connection was lost");
            }
            if (!reply) {
                return std::nullopt;
            }
            if (!reply->has_succeeded) {
                return interrupted(
                    fmt::format("{} was not ready for it, see its log", each->peer.label()));
            }
            room = std::min(room, reply->capacity_sectors);
        }
        if (phase_ == phase::measuring) {
            return decide(target, std::min(room, capacity_now(target)));
        }
        // The Primary may have found more room by now.
        wanted_ = is_first_ ? wanted_ : target.size_sectors;
        enter(target, is_first_ ? phase::leaving_others : phase::spreading);
        return std::nullopt;
    }

    std::optional<outcome> decide(volume& target, std::uint64_t room) {
        machinery& all = *target.owner;
        if (outcome judged = may_resize(target, arguments_); !judged.ok) {
            return judged;
        }
        wanted_ = arguments_.size_sectors != 0 ? arguments_.size_sectors : room;
        if (wanted_ > room) {
            return refused(code_too_small,
                           fmt::format("the smallest disk has room for {} KiB", room / 2),
                           "enlarge the disks of all nodes first");
        }
        if (wanted_ < target.size_sectors && others_ != nodes_with_bitmaps(target)) {
            return refused(code_busy, "a volume shrinks only while all disks are connected",
                           "wait for that");
        }
        if (wanted_ != target.size_sectors && would_stop_primary(target)) {
            return refused(code_busy,
                           "a resize leaves one disk UpToDate until the others have resynced, so "
                           "quorum-minimum-redundancy would stop the Primary's I/O",
                           "set that option to off for the resize, or demote the Primary first");
        }
        target.options.size_sectors = arguments_.size_sectors;
        if (wanted_ == target.size_sectors) {
            return outcome{};
        }
        if (is_primary(all)) {
            if (is_confirmed(target)) {
                change(target);
            }
        } else if (const peer* const leader = node_of(all).leader) {
            const node_mask primary = mask_of(leader->node_ids->peer);
            is_first_ = (others_ & primary) == 0;
            set_guard(target, is_first_); // a third disk may get the new size from this one

            ask(target, primary, phase::ordering);
        } else {
            // Another node may do the same just now. A crashed disk keeps its low rank: an absent
            // Primary must still see that unflushed writes may be lost.
            state_of(target).position += 1 + (all.world.random_number() >> 32U);
            state_of(target).told_is_current = false;
            enter(target, phase::leaving_others);
        }
        return std::nullopt;
    }

    void change(volume& target) {
        phase_ = phase::changing;
        change_size(target, wanted_, arguments_.assume_clean,
                    [self = shared_from_this()](volume& changed, bool is_stored) {
                        self->finish_change(changed, is_stored);
                    });
    }

    void finish_change(volume& target, bool is_stored) {
        if ((state_of(target).office.roster.in_step & own_bit(target)) != 0) {
            single_out(target, own_bit(target));
            state_of(target).position = state_of(target).office.roster.position;
        }
        end_runs(target);
        set_guard(target, false);
        enter(target, phase::spreading);
        if (!is_stored) {
            result_ = refused(format::attach_error::md_io, "the new size could not be stored",
                              "look at the log");
        }
    }

    bool is_spread(const volume& target) const {
        return state_of(target).told_is_current &&
               !any_neighbour(target, [this](const peer_volume&, const report& said) {
                   return has_disk(said) && said.size_sectors != wanted_;
               });
    }

    resize_arguments arguments_;
    node_mask others_; // with disks
    phase phase_ = phase::measuring;
    instant deadline_ = 0;
    node_mask asked_ = 0;
    std::uint64_t id_ = 0;
    std::uint64_t wanted_ = 0;
    bool is_first_ = true; // it is this disk that the others follow
    bool guards_ = false;
    std::optional<outcome> result_;
};

// Of a Primary without a disk.
void make_way_for(peer_volume& first, const on_outcome& done) {
    volume& target = first.own;
    machinery& all = *target.owner;
    const wire::roster& roster = state_of(target).office.roster;
    if (!is_confirmed(target) || roster.in_step != connected_disks(target) ||
        (roster.in_step & bit_of(first)) == 0) {
        done(interrupted("not all disks are in sync"));
        return;
    }
    single_out(target, bit_of(first));
    node_of(all).commands.emplace_back(
        [&all, number = target.number, kept = bit_of(first), position = roster.position, done] {
            const volume* const found = all.find(number);
            const bool holds = found != nullptr && state_of(*found).office.roster.in_step == kept &&
                               state_of(*found).office.roster.position >= position;
            if (holds && !is_confirmed(*found)) {
                return false;
            }
            done(holds ? outcome{} : interrupted("a disk or a connection was lost"));
            return true;
        });
    look_again(all);
}

} // namespace

void resize(volume& target, const resize_arguments& arguments, on_outcome done) {
    machinery& all = *target.owner;
    if (const outcome judged = may_resize(target, arguments); !judged.ok || target.resizing) {
        done(target.resizing
                 ? refused(code_busy, "another resize is under way", "wait until it has ended")
                 : judged);
        return;
    }
    node_of(all).commands.emplace_back([&all, number = target.number,
                                        job = std::make_shared<resize_job>(target, arguments),
                                        done = std::move(done)] {
        volume* const found = all.find(number);
        const auto ended =
            found != nullptr ? job->proceed(*found) : interrupted("the volume was removed");
        if (ended) {
            all.defer([done, result = *ended] { done(result); });
        }
        return ended.has_value();
    });
}

void grow_to_configured_size(volume& target) {
    volume_facts& own = state_of(target);
    const std::uint64_t wanted = target.options.size_sectors;
    if (own.size_attempts_left == 0 || own.grows_by_option || target.resizing ||
        !target.has_disk() || !may_resize(target, {}).ok) {
        return;
    }
    if (wanted <= target.size_sectors) {
        own.size_attempts_left = 0;
        if (wanted != 0 && wanted < target.size_sectors) {
            target.owner->log(log_level::warning, target,
                              fmt::format("The option size is {} KiB, but the device stays at {} "
                                          "KiB. To cut off the rest: drbdadm resize.",
                                          wanted / 2, target.size_sectors / 2));
        }
        return;
    }
    --own.size_attempts_left;
    own.grows_by_option = true;
    resize_arguments arguments;
    arguments.size_sectors = wanted;
    resize(target, arguments, [&all = *target.owner, number = target.number](const outcome& end) {
        if (volume* const found = all.find(number)) {
            state_of(*found).grows_by_option = false;
            if (!end.ok && state_of(*found).size_attempts_left == 0) {
                all.log(
                    log_level::warning, *found,
                    fmt::format("The option size is not applied: {}; {}", end.text, end.remedy));
            }
            look_again(all);
        }
    });
}

void resize_requested(peer_volume& from, const wire::resize_request& request) {
    volume& target = from.own;
    const std::uint64_t capacity = target.has_disk() ? capacity_now(target) : 0;
    const on_outcome answer = [&to = from.peer, serial = from.peer.link.serial,
                               number = target.number, id = request.id,
                               capacity](const outcome& result) {
        if (!result.ok) {
            to.log(log_level::warning, result.text);
        }
        if (to.link.up && to.link.serial == serial) {
            to.link.send(channel::data, number, wire::command::resize_reply,
                         wire::resize_reply{id, capacity, result.ok});
        }
    };
    if (!request.is_order) {
        answer(target.has_disk() ? outcome{} : interrupted("this node has no disk"));
    } else if (!is_primary(*target.owner)) {
        answer(interrupted("this node is not Primary"));
    } else if (target.disk == nullptr) {
        make_way_for(from, answer);
    } else {
        resize_arguments arguments;
        arguments.size_sectors = request.size_sectors;
        arguments.assume_clean = request.assume_clean;
        resize(target, arguments, answer);
    }
}

void resize_answered(peer_volume& from, const wire::resize_reply& reply) {
    if (reply.id == state_of(from).resize_asked) {
        state_of(from).resize_reply = reply;
        look_again(from.peer.all);
    }
}

} // namespace lockstep::replica::mesh
