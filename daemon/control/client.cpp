#include "daemon/control/client.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>

#include <qb/qbipcc.h>

namespace lockstep::daemon {

namespace {

constexpr const char* remedy = "look at its log, and start it: systemctl start lockstepd";

// libqb looks whether the other side still lives when a wait has ended, and not before.
constexpr std::chrono::milliseconds one_wait{250};

ssize_t receive(qb_ipcc_connection_t* from, std::vector<char>& buffer,
                std::optional<std::chrono::milliseconds> limit) {
    using clock = std::chrono::steady_clock;
    const clock::time_point began = clock::now();
    for (;;) {
        auto wait = one_wait;
        if (limit) {
            const auto gone = std::chrono::ceil<std::chrono::milliseconds>(clock::now() - began);
            wait = std::clamp(*limit - gone, std::chrono::milliseconds{0}, one_wait);
        }
        const ssize_t came = qb_ipcc_recv(from, buffer.data(), buffer.size(),
                                          static_cast<std::int32_t>(wait.count()));
        const bool is_over = limit && clock::now() - began >= *limit;
        if ((came != -ETIMEDOUT && came != -EAGAIN) || is_over) {
            return came;
        }
    }
}

// Null, and errno, if not.
qb_ipcc_connection_t* connect_within(std::size_t bytes_max, std::chrono::milliseconds limit) {
    pollfd accepted = {-1, POLLIN, 0};
    qb_ipcc_connection_t* const to = qb_ipcc_connect_async(service_name, bytes_max, &accepted.fd);
    if (to == nullptr) {
        return nullptr;
    }
    if (::poll(&accepted, 1, static_cast<int>(limit.count())) != 1) {
        ::shutdown(accepted.fd, SHUT_RDWR); // libqb frees a half-made one only when it fails
        if (qb_ipcc_connect_continue(to) == 0) {
            qb_ipcc_disconnect(to);
        }
        errno = ETIMEDOUT;
        return nullptr;
    }
    return qb_ipcc_connect_continue(to) == 0 ? to : nullptr;
}

} // namespace

result<answer> ask(const request& what, std::optional<std::chrono::milliseconds> limit,
                   const std::function<void()>& late) {
    const bool is_short =
        what.what == verb::fence_peer || what.what == verb::look || what.what == verb::current;
    // Who does not wait for the answer wants to be heard all the same.
    constexpr std::chrono::milliseconds heard_within{5000};
    const auto patience = limit ? std::optional(std::max(*limit, heard_within)) : std::nullopt;
    return control_client::connect(is_short ? short_text_bytes_max : text_bytes_max, patience)
        .and_then([&](control_client&& client) {
            return client.send(what).and_then([&] { return client.await(limit, late); });
        });
}

void control_client::disconnecting::operator()(qb_ipcc_connection* connection) const {
    qb_ipcc_disconnect(connection);
}

control_client::control_client(qb_ipcc_connection* to)
    : to_(to), buffer_(static_cast<std::size_t>(qb_ipcc_get_buffer_size(to))) {}

result<control_client> control_client::connect(std::size_t bytes_max,
                                               std::optional<std::chrono::milliseconds> limit) {
    qb_ipcc_connection* const to =
        limit ? connect_within(bytes_max, *limit) : qb_ipcc_connect(service_name, bytes_max);
    if (to == nullptr) {
        return fail_errno(errno, "lockstepd of this node can't be reached", {}, remedy);
    }
    return control_client(to);
}

result<> control_client::send(const request& what) {
    const std::string text = text_of(what);
    qb_ipc_request_header head = {};
    head.size = static_cast<std::int32_t>(sizeof head + text.size());
    const iovec parts[] = {{&head, sizeof head}, {const_cast<char*>(text.data()), text.size()}};
    if (const ssize_t sent = qb_ipcc_sendv(to_.get(), parts, 2); sent < 0) {
        return fail_errno(static_cast<int>(-sent), "lockstepd of this node does not listen", {},
                          remedy);
    }
    return {};
}

result<answer> control_client::await(std::optional<std::chrono::milliseconds> limit,
                                     const std::function<void()>& late) {
    const ssize_t came = receive(to_.get(), buffer_, limit);
    if (came == -ETIMEDOUT || came == -EAGAIN) {
        if (late) {
            late();
        }
        return fail("lockstepd of this node did not complete the request in time", {},
                    "lockstep status says what it waits for, lockstep log what went wrong; "
                    "lockstep --wait gives it more time");
    }
    if (came < static_cast<ssize_t>(sizeof(qb_ipc_response_header))) {
        return fail_errno(came < 0 ? static_cast<int>(-came) : EPROTO,
                          "lockstepd of this node closed the connection before it answered", {},
                          remedy);
    }
    return parse_answer({buffer_.data() + sizeof(qb_ipc_response_header),
                         static_cast<std::size_t>(came) - sizeof(qb_ipc_response_header)});
}

} // namespace lockstep::daemon
