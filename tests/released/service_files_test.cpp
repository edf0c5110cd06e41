// What release 6c8715d7 has stored about a service on a standby. operations_scenarios.py starts a
// cluster from the same archive.
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/change/journal.hpp"
#include "daemon/cli/recipe/service_manifest.hpp"
#include "daemon/cluster/store/kept_file.hpp"
#include "daemon/services/rehearsal/record.hpp"
#include "daemon/supervision/messages.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using texts = std::vector<std::string>;

std::string stored(const std::string& path) {
    const std::string archive = RELEASED_FIXTURES "/6c8715d7/service.tar.xz";
    const auto done = daemon::run_to_end({{"tar", "-xOf", archive, "beta/up" + path}, {}, {}});
    assert_true(done.good());
    return done.output;
}

void the_journal_of_an_interrupted_change_is_read(void**) {
    const auto read = change::decode_journal(stored("/var/lib/lockstepd/change")).value();
    assert_true(read.is_open());
    assert_string_equal(read.command.c_str(), "replicas db alpha beta gamma:/dev/second");
    assert_int_equal(read.position, 5);
    assert_true(change::decode_journal(change::encode(read)) == read);
}

void a_doubt_is_read(void**) {
    const std::string file = stored("/var/lib/lockstepd/notes");
    const auto content = daemon::parse_kept(std::as_bytes(std::span(file))).value();
    const auto read =
        supervision::decode_notes({reinterpret_cast<const char*>(content.data()), content.size()});
    assert_true(read.value().doubts.at("db") ==
                (daemon::service_doubt{"unit records.service", true}));
}

void the_result_of_a_rehearsal_is_read(void**) {
    const auto read = rehearsal::decode_records(stored("/var/lib/lockstepd/rehearsals/db.json"));
    const rehearsal::outcome last = read.value().at("db").last;
    assert_true(last.has_passed());
    assert_int_equal(last.start_ms, 942);
    assert_int_equal(last.started.size(), 4);
}

void the_manifest_of_a_service_is_read(void**) {
    const auto read = nlohmann::json::parse(stored("/etc/lockstep/services/db.json"))
                          .get<recipe::service_manifest>();
    assert_true(read.disabled == texts{"records.service"});
    assert_true(read.files == (texts{"/etc/drbdlinks-db.conf", "/etc/records.conf",
                                     "/etc/systemd/system/records.service.d/replicated.conf"}));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(the_journal_of_an_interrupted_change_is_read),
        cmocka_unit_test(a_doubt_is_read),
        cmocka_unit_test(the_result_of_a_rehearsal_is_read),
        cmocka_unit_test(the_manifest_of_a_service_is_read),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
