#include "daemon/lockstepd/engines/resource_view.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "kernel/control/protocol/state_words.hpp"

namespace lockstep::engines {

namespace {

using control::connection_snapshot;
using control::peer_device_snapshot;
using control::snapshot;
using control::volume_snapshot;
using state::disk;
using status::event_action;
using status::event_object;

template <class Container, class Test>
bool some_and_all(const Container& of, Test test) {
    return !of.empty() && std::all_of(of.begin(), of.end(), test);
}

bool replicates(const peer_device_snapshot& device) {
    return device.state.connection >= state::connection::connected;
}

bool has_current_disks(const connection_snapshot& peer) {
    return some_and_all(peer.peer_devices, [](const peer_device_snapshot& each) {
        return each.state.peer_disk == disk::up_to_date;
    });
}

bool stands_alone(const connection_snapshot& peer) {
    return peer.state == state::connection::standalone;
}

bool is_superseded(const connection_snapshot& peer) {
    return peer.gave_up == "superseded";
}

bool has_given_up(const connection_snapshot& peer) {
    return peer.gave_up == "yes" || is_superseded(peer);
}

// A volume of ours that the peer lacks is not replicated, either.
bool replicates_everything(const snapshot& resource) {
    return some_and_all(resource.connections, [&](const connection_snapshot& peer) {
        return peer.is_linked() && std::ranges::all_of(peer.peer_devices, replicates) &&
               some_and_all(resource.volumes, [&peer](const volume_snapshot& each) {
                   return replicates(peer.peer_device(each.volume));
               });
    });
}

void take_number(std::uint64_t& into, const std::string* text) {
    if (text != nullptr) {
        std::from_chars(text->data(), text->data() + text->size(), into);
    }
}

std::uint32_t bit_of(const connection_snapshot& connection) {
    return connection.peer->node_id < 32 ? 1U << connection.peer->node_id : 0;
}

arbiter::mesh_facts mesh_of(const snapshot& resource) {
    arbiter::mesh_facts now;
    for (const connection_snapshot& each : resource.connections) {
        const std::uint32_t bit = bit_of(each);
        now.connected |= each.is_linked() ? bit : 0;
        now.up_to_date |= each.is_linked() && has_current_disks(each) ? bit : 0;
        now.primary |= each.peer_role == state::role::primary ? bit : 0;
        now.some_stand_alone |= stands_alone(each);
        now.was_superseded |= is_superseded(each);
    }
    if (!resource.connections.empty()) {
        now.shortest_lease =
            instant{1'000'000} * std::ranges::min_element(resource.connections, {},
                                                          &connection_snapshot::peer_read_lease_ms)
                                     ->peer_read_lease_ms;
    }
    return now;
}

// With several peers each of them may be the one that is replaced.
std::optional<instant> lease_of(const snapshot& resource) {
    constexpr instant millisecond = 1'000'000;
    std::optional<instant> longest;
    for (const connection_snapshot& each : resource.connections) {
        if (each.peer_was_met) {
            longest = std::max(longest.value_or(0), each.peer_read_lease_ms * millisecond);
        }
    }
    return longest;
}

} // namespace

void resource_view::begin() {
    begun_.emplace();
}

void resource_view::take(const event_line& event, instant now) {
    if (event.object == event_object::other) {
        return;
    }
    if (event.action == event_action::exists) {
        if (event.object == event_object::none) {
            take_end_of_exists(now);
        } else {
            take_exists(event);
        }
        return;
    }
    if (event.action == event_action::rename) {
        take_rename(event, now);
        return;
    }
    const auto found = engines_.find(event.resource);
    const bool of_resource = event.object == event_object::resource;
    if (event.action == event_action::destroy && of_resource) {
        engines_.erase(event.resource);
    } else if (event.action == event_action::create && of_resource) {
        engine fresh;
        fresh.started = now;
        follow(fresh, event);
        engines_[event.resource] = std::move(fresh);
    } else if (found == engines_.end()) {
        return; // an echo of what is gone
    } else {
        follow(found->second, event);
    }
    look(event.resource, now);
}

void resource_view::take_exists(const event_line& event) {
    if (!begun_) {
        begun_.emplace();
    }
    follow((*begun_)[event.resource], event);
}

void resource_view::take_end_of_exists(instant now) {
    if (begun_) {
        engines_ = std::move(*begun_);
    } else {
        engines_.clear();
    }
    begun_.reset();
    for (auto& [name, known_engine] : engines_) {
        known_engine.started = now;
    }
    for (auto& [name, past] : histories_) {
        if (!past.facts.running) {
            continue;
        }
        // As if it had ended just now, whether it did or not.
        past.facts.connection += past.facts.connected ? 1 : 0;
        past.facts.connected = false;
        past.facts.separated = now;
        past.linked = false;
        look(name, now);
    }
    for (const auto& [name, known_engine] : engines_) {
        look(name, now);
    }
}

void resource_view::take_rename(const event_line& event, instant now) {
    const std::string* const name = event.field("new_name");
    auto gone = engines_.extract(event.resource);
    if (name == nullptr || gone.empty()) {
        return;
    }
    gone.key() = *name;
    engines_.insert(std::move(gone));
    look(event.resource, now);
    look(*name, now);
}

// Reduces the event, and notes what only the order of the changes shows.
void resource_view::follow(engine& of, const event_line& event) {
    const snapshot& state = of.reported.state;
    const std::uint32_t peer = event.peer_node.value_or(0);
    const connection_snapshot* const before = state.connection_to(peer);
    const bool was_linked = before != nullptr && before->is_linked();
    status::reduce(of.reported, event);
    const connection_snapshot* const after = state.connection_to(peer);
    if (event.object == event_object::connection && after == nullptr) {
        of.refusals += of.meeting.erase(peer);
    } else if (event.object == event_object::connection && event.field("connection") != nullptr) {
        follow_link(of, *after, was_linked);
    } else if (event.object == event_object::peer_device && after != nullptr &&
               event.field("replication") != nullptr &&
               replicates(after->peer_device(*event.volume))) {
        of.meeting.erase(peer);
    } else if (event.object == event_object::device) {
        const auto volume =
            std::ranges::find(state.volumes, *event.volume, &volume_snapshot::volume);
        if (volume == state.volumes.end()) {
            of.had_disk.erase(*event.volume);
        } else if (volume->state.disk != disk::diskless) {
            of.had_disk.insert(*event.volume);
        }
    } else if (const std::string* const name = event.field("helper"); name != nullptr) {
        of.split_brain |= event.action == event_action::call && *name == "split-brain";
        take_number(of.last_disk_call, event.field("call"));
    }
    take_number(of.disk_call, event.field("disk-call"));
    if (!some_and_all(state.connections, has_current_disks)) {
        of.disk_call = std::max(of.disk_call, of.last_disk_call);
    }
}

// Whoever disconnects two nodes that replicate wants them apart. Nodes that have only just met
// disconnect by themselves, because they cannot work together as they are: that is a refusal.
void resource_view::follow_link(engine& of, const connection_snapshot& now, bool was_linked) {
    const std::uint32_t peer = now.peer->node_id;
    if (now.state == state::connection::disconnecting) {
        return;
    }
    if (stands_alone(now)) {
        const bool was_meeting = of.meeting.erase(peer) != 0;
        of.refusals += (now.gave_up.empty() ? was_meeting : has_given_up(now)) ? 1 : 0;
        of.split_brain |= now.gave_up == "split-brain";
    } else if (!now.is_linked()) {
        of.meeting.erase(peer);
        of.split_brain = false; // somebody has decided, and connects them
    } else if (!was_linked) {
        of.meeting.insert(peer);
    }
}

engine_facts resource_view::facts_of(const engine& known) {
    const snapshot& state = known.reported.state;
    const auto all_disks = [&state](auto holds) {
        return some_and_all(state.volumes, [&](const volume_snapshot& each) {
            return each.state.disk == disk::up_to_date || holds(each.state.disk, each.volume);
        });
    };
    // An engine begins without a disk, and has it in a moment.
    const auto may_be_current = [&known](disk is, std::uint32_t volume) {
        return is == disk::attaching || is == disk::negotiating || is == disk::consistent ||
               (is == disk::diskless && !known.had_disk.contains(volume));
    };
    engine_facts now;
    now.running = true;
    now.primary = state.role == state::role::primary;
    now.suspended = state.suspended() ? control::suspended_words(state) : "";
    now.is_auto_promoted = state.is_auto_promoted;
    now.up_to_date = all_disks([](disk, std::uint32_t) { return false; });
    now.maybe_up_to_date = !now.up_to_date && !now.primary && all_disks(may_be_current);
    now.consistent =
        !now.up_to_date && all_disks([](disk is, std::uint32_t) { return is == disk::consistent; });
    now.connected = replicates_everything(state);
    now.stands_alone = std::ranges::all_of(state.connections, stands_alone);
    now.peer_up_to_date = some_and_all(state.connections, has_current_disks);
    now.gave_up = std::ranges::any_of(state.connections, has_given_up);
    now.superseded = now.primary && std::ranges::any_of(state.connections, is_superseded);
    for (const connection_snapshot& each : state.connections) {
        now.peer_primary |= each.peer_role == state::role::primary;
        now.link = std::max(now.link, each.link);
        now.has_differences |=
            std::ranges::any_of(each.peer_devices, &peer_device_snapshot::has_differences);
    }
    now.may_lack_writes = std::ranges::any_of(state.volumes, &volume_snapshot::may_lack_writes);
    now.disk_call = known.disk_call;
    now.split_brain = known.split_brain;
    now.started = known.started;
    now.lacks_quorum = !std::ranges::all_of(state.volumes, &volume_snapshot::has_quorum);
    return now;
}

void resource_view::look(const std::string& resource, instant now) {
    const auto found = engines_.find(resource);
    history& past = histories_[resource];
    const snapshot* const state = status_of(resource);
    engine_facts facts = state == nullptr ? engine_facts{} : facts_of(found->second);
    const bool linked = state != nullptr &&
                        std::ranges::any_of(state->connections, &connection_snapshot::is_linked);
    facts.connection = past.facts.connection + (past.facts.connected && !facts.connected ? 1 : 0);
    facts.refusals = past.facts.refusals;
    if (found != engines_.end()) {
        facts.refusals += std::exchange(found->second.refusals, 0);
    }
    // The link goes before the replication is told to have ended, and is there before that begins.
    const bool is_lost = (past.linked || past.facts.connected) && !linked;
    const bool is_new = facts.running && past.facts.started != facts.started;
    facts.separated = (is_lost || is_new) ? now : past.facts.separated;
    // What is gone with the connection counts until there is another one.
    const auto lease = state != nullptr ? lease_of(*state) : std::nullopt;
    facts.peer_lease = lease.value_or(past.facts.peer_lease);
    if (state != nullptr && state->connections.size() > 1) {
        facts.mesh = mesh_of(*state);
        const bool is_unsettled = (past.facts.mesh.connected & ~facts.mesh.connected) != 0 ||
                                  (facts.up_to_date && !past.facts.up_to_date);
        facts.mesh.unsettled = is_unsettled ? now : past.facts.mesh.unsettled;
    }
    past.linked = linked;
    past.facts = facts;
    changed_.insert(resource);
}

const snapshot* resource_view::status_of(const std::string& resource) const {
    const auto found = engines_.find(resource);
    return found != engines_.end() ? &found->second.reported.state : nullptr;
}

std::vector<std::string> resource_view::resources() const {
    std::vector<std::string> names;
    names.reserve(engines_.size());
    for (const auto& [name, known] : engines_) {
        names.push_back(name);
    }
    return names;
}

std::optional<std::uint32_t> resource_view::minor_of(const std::string& resource) const {
    const snapshot* const state = status_of(resource);
    return state != nullptr && state->volumes.size() == 1
               ? std::optional(state->volumes.front().minor)
               : std::nullopt;
}

std::optional<std::uint32_t> resource_view::primary_peer_of(const std::string& resource,
                                                            std::uint32_t among) const {
    if (const snapshot* const state = status_of(resource)) {
        for (const connection_snapshot& each : state->connections) {
            if (each.peer_role == state::role::primary && (bit_of(each) & among) != 0) {
                return each.peer->node_id;
            }
        }
    }
    return std::nullopt;
}

std::map<std::string, std::uint32_t> resource_view::promotion_scores() const {
    std::map<std::string, std::uint32_t> all;
    for (const auto& [name, known_engine] : engines_) {
        if (known_engine.reported.promotion_score) {
            all[name] = *known_engine.reported.promotion_score;
        }
    }
    return all;
}

std::vector<facts_change> resource_view::changes() {
    std::vector<facts_change> all;
    if (begun_) {
        return all;
    }
    for (const std::string& name : changed_) {
        history& past = histories_.at(name);
        const bool was_never_heard_of = !past.told && !past.facts.running;
        if (!was_never_heard_of && past.told != past.facts) {
            past.told = past.facts;
            all.push_back({name, past.facts});
        }
    }
    changed_.clear();
    return all;
}

} // namespace lockstep::engines
