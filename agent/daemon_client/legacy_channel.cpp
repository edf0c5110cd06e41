#include <poll.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include <qb/qbipcc.h>

#include "agent/daemon_client/channel.hpp"
#include "agent/daemon_client/request.hpp"
#include "kernel/base/peer_user.hpp"

namespace lockstep::daemon {

namespace {

// libqb looks whether the other side still lives when a wait has ended, and not before.
constexpr std::chrono::milliseconds one_wait{250};

class legacy_channel final : public control_channel {
public:
    explicit legacy_channel(qb_ipcc_connection_t* to)
        : to_(to, qb_ipcc_disconnect),
          buffer_(static_cast<std::size_t>(qb_ipcc_get_buffer_size(to))) {}

    channel_result<> send(const std::string& text) override {
        qb_ipc_request_header head = {};
        head.size = static_cast<std::int32_t>(sizeof head + text.size());
        const iovec parts[] = {{&head, sizeof head}, {const_cast<char*>(text.data()), text.size()}};
        if (const ssize_t sent = qb_ipcc_sendv(to_.get(), parts, 2); sent < 0) {
            return tl::unexpected(static_cast<int>(-sent));
        }
        return {};
    }

    channel_result<std::string> receive(wait_limit limit) override {
        const ssize_t came = fill_buffer(limit);
        if (came < static_cast<ssize_t>(sizeof(qb_ipc_response_header))) {
            return tl::unexpected(came < 0 ? static_cast<int>(-came) : EPROTO);
        }
        return std::string(buffer_.data() + sizeof(qb_ipc_response_header), buffer_.data() + came);
    }

private:
    ssize_t fill_buffer(wait_limit limit) {
        using clock = std::chrono::steady_clock;
        const clock::time_point began = clock::now();
        for (;;) {
            auto wait = one_wait;
            if (limit) {
                const auto gone =
                    std::chrono::ceil<std::chrono::milliseconds>(clock::now() - began);
                wait = std::clamp(*limit - gone, std::chrono::milliseconds{0}, one_wait);
            }
            const ssize_t came = qb_ipcc_recv(to_.get(), buffer_.data(), buffer_.size(),
                                              static_cast<std::int32_t>(wait.count()));
            if (came != -ETIMEDOUT && came != -EAGAIN) {
                return came;
            }
            if (limit && clock::now() - began >= *limit) {
                return -ETIMEDOUT;
            }
        }
    }

    std::unique_ptr<qb_ipcc_connection_t, void (*)(qb_ipcc_connection_t*)> to_;
    std::vector<char> buffer_;
};

// libqb frees a half-made connection only when it fails. The listener's response names files that
// libqb would open, so it is discarded unread.
void abandon(qb_ipcc_connection_t* connection, int socket) {
    ::shutdown(socket, SHUT_RDWR);
    std::vector<char> discarded(4096);
    while (::recv(socket, discarded.data(), discarded.size(), MSG_DONTWAIT) > 0) {
    }
    if (qb_ipcc_connect_continue(connection) == 0) {
        qb_ipcc_disconnect(connection);
    }
}

} // namespace

channel_result<std::unique_ptr<control_channel>> connect_by_libqb(std::size_t bytes_max,
                                                                  wait_limit limit) {
    pollfd accepted = {-1, POLLIN, 0};
    qb_ipcc_connection_t* const to = qb_ipcc_connect_async(service_name, bytes_max, &accepted.fd);
    if (to == nullptr) {
        return tl::unexpected(errno);
    }
    const bool is_root = is_peer_root(accepted.fd);
    if (!is_root || ::poll(&accepted, 1, limit ? static_cast<int>(limit->count()) : -1) != 1) {
        abandon(to, accepted.fd);
        return tl::unexpected(is_root ? ETIMEDOUT : EPERM);
    }
    if (const int code = qb_ipcc_connect_continue(to); code != 0) {
        return tl::unexpected(code < 0 ? -code : EPROTO);
    }
    return std::make_unique<legacy_channel>(to);
}

} // namespace lockstep::daemon
