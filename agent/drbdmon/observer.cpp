#include "agent/drbdmon/observer.hpp"

#include <unistd.h>

#include <array>
#include <ctime>
#include <utility>

#include <fmt/format.h>

namespace lockstep::drbdmon {

namespace {

std::string time_now() {
    const std::time_t seconds = std::time(nullptr);
    std::tm local{};
    ::localtime_r(&seconds, &local);
    return fmt::format("{:02}:{:02}:{:02}", local.tm_hour, local.tm_min, local.tm_sec);
}

std::string host_name() {
    std::array<char, 256> name{};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "this node";
}

} // namespace

void observer::look(scene& into) {
    cluster_.ask();
    engines_.look(into.resources, into.silent);
    into.daemon = cluster_.answer();
    into.node = host_name();
    into.time = time_now();
    // The page looks only while somebody visits it.
    const auto now = std::chrono::steady_clock::now();
    const bool was_watching = now - std::exchange(last_look_, now) < std::chrono::seconds(5);
    changes_.look(into.resources, was_watching ? into.time : "before " + into.time);
    into.changes = changes_.lines();
}

} // namespace lockstep::drbdmon
