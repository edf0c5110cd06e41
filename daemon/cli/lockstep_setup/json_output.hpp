// The output of --json.
#pragma once

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace lockstep::daemon {

inline void print_json(const nlohmann::json& what) {
    fmt::print("{}\n", what.dump(2, ' ', false, nlohmann::json::error_handler_t::replace));
}

} // namespace lockstep::daemon
