// The sentence for each state that a resource can be in, as a person reads it in the night.
#include "agent/status/health.hpp"

#include <functional>
#include <string>

#include "unit/cmocka.hpp"
#include "unit/control/samples.hpp"

namespace {

using namespace lockstep;
using control::snapshot;
using state::connection;
using state::disk;
namespace samples = control::samples;

void says(urgency how, const std::string& sentence, const std::function<void(snapshot&)>& changed) {
    snapshot now = samples::resource_in_sync();
    changed(now);
    const health its = health_of(now);
    assert_string_equal(its.sentence.c_str(), sentence.c_str());
    assert_int_equal(static_cast<int>(its.how), static_cast<int>(how));
}

void a_pair_in_sync_is_safe(void**) {
    says(urgency::none, "In sync: both nodes are UpToDate.", [](snapshot&) {});
    says(urgency::none,
         "In sync: both nodes are UpToDate. If this node failed now, the peer would have all its "
         "data.",
         [](snapshot& now) { samples::set_role(now, state::role::primary); });
}

void lost(snapshot& now) {
    samples::set_connection(now, connection::wf_connection);
    samples::set_peer_role(now, state::role::unknown);
    samples::peer(now).state.peer_disk = disk::unknown;
}

void without_its_peer_it_says_what_is_at_stake(void**) {
    says(urgency::soon,
         "The peer can't be reached: new writes are on this node alone, and would be missing if it "
         "died.",
         [](snapshot& now) {
             samples::set_role(now, state::role::primary);
             lost(now);
         });
    says(urgency::soon, "The peer can't be reached: this copy receives no writes.", lost);
    says(urgency::soon,
         "The connection is StandAlone (run drbdadm connect): this copy receives no writes.",
         [](snapshot& now) {
             lost(now);
             samples::set_connection(now, connection::standalone);
         });
    says(urgency::at_once,
         "The local disk is not UpToDate, and the peer can't be reached. Restore the connection to "
         "start a resync.",
         [](snapshot& now) {
             lost(now);
             now.volumes[0].state.disk = disk::outdated;
         });
    says(urgency::at_once,
         "Split brain: both nodes wrote while disconnected. Run lockstep divergence to compare the "
         "sides and see the repair.",
         [](snapshot& now) {
             lost(now);
             samples::set_connection(now, connection::standalone);
             samples::link(now).gave_up = "split-brain";
         });
}

void force_is_not_advised_while_a_disk_is_out_of_reach(void**) {
    says(urgency::at_once,
         "Neither node has current data. The peer's disk may have the last writes: repair it, and "
         "run drbdadm attach on the peer.",
         [](snapshot& now) {
             now.volumes[0].state.disk = disk::outdated;
             samples::peer(now).state.peer_disk = disk::diskless;
         });
    says(urgency::at_once,
         "No reachable node has current data. The last writes may be on beta: start the resource "
         "there, with its disk and its connections.",
         [](snapshot& now) {
             lost(now);
             now.is_mesh = true;
             now.connections[0].peer.emplace().name = "beta";
             now.volumes[0].state.disk = disk::outdated;
         });
}

void a_resync_says_who_has_everything(void**) {
    says(urgency::at_once,
         "Neither node has current data. For a new pair, run drbdadm primary --force on the node "
         "whose data you keep.",
         [](snapshot& now) {
             now.volumes[0].state.disk = samples::peer(now).state.peer_disk = disk::inconsistent;
         });
    says(urgency::soon,
         "The peer's disk is not in sync yet (0 % done, 261 min left): only this node has complete "
         "data.",
         [](snapshot& now) {
             samples::set_connection(now, connection::sync_source);
             samples::peer(now).state.peer_disk = disk::inconsistent;
             samples::peer(now).progress = samples::sync_begun();
         });
    says(urgency::soon, "This disk is not in sync yet: only the peer has complete data.",
         [](snapshot& now) {
             samples::set_connection(now, connection::wf_bitmap_t);
             now.volumes[0].state.disk = disk::outdated;
         });
}

void a_missing_disk_is_urgent(void**) {
    says(urgency::at_once,
         "Only the peer has the data: its disk is missing here. If the peer died now, the service "
         "would stop. Repair the disk, and run drbdadm attach.",
         [](snapshot& now) { now.volumes[0].state.disk = disk::diskless; });
    says(urgency::at_once,
         "No current data can be reached: the disk of volume 1 is missing here, and the peer is "
         "not UpToDate. Repair the disk, and run drbdadm attach.",
         [](snapshot& now) {
             samples::add_volume(now, 1, 1);
             now.volumes[1].state.disk = disk::failed;
             samples::peer(now, 1).state.peer_disk = disk::inconsistent;
         });
    says(urgency::at_once,
         "Only this node has the data: the peer's disk is missing. Repair it, and run drbdadm "
         "attach on the peer.",
         [](snapshot& now) { samples::peer(now).state.peer_disk = disk::diskless; });
    // Without one by intention.
    says(urgency::none, "In sync: both nodes are UpToDate.", [](snapshot& now) {
        now.volumes[0].state.disk = disk::diskless;
        now.volumes[0].client = true;
    });
}

void whoever_waits_is_told_for_what(void**) {
    const std::function<void(snapshot&)> frozen[] = {
        [](snapshot& now) { now.suspended_user = true; },
        [](snapshot& now) { now.suspended_no_data = true; },
        [](snapshot& now) { now.suspended_fencing = true; },
    };
    says(urgency::at_once, "I/O is suspended by suspend-io. Run drbdadm resume-io to continue.",
         frozen[0]);
    says(urgency::at_once,
         "I/O is suspended because no UpToDate disk is reachable: attach the disk, or connect the "
         "peer.",
         frozen[1]);
    says(
        urgency::at_once,
        "Writes wait until the fence-peer handler has answered: a disk is not UpToDate, as after a "
        "resize or a disk error.",
        frozen[2]);
    says(urgency::at_once,
         "Writes wait until the fence-peer handler has answered: the peer is lost.",
         [](snapshot& now) {
             samples::link(now).state = connection::wf_connection;
             now.suspended_fencing = true;
         });
    says(urgency::at_once,
         "The peer's data is newer, so I/O on this Primary stays suspended. Stop its users, then "
         "run drbdadm secondary and drbdadm connect.",
         [](snapshot& now) {
             samples::link(now).gave_up = "superseded";
             now.suspended_fencing = true;
         });
    says(urgency::at_once, "The resource has no volume. Run drbdadm up.",
         [](snapshot& now) { samples::remove_volumes(now); });
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_pair_in_sync_is_safe),
        cmocka_unit_test(without_its_peer_it_says_what_is_at_stake),
        cmocka_unit_test(force_is_not_advised_while_a_disk_is_out_of_reach),
        cmocka_unit_test(a_resync_says_who_has_everything),
        cmocka_unit_test(a_missing_disk_is_urgent),
        cmocka_unit_test(whoever_waits_is_told_for_what),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
