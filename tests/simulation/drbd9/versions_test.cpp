// Which version the engine agrees on with the offer of each release: the table of
// doc/compatibility.md is made here.
#include <fstream>
#include <sstream>

#include <fmt/format.h>

#include "kernel/wire/payloads.hpp"
#include "recorded_peer.hpp"
#include "simulation/world/pair_world.hpp"

// Last: it makes a macro of the name fail.
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::simulation;

struct release {
    const char* name;
    wire::connection_features offer;
    std::size_t mark_at = 0; // "LOCKSTEP"
};

const release releases[] = {
    {"Lockstep", {86, 122, 0x7f, 1, 0}, 48},
    {"Lockstep without the DRBD 9 protocol", {86, 101, 0xf}, 16},
    {"DRBD 8.3", {86, 96, 0}},
    {"DRBD 8.4", {86, 101, 0xf}},
    {"DRBD 9.0.25", {86, 117, 0xf, 1, 0}},
    {"DRBD 9.0.26", {86, 118, 0xf, 1, 0}},
    {"DRBD 9.1.7", {110, 121, 0xf, 1, 0}},
    {"DRBD 9.1.23", {86, 121, 0x6f, 1, 0}},
    {"DRBD 9.2.2", {86, 121, 0x1f, 1, 0}},
    {"DRBD 9.2.12", {86, 122, 0x7f, 1, 0}},
    {"DRBD 9.3.3", {86, 124, 0x3ff, 1, 0}},
};

// Whether that release takes the engine's offer for what it is.
bool is_understood(const release& by, const support::drbd_packet& offer) {
    const bool needs_long_header = by.offer.version_min >= 100;
    return needs_long_header == (offer.head.kind == wire::header_kind::h100) &&
           (by.mark_at == 0 ||
            load_big<std::uint64_t>(&offer.payload[by.mark_at]) == 0x4c4f434b53544550);
}

// The log of an engine that gets this offer in two connections, or in one if that is enough.
std::string meeting(const release& with, std::optional<std::uint32_t> own_id) {
    support::drbd_packet offer;
    offer.from = 1;
    offer.rules = {wire::numbered_version_max, with.offer.features & wire::feature::numbered};
    offer.head =
        wire::make_header({with.offer.version_min}, 0, wire::command::connection_features, 72);
    offer.raw_header.resize(offer.head.bytes());
    offer.payload.resize(72);
    byte_writer header(offer.raw_header);
    byte_writer payload(offer.payload);
    wire::encode_header(header, offer.head);
    wire::encode(payload, with.offer, {});
    if (with.mark_at != 0) {
        store_big(&offer.payload[with.mark_at], std::uint64_t{0x4c4f434b53544550});
    }
    support::drbd_packet ours = offer;
    ours.from = 0;

    node_settings settings;
    settings.node_id = own_id;
    pair_world it(1, settings);
    recorded_peer peer(it.events, it.random, {ours, offer, ours, offer}, 1);
    std::string log;
    it.nodes[0] = std::make_unique<node>(it.events, it.random, peer, 0, settings);
    it.nodes[0]->on_log = [&](unsigned, std::string_view text) { log += std::string(text) + "\n"; };
    it.nodes[0]->start();
    assert_true(it.nodes[0]->connect().ok);
    if (it.run_until([&] { return log.find("Agreed") != std::string::npos; }, second)) {
        assert_true(is_understood(with, peer.heard.back()));
    }
    it.nodes[0]->crash(false);
    return log;
}

std::string version_in(const std::string& log) {
    constexpr std::string_view words = "Agreed network protocol version ";
    const std::size_t at = log.find(words);
    return at == std::string::npos ? "none"
                                   : std::to_string(std::stoul(log.substr(at + words.size())));
}

void the_manual_has_the_version_that_is_agreed_with_each_release(void**) {
    std::string table;
    for (const release& each : releases) {
        table += fmt::format("| {} | {} to {} | {} | {} |\n", each.name, each.offer.version_min,
                             each.offer.version_max, version_in(meeting(each, std::nullopt)),
                             version_in(meeting(each, 0)));
    }
    std::ostringstream page;
    page << std::ifstream(LOCKSTEP_COMPATIBILITY_PAGE).rdbuf();
    if (page.str().find(table) == std::string::npos) {
        fail_msg("doc/compatibility.md has to have these rows:\n%s", table.c_str());
    }
}

void node_ids_that_differ_are_named(void**) {
    const std::string log = meeting({"", {86, 124, 0x3ff, 5, 3}}, 0);
    assert_true(log.find("node-id 5 and expects 3 for this node; here they are 1 and 0") !=
                std::string::npos);
    assert_true(log.find("-> StandAlone") != std::string::npos);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_manual_has_the_version_that_is_agreed_with_each_release),
        cmocka_unit_test(node_ids_that_differ_are_named),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
