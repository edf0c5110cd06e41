// The loop on a kernel whose workers would block in a send. The test hides the newer features.
#include <dlfcn.h>
#include <liburing.h>
#include <sys/socket.h>

#include <filesystem>
#include <fstream>

#include "kernel/base/owned_fd.hpp"
#include "kernel/host/event_loop.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;

unsigned visible_features = 0;

bool has_worker() {
    for (const auto& each : std::filesystem::directory_iterator("/proc/self/task")) {
        std::string name;
        std::ifstream(each.path() / "comm") >> name;
        if (name.starts_with("iou-wrk")) {
            return true;
        }
    }
    return false;
}

bool worker_sends_with(unsigned features) {
    visible_features = features;
    const auto loop = std::move(*host::event_loop::create());
    if (!loop->has_io_uring()) {
        skip();
    }
    int ends[2] = {};
    assert_int_equal(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    const owned_fd near(ends[0]);
    const owned_fd far(ends[1]);
    char byte = 'x';
    iovec part = {&byte, 1};
    msghdr message = {};
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    host::completion sent;
    sent.done = [](host::completion&, int result) { assert_int_equal(result, 1); };
    loop->sendmsg(sent, near.get(), &message, 0);
    loop->hand_to_worker();
    while (loop->pending() != 0) {
        loop->run_once(host::second);
    }
    return has_worker();
}

void only_a_worker_that_can_poll_gets_a_send(void**) {
    assert_false(worker_sends_with(IORING_FEAT_CQE_SKIP - 1));
    assert_true(worker_sends_with(~0U));
}

} // namespace

extern "C" int io_uring_queue_init_params(unsigned entries, io_uring* ring, io_uring_params* p) {
    const int outcome = reinterpret_cast<decltype(&io_uring_queue_init_params)>(
        ::dlsym(RTLD_NEXT, "io_uring_queue_init_params"))(entries, ring, p);
    ring->features &= visible_features;
    return outcome;
}

int main() {
    const CMUnitTest tests[] = {cmocka_unit_test(only_a_worker_that_can_poll_gets_a_send)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
