// What a command of the administrator comes to.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"
#include "kernel/state/transition.hpp"

namespace lockstep::replica {

// How a command ended. code: 0 for success; 101..176 for refused configuration
// ("Failure: (CODE) TEXT", drbdsetup exit 10), a negative or zero state::verdict for refused state
// changes ("State change failed: (CODE) TEXT", exit 11) with is_state_change set.
struct outcome {
    bool ok = true;
    bool is_state_change = false;
    int code = 0;
    std::string text;
    std::string remedy;
    std::vector<std::string> info; // "additional info from kernel:"
};
// A refusal with DRBD's code, its sentence and the way out.
outcome refused(int code, std::string text, std::string remedy);
outcome refused(const error& why);
outcome no_such_volume();
outcome no_disk();

using on_outcome = std::function<void(outcome)>;
outcome outcome_of(state::verdict result);

// For a verdict or a size_error.
error error_of(auto code) {
    return {std::string(text(code)), {}, std::string(remedy(code)), static_cast<int>(code)};
}

} // namespace lockstep::replica
