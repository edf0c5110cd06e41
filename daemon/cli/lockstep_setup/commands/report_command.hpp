// `lockstep report`: one archive for a bug report, without secrets.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"

namespace lockstep::daemon {

// `file`: empty for a name with the time, in the working directory.
result<> write_report(std::string file);

// One file of a node's part. The secrets are hidden before it leaves the node.
struct read_report {
    static constexpr const char* name = "read-report";
    using answer = std::string;
    std::string part{};

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_report, part)
};

} // namespace lockstep::daemon
