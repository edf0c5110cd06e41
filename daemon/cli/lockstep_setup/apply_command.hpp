// `lockstep apply` and `lockstep versions`, on the node where they are typed.
#pragma once

#include <cstdint>
#include <vector>

#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

struct apply_options {
    change_options change{};
    std::uint64_t version = 0; // an earlier one; 0: the files of this node
    bool is_forced = false;    // in spite of the errors that the checks find
    bool may_shrink = false;
    std::string merged_file{};           // with settings for lockstep.conf; "-": the standard input
    std::vector<std::string> left_out{}; // of those settings: resources that do not exist yet
};

result<> apply_files(const apply_options& how, nlohmann::json& report);

// Has all nodes check the files, and prints their findings, or with --json --dry-run reports them.
// It returns the steps that apply the files by this driver: none if the nodes have them already.
result<std::vector<change::step>> plan_version(const apply_options& how, apply::file_set files,
                                               driver& with, nlohmann::json& report);

// Lists the versions. With one number it shows that version's change, and with two it compares
// them.
result<> show_versions(const std::vector<std::uint64_t>& numbers, bool as_json);

} // namespace lockstep::daemon
