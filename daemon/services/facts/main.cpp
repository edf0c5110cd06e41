// lockstep-facts QUESTION_FILE MEMORY_FILE: asks the kernel what the services of this node do, for
// lockstepd. See inquiry.hpp. It changes nothing, and ends when nobody reads its output any more.
#include <sys/signalfd.h>

#include <cstdio>
#include <cstdlib>

#include <fmt/format.h>

#include "daemon/services/facts/examiner.hpp"
#include "kernel/base/text_file.hpp"

namespace {

using namespace lockstep;

void print(const std::string& line) {
    if (std::fputs(line.c_str(), stdout) < 0 || std::fflush(stdout) != 0) {
        std::_Exit(0);
    }
}

void read_question(const std::string& file, facts::examiner& examiner) {
    const auto asked = read_file_unchanged(file).and_then(facts::question_in);
    if (!asked) {
        fmt::print(stderr, "{}\n", asked.error().text());
        std::_Exit(1);
    }
    examiner.ask(*asked);
}

} // namespace

int main(int argc, char** argv) try {
    if (argc != 3) {
        std::fputs("usage: lockstep-facts QUESTION_FILE MEMORY_FILE\n", stderr);
        return 2;
    }
    sigset_t signals;
    ::sigemptyset(&signals);
    ::sigaddset(&signals, facts::question_signal);
    ::sigprocmask(SIG_BLOCK, &signals, nullptr);
    const int signalled = ::signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
    if (signalled < 0) {
        std::perror("signalfd");
        return 1;
    }
    qb_loop_t* const loop = qb_loop_create();
    facts::examiner examiner(loop, argv[2],
                             [](const facts::answers& changed) { print(facts::to_line(changed)); });
    const daemon::watched_descriptor questions(loop, signalled, [&] {
        if (signalfd_siginfo taken{}; ::read(signalled, &taken, sizeof taken) > 0) {
            read_question(argv[1], examiner);
        }
    });
    daemon::loop_watch reader(loop, [loop](int) { qb_loop_stop(loop); });
    reader.start(STDOUT_FILENO);
    daemon::loop_timer heartbeat(loop, [&heartbeat] {
        print("\n");
        heartbeat.set(facts::heartbeat_interval);
    });
    heartbeat.set({});
    read_question(argv[1], examiner);
    qb_loop_run(loop);
    return 0;
} catch (const std::exception& problem) {
    std::fprintf(stderr, "%s\n", problem.what());
    return 1;
}
