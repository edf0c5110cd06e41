// A resync target with DRBD 9.1 would hold a write until it has the block that it has asked for,
// and we that block until it has the write.
#include "kernel/wire/packet.hpp"
#include "simulation/stories/pair_story.hpp"

namespace {

using namespace lockstep;

constexpr unsigned a = 0;

void beside_a_write_a_resync_request_is_cancelled_for_9_1_only(void**) {
    for (const std::uint32_t features : {0x6fU, 0x7fU}) {
        auto settings = simulation::small_pair();
        settings.node_id = 0;
        simulation::pair_story it(settings);
        it.net.dialect = {features == 0x6f ? 121U : 122U, features, false};
        it.net.faults.cuts_anywhere = false;
        bool was_cancelled = false;
        it.net.tamper = [&was_cancelled](unsigned from, replica::channel which,
                                         std::vector<std::byte>& bytes) {
            was_cancelled |= from == a && which == replica::channel::meta &&
                             bytes.size() >= wire::header_bytes_max &&
                             load_big<std::uint16_t>(&bytes[6]) ==
                                 static_cast<std::uint16_t>(wire::command::rs_cancel);
        };
        it.up();
        it.expect(it.primary(a, true), "promoted");
        it.some_writes(a, 400);
        it.all_requests_end();
        it.expect(it.wait_in_sync(), "the resync ends");
        it.expect(was_cancelled == (features == 0x6f), "cancelled for 9.1");
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(beside_a_write_a_resync_request_is_cancelled_for_9_1_only),
    };
    return cmocka_run_group_tests_name("simulation_locked_areas", tests, nullptr, nullptr);
}
