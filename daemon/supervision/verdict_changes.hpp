// Finds the changes of the verdict that are worth a notification. Sans I/O.
//
// A planned move or the restart of a daemon makes a resource unsafe for a moment, so a new state
// counts only once it has lasted. A good state after the start is no change, and a bad one has
// more time, because the other nodes may still be booting.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agent/status/verdict.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::supervision {

constexpr instant verdict_lasts = 5 * second;
constexpr instant first_verdict_lasts = 60 * second;

class verdict_changes {
public:
    // The notices have no id yet.
    std::vector<notice> observe(const std::map<std::string, status::verdict>& verdicts,
                                instant now);
    // Some state has not lasted yet.
    bool is_waiting() const { return is_waiting_; }

private:
    struct history {
        std::string settled;
        std::string latest;
        instant since = 0; // when the verdict first differed from the settled one
    };

    std::map<std::string, history> resources_;
    bool is_waiting_ = false;
};

} // namespace lockstep::supervision
