// Daemons of different versions in one group: the later one writes what all of them read.
#include <vector>

#include "daemon/arbiter/codec.hpp"
#include "daemon/arbiter/ledger.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::arbiter;

struct silent final : ledger_ports {
    void broadcast(const message& /*what*/) override {}
    void store(const ledger_state& /*state*/) override {}
    void view_moved() override {}
    void committed(std::string_view /*resource*/) override {}
    void cluster_committed() override {}
    void judged(std::string_view /*resource*/, bool /*accepted*/) override {}
    void problem(const std::string& /*what*/) override {}
};

void the_group_writes_what_all_of_its_members_know(void**) {
    silent ports;
    ledger book(1, std::nullopt, 7, ports);
    assert_int_equal(book.format(), codec_format_oldest);
    book.configured({1, 2, 3});
    book.delivered(1, present{8, codec_format});
    book.delivered(2, present{1, codec_format});
    assert_int_equal(book.format(), codec_format_oldest); // 3 may be an old one
    book.delivered(3, present{1, 2});
    assert_int_equal(book.format(), 2);
    book.configured({1, 2});
    book.delivered(1, present{9, codec_format});
    book.delivered(2, present{2, codec_format + 1}); // later than this one
    assert_int_equal(book.format(), codec_format);
}

void what_is_for_all_versions_is_in_the_oldest_format(void**) {
    constexpr std::size_t format_at = 5;
    assert_int_equal(encode(message(present{1, codec_format})).at(format_at), codec_format_oldest);
    assert_int_equal(encode(message(promised{1}), 2).at(format_at), 2);
    assert_int_equal(state_format(codec_format_of_mesh), 1);
    assert_int_equal(encode(ledger_state{}, 2).at(format_at), 2);
    assert_true(decode_state(encode(ledger_state{}, codec_format_oldest)).has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_group_writes_what_all_of_its_members_know),
        cmocka_unit_test(what_is_for_all_versions_is_in_the_oldest_format),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
