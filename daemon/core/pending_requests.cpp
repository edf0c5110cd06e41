#include "daemon/core/pending_requests.hpp"

#include <utility>

#include <fmt/format.h>

namespace lockstep::daemon {

constexpr int code_refused = 1;
constexpr const char* not_open =
    "no majority of the voting nodes is online, or the cluster has no record yet: see lockstep "
    "status; on the first node of a new cluster run lockstep init";

void pending_requests::wait_for(client_number who, condition done, reason refusal) {
    waiting_.push_back({who, std::move(done), {}, std::move(refusal)});
    node_.out.changed();
}

void pending_requests::change_record(client_number who, const std::string& resource, condition done,
                                     std::function<void()> propose, reason refusal) {
    change_records(who, {{resource, std::move(propose)}}, std::move(done), std::move(refusal));
}

void pending_requests::change_records(client_number who,
                                      const std::map<std::string, std::function<void()>>& proposals,
                                      condition done, reason refusal) {
    waiting_.push_back({who, std::move(done), {}, std::move(refusal)});
    for (const auto& [resource, propose] : proposals) {
        waiting_.back().proposals.push_back({resource, propose});
    }
    node_.out.changed();
}

const arbiter::resource_record* pending_requests::record_for(client_number who,
                                                             const std::string& resource) {
    const auto* const record = node_.arbiter.book().committed_resource(resource);
    if (record != nullptr && !record->removed) {
        return record;
    }
    node_.out.refuse(who,
                     !node_.arbiter.book().open()
                         ? std::string(not_open)
                         : fmt::format("resource {} has no record: lockstep create", resource));
    return nullptr;
}

// A proposal is void if another change came first, and may be lost with the view in which it was
// made: a command that was given in such a moment is to take its effect all the same.
void pending_requests::propose_again(proposal& change) {
    const arbiter::ledger& book = node_.arbiter.book();
    if (!book.settled(change.resource)) {
        return; // soon
    }
    const auto* const record = book.committed_resource(change.resource);
    const arbiter::version at = change.resource.empty() ? book.state().cluster.at
                                : record != nullptr     ? record->at
                                                        : arbiter::version{book.view(), 0};
    if (change.upon != at) {
        change.upon = at;
        change.propose();
    }
}

void pending_requests::look() {
    std::erase_if(waiting_, [&](waiting_change& each) {
        if (each.done()) {
            node_.out.reply(each.who, {});
            return true;
        }
        if (const std::string why = each.refusal ? each.refusal() : ""; !why.empty()) {
            node_.out.reply(each.who, {code_refused, why});
            return true;
        }
        for (proposal& change : each.proposals) {
            if (node_.arbiter.book().settled(change.resource) && !node_.arbiter.book().open()) {
                node_.out.reply(each.who, {code_refused, not_open});
                return true;
            }
            propose_again(change);
        }
        return false;
    });
}

void pending_requests::left(client_number who) {
    std::erase_if(waiting_, [who](const waiting_change& each) { return each.who == who; });
}

} // namespace lockstep::daemon
