// The size is a part of the data: a target takes that of its source, and a node without a disk that
// of a good one. Disks that were just created take the least among them.
#pragma once

#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

// 0: as large as the disk allows.
std::uint64_t size_at_attach(const volume& target);
void follow_size(volume& target);
// If it has not, it is on its way there.
bool has_size(volume& target, std::uint64_t sectors);
// `done` is called while all requests are still held.
void change_size(volume& target, std::uint64_t sectors, bool is_clean,
                 const std::function<void(volume&, bool)>& done);

} // namespace lockstep::replica::mesh
