#include "kernel/host/late_acks.hpp"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <vector>

#include "kernel/base/owned_fd.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::host;
using lockstep::owned_fd;

struct connection {
    connection() {
        const owned_fd listener(::socket(AF_INET, SOCK_STREAM, 0));
        sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
        auto* const general = reinterpret_cast<sockaddr*>(&address);
        socklen_t size = sizeof address;
        assert_int_equal(::bind(listener.get(), general, size), 0);
        assert_int_equal(::listen(listener.get(), 1), 0);
        assert_int_equal(::getsockname(listener.get(), general, &size), 0);
        assert_int_equal(::connect(sender.get(), general, size), 0);
        receiver.reset(::accept(listener.get(), nullptr, nullptr));
    }

    bool awaits_ack() const {
        int bytes = 0;
        assert_int_equal(::ioctl(sender.get(), SIOCOUTQ, &bytes), 0);
        return bytes != 0;
    }

    // Of 100 packets: how many are unacknowledged after their read, and how many after the pass.
    std::pair<int, int> unacknowledged(std::size_t bytes) {
        std::pair<int, int> counted;
        std::vector<char> packet(bytes);
        for (int left = 100; left > 0; --left) {
            assert_int_equal(::send(sender.get(), packet.data(), bytes, 0), bytes);
            assert_int_equal(::recv(receiver.get(), packet.data(), bytes, 0), bytes);
            acks.received(receiver.get(), bytes);
            counted.first += awaits_ack() ? 1 : 0;
            loop->run_once(0);
            counted.second += awaits_ack() ? 1 : 0;
        }
        return counted;
    }

    std::unique_ptr<event_loop> loop = event_loop::create().value();
    late_acks acks{*loop};
    owned_fd sender{::socket(AF_INET, SOCK_STREAM, 0)};
    owned_fd receiver;
};

void a_lone_answer_is_acknowledged_at_the_end_of_the_pass(void**) {
    const auto [after_read, after_pass] = connection().unacknowledged(32);
    assert_in_range(after_read, 50, 100);
    assert_in_range(after_pass, 0, 10);
}

void a_batch_ends_the_delay(void**) {
    connection it;
    it.unacknowledged(32);
    assert_in_range(it.unacknowledged(128).first, 0, 10);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_lone_answer_is_acknowledged_at_the_end_of_the_pass),
        cmocka_unit_test(a_batch_ends_the_delay),
    };
    return cmocka_run_group_tests_name("late_acks", tests, nullptr, nullptr);
}
