// Copies the trees of a service for a driver, which keeps what the passes know of each other.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/transaction/driver.hpp"

namespace lockstep::daemon {

struct copied_tree {
    std::string from;
    std::string to;
    std::set<std::string> excluded{};
};

// While the service runs: it repeats the pass until little is left for the last one.
result<> copy_while_in_use(driver& with, const std::vector<copied_tree>& trees);
// One pass, while nothing writes there.
result<> copy_exactly(driver& with, const std::vector<copied_tree>& trees);

bool has_entry_at(const std::string& path);
// The rename is durable afterwards.
result<> rename_entry(const std::string& from, const std::string& to);
result<> remove_entry(const std::string& path);

} // namespace lockstep::daemon
