// When a peer counts as lost, to the nanosecond.
#include "lone_mechanism.hpp"
#include "unit/cmocka.hpp"

using namespace lockstep;
using namespace lockstep::replica;

namespace {

struct {
    unsigned pings = 0;
    instant oldest_sent = never;
    std::optional<state::connection> dropped;
} neighbours;

} // namespace

void replica::link::send_empty(channel, volume_number, wire::command) {
    ++neighbours.pings;
}
instant transfer_log::oldest_sent() const {
    return neighbours.oldest_sent;
}
void peer::drop_link(state::connection why, std::string_view) {
    neighbours.dropped = why;
}

namespace {

struct watching : lone_mechanism {
    explicit watching(std::uint32_t ping_int_s) {
        neighbours = {};
        peer.net.ping_int_s = ping_int_s;
        peer.net.ping_timeout_ds = 5;
        peer.net.timeout_ds = 60;
        peer.net.ko_count = 3;
        peer.link.last_received = {world.time, world.time};
        peer.keepalive.start();
    }
    void send_write() {
        neighbours.oldest_sent = world.time;
        peer.keepalive.packet_queued();
    }
};

void a_silent_peer_is_lost_after_ping_int_and_ping_timeout(void**) {
    watching it(10);
    it.pass(milliseconds(10'500) - 1);
    assert_int_equal(neighbours.pings, 1);
    assert_false(neighbours.dropped.has_value());
    it.pass(1);
    assert_true(neighbours.dropped == state::connection::network_failure);
}

void who_sends_data_in_place_of_an_answer_is_asked_again(void**) {
    watching it(10);
    it.pass(milliseconds(10'200));
    it.peer.link.last_received[0] = it.world.time;
    it.pass(milliseconds(400));
    assert_int_equal(neighbours.pings, 2);
    assert_false(neighbours.dropped.has_value());
}

void a_write_waits_for_a_silent_peer_for_timeout_and_ping_timeout(void**) {
    for (const instant idle : {instant{0}, seconds(1), seconds(7)}) {
        watching it(100);
        it.pass(idle);
        it.send_write();
        it.pass(milliseconds(6'500) - 1);
        assert_int_equal(neighbours.pings, 1);
        assert_false(neighbours.dropped.has_value());
        it.pass(1);
        assert_true(neighbours.dropped == state::connection::network_failure);
    }
}

// The peer lives, and its disk hangs.
void an_unanswered_write_is_waited_for_ko_count_times(void**) {
    watching it(100);
    it.send_write();
    for (unsigned pings = 1; pings <= 2; ++pings) {
        it.pass(seconds(6));
        assert_int_equal(neighbours.pings, pings);
        it.peer.link.last_received[1] = it.world.time;
        it.peer.keepalive.ping_answered();
    }
    it.pass(seconds(6) - 1);
    assert_false(neighbours.dropped.has_value());
    it.pass(1);
    assert_true(neighbours.dropped == state::connection::timeout);
}

void the_answer_to_an_earlier_ping_does_not_count(void**) {
    watching it(10);
    bool answered = false;
    it.peer.keepalive.ask();
    it.peer.keepalive.ping([&](bool good) { answered = good; });
    it.peer.keepalive.ping_answered();
    assert_false(answered);
    it.peer.keepalive.ping_answered();
    assert_true(answered);
}

void an_idle_connection_wakes_the_engine_only_for_its_pings(void**) {
    watching it(10);
    it.pass(seconds(10));
    it.peer.link.last_received[1] = it.world.time;
    it.peer.keepalive.ping_answered();
    assert_int_equal(it.peer.context.clock.next(), it.world.time + seconds(10));
}

void a_hung_peer_is_dropped_also_after_an_idle_time(void**) {
    watching it(100);
    it.pass(seconds(20));
    it.send_write();
    for (int second = 0; second < 22; ++second) {
        assert_false(neighbours.dropped.has_value());
        it.pass(seconds(1));
        it.peer.link.last_received[1] = it.world.time;
    }
    assert_true(neighbours.dropped == state::connection::timeout);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_peer_is_lost_after_ping_int_and_ping_timeout),
        cmocka_unit_test(who_sends_data_in_place_of_an_answer_is_asked_again),
        cmocka_unit_test(a_write_waits_for_a_silent_peer_for_timeout_and_ping_timeout),
        cmocka_unit_test(an_unanswered_write_is_waited_for_ko_count_times),
        cmocka_unit_test(the_answer_to_an_earlier_ping_does_not_count),
        cmocka_unit_test(an_idle_connection_wakes_the_engine_only_for_its_pings),
        cmocka_unit_test(a_hung_peer_is_dropped_also_after_an_idle_time),
    };
    return cmocka_run_group_tests_name("replica_keepalive", tests, nullptr, nullptr);
}
