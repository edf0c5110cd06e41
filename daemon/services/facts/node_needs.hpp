// Asks whether this node has what a service takes from the node on which it runs.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "daemon/base/process/child_process.hpp"

namespace lockstep::facts {

// `needs` are those of a data_report.
daemon::program program_for_needs(const std::set<std::string>& needs);

// From the end of that program: one line that says what the node lacks, or an empty one.
result<std::string> lacking_needs(const daemon::child_end& end, std::string_view printed);

// A service of 0.4.0 has a list of needs in its file system, which its `probe` still reads. The
// list then names only this program of lib/lockstep, which a standby of 0.4.0 lacks.
result<> replace_stored_needs(const std::string& directory, const std::string& program);

} // namespace lockstep::facts
