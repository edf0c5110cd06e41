// The kernel drops what a service address sends after its deadline. The test has its own network.
#include "daemon/services/steps/address_filter.hpp"

#include <dlfcn.h>
#include <netdb.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdarg>
#include <cstdlib>

#include "daemon/base/loop/timer.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using services::address_filter;
using services::best_egress_hook;
using services::egress_hook;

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

void shell(const char* line) {
    assert_int_equal(std::system(line), 0);
}

void new_network() {
    assert_int_equal(::unshare(CLONE_NEWNET), 0);
    shell("ip link set lo up && ip address add fd00::1 dev lo nodad && "
          "ip address add fd00::2 dev lo nodad");
}

settings::ip_address address_of(const char* text) {
    return settings::ip_address::from_text(text).value();
}

address_filter attached(const char* text, egress_hook hook, std::uint64_t seconds_left = 0) {
    auto filter = address_filter::load(address_of(text), hook);
    assert_true(filter && filter->attach("lo"));
    filter->set_deadline(daemon::boot_time() + seconds_left * second);
    return *std::move(filter);
}

void only_that_address_is_silent_and_only_for_a_while(void**) {
    new_network();
    assert_true(address_filter::try_out().has_value());
    for (const egress_hook hook : {egress_hook::clsact, best_egress_hook()}) {
        for (const auto& [text, neighbour] :
             {std::pair("127.0.0.2", "127.0.0.3"), std::pair("fd00::2", "fd00::1")}) {
            std::optional filter = attached(text, hook, 100);
            assert_true(arrives_from(text));
            filter->set_deadline(daemon::boot_time() - 7 * second);
            assert_true(arrives_from(text));
            filter->set_deadline(daemon::boot_time());
            filter.reset(); // as at the end of its process
            assert_false(arrives_from(text));
            assert_true(arrives_from(neighbour));
            address_filter::remove(address_of(text));
            assert_true(arrives_from(text));
        }
    }
}

void the_filter_of_an_earlier_process_is_replaced(void**) {
    new_network();
    for (const egress_hook hook : {egress_hook::clsact, best_egress_hook(), best_egress_hook()}) {
        const address_filter filter = attached("127.0.0.2", hook, 100);
        assert_true(arrives_from("127.0.0.2"));
        filter.set_deadline(daemon::boot_time());
    }
}

void only_our_own_qdisc_goes_and_only_with_its_last_filter(void**) {
    new_network();
    attached("127.0.0.2", egress_hook::clsact);
    attached("127.0.0.3", egress_hook::clsact);
    address_filter::remove(address_of("127.0.0.2"));
    assert_false(arrives_from("127.0.0.3"));
    address_filter::remove(address_of("127.0.0.3"));
    shell("tc qdisc add dev lo ingress && tc qdisc del dev lo ingress");

    shell("tc qdisc add dev lo clsact");
    attached("127.0.0.2", egress_hook::clsact);
    address_filter::remove(address_of("127.0.0.2"));
    shell("tc qdisc del dev lo clsact");

    attached("127.0.0.2", egress_hook::clsact);
    shell("tc filter add dev lo ingress bpf bytecode '1,6 0 0 0'");
    address_filter::remove(address_of("127.0.0.2"));
    shell("tc filter show dev lo ingress | grep -q bytecode");
}

// As a container network does. It takes the first place.
void attach_program_that_accepts_all() {
    const bpf_insn code[] = {{BPF_ALU64 | BPF_MOV, 0, 0, 0, 0}, {BPF_JMP | BPF_EXIT, 0, 0, 0, 0}};
    bpf_attr load = services::empty_bpf_arguments();
    load.prog_type = BPF_PROG_TYPE_SCHED_CLS;
    load.insn_cnt = std::size(code);
    load.insns = reinterpret_cast<std::uintptr_t>(code);
    load.license = reinterpret_cast<std::uintptr_t>("GPL");
    const owned_fd program(services::call_bpf(BPF_PROG_LOAD, load));
    assert_int_equal(services::attach_at_egress(egress_hook::tcx, 1, 0, program.get()), 0);
}

void other_users_of_the_interface_and_the_filter_do_not_disturb_each_other(void**) {
    new_network();
    if (best_egress_hook() != egress_hook::tcx) {
        skip();
    }
    attach_program_that_accepts_all();
    const address_filter filter = attached("127.0.0.2", best_egress_hook());
    assert_false(arrives_from("127.0.0.2"));
    shell("tc qdisc add dev lo ingress");

    attach_program_that_accepts_all();
    assert_true(arrives_from("127.0.0.2"));
    assert_true(filter.attach("lo").has_value());
    filter.set_deadline(daemon::boot_time());
    assert_false(arrives_from("127.0.0.2"));
}

int interrupted_loads = 0;

void an_interrupted_load_is_repeated(void**) {
    interrupted_loads = 3;
    assert_true(address_filter::load(address_of("fd00::2")).has_value());
    assert_int_equal(interrupted_loads, 0);
}

} // namespace

// A real signal seldom arrives while the verifier runs, so the test stands in for the C library.
extern "C" long syscall(long number, ...) noexcept {
    std::array<long, 6> words{};
    va_list rest;
    va_start(rest, number);
    for (long& each : words) {
        each = va_arg(rest, long);
    }
    va_end(rest);
    if (number == SYS_bpf && static_cast<int>(words[0]) == BPF_PROG_LOAD && interrupted_loads > 0) {
        --interrupted_loads;
        errno = EAGAIN;
        return -1;
    }
    return reinterpret_cast<long (*)(long, ...)>(::dlsym(RTLD_NEXT, "syscall"))(
        number, words[0], words[1], words[2], words[3], words[4], words[5]);
}

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(only_that_address_is_silent_and_only_for_a_while),
        cmocka_unit_test(the_filter_of_an_earlier_process_is_replaced),
        cmocka_unit_test(only_our_own_qdisc_goes_and_only_with_its_last_filter),
        cmocka_unit_test(other_users_of_the_interface_and_the_filter_do_not_disturb_each_other),
        cmocka_unit_test(an_interrupted_load_is_repeated)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
