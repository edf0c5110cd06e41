// Lets worker threads of the kernel copy the data of large reads to their clients. That copy is
// most of what such a read costs the engine's thread. The replica has finished with the read by
// then, so its read lease and its retry on a peer are not affected.
#pragma once

#include <sys/uio.h>

#include <array>
#include <cstdint>
#include <functional>

#include "kernel/base/bytes.hpp"
#include "kernel/device/volume_io.hpp"
#include "kernel/host/event_loop.hpp"

namespace lockstep::device {

class read_copies {
public:
    using on_copied = std::function<void(std::uint32_t tag, bool is_complete)>;

    struct destination {
        int fd = -1; // stays open until idle()
        std::uint64_t offset = host::event_loop::no_offset;
        const_byte_span header{}; // goes before the data; at most 16 bytes, which are copied
        std::uint32_t tag = 0;
    };

    read_copies(host::event_loop& loop, on_copied copied);

    // Takes the buffer of the read. False: the caller copies it, because the read is small, or is
    // the only request and would just be delayed, or because the workers are far behind.
    bool start(request& read, bool is_only_request, const destination& to);
    bool idle() const { return under_way_ == 0; }

private:
    struct copy : host::completion {
        read_copies* owner = nullptr;
        replica::buffer_ref data;
        std::array<std::byte, 16> header{};
        std::array<iovec, 2> parts{};
        std::uint32_t tag = 0;
    };

    void ended(copy& one, int result);

    host::event_loop& loop_;
    const on_copied copied_;
    std::array<copy, 32> copies_;
    unsigned under_way_ = 0;
};

} // namespace lockstep::device
