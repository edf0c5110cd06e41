// Follows drbd.conf: saves each valid version for the failover path, and reports running resources
// whose handlers could not use the file.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/supervision/messages.hpp"

namespace lockstep::daemon {

// It changes whenever one of these files or directories does.
std::string stamps_of(const std::set<std::string>& paths);

class configuration_watch {
public:
    explicit configuration_watch(std::string file) : file_(std::move(file)), paths_{file_} {}

    // Parses the files only after a change, and otherwise at long intervals.
    const std::vector<supervision::fault>& poll(std::set<std::string> resources,
                                                arbiter::instant now);

private:
    void examine();

    const std::string file_;
    std::set<std::string> paths_; // the files that were read last, and their directories
    std::string stamps_;          // of paths_, taken before they were read
    std::set<std::string> running_;
    arbiter::instant due_at_ = 0;
    std::vector<supervision::fault> faults_;
};

} // namespace lockstep::daemon
