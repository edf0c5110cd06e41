// Work on other threads beside a real main loop. `./check full sanitizers` also runs it with
// ThreadSanitizer.
#include <future>
#include <list>
#include <memory>
#include <string>

#include "daemon/base/loop/background_call.hpp"
#include "unit/cmocka.hpp"

namespace {

using lockstep::daemon::background_call;

struct own_loop : std::unique_ptr<qb_loop_t, void (*)(qb_loop_t*)> {
    own_loop() : unique_ptr(qb_loop_create(), qb_loop_destroy) {}
};

void each_call_gets_its_own_result_also_beyond_the_number_of_threads(void**) {
    const own_loop loop;
    std::list<background_call> calls;
    int open = 100;
    for (int each = 0; each < open; ++each) {
        const auto done = [&, each](const std::string& text) {
            assert_true(text == std::string(100, 'x') + std::to_string(each));
            if (--open == 0) {
                qb_loop_stop(loop.get());
            }
        };
        const auto work = [each] { return std::string(100, 'x') + std::to_string(each); };
        assert_int_equal(calls.emplace_back(loop.get()).run(work, done), 0);
    }
    qb_loop_run(loop.get());
}

void work_that_hangs_holds_up_neither_other_work_nor_its_owners_end(void**) {
    const own_loop loop;
    std::promise<int> release;
    const auto ended = std::make_shared<std::promise<void>>();
    auto hung = std::make_unique<background_call>(loop.get());
    hung->run(
        [value = release.get_future().share(), ended] {
            value.wait();
            ended->set_value();
            return value.get();
        },
        [](int) { assert_true(false); });
    background_call other(loop.get());
    const auto stop = [&](int) { qb_loop_stop(loop.get()); };
    other.run([] { return 0; }, stop);
    qb_loop_run(loop.get());
    hung.reset();
    release.set_value(1);
    ended->get_future().wait();
    other.run([] { return 0; }, stop);
    qb_loop_run(loop.get());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(each_call_gets_its_own_result_also_beyond_the_number_of_threads),
        cmocka_unit_test(work_that_hangs_holds_up_neither_other_work_nor_its_owners_end),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
