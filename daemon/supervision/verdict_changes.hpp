// Finds the changes of the verdict that are worth a notification. Sans I/O.
//
// A planned move or the restart of a daemon makes a resource unsafe for a moment, so a new state
// counts only once it has lasted. A good state after the start is no change, and a bad one has
// more time, because the other nodes may still be booting.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/status/verdict.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::supervision {

constexpr instant verdict_lasts = 5 * second;
constexpr instant first_verdict_lasts = 60 * second;

// A service that keeps failing seems less urgent during each attempt.
constexpr instant lesser_verdict_lasts = 60 * second;

// From good to bad.
enum class verdict_level : std::uint8_t { safe, in_sync, after_failure, not_safe, needs_somebody };

// Of a notice's `state`; none if it is not about a verdict.
std::optional<verdict_level> level_of(const notice& what);

class verdict_changes {
public:
    // Whether those who get the verdicts of that resource are also told of its failed services.
    using failure_audience = std::function<bool(const std::string& resource)>;

    // The notices have no id yet.
    std::vector<notice> observe(const std::map<std::string, status::verdict>& verdicts, instant now,
                                const failure_audience& knows_failures = {});
    // Some state has not lasted yet.
    bool is_waiting() const { return is_waiting_; }

private:
    struct history {
        std::optional<verdict_level> settled;
        std::optional<verdict_level> latest;
        instant since = 0; // when the verdict first differed from the settled one
    };

    std::map<std::string, history> resources_;
    bool is_waiting_ = false;
};

} // namespace lockstep::supervision
