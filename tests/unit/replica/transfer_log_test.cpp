// Which writes a barrier covers.
#include "lone_mechanism.hpp"
#include "unit/cmocka.hpp"

using namespace lockstep;
using namespace lockstep::replica;

namespace {

struct {
    unsigned barriers = 0;
    unsigned covered = 0;
    unsigned lost = 0;
    std::optional<state::connection> dropped;
} neighbours;

} // namespace

void replica::link::send_encoded(channel, const_byte_span) {
    ++neighbours.barriers;
}
void sent_writes::covered_by_barrier(app_request&) {
    ++neighbours.covered;
}
void sent_writes::peer_lost(app_request&) {
    ++neighbours.lost;
}
void peer::drop_link(state::connection why, std::string_view) {
    neighbours.dropped = why;
}

namespace {

// Two writes, of which one is completed, and a third that may depend on that.
void send_three_and_acknowledge(std::uint32_t writes_of_first_epoch) {
    neighbours = {};
    std::array<app_request, 3> writes;
    lone_mechanism it;
    it.peer.transfers.add(writes[0]);
    it.peer.transfers.add(writes[1]);
    it.peer.transfers.completed(writes[0]);
    it.peer.transfers.add(writes[2]);
    wire::barrier_ack ack;
    ack.set_size = writes_of_first_epoch;
    it.peer.transfers.barrier_acknowledged(ack);
    it.peer.transfers.give_up_peer();
}

void a_completed_write_ends_its_epoch(void**) {
    send_three_and_acknowledge(2);
    assert_false(neighbours.dropped.has_value());
    assert_int_equal(neighbours.barriers, 1);
    assert_int_equal(neighbours.covered, 2);
    assert_int_equal(neighbours.lost, 1);
}

void an_acknowledgement_that_counts_otherwise_covers_nothing(void**) {
    send_three_and_acknowledge(3);
    assert_true(neighbours.dropped == state::connection::protocol_error);
    assert_int_equal(neighbours.covered, 0);
    assert_int_equal(neighbours.lost, 3);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_completed_write_ends_its_epoch),
        cmocka_unit_test(an_acknowledgement_that_counts_otherwise_covers_nothing),
    };
    return cmocka_run_group_tests_name("replica_transfer_log", tests, nullptr, nullptr);
}
