// Which disks count as lost, as the engines' events tell it.
#include <string>

#include "daemon/lockstepd/engines/disk_losses.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::engines;
using status::parse_event_line;

// The clock moves by a second with each line.
class player {
public:
    void lines(std::initializer_list<const char*> all) {
        for (const char* const each : all) {
            const auto event = parse_event_line(each);
            assert_true(event.has_value());
            now += std::chrono::seconds(1);
            view.take(*event, 1);
            losses.follow(view, *event, now);
        }
    }
    // "1:Diskless", or nothing.
    std::string lost() const {
        std::string text;
        for (const disk_loss& each : losses.all()) {
            text += std::to_string(each.volume) + ":" + each.disk + " ";
        }
        return text;
    }
    void expect(const char* wanted) const { assert_string_equal(lost().c_str(), wanted); }

    resource_view view;
    disk_losses losses;
    wall_time now{};
};

player with_good_disks() {
    player it;
    it.view.begin();
    it.lines({"exists resource name:r0 role:Primary",
              "exists connection name:r0 connection:Connected",
              "exists device name:r0 volume:0 disk:UpToDate",
              "exists device name:r0 volume:1 disk:UpToDate",
              "exists peer-device name:r0 volume:0 replication:Established peer-disk:UpToDate",
              "exists peer-device name:r0 volume:1 replication:Established peer-disk:UpToDate",
              "exists -"});
    it.expect("");
    return it;
}

void a_disk_that_fails_is_lost_until_it_is_attached(void**) {
    player it = with_good_disks();
    it.lines({"change device name:r0 volume:1 disk:Failed"});
    const auto since = it.now;
    it.lines({"change device name:r0 volume:1 disk:Diskless"});
    it.expect("1:Diskless ");
    assert_true(it.losses.all().at(0).since == since);
    assert_int_equal(it.losses.news().size(), 1);
    assert_int_equal(it.losses.news().size(), 0);
    it.lines({"change device name:r0 volume:1 disk:Attaching"});
    it.expect("");
    it.lines({"change device name:r0 volume:1 disk:Inconsistent",
              "change peer-device name:r0 volume:1 replication:SyncTarget"});
    it.expect("");
}

void pass_on_loses_a_part_and_a_resync_does_not(void**) {
    player it = with_good_disks();
    it.lines({"change device name:r0 volume:0 disk:Inconsistent"});
    it.expect("0:Inconsistent ");
    player target = with_good_disks();
    target.lines({"change device name:r0 volume:0 disk:Inconsistent",
                  "change peer-device name:r0 volume:0 replication:SyncTarget"});
    target.expect("");
    // Its source goes: it waits for it, and nothing else is wrong.
    target.lines({"change peer-device name:r0 volume:0 replication:Off peer-disk:DUnknown"});
    target.expect("");
    target.lines({"change peer-device name:r0 volume:0 replication:SyncTarget",
                  "change device name:r0 volume:0 disk:UpToDate",
                  "change peer-device name:r0 volume:0 replication:SyncTarget done:100.00",
                  "change peer-device name:r0 volume:0 replication:Established",
                  "change device name:r0 volume:0 disk:Inconsistent"});
    target.expect("0:Inconsistent ");
}

void what_was_never_there_is_not_lost(void**) {
    player it = with_good_disks();
    it.lines(
        {"create resource name:r1 role:Secondary", "create device name:r1 volume:0 disk:Diskless",
         "change device name:r1 volume:0 disk:Inconsistent",
         "change peer-device name:r1 volume:0 replication:Established peer-disk:Inconsistent"});
    it.expect("");
    it.lines({"change device name:r0 volume:0 disk:Failed", "destroy device name:r0 volume:0"});
    it.expect("");
    it.lines({"change device name:r0 volume:1 disk:Failed", "destroy resource name:r0"});
    it.expect("");
}

void another_stream_keeps_the_time_and_what_was_told(void**) {
    player it = with_good_disks();
    it.lines({"change device name:r0 volume:0 disk:Diskless"});
    const auto since = it.now;
    it.losses.news();
    it.view.begin();
    it.lines({"exists resource name:r0 role:Primary",
              "exists device name:r0 volume:0 disk:Diskless", "exists -"});
    it.expect("0:Diskless ");
    assert_true(it.losses.all().at(0).since == since);
    assert_int_equal(it.losses.news().size(), 0);
    player fresh;
    fresh.view.begin();
    fresh.lines({"exists resource name:r0 role:Primary",
                 "exists device name:r0 volume:0 disk:Diskless", "exists -"});
    fresh.expect("0:Diskless ");
    assert_false(fresh.losses.all().at(0).since.has_value());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_disk_that_fails_is_lost_until_it_is_attached),
        cmocka_unit_test(pass_on_loses_a_part_and_a_resync_does_not),
        cmocka_unit_test(what_was_never_there_is_not_lost),
        cmocka_unit_test(another_stream_keeps_the_time_and_what_was_told),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
