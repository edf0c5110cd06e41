#include "kernel/replica/mesh/common/role.hpp"

#include <utility>

namespace lockstep::replica::mesh {

template <class Role>
void role_state::enter(Role next) {
    role_.emplace<Role>(std::move(next));
    schedule_.changed();
}

candidacy* role_state::candidacy() {
    if (auto* const self = std::get_if<candidate>(&role_)) {
        return &self->attempt;
    }
    forwarder* const self = as_forwarder();
    return self != nullptr && self->attempt ? &*self->attempt : nullptr;
}

std::uint64_t role_state::own_id() {
    if (const leader* const self = as_leader()) {
        return self->candidacy_id;
    }
    return candidacy() != nullptr ? candidacy()->id : 0;
}

std::uint64_t role_state::voted_id() {
    const std::optional<peer_vote>* const given = vote();
    return given != nullptr && *given ? (*given)->candidacy_id : own_id();
}

void role_state::vote_for(peer& chosen, std::uint64_t candidacy_id) {
    std::optional<peer_vote>* const given = vote();
    LOCKSTEP_CHECK(given != nullptr && own_id() == 0);
    *given = {&chosen, candidacy_id};
    schedule_.changed();
}

void role_state::withdraw_vote() {
    if (std::optional<peer_vote>* const given = vote()) {
        given->reset();
    }
    if (mesh::candidacy* const attempt = candidacy()) {
        attempt->id = 0;
    }
    schedule_.changed();
}

bool role_state::begin_candidacy(instant now) {
    LOCKSTEP_CHECK(!is_primary());
    schedule_.changed();
    if (candidacy() != nullptr) {
        return false;
    }
    if (forwarder* const self = as_forwarder()) {
        self->attempt = {.since = now};
    } else {
        enter(candidate{*vote(), {.since = now}});
    }
    return true;
}

void role_state::ask_for_votes(std::uint64_t id) {
    LOCKSTEP_CHECK(candidacy() != nullptr && voted_peer() == nullptr && id != 0);
    candidacy()->id = id;
}

std::vector<on_outcome> role_state::end_candidacy() {
    LOCKSTEP_CHECK(candidacy() != nullptr);
    schedule_.changed_if(candidacy()->id != 0);
    std::vector<on_outcome> commands = std::move(candidacy()->commands);
    if (forwarder* const self = as_forwarder()) {
        self->attempt.reset();
    } else {
        role_.emplace<follower>(follower{*vote()});
    }
    return commands;
}

void role_state::become_leader(const resource_context& resource, std::uint64_t candidacy_id) {
    LOCKSTEP_CHECK(!is_primary());
    leader next{candidacy_id, state_table<leader_volume, reconcile_schedule>(schedule_)};
    if (const forwarder* const before = as_forwarder()) {
        for (const auto& [number, device] : resource.volumes) {
            next.volumes[*device].set.inherit(before->generations[*device]);
        }
    }
    enter(std::move(next));
}

void role_state::begin_forwarding() {
    auto* const before = std::get_if<candidate>(&role_);
    LOCKSTEP_CHECK(before != nullptr && before->vote);
    enter(forwarder{before->vote, std::move(before->attempt)});
}

void role_state::end_forwarding() {
    forwarder* const before = as_forwarder();
    LOCKSTEP_CHECK(before != nullptr);
    before->attempt ? enter(candidate{before->vote, std::move(*before->attempt)})
                    : enter(follower{before->vote});
}

void role_state::supersede() {
    LOCKSTEP_CHECK(as_leader() != nullptr);
    enter(superseded{});
}

void role_state::step_down() {
    if (is_primary()) {
        enter(follower{});
    }
}

} // namespace lockstep::replica::mesh
