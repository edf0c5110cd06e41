// The size is a part of the data. A sync target takes that of its source, and a node without a disk
// that of an UpToDate disk. Disks that were just created take the smallest size among them.
#pragma once

#include <cstdint>
#include <functional>

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

// 0: as large as the disk allows.
std::uint64_t size_at_attach(const volume& device);
void follow_size(volume& device);
// If the volume has another size, this begins the change.
bool has_size(volume& device, std::uint64_t sectors);
// `done` is called while all requests are still held.
void change_size(volume& device, std::uint64_t sectors, bool is_clean,
                 const std::function<void(volume&, bool)>& done);

} // namespace lockstep::replica::mesh
