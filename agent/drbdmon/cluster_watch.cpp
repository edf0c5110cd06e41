#include "agent/drbdmon/cluster_watch.hpp"

#include <unistd.h>

#include <chrono>
#include <utility>

#include "agent/daemon_client/socket.hpp"

namespace lockstep::drbdmon {

constexpr std::chrono::seconds patience{2};

void cluster_watch::ask() {
    const auto sent = [this] { return client_ && client_->send(daemon::request()); };
    if (sent()) {
        return;
    }
    // There was no daemon, or that one has ended.
    client_ = daemon::control_client::connect(daemon::text_bytes_max, patience);
    if (!sent()) {
        client_ = fail("not connected");
    }
}

status::daemon_answer cluster_watch::answer() {
    auto said = client_.and_then([](daemon::control_client& it) { return it.await(patience); });
    if (!said) {
        client_ = tl::unexpected(said.error());
        // A daemon that is stopped in good order removes its socket.
        return {std::nullopt, ::access(daemon::control_socket, F_OK) == 0};
    }
    if (said->text != text_) {
        text_ = std::move(said->text);
        auto read = status::parse_cluster_status(text_);
        status_ = read ? std::optional(std::move(*read)) : std::nullopt;
    }
    return {status_, !status_};
}

} // namespace lockstep::drbdmon
