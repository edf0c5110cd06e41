#include "daemon/cli/lockstep_setup/setup_takeover.hpp"

#include <iostream>
#include <thread>

#include "daemon/cli/editing/fencing_edit.hpp"
#include "daemon/cli/lockstep_setup/actions/device_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/power_state.hpp"
#include "daemon/cli/lockstep_setup/commands/device_command.hpp"
#include "daemon/cli/lockstep_setup/commands/fencing_command.hpp"
#include "daemon/cli/lockstep_setup/version_requests.hpp"
#include "daemon/cli/setup/plan.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "daemon/cli/setup/qnetd_host.hpp"

namespace lockstep::daemon {

static bool are_added(const setup::answers& wanted) {
    const auto cluster = setup::present_status();
    const auto change = ask_for_open_places().and_then(look_at_change);
    return cluster && change && !change->it.is_open() &&
           (wanted.quorum_device.empty() || cluster->counts_quorum_device) &&
           (wanted.nodes[0].fencing.empty() ||
            std::ranges::any_of(cluster->voters, &status::cluster_status::voter::can_be_fenced));
}

result<> try_takeover_means(const setup::answers& wanted, const setup::survey& here) {
    result<> done;
    for (const setup::member& each : wanted.members()) {
        if (done && !each.fencing.empty() && each.name != here.host) {
            done = editing::fencing_statement(each.name, each.fencing)
                       .and_then([&each](const std::string& statement) {
                           return read_power_state{each.name, statement}.run({});
                       })
                       .map([](const auto&) {});
        }
    }
    if (!done || wanted.quorum_device.empty()) {
        return done;
    }
    return try_device{wanted.quorum_device}
        .run({})
        .and_then([&](bool) { return setup::qnetd_host::named(wanted.quorum_device); })
        .and_then([&](const setup::qnetd_host& device) {
            return here.host == wanted.nodes[0].name && here.cluster.empty()
                       ? device.check({setup::cluster_name_of(wanted), setup::members_text(wanted)})
                       : result<>{};
        });
}

result<> add_takeover_means(const setup::answers& wanted, const std::string& host) {
    if (!wanted.has_takeover_means()) {
        return {};
    }
    if (host != wanted.nodes[0].name) {
        std::cout << "Waiting for " << wanted.nodes[0].name << " to add the devices." << std::endl;
        while (!are_added(wanted)) {
            std::this_thread::sleep_for(std::chrono::milliseconds(500));
        }
        return {};
    }
    const change_options confirmed{.is_confirmed = true};
    nlohmann::json ignored;
    result<> done;
    if (!wanted.nodes[0].fencing.empty()) {
        std::cout << "+ lockstep add-fencing" << std::endl;
        done = add_fencing({confirmed,
                            {wanted.nodes[0].name, wanted.nodes[0].fencing, wanted.nodes[1].name,
                             wanted.nodes[1].fencing}},
                           ignored);
    }
    if (done && !wanted.quorum_device.empty()) {
        std::cout << "+ lockstep add-quorum-device " << wanted.quorum_device << std::endl;
        done = add_quorum_device({confirmed, wanted.quorum_device}, ignored);
    }
    return done;
}

} // namespace lockstep::daemon
