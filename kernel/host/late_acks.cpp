#include "kernel/host/late_acks.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace lockstep::host {

namespace {

// A larger read is a batch, for which the system call would cost more than it saves.
constexpr std::size_t lone_bytes_max = 100;
constexpr std::size_t lone_reads_min = 8;

enum class quick_ack : int { delay = 0, send_from_now = 1, send_once = 2 };

void set_quick_ack(int socket, quick_ack mode) {
    (void)::setsockopt(socket, IPPROTO_TCP, TCP_QUICKACK, &mode, sizeof mode);
}

} // namespace

late_acks::late_acks(event_loop& loop)
    : deferred([](deferred& self) { static_cast<late_acks&>(self).acknowledge(); }), loop_(loop) {}

void late_acks::received(int socket, std::size_t bytes) {
    socket_ = socket;
    lone_reads_ = bytes <= lone_bytes_max ? lone_reads_ + 1 : 0;
    if (is_delaying_ || lone_reads_ >= lone_reads_min) {
        loop_.defer(*this);
    }
}

void late_acks::stop() {
    loop_.remove(*this);
    lone_reads_ = 0;
    is_delaying_ = false;
}

void late_acks::acknowledge() {
    is_delaying_ = lone_reads_ >= lone_reads_min;
    set_quick_ack(socket_, is_delaying_ ? quick_ack::send_once : quick_ack::send_from_now);
    // Linux stops delaying if no acknowledgement was due.
    if (is_delaying_ && lone_reads_ % lone_reads_min == 0) {
        set_quick_ack(socket_, quick_ack::delay);
    }
}

} // namespace lockstep::host
