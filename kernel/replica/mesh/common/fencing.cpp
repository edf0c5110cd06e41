#include "kernel/replica/mesh/common/fencing.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/core/helpers.hpp"
#include "kernel/replica/mesh/common/engine_restart.hpp"
#include "kernel/state/fence_answer.hpp"

namespace lockstep::replica::mesh {

using state::fence_answer;

static node_mask current_nodes_in(const volume& device) {
    if (is_primary(device)) {
        return led_set(device).in_sync();
    }
    node_mask nodes = device.has_disk(disk::up_to_date) ? own_bit(device) : 0;
    each_neighbour(device, [&nodes](const peer_volume& each, const report& received) {
        nodes |= reports_up_to_date(received) ? bit_of(each) : 0;
    });
    return nodes;
}

// The volume was added to the leader, and waits for its first data.
static bool is_unused(const volume& device) {
    const leader_volume& led = role_of(device).view(device);
    return led.lacks_data && led.set.served_generation() == 0;
}

static node_mask current_nodes(const machinery& resource) {
    std::optional<node_mask> nodes;
    for (const auto& [number, each] : resource.volumes) {
        if (!is_unused(*each)) {
            nodes = nodes.value_or(~node_mask{0}) & current_nodes_in(*each);
        }
    }
    return nodes.value_or(0);
}

// A disk that was just attached cannot know what an unreachable peer has written since.
static bool gives_consent(const machinery& resource, int exit_code) {
    switch (state::fence_answer_of(exit_code).value_or(fence_answer::primary)) {
    case fence_answer::primary:
        return false;
    case fence_answer::inconsistent:
    case fence_answer::outdated:
    case fence_answer::powered_off:
        return true;
    case fence_answer::unreachable:
        return !any_volume(resource, [](const volume& each) {
            return !is_unused(each) &&
                   !(state_of(each).was_in_sync && each.has_disk(disk::up_to_date));
        });
    }
    return false;
}

options::fencing fencing_of(const peer& remote) {
    auto strictest = options::fencing::dont_care;
    remote.each_volume([&strictest](const peer_volume& each) {
        strictest = std::max(strictest, sync_options(each).fencing);
    });
    return strictest;
}

bool fencing::needs_call(const peer& remote) const {
    return !remote.is_connected() && fencing_of(remote) != options::fencing::dont_care &&
           remote.any_volume([this](const peer_volume& each) { return must_fence(each); });
}

// The peer gets no writes, and does not know that it is behind.
bool fencing::could_be_promoted(const peer_volume& peer_device) const {
    const auto& received = state_of(peer_device).received;
    return must_fence(peer_device) && !(received && disk_of(*received) <= disk::outdated) &&
           (led_set(peer_device.own).announced().recipients & bit_of(peer_device)) == 0;
}

// `done` gets the exit code only if the connection and the term are still the same.
void fencing::call_handler(peer& remote, handler kind, const char* reason,
                           std::function<void(int)> done) {
    LOCKSTEP_CHECK(!handler_runs());
    helper_call call;
    call.name = kind == handler::fences ? "fence-peer" : "unfence-peer";
    call.reason = reason;
    call.peer = remote.id;
    call.up_to_date_nodes = current_nodes(resource_);
    handler_ = kind;
    const auto ended = [this, &remote, number = term_.number, link = remote.link.serial,
                        done = std::move(done)](int exit_code) {
        handler_ = handler::none;
        if (term_.number == number && remote.link.serial == link) {
            done(exit_code);
        }
    };
    resource_.helpers.call(std::move(call), schedule_of(resource_).callback(ended));
}

void fencing::fence_peer(peer& remote, const char* reason) {
    call_handler(remote, handler::fences, reason, [this, &remote](int exit_code) {
        term_.unanswered &= ~bit_of(remote);
        if (state::fence_answer_of(exit_code)) {
            term_.failures = 0;
        } else if (is_primary(resource_)) {
            term_.unanswered |= bit_of(remote);
            term_.repeat_at = resource_.now() + handler_retry_pause(term_.failures++, freezes_io());
        }
        if (gives_consent(resource_, exit_code)) {
            term_.refused &= ~bit_of(remote);
            remote.each_volume([this](const peer_volume& each) {
                peers_[each] = {.must_fence = false, .is_shown_as_fenced = true};
            });
            resource_.world.changed();
        } else {
            remote.log(log_level::error,
                       fmt::format("not fenced: the fence-peer handler returned {}", exit_code));
            term_.refused |= bit_of(remote);
        }
        if (candidacy* const attempt = role_of(resource_).candidacy()) {
            attempt->since = resource_.now();
        }
    });
}

bool fencing::is_call_due(const peer& remote) const {
    return !was_refused_for(bit_of(remote)) || ((term_.unanswered & bit_of(remote)) != 0 &&
                                                schedule_of(remote).has_come(term_.repeat_at));
}

void fencing::repeat_now() {
    term_.repeat_at = 0;
    schedule_of(resource_).changed();
}

void fencing::spare(const peer_volume& peer_device, leader_volume& led) {
    if (std::exchange(peers_[peer_device].must_fence, false)) {
        led.spared |= bit_of(peer_device);
    }
}

void fencing::note_members() {
    for (auto& [number, device] : resource_.volumes) {
        leader_volume& led = *led_volume(*device);
        led.spared &= ~led.set.announced().recipients;
        // A good disk that no longer follows this node could resync the spared ones.
        if (std::ranges::any_of(
                device->at, [this](const peer_volume* each) { return could_be_promoted(*each); })) {
            for (const peer_volume* each : device->at) {
                peers_[*each].must_fence |= (led.spared & bit_of(*each)) != 0;
            }
            led.spared = 0;
        }
    }
    const node_mask current = current_nodes(resource_);
    if ((current & ~std::exchange(term_.current, current)) != 0) {
        term_.refused = 0; // with one more good disk the answer may be different
    }
    term_.unfenced &= current;
    for (const peer* remote : resource_.peers) {
        const bool is_fenceable = fencing_of(*remote) != options::fencing::dont_care;
        term_.refused &= remote->is_connected() ? ~bit_of(*remote) : term_.refused;
        remote->each_volume([&](const peer_volume& each) {
            const bool gets_writes = (led_set(each.own).recipients() & bit_of(each)) != 0;
            peers_[each].must_fence =
                is_fenceable && !each.is_client && (must_fence(each) || gets_writes);
        });
    }
}

void fencing::begin_term() {
    term_ = {.number = term_.number + 1};
    // No demotion of the new term waits for a handler of the last one.
    handler_ = handler_runs() ? handler::fences : handler::none;
    for (const peer* remote : resource_.peers) {
        remote->each_volume(
            [this](const peer_volume& each) { peers_[each] = {.must_fence = !each.is_client}; });
    }
}

std::optional<verdict> fencing::fence_for_promotion(candidacy& attempt) {
    const auto next = std::ranges::find_if(resource_.peers,
                                           [this](const peer* each) { return needs_call(*each); });
    // The handler may still power off a peer that has connected since.
    if (resource_.reports_as_drbd_9 && handler_runs() && attempt.has_called_handler) {
        return std::nullopt;
    }
    if (next == resource_.peers.end()) {
        return verdict::success;
    }
    if (handler_runs()) {
        return std::nullopt;
    }
    if (was_refused_for(bit_of(**next))) {
        return verdict::primary_needs_peer;
    }
    // A handler believes only a node with all data, and the survivors may still be reconciling.
    if (any_volume(resource_, [](const volume& each) {
            return each.has_disk() && !each.has_disk(disk::up_to_date);
        })) {
        return verdict::in_transient_state;
    }
    attempt.has_called_handler = true;
    fence_peer(**next, "promotion");
    return std::nullopt;
}

void fencing::drive() {
    if (role_of(resource_).as_leader() == nullptr) {
        return;
    }
    note_members();
    // A node that has confirmed the replica set was not lost together with the one to be fenced.
    if (awaits_reconnects(resource_) || any_volume(resource_, [](const volume& each) {
            return !is_unused(each) &&
                   !(state_of(each).has_quorum && protocol_of(each).is_confirmed(each));
        })) {
        return;
    }
    for (peer* each : resource_.peers) {
        if (!handler_runs() && needs_call(*each) && is_call_due(*each)) {
            fence_peer(*each, "peer-lost");
        }
    }
    const node_mask self = mask_of(*resource_.node_id);
    if ((term_.current & ~term_.unfenced & self) != 0) {
        term_.unfenced = self; // the calls so far have left this node out
    }
    for (peer* each : resource_.peers) {
        if (!handler_runs() && (term_.current & ~term_.unfenced & bit_of(*each)) != 0 &&
            fencing_of(*each) != options::fencing::dont_care) {
            term_.unfenced |= bit_of(*each);
            call_handler(*each, handler::unfences, "resync-finished", [](int) {});
        }
    }
}

// A connected peer that has not reported a volume may be waiting for its disk.
void fencing::note_absent_are_fenced() {
    for (const peer* remote : resource_.peers) {
        remote->each_volume([this](const peer_volume& each) {
            peers_[each].must_fence &=
                each.peer.is_connected() &&
                (state_of(each).received ||
                 state_of(each.own).bases.at(each.peer.node_ids->peer) != state::uuid_just_created);
        });
    }
}

void fencing::overrule() {
    for (const peer* remote : resource_.peers) {
        remote->each_volume([this](const peer_volume& each) {
            peers_[each].must_fence &= state_of(each).received.has_value();
        });
    }
}

bool fencing::has_stale_handler() const {
    return handler_runs() && leader_of(resource_) != nullptr;
}

bool fencing::holds_up(const volume& device) const {
    return std::ranges::any_of(device.at, [this](const peer_volume* each) {
        return could_be_promoted(*each) &&
               fencing_of(each->peer) == options::fencing::resource_and_stonith;
    });
}

bool fencing::freezes_io() const {
    return !is_superseded(resource_) && !any_volume(resource_, [](const volume& each) {
        return service_of(each) == service::fails;
    }) && std::ranges::any_of(resource_.peers, [this](const peer* each) {
        return needs_call(*each) && fencing_of(*each) == options::fencing::resource_and_stonith;
    });
}

} // namespace lockstep::replica::mesh
