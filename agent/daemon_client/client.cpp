#include "agent/daemon_client/client.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

namespace lockstep::daemon {

constexpr const char* start_remedy = "look at its log, and start it: systemctl start lockstepd";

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

result<control_client> control_client::connect(std::size_t bytes_max,
                                               std::optional<std::chrono::milliseconds> limit) {
    if (::geteuid() != 0) {
        return fail("only root can ask lockstepd", {}, "run the command as root");
    }
    auto channel = connect_by_socket(limit);
    if (!channel && (channel.error() == ENOENT || channel.error() == ECONNREFUSED)) {
        channel = connect_by_libqb(bytes_max, limit);
    }
    if (channel) {
        return control_client(*std::move(channel));
    }
    if (channel.error() == EPERM) {
        return fail("lockstepd of this node can't be reached: a process that is not root's listens "
                    "in its place, and is ignored",
                    {}, start_remedy);
    }
    return fail_errno(channel.error(), "lockstepd of this node can't be reached", {}, start_remedy);
}

result<> control_client::send(const request& what) {
    if (const auto sent = channel_->send(text_of(what)); !sent) {
        return fail_errno(sent.error(), "lockstepd of this node does not listen", {}, start_remedy);
    }
    return {};
}

result<answer> control_client::await(std::optional<std::chrono::milliseconds> limit,
                                     const std::function<void()>& late) {
    const auto text = channel_->receive(limit);
    if (text) {
        return parse_answer(*text);
    }
    if (text.error() != ETIMEDOUT) {
        return fail_errno(text.error(),
                          "lockstepd of this node closed the connection before it answered", {},
                          start_remedy);
    }
    if (late) {
        late();
    }
    return fail("lockstepd of this node did not complete the request in time", {},
                "lockstep status says what it waits for, lockstep log what went wrong; "
                "lockstep --wait gives it more time");
}

} // namespace lockstep::daemon
