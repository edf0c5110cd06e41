#include "daemon/cli/lockstep_setup/commands/device_command.hpp"

#include <fmt/format.h>

#include "daemon/cli/editing/corosync_edit.hpp"
#include "daemon/cli/lockstep_setup/actions/device_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/commands/cluster_survey.hpp"
#include "daemon/cli/lockstep_setup/commands/corosync_steps.hpp"
#include "daemon/cli/setup/qnetd_host.hpp"

namespace lockstep::daemon {

namespace {

result<> check_cluster(const cluster_survey& survey) {
    if (survey.has_pacemaker()) {
        return fail("Pacemaker manages this cluster", {},
                    "run crm cluster init qdevice --qnetd-hostname HOST, or pcs quorum device add "
                    "model net host=HOST algorithm=ffsplit");
    }
    if (!survey.configured.corosync || survey.configured.corosync->nodes.size() != 2) {
        return fail("lockstepd counts a quorum device only beside two nodes", "corosync.conf",
                    "three nodes have a majority without one");
    }
    return {};
}

change_plan steps_for(const doctor::corosync_conf& conf, const certify_cluster& keys,
                      const std::string& host, const std::vector<change::step>& new_file) {
    const auto unit = [](const char* verb) {
        return command_words{"systemctl", verb, "corosync-qdevice"};
    };
    const auto on_all = [&keys](const char* text, std::vector<command_words> commands,
                                change::if_offline absent) {
        commands.push_back({"sync", "--file-system", "/etc"});
        return on_nodes(keys.nodes, text, run_commands{std::move(commands)}, absent);
    };
    using enum change::if_offline;
    const change::action start =
        on_all("Start corosync-qdevice", {unit("enable"), unit("restart")}, needed);
    const change::action certify =
        in_driver(fmt::format("Have {} sign a certificate for the cluster {}, by ssh", host,
                              keys.cluster_name),
                  keys, keys.nodes);
    change_plan made;
    if (conf.has_device) {
        // The earlier keys do not work, or are another host's, so nothing is gained by their
        // return.
        made.add({certify, {}, true});
        made.add(new_file);
        made.add(change::step{start});
    } else {
        made.add({certify,
                  on_nodes(keys.nodes, "Remove the certificate", install_device_keys{}, deferred)});
        made.add(new_file);
        made.add(
            {start, on_all("Stop corosync-qdevice", {unit("disable"), unit("stop")}, deferred)});
    }
    made.add(change::step{in_driver("Wait until the vote counts", await_device{})});
    return made;
}

result<change_plan> plan_device(const std::string& login, const setup::qnetd_host& device,
                                const cluster_survey& survey) {
    const doctor::corosync_conf& conf = *survey.configured.corosync;
    const std::string summary =
        fmt::format("The quorum device {} gives the third vote.", device.host());
    if (conf.device_host == device.host() && survey.cluster.counts_quorum_device &&
        !conf.has_sync_timeout_of_0_4()) {
        return change_plan{.summary = summary};
    }
    certify_cluster keys{login, conf.cluster_name};
    for (const doctor::corosync_node& each : conf.nodes) {
        keys.nodes.push_back(each.name);
        keys.members += each.name + " " + each.address + " ";
    }
    const cluster_link link;
    const auto edit = [&](const std::string& text) {
        return editing::with_device(text, device.host(), conf.whole_token(),
                                    conf.has_sync_timeout_of_0_4());
    };
    std::string difference;
    return survey.check_online(keys.nodes)
        .and_then([&] { return link.ask(try_device{login}, keys.nodes); })
        .and_then([&](const auto&) {
            return device.check({keys.cluster_name, keys.members});
        })
        .and_then([&] { return link.ask(read_node{}, keys.nodes); })
        .and_then([&](const auto& members) {
            difference = corosync_difference(members.begin()->second.corosync_conf.bytes, edit);
            return corosync_steps(members, "Add the device to corosync.conf", edit);
        })
        .map([&](const std::vector<change::step>& new_file) {
            change_plan made = steps_for(conf, keys, device.host(), new_file);
            made.notes = {difference, "The services go on meanwhile."};
            made.summary = summary;
            return made;
        });
}

} // namespace

result<> add_quorum_device(const device_options& how, nlohmann::json& report) {
    return setup::qnetd_host::named(how.login).and_then([&](const setup::qnetd_host& device) {
        return run_change("add-quorum-device " + how.login, how.change, report,
                          [&](const cluster_survey& survey, change_session&) {
                              return check_cluster(survey).and_then(
                                  [&] { return plan_device(how.login, device, survey); });
                          });
    });
}

} // namespace lockstep::daemon
