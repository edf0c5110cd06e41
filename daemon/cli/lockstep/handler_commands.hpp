// `lockstep HANDLER`: what the section handlers {} of drbd.conf names.
#pragma once

#include <optional>
#include <string>

#include <CLI/CLI.hpp>

#include "daemon/handlers/handler_table.hpp"

namespace lockstep::daemon {

class handler_commands {
public:
    // Adds them to `program`, which must not outlive this object.
    explicit handler_commands(CLI::App& program);
    handler_commands(const handler_commands&) = delete;
    handler_commands& operator=(const handler_commands&) = delete;

    bool is_given() const { return is_fence_peer_ || given_; }
    // The exit code, as the engine reads it.
    int run() const;

private:
    CLI::App* add(CLI::App& program, std::string_view name, const std::string& about);
    int fence_peer() const;
    int respond(handlers::handler to) const;

    std::string resource_;
    std::string settings_file_ = "/etc/lockstep.conf";
    bool only_show_ = false;
    bool as_json_ = false;
    bool is_fence_peer_ = false;
    std::optional<handlers::handler> given_;
};

} // namespace lockstep::daemon
