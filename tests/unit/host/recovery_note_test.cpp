// What an engine of version 0.1.0 and its keeper leave to the next engine, byte for byte. That one
// may be of any later version: these texts are never changed, only added to.
#include <algorithm>
#include <bit>
#include <string_view>

#include "kernel/engine_recovery.hpp"
#include "kernel/host/keeper_message.hpp"
#include "kernel/host/succession.hpp"

// Last: it makes a macro of the name fail.
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace std::string_view_literals;

constexpr const char* note_of_a_primary =
    R"({"ok":true,"reply":0,"state":{"gave-up":"","has-net":true,"link":2,)"
    R"("link-waiting-for":"","local-address":"ipv4:127.0.0.1:7833",)"
    R"("net":{"max-buffers":"8192"},"options":{},"peer-address":"ipv4:127.0.0.1:7834",)"
    R"("peer-is-lockstep":true,"peer-read-lease-ms":500,"peer-was-met":true,"read-lease-ms":0,)"
    R"("resource":"r0","state":49305,"suspended-fencing":false,"suspended-no-data":false,)"
    R"("suspended-user":false,"volumes":[{"al-suspended":false,"al-writes":1,"ap-in-flight":16,)"
    R"("attached":true,"backing-device":"/dev/vg/r0","bitmap-uuid":0,"bm-writes":0,)"
    R"("client":false,"congested":false,"current-uuid":5395736714726407179,)"
    R"("disk":{"c-fill-target":"8192s","c-max-rate":"4194304k","c-min-rate":"0k"},)"
    R"("disk-silent-ms":0,"epochs":1,"front-end":"loop","history-uuid":[15112761961112418181,)"
    R"(15112480486135707525],"log-pending":0,"lower-pending":0,"meta-device":"/dev/vg/r0",)"
    R"("meta-index":"internal","metadata-flags":23,"minor":0,"open":false,)"
    R"("open-is-known":false,"out-of-sync":0,"outlives-engine":true,"pending":0,)"
    R"("progress":{"average":0,"left":0,"permille":0,"running":false,"seconds-left":0,)"
    R"("speed":0,"stalled":false,"total":0,"want":0},"read":4092,"received":0,"rs-in-flight":0,)"
    R"("sent":4100,"size-sectors":130992,"state":69801,"unacked":0,"upper-pending":0,)"
    R"("volume":0,"waiting-for":"","was-degraded":false,"write-ordering":"f","written":232}],)"
    R"("wire-version":101}})";

bool has(const control::request& request, const control::option_setting& wanted) {
    return std::ranges::find(request.settings, wanted) != request.settings.end();
}

void the_note_gives_the_next_engine_its_disk_and_its_peer(void**) {
    const auto before = engine::read_recovery_note(note_of_a_primary);
    assert_true(before.has_value());
    assert_string_equal(engine::obstacle_of_volumes(*before).c_str(), "");
    const auto volumes = engine::requests_for_volumes(*before);
    assert_int_equal(volumes.size(), 2);
    assert_true(volumes[0].what == control::command::new_minor);
    assert_true(volumes[1].what == control::command::attach);
    assert_string_equal(volumes[1].backing_device.c_str(), "/dev/vg/r0");
    assert_string_equal(volumes[1].meta_index.c_str(), "internal");
    assert_true(has(volumes[1], {"c-fill-target", "8192s"}));
    const auto peer = engine::requests_for_peers(*before).at(0);
    assert_string_equal(peer.local_address.c_str(), "ipv4:127.0.0.1:7833");
    assert_string_equal(peer.peer_address.c_str(), "ipv4:127.0.0.1:7834");
    assert_true(has(peer, {"max-buffers", "8192"}));
}

void the_note_says_what_the_node_was(void**) {
    const auto before = engine::read_recovery_note(note_of_a_primary);
    assert_true(before.has_value());
    const state::volume_state was = engine::facts_of(*before)[replica::only_peer].states.at(0);
    assert_true(was.role == state::role::primary && was.peer_role == state::role::secondary);
    assert_true(was.connection == state::connection::connected && !was.suspended());
    assert_true(was.disk == state::disk::up_to_date && was.peer_disk == state::disk::up_to_date);
}

void what_the_keeper_hands_over_is_understood(void**) {
    // Magic, kind, number of texts; id, error, limit; a text.
    constexpr auto little = "slpk\x08\0\x01\0"
                            "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
                            "\x03\0\0\0log"sv;
    constexpr auto big = "kpls\0\x08\0\x01"
                         "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
                         "\0\0\0\x03log"sv;
    const auto bytes = std::endian::native == std::endian::little ? little : big;
    const auto message = host::decode(std::as_bytes(std::span(bytes)));
    assert_true(message.has_value() && message->what == host::keeper_message::kind::hold);
    assert_string_equal(message->texts.at(0).c_str(), host::held_log);
    assert_string_equal(host::held_claim, "claim");
    assert_string_equal(host::keeper_socket_variable, "LOCKSTEP_KEEPER_SOCKET");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_note_gives_the_next_engine_its_disk_and_its_peer),
        cmocka_unit_test(the_note_says_what_the_node_was),
        cmocka_unit_test(what_the_keeper_hands_over_is_understood),
    };
    return cmocka_run_group_tests_name("what an engine leaves", tests, nullptr, nullptr);
}
