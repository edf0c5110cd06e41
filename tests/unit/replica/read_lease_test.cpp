// When a read may end, and when the peer is asked for that.
#include "kernel/replica/pair/control.hpp"
#include "lone_mechanism.hpp"
#include "unit/cmocka.hpp"

using namespace lockstep;
using namespace lockstep::replica;

namespace {

struct {
    std::uint64_t pings = 0;
    unsigned good_reads = 0;
} neighbours;

} // namespace

std::uint64_t keepalive::ask() {
    return ++neighbours.pings;
}
void read_path::finish(app_request&, int error) {
    neighbours.good_reads += error == 0 ? 1 : 0;
}
options::fencing fencing::policy() const {
    return options::fencing::resource_and_stonith;
}

namespace {

struct leased : lone_mechanism {
    leased() {
        neighbours = {};
        lease.peer_met(true, read_lease_ms);
        reads.read_begins();
        pass(milliseconds(100));
        lease.answered(1);
    }

    read_lease& lease = peer.lease;
    leased_reads& reads = all.pair()->reads;
};

void a_lease_lasts_seven_eighths_from_the_question(void**) {
    app_request read;
    leased it;
    it.pass(milliseconds(600) - 1);
    it.reads.read_ended(read);
    assert_int_equal(neighbours.good_reads, 1);
    it.pass(1);
    it.reads.read_ended(read);
    assert_int_equal(neighbours.good_reads, 1);
    it.lease.answered(2);
    it.reads.settle();
    assert_int_equal(neighbours.good_reads, 2);
}

void reads_in_its_second_half_ask_once(void**) {
    leased it;
    it.pass(milliseconds(250) - 1);
    it.reads.read_begins();
    assert_int_equal(neighbours.pings, 1);
    it.pass(1);
    it.reads.read_begins();
    it.reads.read_begins();
    assert_int_equal(neighbours.pings, 2);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_lease_lasts_seven_eighths_from_the_question),
        cmocka_unit_test(reads_in_its_second_half_ask_once),
    };
    return cmocka_run_group_tests_name("replica_read_lease", tests, nullptr, nullptr);
}
