// Memory for the data connection under protocol A. It takes the user's bytes at once, up to a
// limit, and hands them to the socket as fast as that takes them. It uses memory only for what
// waits. Small writes in quick succession leave together, which saves system calls and packets.
#pragma once

#include <deque>
#include <functional>
#include <optional>

#include "kernel/host/link_filter.hpp"
#include "kernel/host/locked_memory.hpp"

namespace lockstep::host {

class send_buffer final : public link_filter {
public:
    struct socket_calls {
        std::function<void()> want_send;
        std::function<void()> send_now;
    };

    send_buffer(event_loop& loop, link_user& user, socket_calls socket);
    ~send_buffer() override;

    // With 0 the buffer drains, and then passes the user's own memory to the socket.
    void set_limit(std::uint64_t bytes);
    // The user has something for the data connection.
    void want_send();
    // Gives the socket what is being collected, so that closing the link loses no last packet.
    void stop_collecting();
    std::uint64_t buffered_bytes() const { return buffered_; }

    std::size_t gather(replica::channel which,
                       std::span<replica::output_segment> segments) override;
    void sent(replica::channel which, std::size_t bytes) override;

private:
    struct chunk {
        memory_arena memory;
        std::size_t begin = 0; // of the bytes that wait
        std::size_t end = 0;
    };
    template <class Event>
    struct event : Event {
        event(send_buffer& owner, typename Event::function called) : Event(called), of(owner) {}
        send_buffer& of;
    };

    void forget_link() override;
    void fill();
    void flush();
    std::size_t append(const_byte_span bytes);
    bool add_chunk();
    void release_idle_memory();

    event_loop& loop_;
    socket_calls socket_;
    std::uint64_t limit_ = 0;
    std::uint64_t buffered_ = 0;
    bool lends_ = false; // the socket has the user's own memory, until sent()
    instant flushed_at_ = 0;
    std::deque<chunk> chunks_;
    std::optional<memory_arena> spare_;
    event<deferred> fill_later_{
        *this, [](deferred& self) { static_cast<event<deferred>&>(self).of.fill(); }};
    event<timer> collecting_{*this,
                             [](timer& self) { static_cast<event<timer>&>(self).of.flush(); }};
    event<timer> idle_{
        *this, [](timer& self) { static_cast<event<timer>&>(self).of.release_idle_memory(); }};
};

} // namespace lockstep::host
