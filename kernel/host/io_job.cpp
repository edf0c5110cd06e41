#include "kernel/host/io_job.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>

namespace lockstep::host {

namespace {

// The flag belongs to the socket, which an engine with io_uring may inherit, so it is restored.
template <class Call>
ssize_t without_waiting(int socket, const Call& call) {
    const int flags = ::fcntl(socket, F_GETFL);
    ::fcntl(socket, F_SETFL, flags | O_NONBLOCK);
    const ssize_t result = call();
    const int error = errno;
    ::fcntl(socket, F_SETFL, flags);
    errno = error;
    return result;
}

// A repeated call tells how the first one has ended.
ssize_t connect_once(const io_operation& what) {
    const int result =
        ::connect(what.fd, static_cast<sockaddr*>(what.memory), static_cast<socklen_t>(what.size));
    if (result != 0 && (errno == EINPROGRESS || errno == EALREADY)) {
        errno = EAGAIN;
    }
    return result;
}

ssize_t present_events(const io_operation& what) {
    pollfd asked{what.fd, static_cast<short>(what.flags), 0};
    const int count = ::poll(&asked, 1, 0);
    errno = count == 0 ? EAGAIN : (asked.revents & POLLNVAL) != 0 ? EBADF : errno;
    return count > 0 && (asked.revents & POLLNVAL) == 0 ? asked.revents : -1;
}

ssize_t system_call(const io_operation& what) {
    using kind = io_operation::kind;
    const iovec whole{what.memory, what.size};
    const auto* const parts = static_cast<const iovec*>(what.memory);
    const auto offset = static_cast<off_t>(what.offset);
    switch (what.what) {
    case kind::read:
        return ::preadv2(what.fd, &whole, 1, offset, what.flags);
    case kind::write:
        return ::pwritev2(what.fd, &whole, 1, offset, what.flags);
    case kind::readv:
        return ::preadv2(what.fd, parts, static_cast<int>(what.size), offset, what.flags);
    case kind::writev:
        return ::pwritev2(what.fd, parts, static_cast<int>(what.size), offset, what.flags);
    case kind::fdatasync:
        return ::fdatasync(what.fd);
    case kind::fallocate:
        return ::fallocate(what.fd, what.flags, offset, static_cast<off_t>(what.size));
    case kind::populate:
        return ::madvise(what.memory, what.size, MADV_POPULATE_WRITE);
    case kind::recv:
        return ::recv(what.fd, what.memory, what.size, what.flags | MSG_DONTWAIT);
    case kind::send:
        return ::send(what.fd, what.memory, what.size, what.flags | MSG_DONTWAIT);
    case kind::recvmsg:
        return ::recvmsg(what.fd, static_cast<msghdr*>(what.memory), what.flags | MSG_DONTWAIT);
    case kind::sendmsg:
        return ::sendmsg(what.fd, static_cast<msghdr*>(what.memory), what.flags | MSG_DONTWAIT);
    case kind::accept:
        return without_waiting(what.fd, [&what] {
            return ::accept4(what.fd, static_cast<sockaddr*>(what.memory), what.from_size,
                             SOCK_CLOEXEC);
        });
    case kind::connect:
        return without_waiting(what.fd, [&what] { return connect_once(what); });
    case kind::poll:
        return present_events(what);
    case kind::driver_command:
        break;
    }
    errno = EOPNOTSUPP;
    return -1;
}

} // namespace

int carry_out(const io_operation& what) {
    ssize_t result = 0;
    do {
        result = system_call(what);
    } while (result < 0 && errno == EINTR);
    return result < 0 ? -errno : static_cast<int>(result);
}

} // namespace lockstep::host
