// What is wrong with the set-up of a cluster.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::doctor {

enum class severity : std::uint8_t {
    error,   // it costs data, or the service some day
    warning, // it may be meant
};

struct finding {
    doctor::severity severity = severity::error;
    lockstep::error what; // with its place, and the way out
};

class findings {
public:
    void error(std::string where, std::string what, std::string remedy) {
        all_.push_back({severity::error, {std::move(what), std::move(where), std::move(remedy)}});
    }
    void warning(std::string where, std::string what, std::string remedy) {
        all_.push_back({severity::warning, {std::move(what), std::move(where), std::move(remedy)}});
    }
    // An error with which corosync does not start.
    void corosync_error(std::string where, std::string what, std::string remedy) {
        error(std::move(where), std::move(what), std::move(remedy));
        has_corosync_error_ = true;
    }
    const std::vector<finding>& all() const { return all_; }
    bool has_corosync_error() const { return has_corosync_error_; }

private:
    std::vector<finding> all_;
    bool has_corosync_error_ = false;
};

} // namespace lockstep::doctor
