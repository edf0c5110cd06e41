// The exit codes of the fence-peer handler, as DRBD defines them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace lockstep::state {

enum class fence_answer : std::uint8_t {
    inconsistent = 3,
    outdated,
    unreachable,
    primary,
    powered_off
};

// Empty: the handler has failed.
constexpr std::optional<fence_answer> fence_answer_of(int exit_code) {
    return exit_code >= static_cast<int>(fence_answer::inconsistent) &&
                   exit_code <= static_cast<int>(fence_answer::powered_off)
               ? std::optional(static_cast<fence_answer>(exit_code))
               : std::nullopt;
}

constexpr std::string_view text(fence_answer answer) {
    switch (answer) {
    case fence_answer::inconsistent:
        return "peer is inconsistent or worse";
    case fence_answer::outdated:
        return "peer was fenced";
    case fence_answer::unreachable:
        return "peer is unreachable, assumed to be dead";
    case fence_answer::primary:
        return "peer is active";
    case fence_answer::powered_off:
        return "peer was stonithed";
    }
    return {};
}

} // namespace lockstep::state
