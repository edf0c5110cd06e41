// Programs beside a real main loop: what they are given, what they say, and how they end.
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <optional>
#include <string>

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/base/process/child_process.hpp"
#include "daemon/base/process/printable.hpp"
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
        const child_process child(loop, what, std::move(calls));
        qb_loop_run(loop);
    }
    qb_loop_destroy(loop);
    return all;
}

struct empty_program {
    std::string path = "./empty-XXXXXX";

    empty_program() {
        const int file = ::mkstemp(path.data());
        assert_int_equal(::fchmod(file, 0700), 0);
        ::close(file);
    }
    ~empty_program() { ::unlink(path.c_str()); }
    empty_program(const empty_program&) = delete;
    empty_program& operator=(const empty_program&) = delete;
};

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
        const child_process child(loop, {{"sh", "-c", "echo $$; exec sleep 1000"}, {}, {}, {}},
                                  std::move(calls));
        qb_loop_run(loop);
    }
    qb_loop_destroy(loop);
    siginfo_t how{};
    ::waitid(P_PID, static_cast<id_t>(pid), &how, WEXITED | WNOWAIT); // it is dead from here on
    run({{"true"}, {}, {}, {}});
    assert_int_equal(::waitpid(pid, nullptr, WNOHANG), -1);
    assert_int_equal(errno, ECHILD);
}

void one_that_cannot_be_started_says_why(void**) {
    const child_end missing = run({{"no-such-program"}, {}, {}, {}}).end;
    assert_int_equal(missing.not_started->code, ENOENT);
    assert_true(missing.text().find("no-such-program") != std::string::npos);
    // The shell would run an empty file with success, which a fence agent must never have.
    const empty_program empty;
    assert_int_equal(run({{empty.path}, {}, {}, {}}).end.not_started->code, ENOEXEC);
}

// A lease on the file stands for a slow disk: it makes execve() wait, for up to 45 s.
void a_program_that_does_not_load_holds_up_nothing(void**) {
    const empty_program slow;
    const int lease = ::open(slow.path.c_str(), O_RDONLY | O_CLOEXEC);
    std::signal(SIGIO, SIG_IGN);
    assert_int_equal(::fcntl(lease, F_SETLEASE, F_WRLCK), 0);
    qb_loop_t* const loop = qb_loop_create();
    {
        std::optional<child_end> end;
        child_process waiting(loop, {{slow.path}, {}, {}, {}}, {{}, [&](const child_end& how) {
                                                                    end = how;
                                                                    qb_loop_stop(loop);
                                                                }});
        const child_process other(loop, {{"true"}, {}, {}, {}},
                                  {{}, [&](const child_end& how) {
                                       assert_true(how.exit_code == 0);
                                       assert_false(end.has_value());
                                       waiting.kill();
                                   }});
        qb_loop_run(loop);
        assert_string_equal(end->text().c_str(), "killed");
    }
    qb_loop_destroy(loop);
    ::close(lease);
}

void its_long_output_is_cut_between_words(void**) {
    assert_string_equal(lockstep::daemon::cut_at_word("no such file", 12).c_str(), "no such file");
    assert_string_equal(lockstep::daemon::cut_at_word("no such file", 10).c_str(), "no such ...");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(it_reads_its_input),
        cmocka_unit_test(its_long_output_is_cut_between_words),
        cmocka_unit_test(its_environment_takes_the_place_of_ours),
        cmocka_unit_test(one_that_takes_too_long_is_killed_with_what_it_started),
        cmocka_unit_test(nothing_is_left_of_one_that_nobody_waits_for),
        cmocka_unit_test(one_that_cannot_be_started_says_why),
        cmocka_unit_test(a_program_that_does_not_load_holds_up_nothing),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
