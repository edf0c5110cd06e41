// The daemons' messages as release 30d5ab7b sent them.
#include "daemon/arbiter/codec.hpp"
#include "released/hex_lines.hpp"
#include "released/sample_messages.hpp"

// Last: it makes a macro of the name fail.
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;

void messages_of_format_4_are_read_and_written_alike(void**) {
    const auto golden = released::hex_lines(RELEASED_FIXTURES "/30d5ab7b/messages.txt");
    const auto samples = released::sample_messages();
    assert_int_equal(golden.size(), samples.size());
    for (std::size_t at = 0; at < samples.size(); ++at) {
        assert_true(arbiter::encode(samples[at], 4) == golden[at]);
        assert_true(arbiter::encode(arbiter::decode_message(golden[at]).value(), 4) == golden[at]);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(messages_of_format_4_are_read_and_written_alike),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
