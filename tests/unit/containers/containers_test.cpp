// What the engine's report of a project means: where its data lie, what it needs, and whether it
// runs.
#include <algorithm>

#include <fmt/format.h>

#include "daemon/services/containers/project_health.hpp"
#include "daemon/services/containers/project_report.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::containers;
using texts = std::set<std::string>;

const std::string anonymous(64, 'a');

container parsed(const std::string& mounts, const std::string& more = "") {
    return parse_containers(
               fmt::format(R"([{{"Id": "1", "Name": "/shop-web-1", "Image": "sha256:ab",
        "Created": "2027-01-10T11:00:00.5+01:00", "Mounts": [{}], {}
        "State": {{"Status": "running", "Pid": 7, "StartedAt": "2027-01-10T12:00:00.123456789Z"}},
        "Config": {{"Image": "web:1", "Labels": {{"com.docker.compose.project": "shop",
            "com.docker.compose.service": "web", "com.docker.compose.container-number": "1",
            "com.docker.compose.project.working_dir": "/opt/shop"}}}}}}])",
                           mounts, more))
        .value()
        .at(0);
}

std::string bind_of(const std::string& source, bool is_writable) {
    return fmt::format(R"({{"Type": "bind", "Source": "{0}", "Destination": "/in{0}", "RW": {1}}})",
                       source, is_writable);
}

std::string volume_of(const std::string& name, const std::string& destination) {
    return fmt::format(
        R"({{"Type": "volume", "Name": "{0}", "Source": "/v/{0}",
            "Destination": "{1}", "RW": true}})",
        name, destination);
}

void a_volume_has_one_key_on_all_nodes(void**) {
    const container it = parsed(volume_of("shop_db", "/a") + "," + volume_of("db", "/b") + "," +
                                volume_of(anonymous, "/var/a+b"));
    assert_string_equal(key_of(it, it.mounts.at(0)).c_str(), "db");
    assert_string_equal(key_of(it, it.mounts.at(1)).c_str(), "external+db");
    assert_string_equal(key_of(it, it.mounts.at(2)).c_str(), "web+1+var+a%2Bb");
    assert_int_equal(it.started - it.created, 2 * 3600);
    assert_false(parse_containers("[{}]").has_value());
}

void written_paths_move_and_read_ones_are_needs(void**) {
    const container it = parsed(
        bind_of("/opt/data", true) + "," + bind_of("/etc/keys", false) + "," +
            bind_of("/opt/shop/conf", false) + "," + bind_of("/opt/shop/link", false) + "," +
            bind_of("/etc/localtime", true) + "," + bind_of("/srv/engine.sock", true),
        R"("HostConfig": {"Devices": [{"PathOnHost": "/dev/dri"}], "PortBindings": {"80/tcp": [
               {"HostIp": "192.0.2.1", "HostPort": "80"},
               {"HostIp": "192.0.2.10", "HostPort": "80"}]}},
           "NetworkSettings": {"Networks": {"proxy": {}, "shop_default": {}}},)");
    surroundings around{.engine = "docker", .project = "/opt/shop", .addresses = {"192.0.2.10"}};
    around.read_files = {"/opt/shop/.env", "/opt/data/a.env", "/opt/b.env"};
    around.own_networks = {"shop_default"};
    around.sources = {{"/opt/data", {node_path::directory, "/opt/data"}},
                      {"/etc/keys", {node_path::directory, "/etc/keys"}},
                      {"/opt/shop/conf", {node_path::file, "/opt/shop/conf"}},
                      {"/opt/shop/link", {node_path::file, "/etc/far"}},
                      {"/etc/localtime", {node_path::file, "/usr/share/zoneinfo/UTC"}},
                      {"/srv/engine.sock", {node_path::special, "/srv/engine.sock"}}};
    const facts::data_report report = report_of({&it, 1}, around);
    assert_true(report.paths == std::vector<std::string>{"/opt/data"});
    assert_true(report.needs ==
                (texts{"address 192.0.2.1", "container-network docker proxy", "directory /etc/keys",
                       "file /etc/far", "file /etc/localtime", "file /opt/b.env",
                       "file /srv/engine.sock", "image docker web:1 sha256:ab"}));
    assert_true(it.node_files == std::vector<std::string>{"/dev/dri"});
    assert_true(facts::parse_data_report(facts::to_text(report).value()) == report);
}

void the_driver_of_a_volume_says_where_it_lies(void**) {
    std::vector<container> all = {parsed(volume_of("a", "/a") + "," + volume_of("b", "/b") + "," +
                                         volume_of("c", "/c") + "," + volume_of("d", "/d"))};
    assert_true(apply_volumes(R"([{"Name": "a", "Driver": "local", "Options": null},
        {"Name": "b", "Driver": "local",
         "Options": {"type": "none", "o": "bind", "device": "/opt/b"}},
        {"Name": "c", "Driver": "local", "Options": {"type": "nfs", "device": ":/export"}},
        {"Name": "d", "Driver": "cloud"}])",
                              all)
                    .has_value());
    surroundings around{.engine = "docker", .resource = "shop", .own_volumes = {"d"}};
    around.sources["/opt/b"] = {node_path::directory, "/opt/b"};
    facts::data_report report = report_of(all, around);
    assert_string_equal(report.copies.at(0).path.c_str(), "/v/a");
    assert_true(report.paths == std::vector<std::string>{"/opt/b"});
    assert_true(report.needs.contains("volume docker c") &&
                !report.needs.contains("volume docker d"));
    assert_string_equal(report.faults.at(0).path.c_str(), "/d");

    // What the running container sees counts, and not what the resource holds.
    around.stored_keys = {"external+a"};
    around.sources["/opt/b"].is_replicated = true;
    report = report_of(all, around);
    assert_true(report.copies.size() == 1 && report.faults.at(0).path == "/b");
    all[0].mounts[0].is_visible = all[0].mounts[1].is_visible = true;
    report = report_of(all, around);
    assert_true(report.copies.empty() && report.paths.empty() && report.faults.size() == 1);
}

void only_scratch_files_and_settings_of_the_start_may_stay_in_a_layer(void**) {
    const container it = parsed("");
    for (const char* each :
         {"/run/nginx.pid", "/var/log/a/b", "/app/tmp/a", "/app/a.pyc", "/root/.bash_history"}) {
        assert_false(holds_data(it, each, it.started + 1000));
    }
    for (const char* each : {"/etc/nginx/conf.d/default.conf", "/app/env.js"}) {
        assert_false(holds_data(it, each, it.started + 1));
        assert_false(holds_data(it, each, it.created + 1));
        assert_true(holds_data(it, each, it.started + 1000));
    }
    for (const char* each : {"/data/notes", "/usr/src/app/db.sqlite", "/opt/app/users.json"}) {
        assert_true(holds_data(it, each, it.started + 1));
        assert_true(holds_data(it, each, std::nullopt));
    }
}

void a_project_is_refused_if_a_part_would_stay_behind(void**) {
    const container it = parsed(volume_of("shop_db", "/a"));
    assert_true(check_movable({&it, 1}, {}, {"web"}).has_value());
    assert_false(check_movable({&it, 1}, {}, {"db"}).has_value());
    assert_false(check_movable({&it, 1}, {&it, 1}, {"web"}).has_value());
}

void each_container_must_run_unless_its_work_is_done(void**) {
    std::vector<container> all = {parsed(""), parsed("")};
    all[1].service = all[1].id = "job";
    duties expected;
    assert_string_equal(examine(all, expected).fault.c_str(), "");
    all[1].status = "exited";
    assert_string_equal(examine(all, expected).fault.c_str(), "");
    all[1].exit_code = 1;
    assert_false(examine(all, expected).may_recover);
    assert_string_equal(examine({all.data(), 1}, expected).fault.c_str(),
                        "the service job has no container");

    all[1].exit_code = 0;
    expected.at("job+1").restart_policy = "always";
    for (int count = 0; count < 2; ++count) {
        const health found = examine(all, expected);
        assert_true(found.fault.empty() && found.ended == std::vector<std::string>{"job"});
    }
    assert_true(examine(all, expected).fault.ends_with("ends again and again"));
    all[1].status = "running";
    assert_string_equal(examine(all, expected).fault.c_str(), "");
}

void a_port_that_has_answered_must_answer(void**) {
    const container it = parsed("", R"("NetworkSettings": {"Ports": {"53/udp": [{"HostPort": "53"}],
        "80/tcp": [{"HostPort": "8080"}], "443/tcp": [{"HostPort": "8443"}], "9/tcp": null}},)");
    assert_string_equal(fault_of_ports({&it, 1}, {"web:80"}, {"web:80", "gone:1"}).c_str(), "");
    assert_false(fault_of_ports({&it, 1}, {}, {}).empty());
    assert_string_equal(fault_of_ports({&it, 1}, {"web:80"}, {"web:443"}).c_str(),
                        "the published port 8443 of the container shop-web-1 does not answer");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_volume_has_one_key_on_all_nodes),
        cmocka_unit_test(written_paths_move_and_read_ones_are_needs),
        cmocka_unit_test(the_driver_of_a_volume_says_where_it_lies),
        cmocka_unit_test(only_scratch_files_and_settings_of_the_start_may_stay_in_a_layer),
        cmocka_unit_test(a_project_is_refused_if_a_part_would_stay_behind),
        cmocka_unit_test(each_container_must_run_unless_its_work_is_done),
        cmocka_unit_test(a_port_that_has_answered_must_answer),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
