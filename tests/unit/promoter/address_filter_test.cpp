// The kernel drops what a service address sends after its deadline. The test has its own network.
#include "daemon/services/steps/address_filter.hpp"

#include <netdb.h>
#include <sched.h>

#include <cstdlib>

#include "daemon/base/loop/timer.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using services::address_filter;

constexpr std::uint64_t second = 1'000'000'000;

bool arrives_from(const char* address) {
    addrinfo* own = nullptr;
    assert_int_equal(::getaddrinfo(address, "7000", nullptr, &own), 0);
    const owned_fd socket(::socket(own->ai_family, SOCK_DGRAM, 0));
    assert_int_equal(::bind(socket.get(), own->ai_addr, own->ai_addrlen), 0);
    ::sendto(socket.get(), "x", 1, 0, own->ai_addr, own->ai_addrlen);
    ::freeaddrinfo(own);
    const timeval limit = {0, 300'000};
    ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    char received = 0;
    return ::recv(socket.get(), &received, 1, 0) == 1;
}

void only_that_address_is_silent_and_only_for_a_while(void**) {
    assert_int_equal(::unshare(CLONE_NEWNET), 0);
    assert_int_equal(std::system("ip link set lo up && ip address add fd00::1 dev lo nodad && "
                                 "ip address add fd00::2 dev lo nodad"),
                     0);
    assert_true(address_filter::try_out().has_value());
    for (const auto& [text, neighbour] :
         {std::pair("127.0.0.2", "127.0.0.3"), std::pair("fd00::2", "fd00::1")}) {
        const auto address = settings::ip_address::from_text(text).value();
        auto filter = address_filter::load(address);
        assert_true(filter && filter->attach("lo"));
        filter->set_deadline(daemon::boot_time() + 100 * second);
        assert_true(arrives_from(text));
        filter->set_deadline(daemon::boot_time() - 7 * second);
        assert_true(arrives_from(text));
        filter->set_deadline(daemon::boot_time());
        filter = tl::unexpected(error{}); // as at the end of its process
        assert_false(arrives_from(text));
        assert_true(arrives_from(neighbour));
        address_filter::remove(address);
        assert_true(arrives_from(text));
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {cmocka_unit_test(only_that_address_is_silent_and_only_for_a_while)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
