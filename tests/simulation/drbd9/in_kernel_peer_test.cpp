// The in-kernel DRBD begins no resync between two disks of one generation, whatever is marked, and
// does not say that it was restarted.
#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using simulation::second;
using simulation::story;

// A has no disk for volume 1, and so freezes when it loses B.
struct freezing_pair : story {
    explicit freezing_pair(options::protocol protocol) : story(settings(protocol)) {
        net.dialect.marked = false;
        await([&](replica::on_outcome done) {
            nodes[a]->machine().detach(1, false, std::move(done));
        });
        run_for(second);
    }

    static simulation::node_settings settings(options::protocol protocol) {
        auto made = small_pair();
        made.volumes = 2;
        made.net.protocol = protocol;
        made.resource.on_no_data_accessible = options::on_no_data::suspend_io;
        return made;
    }
    void meet_again() {
        run_for(60 * second);
        expect(nodes[a]->state().suspended_no_data, "A is frozen");
        net.faults.cut = false;
        connect_both();
        run_for(10 * second);
        expect(attach(a), "its disk is back");
        converge();
    }
};

void a_write_of_protocol_a_that_never_arrived_is_resynced(void**) {
    freezing_pair it(options::protocol::a);
    it.net.faults.cut = true;
    it.write(it.a, 0, 0, 8);
    it.wait_quiet();
    it.meet_again();
}

void what_the_peer_has_lost_with_its_cache_is_resynced(void**) {
    freezing_pair it(options::protocol::c);
    it.write(it.a, 0, 0, 512);
    it.wait_quiet();
    it.nodes[it.b]->crash(true);
    it.nodes[it.b]->start();
    it.expect(it.attach(it.b), "B is back");
    it.meet_again();
}

void a_peer_that_connects_before_it_has_its_disk_gets_what_was_frozen(void**) {
    auto settings = story::small_pair();
    settings.disk.fencing = options::fencing::resource_and_stonith;
    story it(settings);
    it.net.dialect.marked = false;
    it.handler_hangs(it.a, "fence-peer");
    it.nodes[it.b]->crash(false);
    it.write(it.a, 0, 0, 8);
    it.run_for(second);
    it.nodes[it.b]->start();
    it.connect_both();
    it.wait_called(it.a, "fence-disk");
    it.expect(it.attach(it.b), "B has its disk");
    it.wait_quiet();
    it.converge();
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_write_of_protocol_a_that_never_arrived_is_resynced),
        cmocka_unit_test(what_the_peer_has_lost_with_its_cache_is_resynced),
        cmocka_unit_test(a_peer_that_connects_before_it_has_its_disk_gets_what_was_frozen),
    };
    return cmocka_run_group_tests_name("in_kernel_peer", tests, nullptr, nullptr);
}
