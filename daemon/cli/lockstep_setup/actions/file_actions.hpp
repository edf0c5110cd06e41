// The actions that give the cluster another version of the configuration files.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"
#include "daemon/cli/lockstep_setup/version_check.hpp"
#include "daemon/config/version.hpp"

namespace lockstep::daemon {

// The version of driver::proposed_version. It may be larger than a journal, so a later driver can
// only find out whether it was chosen.
struct install_version {
    static constexpr const char* name = "install-version";
    std::uint64_t id = 0;

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(install_version, id)
};

// Applies the parent of that version again, if that version is the chosen one.
struct restore_version {
    static constexpr const char* name = "restore-version";
    std::uint64_t id = 0;

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(restore_version, id)
};

// It holds only the part of the file that differs.
struct file_edit {
    std::string path{};
    std::uint64_t before = 0; // the checksum of the content; 0: there is no such file
    std::uint64_t after = 0;
    std::size_t offset = 0;
    std::size_t removed_bytes = 0;
    blob inserted{};

    LOCKSTEP_FIELDS(file_edit, path, before, after, offset, removed_bytes, inserted)
};

// Applies the chosen version with these edits.
struct edit_files {
    static constexpr const char* name = "edit-files";
    std::vector<file_edit> edits{};
    bool is_inverse = false; // it does nothing if the files are not as expected
    bool is_checked = false; // the nodes may refuse it first, which takes a few seconds

    static edit_files between(const apply::file_set& before, const apply::file_set& after);
    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(edit_files, edits, is_inverse, is_checked)
};

change::step editing_step(std::string text, const apply::file_set& before,
                          const apply::file_set& after);

// The files that a version of this node would have.
struct read_files {
    static constexpr const char* name = "read-files";
    using answer = std::map<std::string, blob>;
    bool is_unused = false;

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_files, is_unused)
};

struct read_findings {
    static constexpr const char* name = "read-findings";
    using answer = std::set<std::string>;
    bool is_unused = false;
    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_findings, is_unused)
};

// The errors that a node would have with these files, and does not have now.
struct try_files {
    static constexpr const char* name = "try-files";
    using answer = std::vector<std::string>;
    blob version{};
    std::string added{};
    std::set<std::string> known{}; // of read_findings

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(try_files, version, added, known)
};

// Fails with what the online nodes find. `added`: see errors_with() in version_check.hpp.
result<> try_on_nodes(const apply::file_set& files, const std::string& added);

} // namespace lockstep::daemon
