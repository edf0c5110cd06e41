// Handlers: the user's programs that DRBD calls at certain events.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

class helpers {
public:
    explicit helpers(resource_context& context) : context_(context) {}

    // `done` gets the exit code; empty if nobody waits for it. The handler never holds up anything
    // but what waits in `done`.
    void call_for_volume(std::string_view name, volume& target, std::function<void(int)> done);
    void call_for_peer(std::string_view name, peer_volume& there, std::function<void(int)> done);
    void call_for_resource(std::string_view name, std::string_view reason,
                           std::function<void(int)> done);
    // Returns the ID of the call, which was next_id() before.
    std::uint64_t call(helper_call out, std::function<void(int)> done);
    void finished(std::uint64_t id, int exit_code);
    // Calls are numbered in the order of their start.
    std::uint64_t next_id() const { return next_id_; }
    bool runs_any_before(std::uint64_t id) const {
        return !running_.empty() && running_.begin()->first < id;
    }

private:
    struct running {
        std::string name;
        instant begun;
        std::function<void(int)> done;
    };

    resource_context& context_;
    std::uint64_t next_id_ = 1;
    std::map<std::uint64_t, running> running_;
};

// When a fence handler that gave no valid answer is called again.
// The pause doubles with each failure in a row. It stays short while writes wait for the answer.
constexpr instant handler_retry_pause(unsigned earlier_failures, bool writes_wait) {
    return nanoseconds_per_second << std::min(earlier_failures, writes_wait ? 3U : 8U);
}

} // namespace lockstep::replica
