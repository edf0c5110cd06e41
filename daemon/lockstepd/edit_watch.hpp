// Warns of files that differ from the version which `lockstep apply` has installed. They are
// compared only after one of them, or one of their directories, has changed.
// It also reports a service of `lockstep add` whose steps an edit has removed.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/lockstepd/apply_helper.hpp"

namespace lockstep::daemon {

class edit_watch {
public:
    explicit edit_watch(const node_environment& env) : env_(env) {}

    void poll();
    std::vector<supervision::fault> faults() const;

private:
    void compare(std::uint64_t version);

    const node_environment& env_;
    std::optional<std::uint64_t> compared_; // the version that the following are about
    std::set<std::string> paths_;
    std::string stamps_;
    std::vector<supervision::fault> faults_;
    std::set<std::string> added_; // the resources that have a service by `lockstep add`
    background_call stamping_{env_.loop};
    apply_helper comparison_{env_, "compare"};
};

} // namespace lockstep::daemon
