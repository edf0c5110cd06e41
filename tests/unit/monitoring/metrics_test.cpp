// The text that Prometheus reads. That its own parser takes it is shown by the scenarios.
#include "agent/monitoring/metrics_text.hpp"

#include <string>

#include "unit/cmocka.hpp"
#include "unit/control/samples.hpp"

namespace {

using namespace lockstep;
using monitoring::metrics_text;
namespace samples = control::samples;

std::string shown(const control::snapshot& resource) {
    return metrics_text({{resource}, {}, "1.2"});
}

void has_line(const std::string& text, const std::string& line) {
    if (("\n" + text).find("\n" + line + "\n") == std::string::npos) {
        fail_msg("no line %s in\n%s", line.c_str(), text.c_str());
    }
}

void a_pair_has_the_names_of_drbd_reactor(void**) {
    control::snapshot now = samples::resource_in_sync();
    samples::set_role(now, state::role::primary);
    samples::peer(now).out_of_sync_kib = 3;
    now.volumes[0].written_kib = 2;
    const std::string text = shown(now);
    has_line(text, "drbd_resource_resources 1");
    has_line(text, "drbdreactor_up 1");
    has_line(text, "drbd_resource_forceiofailures{name=\"r0\"} 0");
    has_line(text, "drbd_resource_role{name=\"r0\",drbd_resource_role=\"Primary\"} 1");
    has_line(text, "drbd_resource_role{name=\"r0\",drbd_resource_role=\"Secondary\"} 0");
    has_line(text, "drbd_connection_state{name=\"r0\",conn_name=\"peer\",peer_node_id=\"0\","
                   "drbd_connection_state=\"Connected\"} 1");
    has_line(text,
             "drbd_peerdevice_outofsync_bytes{name=\"r0\",conn_name=\"peer\",peer_node_id=\"0\","
             "volume=\"0\"} 3072");
    has_line(text, "# TYPE drbd_device_written_bytes_total counter");
    has_line(text, "drbd_device_written_bytes_total{name=\"r0\",volume=\"0\",minor=\"0\"} 2048");
    has_line(
        text,
        "drbd_device_state{name=\"r0\",volume=\"0\",minor=\"0\",drbd_device_state=\"UpToDate\"} 1");
    has_line(text, "lockstep_resource_urgency{name=\"r0\"} 1");
    samples::peer(now).out_of_sync_kib = 0;
    has_line(shown(now), "lockstep_resource_urgency{name=\"r0\"} 0");
}

void each_metric_is_explained_once_before_its_samples(void**) {
    control::snapshot other = samples::resource_in_sync();
    other.resource = "r1";
    const std::string text = metrics_text({{samples::resource_in_sync(), other}, {}, "1.2"});
    const std::string head = "# HELP drbd_resource_suspended ";
    const std::size_t at = text.find(head);
    assert_int_not_equal(at, std::string::npos);
    assert_int_equal(text.find(head, at + 1), std::string::npos);
    const std::size_t first = text.find("drbd_resource_suspended{name=\"r0\"}");
    const std::size_t second = text.find("drbd_resource_suspended{name=\"r1\"}");
    assert_true(at < first && first < second);
    assert_int_equal(text.find("# ", first), text.find("# ", second));
}

void names_stay_text(void**) {
    control::snapshot now = samples::resource_in_sync();
    now.resource = "a\"b\\c";
    has_line(shown(now), "drbd_resource_suspended{name=\"a\\\"b\\\\c\"} 0");
    assert_string_equal(monitoring::label_text("x\ny").c_str(), "x\\ny");
}

void an_engine_that_does_not_answer_is_counted(void**) {
    const std::string text = metrics_text({{}, {"r7"}, "1.2"});
    has_line(text, "drbd_resource_resources 1");
    has_line(text, "lockstep_engine_answers{name=\"r7\"} 0");
}

void a_daemon_adds_its_view_and_its_fencing_devices(void**) {
    monitoring::node_view now;
    has_line(metrics_text(now), "lockstep_daemon_answers 0");
    now.daemon.status = status::cluster_status();
    now.daemon.status->view = 7;
    now.daemon.status->devices = {{"left \"pdu\"", true}, {"right", false}};
    const std::string text = metrics_text(now);
    has_line(text, "lockstep_daemon_answers 1");
    has_line(text, "lockstep_cluster_view 7");
    has_line(text, R"(lockstep_fencing_device_broken{device="left \"pdu\""} 1)");
    has_line(text, R"(lockstep_fencing_device_broken{device="right"} 0)");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_pair_has_the_names_of_drbd_reactor),
        cmocka_unit_test(each_metric_is_explained_once_before_its_samples),
        cmocka_unit_test(names_stay_text),
        cmocka_unit_test(an_engine_that_does_not_answer_is_counted),
        cmocka_unit_test(a_daemon_adds_its_view_and_its_fencing_devices),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
