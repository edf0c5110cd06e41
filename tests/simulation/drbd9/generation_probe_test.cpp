// What a Primary waits for until an in-kernel peer has stored its metadata.
#include "simulation/stories/story.hpp"

namespace {

using namespace lockstep;
using options::protocol;
using replica::only_peer;
using simulation::millisecond;
using simulation::second;
using simulation::story;
using state::disk;

struct beside_kernel : story {
    static simulation::node_settings with(protocol wanted) {
        auto made = small_pair();
        made.external_metadata = true;
        made.net.protocol = wanted;
        made.disk.on_io_error = options::on_io_error::detach;
        made.resource.on_no_data_accessible = options::on_no_data::suspend_io;
        return made;
    }

    explicit beside_kernel(protocol wanted) : story(with(wanted)) {
        disconnect(a);
        net.dialect.marked = false;
        connect_both();
        expect(wait_in_sync(), "connected");
    }
};

void beside_the_in_kernel_drbd_a_flush_waits_for_the_generation_of_the_peer(void**) {
    beside_kernel it(protocol::c);
    it.write(it.a, 0, 64, 8);
    it.run_for(second);
    auto& peers_metadata = it.nodes[it.b]->metadata_disk(0);
    peers_metadata.faults.hung = true;
    it.nodes[it.a]->data_disk(0).faults.dead = true;
    it.flush(it.a, 0);
    it.run_for(second);
    it.expect(!it.quiet(), "it waits");
    peers_metadata.unhang();
    it.wait_quiet();
    assert_int_equal(it.writes_failed, 0);
}

void beside_the_in_kernel_drbd_a_flush_waits_until_the_source_has_stored_the_end(void**) {
    beside_kernel it(protocol::a);
    it.await([&](replica::on_outcome done) {
        it.nodes[it.a]->machine().invalidate(0, std::move(done));
    });
    it.wait([&] { return it.disk_of(it.a) == disk::inconsistent; }, "A is synced");
    it.wait([&] { return it.volume(it.a).at[only_peer].received_kib > 0; }, "blocks come");
    auto& peers_metadata = it.nodes[it.b]->metadata_disk(0);
    peers_metadata.faults.hung = true;
    it.wait([&] { return it.disk_of(it.a) == disk::up_to_date; }, "A has all");
    it.write(it.a, 0, 64, 8, true);
    it.run_for(second);
    it.expect(!it.quiet(), "it waits");
    peers_metadata.unhang();
    it.wait_quiet();
    it.net.faults.cut = true;
    it.write(it.a, 0, 64, 8, true);
    it.run_for(100 * millisecond);
    it.expect(it.quiet(), "the next one does not");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(beside_the_in_kernel_drbd_a_flush_waits_for_the_generation_of_the_peer),
        cmocka_unit_test(
            beside_the_in_kernel_drbd_a_flush_waits_until_the_source_has_stored_the_end),
    };
    return cmocka_run_group_tests_name("generation_probe", tests, nullptr, nullptr);
}
