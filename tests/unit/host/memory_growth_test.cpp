// Buffers and object pools that follow the load, on a real event loop.
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <vector>

#include "kernel/host/growing_buffers.hpp"
#include "kernel/host/growing_pools.hpp"
#include "kernel/replica/containers/object_pool.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::host;
using replica::buffer_ref;

constexpr std::uint32_t mib = 1 << 20;

struct world {
    void run_until(const std::function<bool()>& holds) const {
        const instant end = event_loop::clock() + 60 * second;
        while (!holds() && event_loop::clock() < end) {
            loop->run_once(100 * millisecond);
        }
        assert_true(holds());
    }

    std::unique_ptr<event_loop> loop = std::move(*event_loop::create());
    int growths = 0;
    bool fails = false;
    memory_growth::shared told{[this] { ++growths; }, [this] { return fails; }};
};

bool has_page(const void* address) {
    const auto* const byte = static_cast<const std::byte*>(address);
    auto* const page =
        const_cast<std::byte*>(byte - reinterpret_cast<std::uintptr_t>(address) %
                                          static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE)));
    unsigned char state = 0;
    assert_int_equal(::mincore(page, 1, &state), 0);
    return (state & 1) != 0;
}

void buffers_are_handed_out_only_with_pages_and_return_them_when_idle(void**) {
    world it;
    const auto buffers = std::move(*growing_buffers::create(*it.loop, 5, it.told));
    replica::buffer_pool& pool = buffers->pool();
    std::vector<buffer_ref> taken{pool.allocate(mib)};
    assert_true(taken[0] && !pool.allocate(mib));
    while (taken.size() < 6) {
        it.run_until([&] { return pool.available(mib); });
        taken.push_back(pool.allocate(mib));
        assert_true(has_page(taken.back().data() + mib - 1));
    }
    assert_int_equal(it.growths, 3);
    assert_null(pool.allocate(mib).data());
    const std::byte* const last = taken[5].data();
    taken[1].data()[7] = std::byte{7};
    taken.resize(2);
    it.run_until([&] { return pool.grown_bytes() == std::size_t{2} * mib; });
    assert_false(has_page(last));
    assert_int_equal(static_cast<int>(taken[1].data()[7]), 7);
    taken.clear();
    it.run_until([&] { return pool.capacity_bytes() == growing_buffers::reserve_bytes; });
}

void who_cannot_wait_gets_a_buffer_although_the_growth_fails(void**) {
    world it;
    it.fails = true;
    const auto buffers = std::move(*growing_buffers::create(*it.loop, 4, it.told));
    const buffer_ref first = buffers->pool().allocate(mib);
    assert_null(buffers->pool().allocate(mib).data());
    assert_int_equal(it.loop->pending(), 0);
    assert_non_null(buffers->pool().allocate_urgently(mib).data());
}

void a_pool_holds_back_at_its_reserve_and_shrinks_only_with_the_others(void**) {
    using object = std::array<std::byte, 512>;
    world it;
    growing_pools memory(*it.loop, it.told);
    replica::object_pool<object> pool(1024, &memory);
    replica::object_pool<object> other(1024, &memory);
    std::vector<object*> taken;
    while (pool.has_pages_beyond()) {
        taken.push_back(pool.take());
    }
    assert_int_equal(taken.size(), replica::pool_memory::reserve_objects);
    const object* const last = taken[0] + 1023;
    it.run_until([&] { return it.growths == 1; });
    assert_true(pool.has_pages_beyond() && has_page(last));

    object* const held = other.take();
    for (object* each : taken) {
        pool.give_back(*each);
    }
    const instant two_periods_later = event_loop::clock() + 7 * second;
    it.run_until([&] { return event_loop::clock() > two_periods_later; });
    assert_true(has_page(last));
    other.give_back(*held);
    it.run_until([&] { return !has_page(last); });
    assert_null(pool.at(0));
    assert_int_equal(pool.available(), 1024);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(buffers_are_handed_out_only_with_pages_and_return_them_when_idle),
        cmocka_unit_test(who_cannot_wait_gets_a_buffer_although_the_growth_fails),
        cmocka_unit_test(a_pool_holds_back_at_its_reserve_and_shrinks_only_with_the_others),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
