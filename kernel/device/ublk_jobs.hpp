// What ublk_front has done by the keeper. All begin with DIR MINOR, which name the node.
//
//   ublk-add BLOCK RO DISCARD OUTLIVES   -> ID
//   ublk-start ID PID BYTES SEED PLACEHOLDER
//                                        -> the mapping's place in sysfs; the node is its own
//   ublk-recover ID                      -> ID; in place of ublk-add, for the next engine
//   ublk-resume ID PID BYTES             as ublk-start, for that one
//   ublk-resize ID BYTES
//   ublk-remove FORCE                    -> "done" or "in-use", and by whom; also how the keeper
//                                        undoes the first
#pragma once

#include <span>

#include "kernel/host/keeper_job.hpp"

namespace lockstep::device {

std::span<const host::keeper_operation> ublk_operations();

// The device of this node that an engine has left which died together with its keeper: its users
// have waited since, and get errors now.
void remove_abandoned_ublk(const host::keeper_job& job);

} // namespace lockstep::device
