#include <poll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "agent/daemon_client/channel.hpp"
#include "agent/daemon_client/request.hpp"
#include "agent/daemon_client/socket.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/peer_user.hpp"

namespace lockstep::daemon {

namespace {

class socket_channel final : public control_channel {
public:
    explicit socket_channel(owned_fd socket) : socket_(std::move(socket)) {}

    // A request is much smaller than the socket's buffer.
    channel_result<> send(const std::string& text) override {
        const std::string line = text + "\n";
        const ssize_t sent = ::send(socket_.get(), line.data(), line.size(), MSG_NOSIGNAL);
        if (std::cmp_not_equal(sent, line.size())) {
            return tl::unexpected(sent < 0 ? errno : ENOBUFS);
        }
        return {};
    }

    channel_result<std::string> receive(wait_limit limit) override {
        using namespace std::chrono;
        const auto deadline = steady_clock::now() + limit.value_or(milliseconds(0));
        std::size_t end = 0;
        while ((end = input_.find('\n')) == std::string::npos) {
            const auto left = std::max(ceil<milliseconds>(deadline - steady_clock::now()), 0ms);
            if (const int code = read_more(limit ? static_cast<int>(left.count()) : -1);
                code != 0 && code != EINTR && code != EAGAIN) {
                return tl::unexpected(code);
            }
        }
        std::string line = input_.substr(0, end);
        input_.erase(0, end + 1);
        return line;
    }

private:
    // 0 or an errno value.
    int read_more(int limit_ms) {
        if (input_.size() > text_bytes_max) {
            return EMSGSIZE;
        }
        pollfd readable = {socket_.get(), POLLIN, 0};
        if (const int ready = ::poll(&readable, 1, limit_ms); ready != 1) {
            return ready == 0 ? ETIMEDOUT : errno;
        }
        std::array<char, 16384> part;
        const ssize_t size = ::recv(socket_.get(), part.data(), part.size(), 0);
        if (size <= 0) {
            return size == 0 ? ENOTCONN : errno;
        }
        input_.append(part.data(), static_cast<std::size_t>(size));
        return 0;
    }

    owned_fd socket_;
    std::string input_;
};

} // namespace

channel_result<std::unique_ptr<control_channel>> connect_by_socket(wait_limit limit) {
    owned_fd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const sockaddr_un address = control_address();
    if (!socket.valid() ||
        ::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
        return tl::unexpected(errno);
    }
    if (!is_peer_root(socket.get())) {
        return tl::unexpected(EPERM);
    }
    std::unique_ptr<control_channel> made = std::make_unique<socket_channel>(std::move(socket));
    if (const auto greeting = made->receive(limit); !greeting) {
        return tl::unexpected(greeting.error());
    }
    return made;
}

} // namespace lockstep::daemon
