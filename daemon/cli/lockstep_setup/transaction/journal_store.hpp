// This node's copy of the journal, in the file `change` of the daemon's state directory, and the
// locks that show which processes work on it.
#pragma once

#include <string>

#include "daemon/cli/change/journal.hpp"
#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

std::string journal_file(const std::string& state_directory);
// A missing or damaged file counts as none, and the next revision replaces it.
change::journal load_journal(const std::string& state_directory);
// False: change::may_replace() refuses it.
result<bool> save_journal(const std::string& state_directory, const change::journal& what,
                          change::revision base);

// A lock lasts until its descriptor is closed, and so ends with its process.
result<owned_fd> lock_as_driver(std::uint64_t term);
bool has_driver_here(std::uint64_t term);
// Not valid: another supervisor runs.
owned_fd lock_as_supervisor();

struct read_journal {
    static constexpr const char* name = "read-journal";
    struct answer {
        std::uint64_t term = 0;
        std::uint64_t count = 0;
        bool has_driver = false;
        std::string text{};

        LOCKSTEP_FIELDS(answer, term, count, has_driver, text)
    };
    // The copies of all nodes together may exceed the limit of an answer.
    bool wants_text = false;
    std::uint64_t driver_term = 0; // whose driver is meant; 0: that of the copy

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_journal, wants_text, driver_term)
};

struct write_journal {
    static constexpr const char* name = "write-journal";
    using answer = bool; // as of save_journal()
    std::string text{};
    std::uint64_t base_term = 0;
    std::uint64_t base_count = 0;

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(write_journal, text, base_term, base_count)
};

} // namespace lockstep::daemon
