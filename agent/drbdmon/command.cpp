#include "agent/drbdmon/command.hpp"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>

#include <fmt/format.h>

#include "kernel/base/program.hpp"

namespace lockstep::drbdmon {

namespace {

std::string last_line(std::string text) {
    while (!text.empty() && text.back() == '\n') {
        text.pop_back();
    }
    return text.substr(text.rfind('\n') + 1);
}

} // namespace

command::command(const std::string& verb, const std::string& resource)
    : words_(fmt::format("drbdadm {} {}", verb, resource)) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC | O_NONBLOCK) != 0) {
        said_ = std::strerror(errno);
        return;
    }
    output_ = ends[0];
    const auto started = start_program({.words = {"drbdadm", verb, resource},
                                        .input = program_start::null_device,
                                        .output = ends[1],
                                        .errors = ends[1]});
    ::close(ends[1]);
    process_ = started.value_or(-1);
    if (!started) {
        said_ = std::strerror(started.error().code);
    }
}

// What it was told goes on.
command::~command() {
    if (output_ >= 0) {
        ::close(output_);
    }
}

std::optional<std::string> command::outcome() {
    std::array<char, 4096> some;
    ssize_t came = 0;
    while (output_ >= 0 && (came = ::read(output_, some.data(), some.size())) > 0) {
        said_.append(some.data(), static_cast<std::size_t>(came));
    }
    int status = 0;
    if (process_ >= 0 && ::waitpid(process_, &status, WNOHANG) == 0) {
        return std::nullopt;
    }
    const bool is_good = process_ >= 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0;
    const std::string last = last_line(said_);
    return fmt::format("{}: {}", words_, !last.empty() ? last : is_good ? "done" : "it has failed");
}

} // namespace lockstep::drbdmon
