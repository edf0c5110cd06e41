#include "daemon/arbiter/fence_questions.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::arbiter {

namespace {

// The disk of the peer that is asked about is good, as far as the engine has said.
bool is_mended(fence_cause cause, const engine_facts& engine) {
    return cause == fence_cause::disk && engine.connected && engine.peer_up_to_date;
}

bool misses_own_disk(const engine_facts& engine) {
    return engine.primary && !engine.up_to_date;
}

} // namespace

// The engine has not said yet what the handler asks about: a lost link, or a disk that a Primary
// misses. Or that disk is good again, and nothing waits for an answer: a peer that has everything
// would leave the record for it.
bool fence_questions::is_early(const question& asked, const engine_facts& engine) {
    return asked.cause == fence_cause::link
               ? engine.connected && (asked.call.link == 0 || engine.link <= asked.call.link)
               : !engine.primary || (is_mended(asked.cause, engine) && engine.suspended.empty());
}

// The engine has reported the disk as not UpToDate after this call, and then as UpToDate.
bool fence_questions::is_resynced_since(const question& asked, const engine_facts& engine) {
    return is_mended(asked.cause, engine) && asked.call.number != 0 &&
           engine.link == asked.call.link && engine.disk_call >= asked.call.number;
}

void fence_questions::ask(std::uint64_t request, fence_cause cause, fence_call call,
                          const std::optional<engine_facts>& engine) {
    const resource_record* const record = ports_.record();
    // What the engine has said of a disk that was missed before may be of that time, and so may its
    // next word that it is good.
    const bool was_missed =
        about_peer() || record == nullptr || !record->in_sync.contains(settings_.peer);
    question& asked =
        cause == fence_cause::own_disk ? about_own_disk_[request] : about_peer_[request];
    asked.cause = cause;
    asked.call = call;
    // If no loss is known, it is the next.
    asked.connection = engine ? engine->connection + (engine->connected ? 1 : 0) : 0;
    asked.asked = ports_.now();
    asked.since = record != nullptr ? std::optional(record->at) : std::nullopt;
    if (cause == fence_cause::link) {
        last_about_link_ = asked;
        engine_started_ = engine ? engine->started : 0;
    } else if (cause == fence_cause::disk && was_missed) {
        disk_doubts_.push_back(asked);
    }
}

void fence_questions::give_up(std::uint64_t request) {
    about_peer_.erase(request);
    about_own_disk_.erase(request);
}

void fence_questions::stood_still(const standstill& when) {
    for (questions* const which : {&about_peer_, &about_own_disk_}) {
        for (auto& [request, asked] : *which) {
            when.postpone_from(asked.asked, settings_.outdate_limit);
        }
    }
    when.postpone_from(last_about_link_.asked, settings_.outdate_limit);
    for (question& asked : disk_doubts_) {
        when.postpone_from(asked.asked, settings_.outdate_limit);
    }
}

bool fence_questions::are_settled_by(const questions& which, const resource_record& record) {
    return std::all_of(which.begin(), which.end(), [&](const auto& each) {
        return !each.second.since || *each.second.since < record.at;
    });
}

bool fence_questions::is_peer_settled_by(const resource_record& record) const {
    return are_settled_by(about_peer_, record);
}

bool fence_questions::is_own_disk_settled_by(const resource_record& record) const {
    return are_settled_by(about_own_disk_, record);
}

void fence_questions::answer(questions& which, fence_answer with) {
    is_refused_ |= with == fence_answer::self && !which.empty();
    for (const auto& [request, asked] : std::exchange(which, {})) {
        ports_.answer(request, with);
    }
}

void fence_questions::answer_about_peer(fence_answer with) {
    answer(about_peer_, with);
}

void fence_questions::answer_about_own_disk(fence_answer with) {
    answer(about_own_disk_, with);
}

void fence_questions::refuse_about_peer(bool is_out) {
    is_refused_ |= about_peer();
    answer_about_peer(is_out ? fence_answer::self : fence_answer::void_now);
}

bool fence_questions::is_void(const question& asked, const engine_facts& engine) const {
    if (is_resynced_since(asked, engine)) {
        return true;
    }
    // What the handler asks about was over before it came: then no word of the engine follows.
    if ((is_early(asked, engine) || is_mended(asked.cause, engine)) && is_late(asked)) {
        return true;
    }
    // A question about the link is of one loss of it.
    if (asked.cause == fence_cause::link && asked.call.link != 0 && engine.link != 0) {
        return engine.link > asked.call.link;
    }
    return asked.cause == fence_cause::link &&
           (engine.connection > asked.connection ||
            (engine.connected && engine.connection == asked.connection));
}

void fence_questions::drop_void(const engine_facts& engine, bool is_out) {
    is_refused_ &= engine.primary;
    std::erase_if(disk_doubts_, [&](const question& asked) {
        return is_resynced_since(asked, engine) || is_late(asked);
    });
    std::erase_if(about_peer_, [&](const auto& each) {
        const bool over = is_void(each.second, engine);
        if (over) {
            // Who is out is not to be promoted because the peer is there again.
            const bool is_refused = !engine.primary && is_out;
            ports_.answer(each.first, is_refused ? fence_answer::self : fence_answer::void_now);
        }
        return over;
    });
    // The disk was good again when the question came, or this node no Primary any more: the engine
    // waits for nothing, and will say nothing new.
    std::erase_if(about_own_disk_, [&](const auto& each) {
        const bool over = !misses_own_disk(engine) && is_late(each.second);
        if (over) {
            ports_.answer(each.first, fence_answer::void_now);
        }
        return over;
    });
}

instant fence_questions::void_from(const engine_facts& engine) const {
    instant from = never;
    for (const auto& [request, asked] : about_own_disk_) {
        if (!misses_own_disk(engine)) {
            from = std::min(from, asked.asked + settings_.outdate_limit);
        }
    }
    return from;
}

instant fence_questions::word_awaited_until(const engine_facts& engine) const {
    instant until = never;
    for (const auto& [request, asked] : about_peer_) {
        if (is_early(asked, engine)) {
            until = std::min(until, asked.asked + settings_.outdate_limit);
        }
    }
    return until;
}

instant fence_questions::word_is_old_until(const engine_facts& engine) const {
    const instant disk_doubted_until =
        disk_doubts_.empty() ? 0 : disk_doubts_.back().asked + settings_.outdate_limit;
    const question& asked = last_about_link_;
    const bool is_newer = asked.call.link != 0 && engine.link > asked.call.link;
    if (asked.asked == 0 || is_newer || engine.started != engine_started_) {
        return disk_doubted_until;
    }
    return std::max(disk_doubted_until, asked.asked + settings_.outdate_limit);
}

} // namespace lockstep::arbiter
