// The requests of a ublk device, on the engine's loop. Each tag of its one queue goes round:
//
//     with the kernel -> waits for a buffer -> with the engine -> with the kernel ...
//
// Data is copied once, between the request's pages and a buffer of the pool, by pread() and
// pwrite() of the character device, which never block; see also read_copies.hpp. So an idle tag
// holds no memory, and a request can be failed while the engine still has its buffer.
#pragma once

#include <array>
#include <functional>
#include <string>

#include "kernel/base/owned_fd.hpp"
#include "kernel/device/read_copies.hpp"
#include "kernel/device/ublk_protocol.hpp"
#include "kernel/device/volume_io.hpp"
#include "kernel/host/event_loop.hpp"
#include "kernel/replica/containers/intrusive_list.hpp"

namespace lockstep::device {

class ublk_queue {
public:
    // `drained` is called when idle() has become true.
    ublk_queue(host::event_loop& loop, const volume_properties& properties, volume_io& engine,
               replica::buffer_pool& buffers, std::function<void()> drained);
    // idle() is true, or the loop has ended.
    ~ublk_queue();
    ublk_queue(const ublk_queue&) = delete;
    ublk_queue& operator=(const ublk_queue&) = delete;

    // Asks for a request on each tag.
    result<> open(const std::string& character_device);
    void resize(std::uint64_t size_bytes) { properties_.size_bytes = size_bytes; }
    // What is under way fails now, and all that comes until the device is deleted.
    void abort();
    bool is_served() const { return tags_ != 0; }
    bool idle() const { return tags_ == 0 && in_engine_ == 0; }

private:
    struct for_buffer {};
    struct slot : request, host::completion, replica::list_hook<for_buffer> {
        std::uint16_t tag = 0;
        bool unanswered = false;
    };
    struct turn : host::deferred {
        ublk_queue* queue = nullptr;
    };

    void send(slot& one, std::uint32_t command, int outcome);
    void answer(slot& one, int outcome);
    void arrived(slot& one, int outcome);
    void begin(slot& one, const ublk::request& asked);
    int answer_beside_volume(const slot& one);
    void give_buffers();
    void buffer_is_free();
    void submit(slot& one);
    void ended(slot& one, int error);
    bool copy_out(const slot& one, const std::byte* from);
    void close();

    host::event_loop& loop_;
    volume_properties properties_;
    volume_io& engine_;
    replica::buffer_pool& buffers_;
    std::function<void()> drained_;
    owned_fd device_;
    ublk::request* descriptors_ = nullptr; // the kernel's, by tag
    std::array<slot, ublk::queue_depth> slots_;
    read_copies copies_; // their tags stay with us, also after abort()
    replica::intrusive_list<slot, for_buffer> without_buffer_;
    replica::buffer_pool::waiter waiter_; // for the first of them
    bool waits_ = false;
    turn turn_;
    unsigned tags_ = 0; // that the kernel has not taken back
    unsigned in_engine_ = 0;
    bool aborted_ = false;
};

} // namespace lockstep::device
