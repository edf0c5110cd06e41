// lockstep-engine: the process of one resource. Started by `drbdsetup new-resource`, which reads
// from its standard output whether it came up (kernel/control/protocol/launch.hpp).
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "kernel/control/protocol/launch.hpp"
#include "kernel/control/protocol/reply.hpp"
#include "kernel/engine_process.hpp"

namespace {

using namespace lockstep;

void say(std::string_view text) {
    while (!text.empty()) {
        const ssize_t count = ::write(STDOUT_FILENO, text.data(), text.size());
        if (count <= 0) {
            return;
        }
        text.remove_prefix(static_cast<std::size_t>(count));
    }
}

int report(const error& problem) {
    control::reply reply;
    reply.ok = false;
    reply.code = problem.code;
    reply.text = problem.where.empty() ? problem.what : problem.where + ": " + problem.what;
    reply.remedy = problem.remedy;
    say(control::encode(reply));
    return 1;
}

// Nothing of the caller is held on to: no directory, no terminal, no pipe.
void leave_caller() {
    ::setsid();
    ::umask(077);
    if (::chdir("/") != 0) {
        return;
    }
    const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
    ::dup2(null, STDIN_FILENO);
}

// None unless a keeper has started this engine. Programs that it runs are not to think so, too.
owned_fd inherited_keeper() {
    const char* const number = std::getenv(host::keeper_socket_variable);
    if (number == nullptr) {
        return {};
    }
    owned_fd socket(static_cast<int>(std::strtol(number, nullptr, 10)));
    ::fcntl(socket.get(), F_SETFD, FD_CLOEXEC);
    ::unsetenv(host::keeper_socket_variable);
    return socket;
}

void end_output() {
    const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
    ::dup2(null, STDOUT_FILENO);
    ::dup2(null, STDERR_FILENO);
}

} // namespace

int main(int count, char** arguments) {
    const std::vector<std::string> words(arguments + 1, arguments + count);
    for (const std::string& word : words) {
        if (word == "--help" || word == "--version") {
            say(word == "--help" ? engine::usage() : "lockstep-engine " LOCKSTEP_VERSION "\n");
            return 0;
        }
    }
    auto settings = engine::parse_settings(words);
    if (!settings) {
        return report(settings.error());
    }
    if (const auto problem = control::name_problem(settings->resource); !problem.empty()) {
        return report(error{std::string(problem), settings->resource,
                            "lockstep-engine --help shows the usage", 162});
    }
    leave_caller();
    owned_fd to_keeper = inherited_keeper();
    if (!to_keeper.valid()) {
        ::close_range(STDERR_FILENO + 1, ~0U, 0); // the caller's locks and pipes
    }
    engine::process process(std::move(*settings));
    if (auto started =
            to_keeper.valid() ? process.start_as_successor(std::move(to_keeper)) : process.start();
        !started) {
        ::_exit(report(started.error()));
    }
    say(control::ready_line);
    end_output();
    process.run();
    return 0;
}
