#include "kernel/host/worker_thread.hpp"

#include <unistd.h>

#include <optional>

#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::host;

void finish(event_loop& loop) {
    for (int pass = 0; pass < 60 && loop.pending() != 0; ++pass) {
        loop.run_once(second);
    }
    assert_int_equal(loop.pending(), 0);
}

void the_loop_gets_the_result_of_another_thread(void**) {
    const auto loop = std::move(*event_loop::create());
    worker_thread worker(*loop);
    for (int round = 0; round < 100; ++round) {
        pid_t worked_in = 0;
        pid_t seen = 0;
        assert_true(worker.run([&] { worked_in = ::gettid(); }, [&] { seen = worked_in; }));
        assert_true(worker.is_busy());
        assert_false(worker.run([] {}, [] {}));
        finish(*loop);
        assert_true(seen != 0 && seen != ::gettid());
        assert_false(worker.is_busy());
    }
}

void cancelled_work_has_ended_and_is_not_reported(void**) {
    const auto loop = std::move(*event_loop::create());
    worker_thread worker(*loop);
    bool has_worked = false;
    assert_true(worker.run([&] { has_worked = true; }, [] { fail(); }));
    worker.cancel();
    assert_true(has_worked);
    finish(*loop);
    assert_true(worker.run([] {}, [] {}));
    finish(*loop);
}

void a_worker_may_be_destroyed_while_it_works_or_reports(void**) {
    const auto loop = std::move(*event_loop::create());
    std::optional<worker_thread> worker(*loop);
    assert_true(worker->run([] {}, [] { fail(); }));
    worker.emplace(*loop);
    assert_true(worker->run([] {}, [&] { worker.reset(); }));
    finish(*loop);
    assert_false(worker.has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_loop_gets_the_result_of_another_thread),
        cmocka_unit_test(cancelled_work_has_ended_and_is_not_reported),
        cmocka_unit_test(a_worker_may_be_destroyed_while_it_works_or_reports),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
