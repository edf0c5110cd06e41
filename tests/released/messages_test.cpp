// The daemons' messages as the releases sent them.
#include "daemon/arbiter/codec.hpp"
#include "kernel/base/text_file.hpp"
#include "released/hex_lines.hpp"
#include "released/sample_health.hpp"
#include "released/sample_messages.hpp"

// Last: it makes a macro of the name fail.
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;

void assert_alike(const char* file, const std::vector<arbiter::message>& samples,
                  std::uint8_t format) {
    const auto golden = released::hex_lines(file);
    assert_int_equal(golden.size(), samples.size());
    for (std::size_t at = 0; at < samples.size(); ++at) {
        assert_true(arbiter::encode(samples[at], format) == golden[at]);
        assert_true(arbiter::encode(arbiter::decode_message(golden[at]).value(), format) ==
                    golden[at]);
    }
}

void messages_of_format_4_are_read_and_written_alike(void**) {
    assert_alike(RELEASED_FIXTURES "/30d5ab7b/messages.txt", released::sample_messages(), 4);
}

void messages_of_format_5_are_read_and_written_alike(void**) {
    assert_alike(RELEASED_FIXTURES "/6c8715d7/messages.txt", released::sample_messages_of_0_4(), 5);
}

void the_health_of_a_node_of_release_0_4_is_read_whole(void**) {
    const auto read = read_file_unchanged(RELEASED_FIXTURES "/6c8715d7/health.json")
                          .and_then(supervision::decode_message);
    assert_true(std::get<supervision::node_health>(read.value()) == released::sample_health());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(messages_of_format_4_are_read_and_written_alike),
        cmocka_unit_test(messages_of_format_5_are_read_and_written_alike),
        cmocka_unit_test(the_health_of_a_node_of_release_0_4_is_read_whole),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
