// ocf:lockstep:drbd: one action of it.
#pragma once

#include <chrono>
#include <optional>

#include "ocf/call.hpp"
#include "ocf/course.hpp"
#include "ocf/published_score.hpp"
#include "ocf/resource_tools.hpp"

namespace lockstep::ocf {

class agent {
public:
    explicit agent(const call& how);

    // The exit code is that of the error, or of the value.
    result<int> run();

private:
    result<> prepare();
    bool use_last_valid(const error& of_file);
    bool may_kill_engine() const;
    result<resource_state> look();
    result<int> follow_course();
    result<int> end_course(const step& last, const resource_state& now);
    result<int> monitor();
    result<int> reload();
    void notify();
    void update_score(const resource_state& now);
    void outdate_if_promoted_elsewhere(const resource_state& now);
    void unfence_if_wanted(const resource_state& now);
    void adjust();

    bool lacks_writes() const;
    bool is_promoted_elsewhere() const;

    std::chrono::milliseconds elapsed() const;
    std::chrono::milliseconds left() const;

    const call& how_;
    const std::chrono::steady_clock::time_point begun_;
    const std::chrono::milliseconds limit_; // short of the cluster's: to say what went wrong
    std::optional<configured_resource> configured_;
    std::optional<error> misconfigured_; // why there is none
    std::optional<resource_tools> tools_;
    published_score score_;
    bool has_killed_ = false; // the engine; a successor is not killed by the same action
};

} // namespace lockstep::ocf
