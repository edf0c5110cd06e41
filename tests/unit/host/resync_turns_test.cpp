// The turns of resyncs on one disk, between engines that share a directory.
#include "kernel/host/resync_turns.hpp"

#include <cstdlib>
#include <filesystem>

#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::host;

struct node {
    ~node() { std::filesystem::remove_all(directory); }

    std::string directory = "/tmp/lockstep-turns-XXXXXX";
    resync_turns one{::mkdtemp(directory.data())};
    resync_turns other{directory};
};

bool take(resync_turns& engine, unsigned volume, instant now, const char* disk = "sda",
          bool is_long = true) {
    return engine.take(
        static_cast<lockstep::replica::volume_number>(volume), [disk] { return disk; }, is_long,
        now);
}

void a_disk_has_a_few_places_for_each_length_of_resync(void**) {
    node it;
    for (unsigned volume = 0; volume < resync_turns::places; ++volume) {
        assert_true(take(it.one, volume, 0));
    }
    assert_false(take(it.one, 9, 0));
    assert_false(take(it.other, 0, 0));
    assert_true(take(it.other, 1, 0, "sdb"));
    assert_true(take(it.other, 2, 0, "sda", false));
    it.one.end(1);
    assert_true(take(it.other, 0, 0));
}

void only_an_engine_that_hangs_loses_its_turn(void**) {
    node it;
    instant now = 0;
    for (; now < 60 * second; now += second) {
        for (unsigned volume = 0; volume < resync_turns::places; ++volume) {
            assert_true(take(it.one, volume, now));
        }
        assert_false(take(it.other, 0, now));
    }
    now += 10 * second;
    for (unsigned volume = 0; volume < resync_turns::places; ++volume) {
        assert_true(take(it.other, volume, now));
    }
    assert_false(take(it.one, 0, now));
}

void files_of_one_file_system_are_on_one_disk(void**) {
    const node it;
    std::filesystem::create_directory(it.directory + "/below");
    assert_true(physical_disk_of(it.directory) == physical_disk_of(it.directory + "/below"));
    assert_true(physical_disk_of(it.directory) != physical_disk_of("/proc"));
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_disk_has_a_few_places_for_each_length_of_resync),
        cmocka_unit_test(only_an_engine_that_hangs_loses_its_turn),
        cmocka_unit_test(files_of_one_file_system_are_on_one_disk),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
