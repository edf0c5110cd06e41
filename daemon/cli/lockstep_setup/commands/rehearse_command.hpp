// `lockstep rehearse`: has a standby rehearse a resource, waits for it, and prints the report.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"
#include "daemon/services/rehearsal/record.hpp"

namespace lockstep::daemon {

struct start_rehearsal {
    static constexpr const char* name = "start-rehearsal";
    std::string resource{};
    std::string check{};

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(start_rehearsal, resource, check)
};

struct read_rehearsals {
    static constexpr const char* name = "read-rehearsals";
    struct answer {
        bool is_running = false;
        rehearsal::records records{};

        LOCKSTEP_FIELDS(answer, is_running, records)
    };
    std::uint32_t wait_ms = 0; // for the end of one that runs

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_rehearsals, wait_ms)
};

struct rehearse_options {
    std::string resource;
    std::string node; // empty: this node if it is a standby, or else the first that is
    std::string check;
    bool shows_last = false;
    bool as_json = false;
};

// The exit code: 0 if it has passed, 1 if it has failed, 2 if it could not run.
int rehearse(const rehearse_options& how);

} // namespace lockstep::daemon
