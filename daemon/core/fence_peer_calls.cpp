#include "daemon/core/fence_peer_calls.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::daemon {

static std::string_view reason_for(arbiter::fence_answer answer) {
    switch (answer) {
    case arbiter::fence_answer::outdated:
        return "the peer has outdated its disk";
    case arbiter::fence_answer::unreachable:
        return "the peer is unreachable, and the record excludes it";
    case arbiter::fence_answer::self:
        return "the record excludes this node";
    case arbiter::fence_answer::fenced:
        return "the peer was fenced";
    case arbiter::fence_answer::void_now:
        break;
    }
    return "the link is back, or this node cannot be Primary";
}

void fence_peer_calls::asked(client_number who, const request& what) {
    // Left over from when it was a pair. The engine asks only with a majority, which is all it
    // takes.
    if (const local_resource* const served = resources_.find(what.resource);
        served != nullptr && served->is_mesh() && served->terms().protects) {
        answer(what.resource, who, arbiter::fence_answer::outdated);
        return;
    }
    waiting_[who] = what.resource;
    using asked_for = arbiter::fence_cause;
    node_.arbiter.fence_asked(what.resource, who,
                              what.reason == fence_reason::own_disk    ? asked_for::own_disk
                              : what.reason == fence_reason::peer_disk ? asked_for::disk
                              : what.reason == fence_reason::unconfirmed_disk
                                  ? asked_for::unconfirmed_disk
                                  : asked_for::link,
                              {what.link, what.call});
}

void fence_peer_calls::answer(const std::string& resource, client_number who,
                              arbiter::fence_answer with) {
    node_.out.note(fmt::format("resource {}: fence-peer returns {}: {}", resource,
                               static_cast<int>(with), reason_for(with)));
    waiting_.erase(who);
    void_answers_[resource] += with == arbiter::fence_answer::void_now ? 1 : 0;
    node_.out.reply(who, {static_cast<int>(with), {}});
}

void fence_peer_calls::left(client_number who) {
    if (const auto gone = waiting_.extract(who)) {
        node_.arbiter.fence_given_up(gone.mapped(), who);
    }
}

supervision::fence_calls fence_peer_calls::of(const std::string& resource) const {
    const auto answers = void_answers_.find(resource);
    return {
        std::ranges::any_of(waiting_, [&](const auto& each) { return each.second == resource; }),
        answers != void_answers_.end() ? answers->second : 0};
}

} // namespace lockstep::daemon
