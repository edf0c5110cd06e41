// Warns in the log and in status of the likely mistakes in the lockstep.conf that is in effect.
// Nothing waits for it, and nothing else depends on it.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/lint/mistakes.hpp"
#include "daemon/lockstepd/environment.hpp"
#include "daemon/services/steps/program_slot.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::daemon {

class settings_warnings {
public:
    explicit settings_warnings(const node_environment& env);

    void examine(std::string text, const std::vector<settings::statement>& document);
    const std::vector<supervision::fault>& faults() const { return faults_; }

private:
    void ask_next_agent();
    void report();

    const node_environment& env_;
    std::string text_;
    lint::surroundings around_;
    std::set<std::string> agents_to_ask_;
    services::program_slot asking_;
    std::vector<supervision::fault> faults_;
};

} // namespace lockstep::daemon
