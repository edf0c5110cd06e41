// Decides which daemon delivers a notification. Sans I/O.
//
// Each member keeps each notice until some member has delivered it. The first of the members that
// received it tries; if that one leaves, fails or has no addressee, the next one does. All see
// these events in one order, so a notice is delivered twice only if its sender dies during the
// delivery.
//
// The restarts of a failed service, and its attempts on other nodes, count as one failure until the
// verdict is good again, or for repeated_notice_after.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "daemon/supervision/messages.hpp"

namespace lockstep::supervision {

// The same state of a topic is reported again only after this time.
constexpr instant repeated_notice_after = 600 * second;
constexpr std::size_t pending_notices_max = 10'000;

class notice_queue {
public:
    struct due_notices {
        std::vector<notice> fresh;
        std::set<std::uint64_t> repeated; // they count as delivered
    };

    explicit notice_queue(node_id self) : self_(self) {}

    void configured(const node_set& members);
    void received(const notice& what, instant now);
    void received(node_id from, const notices_handled& what);
    void forget_topic(const std::string& topic) { topics_.erase(topic); }

    // Each is returned once, the most urgent first. The caller must broadcast notices_handled for
    // it.
    due_notices take_due();

private:
    struct entry {
        notice what;
        node_set holders; // the members that have it, and have not declined it
        bool is_repeated = false;
        bool is_taken = false;
    };

    bool repeats_failure(const notice& what, instant now);
    bool repeats_topic(const notice& what, instant now);

    const node_id self_;
    node_set members_;
    std::deque<entry> pending_;
    std::map<std::string, std::pair<notice, instant>> topics_; // the last report, and its time
    std::map<std::string, instant> failures_; // when that resource's failure was reported
};

} // namespace lockstep::supervision
