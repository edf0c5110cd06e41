// Freezes the file systems of a resource on its Primary, for `lockstep snapshot --freeze`. A
// process there thaws them after ten seconds, whatever has become of the caller.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"

namespace lockstep::daemon {

struct freeze_file_systems {
    static constexpr const char* name = "freeze-file-systems";
    std::string resource{};
    std::uint64_t id = 0;

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(freeze_file_systems, resource, id)
};

// It fails if they were thawed already.
struct thaw_file_systems {
    static constexpr const char* name = "thaw-file-systems";
    std::uint64_t id = 0;

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(thaw_file_systems, id)
};

// Prints a line once they are frozen, and thaws them at the end of standard input.
result<> freeze_until_end_of_input(const std::string& resource);

} // namespace lockstep::daemon
