// Programs beside a real main loop: what they are given, what they say, and how they end.
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <optional>
#include <string>

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/process/child_process.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::daemon;

struct outcome {
    child_end end;
    std::string printed;
};

// Runs it to its end.
outcome run(const program& what) {
    qb_loop_t* const loop = qb_loop_create();
    outcome all;
    {
        child_process::hooks calls;
        calls.printed = [&](std::string_view text) { all.printed += text; };
        calls.ended = [&](const child_end& end) {
            all.end = end;
            qb_loop_stop(loop);
        };
        const auto child = child_process::start(loop, what, std::move(calls));
        assert_true(child.has_value());
        qb_loop_run(loop);
    }
    qb_loop_destroy(loop);
    return all;
}

void it_reads_its_input(void**) {
    const std::string much(300'000, 'x');
    const outcome all = run({{"sh", "-c", "wc -c; echo odd >&2; exit 3"}, much, {}, {}});
    assert_int_equal(std::atoi(all.printed.c_str()), 300'000);
    assert_int_equal(*all.end.exit_code, 3);
    assert_string_equal(all.end.text().c_str(), "exit code 3: odd");
    assert_string_equal(run({{"cat"}, {}, {}, {}}).printed.c_str(), "");
}

void its_environment_takes_the_place_of_ours(void**) {
    ::setenv("LOCKSTEP_TEST", "before", 1);
    ::setenv("LOCKSTEP_TEST_TOO", "stays", 1);
    const outcome all = run({{"sh", "-c", "echo $LOCKSTEP_TEST $LOCKSTEP_TEST_TOO $LC_ALL"},
                             {},
                             {"LOCKSTEP_TEST=now"},
                             {}});
    assert_string_equal(all.printed.c_str(), "now stays C\n");
}

// Whoever is started inherits the pipe, which ends when the last of them is gone. That may be a
// while after the program itself.
void one_that_takes_too_long_is_killed_with_what_it_started(void**) {
    int ends[2];
    assert_int_equal(::pipe(ends), 0);
    outcome all;
    // On a busy machine the limit may be over before the shell has started anything.
    for (std::chrono::milliseconds limit(100); all.printed.empty(); limit *= 2) {
        all = run({{"sh", "-c", "sleep 1000 & echo started; wait"}, {}, {}, limit});
        assert_true(all.end.too_late);
        assert_false(all.end.exit_code.has_value());
    }
    ::close(ends[1]);
    pollfd all_gone{ends[0], POLLIN, 0};
    assert_int_equal(::poll(&all_gone, 1, 60'000), 1);
    ::close(ends[0]);
}

void nothing_is_left_of_one_that_nobody_waits_for(void**) {
    qb_loop_t* const loop = qb_loop_create();
    pid_t pid = 0;
    {
        child_process::hooks calls;
        calls.printed = [&](std::string_view text) {
            pid = std::atoi(std::string(text).c_str());
            qb_loop_stop(loop);
        };
        const auto child = child_process::start(
            loop, {{"sh", "-c", "echo $$; exec sleep 1000"}, {}, {}, {}}, std::move(calls));
        assert_true(child.has_value());
        qb_loop_run(loop);
    }
    qb_loop_destroy(loop);
    siginfo_t how{};
    ::waitid(P_PID, static_cast<id_t>(pid), &how, WEXITED | WNOWAIT); // it is dead from here on
    run({{"true"}, {}, {}, {}});
    assert_int_equal(::waitpid(pid, nullptr, WNOHANG), -1);
    assert_int_equal(errno, ECHILD);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(it_reads_its_input),
        cmocka_unit_test(its_environment_takes_the_place_of_ours),
        cmocka_unit_test(one_that_takes_too_long_is_killed_with_what_it_started),
        cmocka_unit_test(nothing_is_left_of_one_that_nobody_waits_for),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
