// What a rollback changes in the metadata. The caller stores them after each of the two steps, and
// restores the saved blocks in between, so an interrupted rollback can be repeated.
#pragma once

#include "kernel/format/checkpoint_block.hpp"
#include "kernel/format/superblock_v09.hpp"

namespace lockstep::format {

// A volume whose resync has ended is consistent, but must not be used while it is rolled back.
void begin_roll_back(superblock_v09& block, checkpoint_block& point);
void finish_roll_back(superblock_v09& block, checkpoint_block& point);

} // namespace lockstep::format
