#include "kernel/replica/mesh/peer_fencing.hpp"

#include <fmt/format.h>

#include "kernel/replica/machinery/handler_retry.hpp"
#include "kernel/replica/mesh/engine_restart.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/state/fence_answer.hpp"

namespace lockstep::replica::mesh {

namespace {

using state::fence_answer;

node_mask bit_of_peer(const peer& other) {
    return other.node_ids ? mask_of(other.node_ids->peer) : 0;
}

bool is_unfenced_and_away(const peer& other) {
    return !other.is_connected() && fencing_of(other) != options::fencing::dont_care &&
           other.any_volume([](const peer_volume& each) { return state_of(each).must_be_fenced; });
}

// Though it gets no writes.
bool could_be_promoted(const peer_volume* there) {
    const bool knows_it =
        state_of(*there).heard && disk_of(*state_of(*there).heard) <= disk::outdated;
    return state_of(*there).must_be_fenced && !knows_it &&
           (state_of(there->own).office.roster.recipients & bit_of(*there)) == 0;
}

node_mask current_nodes_in(const volume& target) {
    if (is_primary(*target.owner)) {
        return state_of(target).office.roster.in_step & ~state_of(target).office.dropped;
    }
    node_mask nodes = target.has_disk(disk::up_to_date) ? own_bit(target) : 0;
    each_neighbour(target, [&nodes](const peer_volume& there, const report& said) {
        nodes |= disk_of(said) == disk::up_to_date ? bit_of(there) : 0;
    });
    return nodes;
}

// It was added to a Primary, and waits for its first data.
bool is_unused(const volume& target) {
    return state_of(target).office.lacks_data && state_of(target).office.served == 0;
}

node_mask current_nodes(const machinery& all) {
    std::optional<node_mask> nodes;
    for (const auto& [number, each] : all.volumes) {
        if (!is_unused(*each)) {
            nodes = nodes.value_or(~node_mask{0}) & current_nodes_in(*each);
        }
    }
    return nodes.value_or(0);
}

// A disk that was just attached can't know what a peer that nobody reaches has written since.
bool gives_consent(const machinery& all, int exit_code) {
    switch (state::fence_answer_of(exit_code).value_or(fence_answer::primary)) {
    case fence_answer::primary:
        return false;
    case fence_answer::inconsistent:
    case fence_answer::outdated:
    case fence_answer::powered_off:
        return true;
    case fence_answer::unreachable:
        return !any_volume(all, [](const volume& each) {
            return !is_unused(each) &&
                   !(state_of(each).was_in_step && each.has_disk(disk::up_to_date));
        });
    }
    return false;
}

// `done` hears of it only if the connection and the term are still the same.
void call_handler(peer& other, const char* name, const char* reason,
                  std::function<void(int)> done) {
    fence_facts& fence = node_of(other.all).fence;
    helper_call call;
    call.name = name;
    call.reason = reason;
    call.peer = other.id;
    call.up_to_date_nodes = current_nodes(other.all);
    fence.handler_runs = true;
    other.all.helpers.call_with_id(std::move(call),
                                   [&other, &fence, term = fence.term, link = other.link.serial,
                                    done = std::move(done)](std::uint64_t, int exit_code) {
                                       fence.handler_runs = fence.is_unfencing = false;
                                       if (fence.term == term && other.link.serial == link) {
                                           done(exit_code);
                                       }
                                       look_again(other.all);
                                   });
}

void fence_peer(peer& other, const char* reason) {
    call_handler(other, "fence-peer", reason, [&other](int exit_code) {
        fence_facts& fence = node_of(other.all).fence;
        fence.unanswered &= ~bit_of_peer(other);
        if (state::fence_answer_of(exit_code)) {
            fence.failures = 0;
        } else if (is_primary(other.all)) {
            fence.unanswered |= bit_of_peer(other);
            fence.repeat_at =
                other.all.now() +
                handler_retry_pause(fence.failures++, is_frozen_by_fencing(other.all));
        }
        if (gives_consent(other.all, exit_code)) {
            fence.refused &= ~bit_of_peer(other);
            other.each_volume([](peer_volume& each) {
                state_of(each).must_be_fenced = false;
                state_of(each).is_fenced = true;
            });
            other.all.world.changed();
        } else {
            other.log(log_level::error,
                      fmt::format("not fenced: the fence-peer handler returned {}", exit_code));
            fence.refused |= bit_of_peer(other);
        }
        if (auto& candidacy = node_of(other.all).candidacy) {
            candidacy->since = other.all.now();
        }
    });
}

bool is_call_due(const peer& other) {
    const fence_facts& fence = node_of(other.all).fence;
    if ((fence.refused & bit_of_peer(other)) == 0) {
        return true;
    }
    if ((fence.unanswered & bit_of_peer(other)) == 0) {
        return false;
    }
    if (other.all.now() < fence.repeat_at) {
        node_of(other.all).alarm.arm_earlier(fence.repeat_at);
        return false;
    }
    return true;
}

// A good disk that follows us no more can bring those up to date that have left.
void doubt_spared(volume& target) {
    office& ours = state_of(target).office;
    ours.spared &= ~ours.roster.recipients;
    if (std::ranges::any_of(target.at, could_be_promoted)) {
        for (peer_volume* each : target.at) {
            state_of(*each).must_be_fenced |= (ours.spared & bit_of(*each)) != 0;
        }
        ours.spared = 0;
    }
}

void note_members(machinery& all) {
    for (auto& [number, each] : all.volumes) {
        doubt_spared(*each);
    }
    fence_facts& fence = node_of(all).fence;
    const node_mask current = current_nodes(all);
    if ((current & ~std::exchange(fence.current, current)) != 0) {
        fence.refused = 0; // with one more good disk the answer may be another
    }
    fence.unfenced &= current;
    for (peer* other : all.peers) {
        const bool is_fenceable = fencing_of(*other) != options::fencing::dont_care;
        fence.refused &= other->is_connected() ? ~bit_of_peer(*other) : fence.refused;
        other->each_volume([is_fenceable](peer_volume& each) {
            const office& ours = state_of(each.own).office;
            const bool gets_writes = (ours.roster.recipients & ~ours.dropped & bit_of(each)) != 0;
            state_of(each).must_be_fenced =
                is_fenceable && !each.is_client && (state_of(each).must_be_fenced || gets_writes);
        });
    }
}

} // namespace

options::fencing fencing_of(const peer& other) {
    auto strictest = options::fencing::dont_care;
    for (const auto& [number, each] : other.all.volumes) {
        strictest = std::max(strictest, sync_options(other.of(*each)).fencing);
    }
    return strictest;
}

void begin_term(machinery& all) {
    fence_facts& fence = node_of(all).fence;
    fence = {.handler_runs = fence.handler_runs, .term = fence.term + 1};
    for (peer* other : all.peers) {
        other->each_volume([](peer_volume& each) {
            state_of(each).must_be_fenced = !each.is_client;
            state_of(each).is_fenced = false;
        });
    }
}

std::optional<state::verdict> fence_for_promotion(machinery& all) {
    const auto next = std::ranges::find_if(
        all.peers, [](const peer* each) { return is_unfenced_and_away(*each); });
    // The handler may still power off a peer that has connected since.
    if (all.reports_as_drbd_9 && node_of(all).fence.handler_runs &&
        node_of(all).candidacy->has_called_handler) {
        return std::nullopt;
    }
    if (next == all.peers.end()) {
        return state::verdict::success;
    }
    if (node_of(all).fence.handler_runs) {
        return std::nullopt;
    }
    if ((node_of(all).fence.refused & bit_of_peer(**next)) != 0) {
        return state::verdict::primary_needs_peer;
    }
    // A handler believes a node with all data only, and the survivors may still be made equal.
    if (any_volume(all, [](const volume& each) {
            return each.has_disk() && !each.has_disk(disk::up_to_date);
        })) {
        return state::verdict::in_transient_state;
    }
    node_of(all).candidacy->has_called_handler = true;
    fence_peer(**next, "promotion");
    return std::nullopt;
}

void drive_fencing(machinery& all) {
    if (!is_primary(all) || node_of(all).is_superseded) {
        return;
    }
    note_members(all);
    if (awaits_reconnects(all)) {
        return;
    }
    // Who has confirmed the roster was not lost together with the one that is asked about.
    if (any_volume(all, [](const volume& each) {
            return !is_unused(each) && !(state_of(each).has_quorum && is_confirmed(each));
        })) {
        return;
    }
    fence_facts& fence = node_of(all).fence;
    for (peer* each : all.peers) {
        if (!fence.handler_runs && is_unfenced_and_away(*each) && is_call_due(*each)) {
            fence_peer(*each, "peer-lost");
        }
    }
    const node_mask self = mask_of(*all.node_id);
    if ((fence.current & ~fence.unfenced & self) != 0) {
        fence.unfenced = self; // the calls so far have left this node out
    }
    for (peer* each : all.peers) {
        if (!fence.handler_runs && (fence.current & ~fence.unfenced & bit_of_peer(*each)) != 0 &&
            fencing_of(*each) != options::fencing::dont_care) {
            fence.unfenced |= bit_of_peer(*each);
            fence.is_unfencing = true;
            call_handler(*each, "unfence-peer", "resync-finished", [](int) {});
        }
    }
}

// A connected peer that has not told of a volume may be waiting for its disk.
void note_absent_are_fenced(machinery& all) {
    for (peer* other : all.peers) {
        other->each_volume([](peer_volume& each) {
            state_of(each).must_be_fenced &=
                each.peer.is_connected() &&
                (state_of(each).heard ||
                 state_of(each.own).bases.at(each.peer.node_ids->peer) != state::uuid_just_created);
        });
    }
}

void overrule_fencing(machinery& all) {
    for (peer* other : all.peers) {
        other->each_volume([](peer_volume& each) {
            state_of(each).must_be_fenced &= state_of(each).heard.has_value();
        });
    }
}

bool has_stale_handler(const machinery& all) {
    return node_of(all).fence.handler_runs && node_of(all).leader != nullptr;
}

bool awaits_fencing(const volume& target) {
    return std::ranges::any_of(target.at, [](const peer_volume* each) {
        return could_be_promoted(each) &&
               fencing_of(each->peer) == options::fencing::resource_and_stonith;
    });
}

bool is_frozen_by_fencing(const machinery& all) {
    return !node_of(all).is_superseded && !any_volume(all, [](const volume& each) {
        return state_of(each).office.service == service::fails;
    }) && std::ranges::any_of(all.peers, [](const peer* each) {
        return is_unfenced_and_away(*each) &&
               fencing_of(*each) == options::fencing::resource_and_stonith;
    });
}

} // namespace lockstep::replica::mesh
