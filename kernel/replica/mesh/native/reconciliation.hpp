// The survivors of a leader differ only in writes that it never completed. The target of a resync
// between them therefore has all completed writes at every moment. If it loses its source, it must
// not be overwritten from a crashed disk, which may lack the unflushed ones.
//
// Such a target becomes Outdated, with a unique position above those of crashed disks. It may not
// become more by itself: its peers have seen it Inconsistent, and may count it as unpromotable.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

// This is asked before the disk becomes Inconsistent.
bool is_reconciliation(const peer_volume& source);
// For a disk in no resync. False: it still waits for the last writes of the broken resync.
bool recover_from_reconciliation(volume& device);

} // namespace lockstep::replica::mesh::native
