// The question and the answer of DRBD 9's two-phase commit.
#pragma once

#include <cstdint>

#include "kernel/state/transition.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

enum class vote : std::uint8_t { yes, retry, no }; // of several the greatest counts

// What a PREPARE asks for, as its sender sees it.
inline state::state_change change_in(const wire::twopc_request& prepare) {
    const auto mask = static_cast<std::uint32_t>(prepare.second >> 32U);
    return state::from_drbd_9({mask, static_cast<std::uint32_t>(prepare.second) & mask});
}

} // namespace lockstep::replica
