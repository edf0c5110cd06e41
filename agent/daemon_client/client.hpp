// A program's way to ask lockstepd of this node.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "agent/daemon_client/channel.hpp"
#include "agent/daemon_client/request.hpp"

namespace lockstep::daemon {

// Waits for the answer; none as limit: as long as it takes. An error: no daemon, or it went away.
// `late`: called when the time is up, while what was asked for still stands.
result<answer> ask(const request& what, std::optional<std::chrono::milliseconds> limit,
                   const std::function<void()>& late = {});

// For one request after the other. After an error an answer may still come: make a new one.
class control_client {
public:
    // Without a limit it waits for a daemon that stands still.
    static result<control_client> connect(std::size_t bytes_max,
                                          std::optional<std::chrono::milliseconds> limit);

    result<> send(const request& what);
    result<answer> await(std::optional<std::chrono::milliseconds> limit,
                         const std::function<void()>& late = {});

private:
    explicit control_client(std::unique_ptr<control_channel> channel)
        : channel_(std::move(channel)) {}

    std::unique_ptr<control_channel> channel_;
};

} // namespace lockstep::daemon
