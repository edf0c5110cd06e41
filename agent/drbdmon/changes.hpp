// What has happened: the last lines of the engines' logs, and while somebody looks on one for each
// state that is another than before.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::drbdmon {

class changes {
public:
    // The states of the first look are no change.
    void look(const std::vector<control::snapshot>& now, const std::string& time);
    const std::vector<std::string>& lines() const { return lines_; }

private:
    using states = std::map<std::string, std::string>; // "r0 role" -> "Primary"
    static states states_of(const std::vector<control::snapshot>& now);
    void add_log(const std::vector<control::snapshot>& now);

    std::map<std::string, std::vector<control::log_line>> logged_; // by resource
    states before_;
    bool is_first_ = true;
    std::vector<std::string> lines_;
};

} // namespace lockstep::drbdmon
