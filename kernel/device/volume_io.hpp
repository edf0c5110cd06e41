// The border between the front ends and the engine. Front ends turn what a client asks into
// `request`s and hand them to a `volume_io`; the engine passes them to replica::resource::submit(),
// a test may answer them from memory. The end of each comes back through finish().
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "kernel/device/device_kind.hpp"
#include "kernel/replica/api/io_request.hpp"
#include "kernel/replica/containers/buffer_pool.hpp"

namespace lockstep::device {

using replica::volume_number;

// A request of a front end. Every replica::io_request that reaches a volume_io is one of these, so
// that the end finds its way back without a table.
struct request : replica::io_request {
    // error: 0 or an errno value. Called once; may submit this or other requests again.
    using function = void (*)(request& self, int error);

    function finished = nullptr;
    void* owner = nullptr;
};

// For whoever implements volume_io: what replica::ports::io_done() calls. Not from inside
// volume_io::submit().
inline void finish(replica::io_request& ended, int error) {
    auto& mine = static_cast<request&>(ended);
    mine.finished(mine, error);
}

// Requests are multiples of it, also on a volume with larger blocks: there clients who never ask
// for the block (the kernel's NBD client), and direct I/O that the kernel has cut where its pages
// end, come with parts of one.
constexpr std::uint32_t request_unit = 512;

constexpr std::uint32_t default_discard_granularity_bytes = 4096;

// What clients of a volume see; constant from publication to withdrawal, but for the size.
struct volume_properties {
    volume_number volume = 0;
    std::uint32_t minor = 0;
    std::uint64_t size_bytes = 0;            // a multiple of the logical block
    std::uint32_t logical_block_bytes = 512; // 512 or 4096
    bool read_only = false;
    // Discards and write_zeroes are carried out without writing the zeros out. If not, clients are
    // told that there is no such operation, and write zeros themselves where they need them.
    bool can_discard = false;
    std::optional<std::uint32_t> discard_granularity_bytes = {}; // the option, if it is set
    std::string backing_disk = {};                               // its path; empty without a disk
    std::uint64_t number_seed = 0;                               // see device_numbers
    device_kind kind = device_kind::of_primary;
};

class volume_io {
public:
    virtual ~volume_io() = default;

    // See replica::io_request for what must hold. Always ends, through finish(), later.
    virtual void submit(replica::io_request& asked) = 0;
};

} // namespace lockstep::device
