// Invitations over real TLS on the loopback address.
#include <arpa/inet.h>

#include <future>

#include "daemon/cli/invitation/listener.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::invitation;
using namespace std::chrono_literals;

// What the joining node receives, or its error.
std::string visit(listener& door, const token& with) {
    auto received = std::async(std::launch::async, [&with] {
        const auto text = channel::connect(with).and_then(
            [](channel&& link) { return link.expect(message::kind::grant, 60s); });
        return text ? *text : text.error().what;
    });
    if (auto guest = door.accept(60s); guest && *guest) {
        door.use_up(**guest);
        assert_true((*guest)->link.send({message::kind::grant, (*guest)->node}).has_value());
    }
    return received.get();
}

void an_invitation_works_once_for_its_node(void**) {
    listener door = listener::open("127.0.0.1").value();
    const token first = door.invite("beta", 1h).value();
    const token second = door.invite("gamma", 1h).value();
    assert_string_equal(visit(door, parse_token(second.text()).value()).c_str(), "gamma");
    assert_true(visit(door, second).starts_with("the invitation of gamma has been used already"));
    assert_string_equal(visit(door, first).c_str(), "beta");
    assert_false(door.has_valid_invitation());
}

void a_wrong_or_an_expired_one_gets_nothing(void**) {
    listener door = listener::open("127.0.0.1").value();
    token it = door.invite("beta", 0s).value();
    it.expires = UINT32_MAX; // the listener does not believe that
    assert_true(visit(door, it).starts_with("the invitation of beta has expired"));
    it = door.invite("beta", 1h).value();
    it.secret[0] ^= 1U;
    assert_true(visit(door, it).starts_with("the node there does not accept this invitation"));
    assert_true(door.has_valid_invitation());
}

// So do the daemons of other nodes, to see whether this one is on.
void a_connection_that_sends_nothing_is_not_reported(void**) {
    listener door = listener::open("127.0.0.1").value();
    const token it = door.invite("beta", 1h).value();
    const sockaddr_in address{AF_INET, htons(it.port), {htonl(INADDR_LOOPBACK)}, {}};
    for (const bool is_closed : {true, false}) {
        owned_fd probe(::socket(AF_INET, SOCK_STREAM, 0));
        assert_int_equal(
            ::connect(probe.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
        if (is_closed) {
            probe.reset();
        }
        const auto guest = door.accept(200ms);
        assert_true(guest.has_value() && !guest->has_value());
    }
}

void nothing_listens_afterwards(void**) {
    const token it = listener::open("127.0.0.1").value().invite("beta", 1h).value();
    assert_true(channel::connect(it).error().what.starts_with("nothing waits for this"));
}

void a_damaged_token_or_header_is_refused(void**) {
    const token it{"fd00::1", 5405, {1, 2, 3}, 77};
    assert_true(parse_token(it.text()) == it);
    for (const std::string& each : {it.text() + "0", "host" + it.text(), std::string("//")}) {
        assert_false(parse_token(each).has_value());
    }
    assert_false(decode_header(std::string_view("\x01\x00\x40\x00\x01", 5)).has_value());
    assert_true(decode_header(std::string_view("\x01\x00\x40\x00\x00", 5)).has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(an_invitation_works_once_for_its_node),
        cmocka_unit_test(a_wrong_or_an_expired_one_gets_nothing),
        cmocka_unit_test(a_connection_that_sends_nothing_is_not_reported),
        cmocka_unit_test(nothing_listens_afterwards),
        cmocka_unit_test(a_damaged_token_or_header_is_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
