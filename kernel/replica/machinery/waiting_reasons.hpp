// The texts of volume_status::waiting_for that all control planes share. Each function returns an
// empty text if its reasons do not apply.
#pragma once

#include <string>
#include <string_view>

#include "kernel/replica/core/volume.hpp"

namespace lockstep::replica {

constexpr std::string_view superseded_reason =
    "frozen: another node has newer data; stop the users of the device and demote this node";
constexpr std::string_view read_lease_reason = "reads wait for the peer to answer (read lease)";

std::string_view suspension_reason(const volume& target, bool fence_handler_runs);
// Handlers, resyncs, and changes of the disk or its size.
std::string operation_reason(const volume& target);

} // namespace lockstep::replica
