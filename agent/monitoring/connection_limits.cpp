#include "agent/monitoring/connection_limits.hpp"

#include <sys/socket.h>

namespace lockstep::monitoring {

void connection_limits::opened(int socket) {
    if (open_.size() == connections_max) {
        end_oldest();
    }
    open_.push_back({socket, std::chrono::steady_clock::now() + request_time_max});
}

void connection_limits::request_ended(int socket) {
    const std::size_t before = open_.size();
    closed(socket);
    if (open_.size() != before) {
        opened(socket);
    }
}

void connection_limits::closed(int socket) {
    std::erase_if(open_, [socket](const connection& each) { return each.socket == socket; });
}

void connection_limits::end_overdue() {
    while (!open_.empty() && open_.front().deadline <= std::chrono::steady_clock::now()) {
        end_oldest();
    }
}

void connection_limits::end_oldest() {
    ::shutdown(open_.front().socket, SHUT_RDWR);
    open_.erase(open_.begin());
}

} // namespace lockstep::monitoring
