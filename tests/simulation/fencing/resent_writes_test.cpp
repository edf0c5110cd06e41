// Completed writes that are sent again, to a peer that may have them and later ones already.
#include "simulation/stories/leaning_primary.hpp"

namespace {

using namespace lockstep;
using options::protocol;
using simulation::leaning_primary;
using simulation::second;

// The Primary may die before it has sent the later one again, too.
void what_is_sent_again_takes_back_no_write_with_fua(void**) {
    for (const auto wanted : {protocol::a, protocol::b, protocol::c}) {
        leaning_primary it(wanted);
        it.lose_disk();
        const auto on_peer = [&] {
            simulation::sector content;
            it.nodes[it.b]->data_disk(0).read_now(0, content);
            return content;
        };
        for (const bool fua : {false, true}) {
            it.write(it.a, 0, 0, 8, fua);
            it.wait_quiet();
        }
        const auto durable = on_peer();
        it.net.break_connection();
        it.expect(!it.run_until([&] { return on_peer() != durable; }, 30 * second),
                  "the peer has the later write at every moment");
        it.expect(it.attach(it.a), "A has its disk again");
        it.converge();
    }
}

// The in-kernel DRBD writes those of one epoch in any order, also if they overlap.
void what_is_sent_again_keeps_its_epochs(void**) {
    leaning_primary it;
    it.lose_disk();
    it.nodes[it.b]->data_disk(0).faults.flush_latency = second;
    for (unsigned count = 0; count < 3; ++count) {
        it.write(it.a, 0, 0, 8);
        it.wait_quiet();
    }
    it.net.break_connection();
    it.wait([&] { return it.nodes[it.a]->status().suspended; }, "frozen");
    std::string sent;
    it.net.tamper = [&](unsigned from, replica::channel which, std::vector<std::byte>& bytes) {
        if (from == it.a && which == replica::channel::data) {
            sent.append(reinterpret_cast<const char*>(bytes.data()), bytes.size());
        }
    };
    it.run_for(30 * second);
    constexpr std::string_view barrier("\x86\x20\xec\x20\0\0\0\3", 8);
    unsigned barriers = 0;
    for (auto at = sent.find(barrier); at != sent.npos; at = sent.find(barrier, at + 1)) {
        ++barriers;
    }
    assert_in_range(barriers, 3, 4); // an empty write may follow
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(what_is_sent_again_takes_back_no_write_with_fua),
        cmocka_unit_test(what_is_sent_again_keeps_its_epochs),
    };
    return cmocka_run_group_tests_name("resent_writes", tests, nullptr, nullptr);
}
