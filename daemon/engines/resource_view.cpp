#include "daemon/engines/resource_view.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace lockstep::engines {

namespace {

// What a line does not say stays as it was.
void set_if_told(bool& what, const event_line& event, std::string_view key, std::string_view word) {
    if (const std::string* value = event.field(key)) {
        what = *value == word;
    }
}

// Nonsense counts as not told.
std::optional<std::uint32_t> number_of(const event_line& event, std::string_view key) {
    const std::string* const value = event.field(key);
    if (value == nullptr) {
        return std::nullopt;
    }
    std::uint32_t told = 0;
    const char* const end = value->data() + value->size();
    const auto [stop, problem] = std::from_chars(value->data(), end, told);
    return problem == std::errc() && stop == end ? std::optional(told) : std::nullopt;
}

// Where it is not told, what the daemon is set to counts.
void set_lease(std::optional<instant>& lease, const event_line& event) {
    constexpr instant millisecond = 1'000'000;
    if (event.field("peer-read-lease") != nullptr) {
        const auto told = number_of(event, "peer-read-lease");
        lease = told ? std::optional(*told * millisecond) : std::nullopt;
    }
}

// The name is not always there. Who prints no number has but one peer.
std::uint32_t peer_of(const event_line& event) {
    return event.peer_node.value_or(0);
}

template <class Container, class Test>
bool some_and_all(const Container& of, Test test) {
    return !of.empty() && std::all_of(of.begin(), of.end(), test);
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
        set(fresh, event);
        engines_[event.resource] = std::move(fresh);
    } else if (found == engines_.end()) {
        return; // an echo of what is gone
    } else if (event.action == event_action::destroy) {
        remove(found->second, event);
    } else {
        set(found->second, event);
    }
    look(event.resource, now);
}

void resource_view::take_exists(const event_line& event) {
    if (!begun_) {
        begun_.emplace();
    }
    set((*begun_)[event.resource], event);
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

void resource_view::set(engine& of, const event_line& event) {
    switch (event.object) {
    case event_object::resource:
        set_if_told(of.primary, event, "role", "Primary");
        set_if_told(of.is_auto_promoted, event, "auto-promoted", "yes");
        if (const auto score = number_of(event, "promotion_score")) {
            of.promotion_score = score;
        }
        if (const std::string* const word = event.field("suspended")) {
            of.suspended = *word == "no" ? std::string() : *word;
        }
        break;
    case event_object::connection:
        set_link(of, event);
        break;
    case event_object::device:
        set_disk(of.disks[*event.volume], event.field("disk"));
        set_if_told(of.disks[*event.volume].lacks_quorum, event, "quorum", "no");
        if (const auto minor = number_of(event, "minor")) {
            of.minors[*event.volume] = *minor;
        }
        break;
    case event_object::peer_device: {
        volume_link& link = of.peers[peer_of(event)].volumes[*event.volume];
        set_if_told(link.up_to_date, event, "peer-disk", "UpToDate");
        set_if_told(link.has_differences, event, "differences", "yes");
        if (const std::string* word = event.field("replication")) {
            link.replicates = *word != "Off";
            of.peers[peer_of(event)].meets &= !link.replicates;
        }
        break;
    }
    case event_object::helper: {
        const std::string* const name = event.field("helper");
        of.split_brain |= event.action == event_action::call && name && *name == "split-brain";
        break;
    }
    default:
        break;
    }
}

void resource_view::set_link(engine& of, const event_line& event) {
    peer& known_peer = of.peers[peer_of(event)];
    const bool was_linked = known_peer.is_linked;
    known_peer.link = number_of(event, "link").value_or(known_peer.link);
    set_if_told(known_peer.is_linked, event, "connection", "Connected");
    set_if_told(known_peer.stands_alone, event, "connection", "StandAlone");
    set_if_told(known_peer.primary, event, "role", "Primary");
    set_lease(known_peer.lease, event);
    const std::string* const word = event.field("connection");
    if (word == nullptr || *word == "Disconnecting") {
        return;
    }
    known_peer.gave_up = known_peer.superseded = false;
    if (const std::string* const told = event.field("gave-up"); told && known_peer.stands_alone) {
        known_peer.meets = false;
        known_peer.superseded = *told == "superseded";
        known_peer.gave_up = known_peer.superseded || *told == "yes";
        of.refusals += known_peer.gave_up ? 1 : 0;
        of.split_brain |= *told == "split-brain";
    } else if (known_peer.stands_alone) {
        end_link(of, known_peer);
    } else {
        known_peer.meets = known_peer.is_linked && (known_peer.meets || !was_linked);
        of.split_brain &= known_peer.is_linked; // somebody has decided, and connects them
    }
}

// Who disconnects two that replicate wants them to be apart. Those that have only just met part by
// themselves: they can't work with each other as they are.
void resource_view::end_link(engine& of, peer& known_peer) {
    of.refusals += std::exchange(known_peer.meets, false) ? 1 : 0;
}

// An engine begins without a disk, and has it in a moment.
void resource_view::set_disk(volume_disk& disk, const std::string* word) {
    if (word == nullptr) {
        return;
    }
    disk.up_to_date = *word == "UpToDate";
    disk.maybe_up_to_date = *word == "Attaching" || *word == "Negotiating" ||
                            *word == "Consistent" || (*word == "Diskless" && !disk.was_there);
    disk.consistent = *word == "Consistent";
    disk.was_there |= *word != "Diskless";
}

void resource_view::remove(engine& of, const event_line& event) {
    const auto found = of.peers.find(peer_of(event));
    if (event.object == event_object::device) {
        of.disks.erase(*event.volume);
        of.minors.erase(*event.volume);
    } else if (found == of.peers.end()) {
        return;
    } else if (event.object == event_object::connection) {
        end_link(of, found->second);
        of.peers.erase(found);
    } else if (event.object == event_object::peer_device) {
        found->second.volumes.erase(*event.volume);
    }
}

// That a volume of ours is missing over there is no replication, either.
bool resource_view::is_connected(const engine& known_engine) {
    return some_and_all(known_engine.peers, [&](const auto& each) {
        const peer& other = each.second;
        const bool has_all = some_and_all(known_engine.disks, [&](const auto& volume) {
            return other.volumes.count(volume.first) != 0;
        });
        return other.is_linked && has_all && some_and_all(other.volumes, [](const auto& volume) {
                   return volume.second.replicates;
               });
    });
}

arbiter::mesh_facts resource_view::mesh_of(const engine& known_engine) {
    arbiter::mesh_facts now;
    for (const auto& [number, other] : known_engine.peers) {
        const std::uint32_t bit = number < 32 ? 1U << number : 0;
        const bool is_good =
            some_and_all(other.volumes, [](const auto& each) { return each.second.up_to_date; });
        now.connected |= other.is_linked ? bit : 0;
        now.up_to_date |= other.is_linked && is_good ? bit : 0;
        now.some_stand_alone |= other.stands_alone;
        now.was_superseded |= other.superseded;
    }
    return now;
}

engine_facts resource_view::state_of(const engine& known_engine) {
    engine_facts now;
    now.running = true;
    now.primary = known_engine.primary;
    now.suspended = known_engine.suspended;
    now.is_auto_promoted = known_engine.is_auto_promoted;
    now.up_to_date =
        some_and_all(known_engine.disks, [](const auto& each) { return each.second.up_to_date; });
    now.maybe_up_to_date =
        !now.up_to_date && !now.primary && some_and_all(known_engine.disks, [](const auto& each) {
            return each.second.up_to_date || each.second.maybe_up_to_date;
        });
    now.consistent = !now.up_to_date && some_and_all(known_engine.disks, [](const auto& each) {
        return each.second.up_to_date || each.second.consistent;
    });
    now.connected = is_connected(known_engine);
    now.stands_alone = std::all_of(known_engine.peers.begin(), known_engine.peers.end(),
                                   [](const auto& each) { return each.second.stands_alone; });
    now.peer_up_to_date = some_and_all(known_engine.peers, [](const auto& each) {
        return some_and_all(each.second.volumes,
                            [](const auto& volume) { return volume.second.up_to_date; });
    });
    now.peer_primary = std::any_of(known_engine.peers.begin(), known_engine.peers.end(),
                                   [](const auto& each) { return each.second.primary; });
    now.gave_up = std::any_of(known_engine.peers.begin(), known_engine.peers.end(),
                              [](const auto& each) { return each.second.gave_up; });
    now.superseded =
        now.primary && std::any_of(known_engine.peers.begin(), known_engine.peers.end(),
                                   [](const auto& each) { return each.second.superseded; });
    for (const auto& [number, other] : known_engine.peers) {
        now.link = std::max<std::uint64_t>(now.link, other.link);
        now.has_differences |= std::ranges::any_of(
            other.volumes, [](const auto& each) { return each.second.has_differences; });
    }
    now.split_brain = known_engine.split_brain;
    now.started = known_engine.started;
    now.lacks_quorum = std::ranges::any_of(
        known_engine.disks, [](const auto& each) { return each.second.lacks_quorum; });
    return now;
}

// With several peers each of them may be the one that is replaced.
std::optional<instant> resource_view::lease_of(const engine& known_engine) {
    std::optional<instant> longest;
    for (const auto& [number, other] : known_engine.peers) {
        longest = std::max(longest, other.lease);
    }
    return longest;
}

void resource_view::look(const std::string& resource, instant now) {
    const auto found = engines_.find(resource);
    history& past = histories_[resource];
    engine_facts facts = found == engines_.end() ? engine_facts{} : state_of(found->second);
    const bool linked = found != engines_.end() &&
                        std::any_of(found->second.peers.begin(), found->second.peers.end(),
                                    [](const auto& each) { return each.second.is_linked; });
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
    const auto lease = found != engines_.end() ? lease_of(found->second) : std::nullopt;
    facts.peer_lease = lease.value_or(past.facts.peer_lease);
    if (found != engines_.end() && found->second.peers.size() > 1) {
        facts.mesh = mesh_of(found->second);
        const bool is_unsettled = (past.facts.mesh.connected & ~facts.mesh.connected) != 0 ||
                                  (facts.up_to_date && !past.facts.up_to_date);
        facts.mesh.unsettled = is_unsettled ? now : past.facts.mesh.unsettled;
    }
    past.linked = linked;
    past.facts = facts;
    changed_.insert(resource);
}

std::optional<std::uint32_t> resource_view::minor_of(const std::string& resource) const {
    const auto found = engines_.find(resource);
    return found != engines_.end() && found->second.disks.size() == 1 &&
                   found->second.minors.size() == 1
               ? std::optional(found->second.minors.begin()->second)
               : std::nullopt;
}

std::optional<std::uint32_t> resource_view::primary_peer_of(const std::string& resource) const {
    if (const auto found = engines_.find(resource); found != engines_.end()) {
        for (const auto& [number, other] : found->second.peers) {
            if (other.primary) {
                return number;
            }
        }
    }
    return std::nullopt;
}

std::map<std::string, std::uint32_t> resource_view::promotion_scores() const {
    std::map<std::string, std::uint32_t> all;
    for (const auto& [name, known_engine] : engines_) {
        if (known_engine.promotion_score) {
            all[name] = *known_engine.promotion_score;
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
