#include "daemon/cli/lockstep_setup/actions/progress_bar.hpp"

#include <unistd.h>

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::daemon {

progress_bar::progress_bar(std::uint64_t total_bytes)
    : total_bytes_(total_bytes), is_terminal_(::isatty(STDOUT_FILENO) != 0) {}

progress_bar::~progress_bar() {
    if (is_terminal_ && shown_percent_ != 0) {
        std::fputs("\r\033[K", stdout);
    }
}

void progress_bar::add(std::uint64_t bytes) {
    constexpr std::uint64_t shown_from_bytes = std::uint64_t{16} << 20U;
    constexpr std::uint64_t columns = 40;
    done_bytes_ = std::min(done_bytes_ + bytes, total_bytes_);
    const std::uint64_t percent =
        total_bytes_ < shown_from_bytes ? 0 : done_bytes_ * 100 / total_bytes_;
    if (is_terminal_ ? percent == shown_percent_ : percent / 10 == shown_percent_ / 10) {
        return;
    }
    shown_percent_ = percent;
    fmt::print("{}  [{:<{}}] {:3} % of {} MiB{}", is_terminal_ ? "\r" : "",
               std::string(percent * columns / 100, '#'), columns, percent, total_bytes_ >> 20U,
               is_terminal_ ? "" : "\n");
    std::fflush(stdout);
}

} // namespace lockstep::daemon
