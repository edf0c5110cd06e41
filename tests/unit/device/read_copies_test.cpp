// Which reads a worker thread copies, and what arrives.
#include "kernel/device/read_copies.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <vector>

#include "kernel/base/owned_fd.hpp"
#include "unit/device/nbd_client.hpp"

#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::device;

constexpr std::uint32_t large = 64 << 10;

struct copying {
    std::unique_ptr<host::event_loop> loop = std::move(*host::event_loop::create());
    test_arena arena{4 << 20};
    replica::buffer_pool buffers{arena.span()};
    owned_fd file{::memfd_create("client", MFD_CLOEXEC)};
    std::map<std::uint32_t, bool> ended;
    read_copies copies{*loop,
                       [this](std::uint32_t tag, bool is_complete) { ended[tag] = is_complete; }};

    // Each read is filled with its tag, and has its own place in the file.
    bool start(std::uint32_t tag, std::uint32_t size, bool is_only_request) {
        request read;
        read.size = size;
        read.buffer = buffers.allocate(size);
        std::ranges::fill(read.buffer.bytes(), static_cast<std::byte>(tag));
        const std::array header{std::byte{0xff}};
        const bool is_taken = copies.start(
            read, is_only_request, {file.get(), std::uint64_t{tag} * (large + 1), header, tag});
        assert_true(is_taken != static_cast<bool>(read.buffer));
        return is_taken;
    }
    void finish() {
        while (!copies.idle()) {
            loop->run_once(host::never);
        }
    }
};

void a_small_or_single_read_stays_with_the_caller(void**) {
    copying it;
    assert_false(it.start(1, 4096, false));
    assert_false(it.start(1, large, true));
}

void each_client_gets_its_header_and_its_data(void**) {
    copying it;
    std::uint32_t count = 0;
    while (it.start(count, large, count != 0)) {
        ++count;
    }
    it.finish();
    assert_int_equal(count, 32);
    for (std::uint32_t tag = 0; tag < count; ++tag) {
        std::vector<std::byte> seen(large + 1);
        assert_int_equal(::pread(it.file.get(), seen.data(), seen.size(), off_t{tag} * (large + 1)),
                         seen.size());
        assert_true(it.ended.at(tag) && seen.front() == std::byte{0xff});
        assert_int_equal(std::ranges::count(seen, static_cast<std::byte>(tag)), large);
    }
}

void a_failed_copy_is_reported(void**) {
    copying it;
    it.file.reset();
    assert_true(it.start(7, large, false));
    it.finish();
    assert_false(it.ended.at(7));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_small_or_single_read_stays_with_the_caller),
        cmocka_unit_test(each_client_gets_its_header_and_its_data),
        cmocka_unit_test(a_failed_copy_is_reported),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
