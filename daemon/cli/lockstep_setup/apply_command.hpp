// `lockstep apply` and `lockstep versions`, on the node where they are typed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "kernel/base/error.hpp"

namespace lockstep::daemon {

struct apply_options {
    std::uint64_t version = 0; // an earlier one; 0: the files of this node
    bool is_dry_run = false;
    bool is_confirmed = false;
    bool is_forced = false; // in spite of the errors that the checks find
    bool may_shrink = false;
    // Installed in place of what this node has at these paths, which stays if the apply is refused.
    std::map<std::string, std::string> contents{};
    nlohmann::json* report = nullptr; // a dry run puts its findings here instead of printing them
};

result<> apply_files(const apply_options& how);

// Lists the versions. With one number it shows that version's change, and with two it compares
// them.
result<> show_versions(const std::vector<std::uint64_t>& numbers, bool as_json);

} // namespace lockstep::daemon
