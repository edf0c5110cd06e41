#include "ocf/trace.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <string_view>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "kernel/base/local_time.hpp"
#include "kernel/base/owned_fd.hpp"

extern char** environ; // POSIX; declared by no header in strict mode

namespace lockstep::ocf {

namespace {

constexpr const char* trace_directory = "/tmp/drbd.ocf.ra.debug";
constexpr mode_t for_others = 077;

// Anybody may make things in /tmp: only root's own directory is written to, and no link followed.
owned_fd open_trace() {
    const owned_fd directory(
        ::open(trace_directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    struct stat file_status {};
    if (!directory.valid() || ::fstat(directory.get(), &file_status) != 0 ||
        file_status.st_uid != 0 || (file_status.st_mode & for_others) != 0) {
        return {};
    }
    return owned_fd(::openat(directory.get(), "log", O_WRONLY | O_APPEND | O_NOFOLLOW | O_CLOEXEC));
}

const owned_fd& trace_file() {
    static const owned_fd file = open_trace();
    return file;
}

} // namespace

void trace(const std::string& text) {
    if (!trace_file().valid()) {
        return;
    }
    const auto now =
        std::chrono::time_point_cast<std::chrono::milliseconds>(std::chrono::system_clock::now());
    const auto ms = now.time_since_epoch().count() % 1000;
    const std::string line =
        fmt::format("{:%F %T}.{:03} [{}] {}\n",
                    local_time(std::chrono::system_clock::to_time_t(now)), ms, ::getpid(), text);
    [[maybe_unused]] const ssize_t written = ::write(trace_file().get(), line.data(), line.size());
}

void trace_environment() {
    for (char** each = environ; trace_file().valid() && *each != nullptr; ++each) {
        if (std::string_view(*each).starts_with("OCF_")) {
            trace(*each);
        }
    }
}

} // namespace lockstep::ocf
