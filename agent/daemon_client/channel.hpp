// A client's connection to lockstepd. It is made only to a listener of root.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include <tl/expected.hpp>

namespace lockstep::daemon {

// The error is an errno value: ETIMEDOUT after the limit, and EPERM for another user's listener.
template <class T = void>
using channel_result = tl::expected<T, int>;
using wait_limit = std::optional<std::chrono::milliseconds>; // none: unlimited

class control_channel {
public:
    virtual ~control_channel() = default;
    virtual channel_result<> send(const std::string& text) = 0;
    virtual channel_result<std::string> receive(wait_limit limit) = 0;
};

channel_result<std::unique_ptr<control_channel>> connect_by_socket(wait_limit limit);
// To a daemon of an earlier release, which has only libqb's IPC.
channel_result<std::unique_ptr<control_channel>> connect_by_libqb(std::size_t bytes_max,
                                                                  wait_limit limit);

} // namespace lockstep::daemon
