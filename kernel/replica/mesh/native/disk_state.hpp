// The state of a complete disk that is in no replica set:
//
//     Outdated     A neighbour knows a later generation. The disk stays Outdated until it meets a
//                  good disk of its own generation, or all disks.
//     Consistent   A neighbour has more of the same generation, or has not reported yet how much.
//     UpToDate     Otherwise.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

// This also refuses peers whose data do not fit, and notices a restored disk.
void judge_disk(volume& device);

} // namespace lockstep::replica::mesh::native
