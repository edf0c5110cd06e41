#include "kernel/replica/mesh/native/resize.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/core/disk/volume_size.hpp"
#include "kernel/replica/mesh/common/quorum.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/resync_steps.hpp"
#include "kernel/replica/mesh/common/sizes.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/native/leader.hpp"

namespace lockstep::replica::mesh::native {
namespace {

constexpr int code_busy = static_cast<int>(state::size_error::resize_during_resync);
constexpr int code_too_small = static_cast<int>(state::size_error::disk_too_small);
constexpr int code_no_disk = 138;
constexpr instant patience = seconds(100); // for each step that other nodes take

node_mask connected_disks(const volume& device) {
    node_mask found = 0;
    each_neighbour(device, [&found](const peer_volume& each, const report& received) {
        found |= has_disk(received) ? bit_of(each) : 0;
    });
    return found;
}

bool are_all_in_sync(const volume& device, bool skips_absent) {
    const wire::roster& set =
        is_primary(device) ? led_set(device).announced() : state_of(device).membership;
    const node_mask others = skips_absent ? connected_disks(device) : nodes_with_bitmaps(device);
    const bool is_at_rest = role_of(device).voted_id() == 0;
    return device.has_disk(disk::up_to_date) && state_of(device).has_quorum &&
           device.move == nullptr && connected_disks(device) == others &&
           (is_at_rest || set.in_step == (others | own_bit(device))) &&
           !any_neighbour(device, [is_at_rest](const peer_volume& each, const report& received) {
               return each.state.connection > connection::connected ||
                      (is_at_rest && has_disk(received) && !is_equal_at_rest(each));
           });
}

outcome may_resize(const volume& device, const resize_arguments& arguments) {
    if (outcome judged = protocol_of(device).permits(operation::resize); !judged.ok) {
        return judged; // the protocol has changed during the command
    }
    if (!device.has_disk()) {
        return refused(code_no_disk, "this node has no disk",
                       "run the resize on a node with a disk");
    }
    if (!are_all_in_sync(device, arguments.assume_peer_has_space && is_primary(device))) {
        return refused(
            code_busy, "a resize needs all disks connected and in sync",
            "wait for that; a Primary grows without absent disks by --assume-peer-has-space");
    }
    return {};
}

bool would_stop_primary(const volume& device) {
    return role_of(device).voted_id() != 0 &&
           device.owner->resource_options.quorum != options::node_count::off &&
           !is_redundant(device, connected_disks(device) | own_bit(device), own_bit(device));
}

outcome interrupted(std::string_view why) {
    return refused(code_busy, fmt::format("the resize has not ended: {}", why),
                   "make no disk smaller yet; resize again when all are connected and in sync");
}

// No other disk is equal to the kept one any more.
void single_out(leader_volume& led, node_mask kept) {
    led.set.advance(1);
    led.outdating |= led.set.announced().in_step & ~kept;
    led.set.drop(led.set.announced().recipients & ~kept);
    led.set.owe_generations(1);
}

class resize_job : public std::enable_shared_from_this<resize_job> {
public:
    resize_job(volume& device, const resize_arguments& arguments)
        : arguments_(arguments), others_(connected_disks(device)) {
        set_guard(device, true);
        ask(device, others_, phase::measuring);
    }

    // Empty: the job continues.
    std::optional<outcome> proceed(volume& device) {
        if (phase_ != phase::changing && !result_) {
            result_ = next_step(device);
        }
        if (result_) {
            set_guard(device, false);
        }
        return result_;
    }

private:
    enum class phase : std::uint8_t { measuring, ordering, leaving_others, changing, spreading };

    // Meanwhile this disk is no source, and takes no other resize.
    void set_guard(volume& device, bool is_on) {
        if (std::exchange(guards_, is_on) != is_on) {
            device.resizing = is_on;
            schedule_of(device).changed();
        }
    }

    void enter(volume& device, phase next) {
        phase_ = next;
        deadline_ = device.owner->now() + patience;
        schedule_of(device).changed();
    }

    void ask(volume& device, node_mask nodes, phase next) {
        asked_ = nodes;
        id_ = random_id(*device.owner);
        const bool is_order = next == phase::ordering;
        each_neighbour(device, [&](peer_volume& each, const report&) {
            if ((nodes & bit_of(each)) != 0) {
                exchange_of(each).resize_asked = id_;
                exchange_of(each).resize_reply.reset();
                each.peer.link.send(channel::data, device.number, wire::command::resize_request,
                                    wire::resize_request{id_,
                                                         is_order ? arguments_.size_sectors : 0,
                                                         is_order, arguments_.assume_clean});
            }
        });
        enter(device, next);
    }

    std::optional<outcome> next_step(volume& device) {
        if (!device.has_disk() || connected_disks(device) != others_) {
            return interrupted("a disk or a connection was lost");
        }
        if (schedule_of(device).has_come(deadline_)) {
            return interrupted("another node takes too long, see its log");
        }
        const bool is_overruled = phase_ == phase::spreading
                                      ? device.size_sectors != wanted_
                                      : is_first_ && !device.has_disk(disk::up_to_date);
        if (is_overruled) {
            return interrupted("another node has newer data");
        }
        if (phase_ == phase::spreading) {
            return is_spread(device) ? std::optional(outcome{}) : std::nullopt;
        }
        if (phase_ != phase::leaving_others) {
            return take_replies(device);
        }
        if (state_of(device).stored.is_current()) {
            change(device);
        }
        return std::nullopt;
    }

    std::optional<outcome> take_replies(volume& device) {
        std::uint64_t room = wire::sectors_max;
        for (const peer_volume* each : device.at) {
            if ((asked_ & bit_of(*each)) == 0) {
                continue;
            }
            if (!protocol_of(device).permits(operation::resize).ok ||
                exchange_of(*each).resize_asked != id_) {
                return interrupted("a connection was lost");
            }
            const auto& reply = exchange_of(*each).resize_reply;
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
            return decide(device, std::min(room, capacity_now(device)));
        }
        // The leader may have found more room by now.
        wanted_ = is_first_ ? wanted_ : device.size_sectors;
        enter(device, is_first_ ? phase::leaving_others : phase::spreading);
        return std::nullopt;
    }

    outcome check_size(const volume& device, std::uint64_t room) const {
        if (wanted_ > room) {
            return refused(code_too_small,
                           fmt::format("the smallest disk has room for {} KiB", room / 2),
                           "enlarge the disks of all nodes first");
        }
        if (wanted_ < device.size_sectors && others_ != nodes_with_bitmaps(device)) {
            return refused(code_busy, "a volume shrinks only while all disks are connected",
                           "wait for that");
        }
        if (wanted_ != device.size_sectors && would_stop_primary(device)) {
            return refused(code_busy,
                           "a resize leaves one disk UpToDate until the others have resynced, so "
                           "quorum-minimum-redundancy would stop the Primary's I/O",
                           "set that option to off for the resize, or demote the Primary first");
        }
        return {};
    }

    std::optional<outcome> decide(volume& device, std::uint64_t room) {
        if (outcome judged = may_resize(device, arguments_); !judged.ok) {
            return judged;
        }
        wanted_ = arguments_.size_sectors != 0 ? arguments_.size_sectors : room;
        if (outcome judged = check_size(device, room); !judged.ok) {
            return judged;
        }
        device.options.size_sectors = arguments_.size_sectors;
        if (wanted_ == device.size_sectors) {
            return outcome{};
        }
        if (is_primary(device)) {
            if (is_confirmed(device)) {
                change(device);
            }
        } else if (const peer* const leader = leader_of(device)) {
            is_first_ = (others_ & bit_of(*leader)) == 0;
            set_guard(device, is_first_); // a third disk may get the new size from this one
            ask(device, bit_of(*leader), phase::ordering);
        } else {
            // Another node may do the same just now. A crashed disk keeps its low rank: an absent
            // Primary must still see that unflushed writes may be lost.
            set_position(device, state_of(device).position + 1 +
                                     (device.owner->world.random_number() >> 32U));
            enter(device, phase::leaving_others);
        }
        return std::nullopt;
    }

    void change(volume& device) {
        phase_ = phase::changing;
        change_size(device, wanted_, arguments_.assume_clean,
                    [self = shared_from_this()](volume& changed, bool is_stored) {
                        self->finish_change(changed, is_stored);
                    });
    }

    void finish_change(volume& device, bool is_stored) {
        if ((led_set(device).announced().in_step & own_bit(device)) != 0) {
            single_out(*led_volume(device), own_bit(device));
            state_of(device).position = led_set(device).announced().position;
        }
        end_runs(device);
        set_guard(device, false);
        enter(device, phase::spreading);
        if (!is_stored) {
            result_ = refused(format::attach_error::md_io, "the new size could not be stored",
                              "look at the log");
        }
    }

    bool is_spread(const volume& device) const {
        return state_of(device).stored.is_current() &&
               !any_report(device, [this](const report& received) {
                   return has_disk(received) && received.size_sectors != wanted_;
               });
    }

    resize_arguments arguments_;
    node_mask others_; // the peers with disks
    phase phase_ = phase::measuring;
    instant deadline_ = 0;
    node_mask asked_ = 0;
    std::uint64_t id_ = 0;
    std::uint64_t wanted_ = 0;
    bool is_first_ = true; // the other disks follow the local one
    bool guards_ = false;
    std::optional<outcome> result_;
};

// A leader without a disk keeps only the first disk in its replica set.
void make_way_for(peer_volume& first, const on_outcome& done) {
    const volume& device = first.own;
    const wire::roster& set = led_set(device).announced();
    if (!is_confirmed(device) || set.in_step != connected_disks(device) ||
        (set.in_step & bit_of(first)) == 0) {
        done(interrupted("not all disks are in sync"));
        return;
    }
    single_out(*led_volume(device), bit_of(first));
    node_of(device).pending.add([&resource = *device.owner, number = device.number,
                                 kept = bit_of(first), position = set.position, done] {
        const volume* const found = resource.find(number);
        const bool holds = found != nullptr && led_set(*found).announced().in_step == kept &&
                           led_set(*found).announced().position >= position;
        if (holds && !is_confirmed(*found)) {
            return false;
        }
        done(holds ? outcome{} : interrupted("a disk or a connection was lost"));
        return true;
    });
}

} // namespace

void native_protocol::resize(volume& device, const resize_arguments& arguments, on_outcome done) {
    if (const outcome judged = may_resize(device, arguments); !judged.ok || device.resizing) {
        done(device.resizing
                 ? refused(code_busy, "another resize is under way", "wait until it has ended")
                 : judged);
        return;
    }
    node_of(device).pending.add([&resource = *device.owner, number = device.number,
                                 job = std::make_shared<resize_job>(device, arguments),
                                 done = std::move(done)] {
        volume* const found = resource.find(number);
        const auto ended =
            found != nullptr ? job->proceed(*found) : interrupted("the volume was removed");
        if (ended) {
            resource.defer([done, result = *ended] { done(result); });
        }
        return ended.has_value();
    });
}

void grow_to_configured_size(volume& device) {
    volume_state& own = state_of(device);
    const std::uint64_t wanted = device.options.size_sectors;
    if (own.growth_attempts_left == 0 || own.is_growing || device.resizing || !device.has_disk() ||
        !may_resize(device, {}).ok) {
        return;
    }
    if (wanted <= device.size_sectors) {
        own.growth_attempts_left = 0;
        if (wanted != 0 && wanted < device.size_sectors) {
            device.owner->log(log_level::warning, device,
                              fmt::format("The option size is {} KiB, but the device stays at {} "
                                          "KiB. To cut off the rest: drbdadm resize.",
                                          wanted / 2, device.size_sectors / 2));
        }
        return;
    }
    --own.growth_attempts_left;
    own.is_growing = true;
    resize_arguments arguments;
    arguments.size_sectors = wanted;
    const auto ended = device.while_present([](const volume& found, const outcome& end) {
        state_of(found).is_growing = false;
        if (!end.ok && state_of(found).growth_attempts_left == 0) {
            found.context.log(
                log_level::warning, found,
                fmt::format("The option size is not applied: {}; {}", end.text, end.remedy));
        }
    });
    protocol_of(device).resize(device, arguments, schedule_of(device).callback(ended));
}

void resize_requested(peer_volume& sender, const wire::resize_request& request) {
    volume& device = sender.own;
    const std::uint64_t capacity = device.has_disk() ? capacity_now(device) : 0;
    const on_outcome answer = [&remote = sender.peer, serial = sender.peer.link.serial,
                               number = device.number, id = request.id,
                               capacity](const outcome& result) {
        if (!result.ok) {
            remote.log(log_level::warning, result.text);
        }
        if (remote.link.up && remote.link.serial == serial) {
            remote.link.send(channel::data, number, wire::command::resize_reply,
                             wire::resize_reply{id, capacity, result.ok});
        }
    };
    if (!request.is_order) {
        answer(device.has_disk() ? outcome{} : interrupted("this node has no disk"));
    } else if (!is_primary(device)) {
        answer(interrupted("this node is not Primary"));
    } else if (device.disk == nullptr) {
        make_way_for(sender, answer);
    } else {
        resize_arguments arguments;
        arguments.size_sectors = request.size_sectors;
        arguments.assume_clean = request.assume_clean;
        protocol_of(device).resize(device, arguments, answer);
    }
}

void resize_answered(peer_volume& sender, const wire::resize_reply& reply) {
    if (reply.id == exchange_of(sender).resize_asked) {
        exchange_of(sender).resize_reply = reply;
    }
}

} // namespace lockstep::replica::mesh::native
