#include <cstring>
#include <string>

#include "daemon/arbiter/codec.hpp"
#include "daemon/arbiter/restored_state.hpp"
#include "kernel/base/crc32c.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::arbiter;

ledger_state some_state() {
    ledger_state out;
    out.promised = 41;
    out.votes = true;
    out.cluster.at = {41, 7};
    out.cluster.incarnation = 0x1122334455667788;
    out.cluster.nodes = {{1, 1}, {2, 1}, {0xFFFFFFFF, 3}};
    out.cluster.before = {{1, 1}};
    resource_record& data = out.resources["data"];
    data.at = {40, 2};
    data.incarnation = 9;
    data.lineage = 0xABCDEF;
    data.epoch = 3;
    data.primary = 2;
    data.in_sync = {1, 2};
    data.held = true;
    data.preferred = 1;
    data.moving = true;
    out.resources["gone"].removed = true;
    out.position = version{41, 9};
    out.seen = {{2, {41, 0}}, {3, {40, 8}}};
    return out;
}

void written(std::vector<std::byte>& bytes, std::size_t at, std::uint8_t value) {
    bytes.at(at) = static_cast<std::byte>(value);
}

// As somebody would who has the checksum right.
void sealed(std::vector<std::byte>& bytes) {
    const auto body = const_byte_span(bytes).first(bytes.size() - 4);
    store_big(bytes.data() + bytes.size() - 4, crc32c(body));
}

void refused(const std::vector<std::byte>& bytes, const std::string& because) {
    const auto state = decode_state(bytes);
    assert_false(state.has_value());
    assert_non_null(std::strstr(state.error().text().c_str(), because.c_str()));
}

void the_state_reads_as_it_was_written(void**) {
    const auto state = decode_state(encode(some_state()));
    assert_true(state.has_value());
    assert_true(*state == some_state());
}

// Release 0.4.0 passes these records on and rewrites them, but does not advance the positions.
void positions_that_an_earlier_release_has_rewritten_are_dropped(void**) {
    ledger_state stored = with_positions_as_records(some_state());
    stored.position.reset();
    stored.seen.clear();
    for (auto& [name, record] : stored.resources) {
        assert_true(name == "data" || name == "gone" ||
                    (record.removed && record.incarnation != 0));
        record.at.view = 42;
    }
    const ledger_state read = decode_state(encode(stored)).value();
    assert_true(!read.position && read.seen.empty() && read.resources.size() == 2);
}

void every_message_reads_as_it_was_written(void**) {
    const message all[] = {
        present{5, 1},
        hello{{{1, 5}, {2, 6}}, some_state(), {3}, true, true},
        promised{42},
        acknowledged{42, {{true, "", 7, 1}, {false, "data", 2, 0xABCDEF}}},
        votes_again{42},
        excuse{3},
        proposal{{42, 2}, false, "data", create_resource{77}},
        proposal{{42, 2}, false, "data", remove_resource{}},
        proposal{{42, 2}, false, "data", found_set{1}},
        proposal{{42, 2}, false, "data", leave_set{2}},
        proposal{{42, 2}, false, "data", join_set{2}},
        proposal{{42, 2}, false, "data", claim{true, false}},
        proposal{{42, 2}, false, "data", claim{false, true}},
        proposal{{42, 2}, false, "data", resign{true}},
        proposal{{42, 2}, false, "data", set_held{true}},
        proposal{{42, 2}, false, "data", move_to{2}},
        proposal{{42, 2}, false, "data", join_by_quorum{}},
        proposal{{42, 7}, true, "", set_nodes{{{1, 1}, {2, 2}}}},
        proposal{{42, 7}, true, "", finish_nodes{}},
        outdate_request{"data", {42, 2}},
        outdate_answer{"data", {42, 2}},
        outdate_answer{"data", {42, 2}, false},
        report{true,
               {{"data",
                 true,
                 true,
                 true,
                 true,
                 true,
                 7,
                 report::service_state::failed,
                 {trouble::kind::other, {}, "why"}},
                {"other", false, false, false, false, false, 0, {}, {}}}},
    };
    for (const message& each : all) {
        const auto bytes = encode(each);
        const auto again = decode_message(bytes);
        assert_true(again.has_value());
        assert_int_equal(again->index(), each.index());
        assert_true(encode(*again) == bytes);
    }
    const auto said = decode_message(encode(all[1]));
    assert_true(std::get<hello>(*said).state == some_state());
    assert_true(std::get<hello>(*said).excused == node_set{3});
    assert_true(std::get<hello>(*said).steady);
    assert_true(std::get<hello>(*said).offers_device);
    const auto older = decode_message(encode(all[1], codec_format_of_quorum_device - 1));
    assert_false(std::get<hello>(older.value()).offers_device);
}

void a_reason_arrives_whole_or_without_its_last_clause(void**) {
    const auto received = [](const std::string& text, std::uint8_t format) {
        report sent{true, {{}}};
        sent.resources[0].trouble = {trouble::kind::other, {}, text};
        return std::get<report>(decode_message(encode(sent, format)).value())
            .resources[0]
            .trouble.text();
    };
    const std::string cause =
        "unit postgresql@15-main.service could not be started: exit code 1: the "
        "control process exited";
    const std::string reason = cause + "; see journalctl -u postgresql@15-main.service";
    assert_true(received(reason, codec_format) == reason);
    assert_true(received(reason, codec_format_of_reasons - 1) == cause + " ...");
    assert_int_equal(received(std::string(9000, 'x'), codec_format).size(), reason_bytes_max);
}

void a_new_resource_inherits_wishes_only_where_an_older_daemon_lets_it(void**) {
    resource_record removed;
    removed.removed = removed.held = removed.moving = true;
    removed.preferred = 2;
    const auto created = [&removed](std::uint8_t format) {
        const auto said =
            decode_message(encode(proposal{{}, false, "data", create_resource{7, true}}, format));
        return changed(removed, std::get<proposal>(said.value()).what, {1, {1}}).value();
    };
    const resource_record fresh = created(codec_format);
    assert_false(fresh.held || fresh.moving || fresh.preferred);
    assert_true(created(codec_format_of_reasons - 1) ==
                changed(removed, create_resource{7}, {1, {1}}));
    assert_true(created(codec_format_of_reasons - 1).held);
    assert_int_equal(state_format(), 1);
}

void every_bit_that_is_changed_is_noticed(void**) {
    const auto good = encode(some_state());
    for (std::size_t i = 0; i < good.size() * 8; ++i) {
        auto bad = good;
        bad[i / 8] ^= static_cast<std::byte>(1U << (i % 8));
        assert_false(decode_state(bad).has_value());
    }
}

void every_shorter_or_longer_text_is_refused(void**) {
    const auto good = encode(some_state());
    for (std::size_t size = 0; size < good.size(); ++size) {
        assert_false(decode_state(const_byte_span(good).first(size)).has_value());
    }
    auto longer = good;
    longer.push_back(std::byte{0});
    refused(longer, "announced");
}

void an_error_says_what_is_wrong(void**) {
    const auto good = encode(some_state());
    refused({}, "0 bytes, at least 16 expected");
    auto bad = good;
    written(bad, 0, 'X');
    refused(bad, "wrong magic number");
    refused(encode(message(present{1})), "wrong magic number");
    bad = good;
    written(bad, 5, 7);
    refused(bad, "format 7, this version knows 1 to 6");
    bad = good;
    written(bad, 20, 0xFF);
    refused(bad, "checksum does not match");
}

void fields_that_cannot_be_are_refused_behind_a_good_checksum(void**) {
    auto bad = encode(some_state());
    written(bad, 12 + 8, 2); // votes: neither yes nor no
    sealed(bad);
    refused(bad, "invalid field");
    bad = encode(some_state());
    written(bad, 12 + 9 + 32, 0xFF); // 4 billion nodes
    sealed(bad);
    refused(bad, "invalid field");
    bad = encode(message(present{1}));
    written(bad, 12, 99); // a kind of message that does not exist
    sealed(bad);
    assert_false(decode_message(bad).has_value());
}

// Daemons of 0.3.0 act on these sentences, so they must survive any rewording.
void troubles_keep_their_meaning_beside_release_0_3_0(void**) {
    const auto sent_as = [](const trouble& what, std::uint8_t format) {
        report sent{true, {{}}};
        sent.resources[0].trouble = what;
        return encode(sent, format);
    };
    const auto received = [&](const trouble& what, std::uint8_t format) {
        return std::get<report>(decode_message(sent_as(what, format)).value()).resources[0].trouble;
    };
    const trouble forced{trouble::kind::other, {}, "why", trouble::force::after_sync};
    for (const auto& [what, sentence] :
         {std::pair{trouble{trouble::kind::excluded}, "lockstep.conf excludes this node"},
          {{trouble::kind::distant_copy},
           "it is a distant copy, which only lockstep takeover promotes"},
          {{trouble::kind::start_failed, "unit x", "why"}, "unit x could not be started: why"},
          {forced, "demoted by force after a sync: why"}}) {
        assert_true(sent_as(what, 4) == sent_as({trouble::kind::other, {}, sentence}, 4));
        assert_true(received(what, 4) == what);
    }
    const trouble failed{trouble::kind::stop_failed, "unit x", "why", trouble::force::without_sync};
    assert_true(received(failed, codec_format) == failed);
    assert_string_equal(received(failed, 4).text().c_str(), failed.text().c_str());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(troubles_keep_their_meaning_beside_release_0_3_0),
        cmocka_unit_test(the_state_reads_as_it_was_written),
        cmocka_unit_test(positions_that_an_earlier_release_has_rewritten_are_dropped),
        cmocka_unit_test(every_message_reads_as_it_was_written),
        cmocka_unit_test(every_bit_that_is_changed_is_noticed),
        cmocka_unit_test(every_shorter_or_longer_text_is_refused),
        cmocka_unit_test(an_error_says_what_is_wrong),
        cmocka_unit_test(fields_that_cannot_be_are_refused_behind_a_good_checksum),
        cmocka_unit_test(a_reason_arrives_whole_or_without_its_last_clause),
        cmocka_unit_test(a_new_resource_inherits_wishes_only_where_an_older_daemon_lets_it),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
