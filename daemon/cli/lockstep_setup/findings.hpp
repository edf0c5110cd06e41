// What the nodes have found in a new version. What several nodes say alike is shown once.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

namespace lockstep::daemon {

// A kind is "difference", "actions", "warnings", "errors" or "refusals".
class findings {
public:
    findings(nlohmann::json all, bool may_shrink);

    void print() const;
    nlohmann::json for_programs() const;
    bool has(const char* kind) const { return !grouped(kind).empty(); }
    // A line for each, with its nodes.
    std::string text_of(const char* kind) const;

private:
    std::vector<std::pair<std::string, std::vector<std::string>>> grouped(const char* kind) const;

    nlohmann::json all_;
};

} // namespace lockstep::daemon
