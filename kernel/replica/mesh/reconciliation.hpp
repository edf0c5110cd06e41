// The survivors of a Primary differ only in writes that it never acknowledged. The target of a
// resync between them therefore has all acknowledged writes at every moment. If it loses its
// source, it must not be overwritten from a crashed disk, which may lack the unflushed ones.
//
// Such a target becomes Outdated, with a unique position above those of crashed disks. It may not
// become more by itself: its peers have seen it Inconsistent, and may count it as unpromotable.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

// Asked before the disk becomes Inconsistent.
bool is_reconciliation(const peer_volume& source);

// For a disk in no resync. False: it still waits for the last writes of the broken one.
bool recover_from_reconciliation(volume& target);

} // namespace lockstep::replica::mesh
