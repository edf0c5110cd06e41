#include "daemon/cli/lockstep_setup/commands/fencing_command.hpp"

#include <iostream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/editing/fencing_edit.hpp"
#include "daemon/cli/lockstep_setup/actions/file_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/power_state.hpp"
#include "daemon/cli/lockstep_setup/commands/cluster_survey.hpp"
#include "daemon/cli/lockstep_setup/version_text.hpp"
#include "daemon/cli/setup/interview.hpp"

namespace lockstep::daemon {

namespace {

using statements = std::map<std::string, std::string>; // by node

result<statements> statements_in(const std::vector<std::string>& words) {
    statements all;
    for (std::size_t at = 0; at < words.size(); at += 2) {
        if (at + 1 == words.size() || !setup::consists_of(words[at], "._-", 64)) {
            return fail("each node's name must be followed by its device, as one argument", {},
                        "lockstep add-fencing alpha 'fence_ipmilan ip=192.0.2.11 ...' beta '...'");
        }
        const std::string device =
            words[at + 1] == "-" ? editing::read_device(std::cin) : words[at + 1];
        const auto statement = editing::fencing_statement(words[at], device);
        if (!statement) {
            return tl::unexpected(statement.error());
        }
        all[words[at]] = *statement;
    }
    return all;
}

// Any other node may have to fence it.
result<> try_devices(const statements& wanted, const node_list& nodes) {
    std::map<std::string, std::string> owners; // by outlet
    for (const auto& [node, statement] : wanted) {
        node_list others = nodes;
        std::erase(others, node);
        const auto outlets = cluster_link().ask(read_power_state{node, statement}, others);
        if (!outlets) {
            return tl::unexpected(outlets.error());
        }
        const std::string outlet = outlets->empty() ? "" : outlets->begin()->second;
        if (!outlet.empty() && !owners.emplace(outlet, node).second) {
            return fail(fmt::format("{} and {} have the same device", owners.at(outlet), node),
                        printable_line(outlet), "give each node its own address, or its plug");
        }
    }
    return {};
}

result<change_plan> plan_fencing(const statements& wanted, const change_options& how,
                                 const cluster_survey& survey, driver& with) {
    if (survey.has_pacemaker()) {
        return fail("Pacemaker manages this cluster, and lockstepd uses its fencing devices", {},
                    "run crm configure primitive NAME stonith:AGENT ..., or pcs stonith create");
    }
    node_list nodes;
    for (const status::cluster_status::voter& each : survey.cluster.voters) {
        nodes.push_back(each.name);
    }
    const std::string& path = survey.places.settings;
    apply::file_set files = survey.files;
    result<std::string> text = files[path].content;
    change_plan made{.summary = "The other nodes can ask each device for its node's power state."};
    for (const auto& [node, statement] : wanted) {
        text = survey.check_online({node}).and_then([&, &node = node, &statement = statement] {
            return text.and_then([&](const std::string& before) {
                return editing::with_fencing(before, node, statement);
            });
        });
    }
    for (const std::string& each : nodes) {
        if (!wanted.contains(each) && survey.configured.devices.find_node(each) == nullptr &&
            nodes.size() == 2 && !survey.has_quorum_device()) {
            made.notes.push_back(each + " has no device, so nothing fails over from that node.");
        }
    }
    return text.and_then([&](const auto&) { return survey.check_online(nodes); })
        .and_then([&] { return try_devices(wanted, nodes); })
        .and_then([&] { return survey.steps_for_first_version(how, with); })
        .map([&](const std::vector<change::step>& first) {
            files[path].content = *text;
            if (files != survey.files) {
                made.add(first);
                made.add(
                    editing_step("Add to the section fencing of " + path, survey.files, files));
                made.notes.insert(made.notes.begin(), difference_text(survey.files, files));
            }
            return made;
        });
}

} // namespace

result<> add_fencing(const fencing_options& how, nlohmann::json& report) {
    return statements_in(how.words).and_then([&](const statements& wanted) {
        std::string command = "add-fencing"; // status shows it, so it has no passwords
        for (const auto& [node, statement] : wanted) {
            command += " " + node;
        }
        return run_change(command, how.change, report,
                          [&](const cluster_survey& survey, change_session& session) {
                              return plan_fencing(wanted, how.change, survey, session.own_driver());
                          });
    });
}

} // namespace lockstep::daemon
