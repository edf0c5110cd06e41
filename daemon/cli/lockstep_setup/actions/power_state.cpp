#include "daemon/cli/lockstep_setup/actions/power_state.hpp"

#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/config/secrets.hpp"
#include "daemon/fencing/agent.hpp"
#include "daemon/fencing/settings.hpp"

namespace lockstep::daemon {

static std::string outlet_in(const std::string& input) {
    std::string address;
    std::string rest;
    std::istringstream lines(input);
    for (std::string line; std::getline(lines, line);) {
        const std::string option = line.substr(0, line.find('='));
        if (option == "ip" || option == "ipaddr") {
            address = line.substr(option.size() + 1);
        } else if (option == "plug" || option == "port" || option == "ipport" ||
                   option == "systems_uri" || option == "target") {
            rest += " " + line;
        }
    }
    return address.empty() ? "" : address + rest;
}

static result<std::string> ask_device(const fencing::plan& plan, const std::string& node) {
    const fencing::device_use& use = plan.nodes.at(0).methods.at(0).uses.at(0);
    const fencing::device& device = plan.devices.at(0);
    const std::string place = fmt::format("{} for {}", device.agent, node);
    const finished_program described =
        run_to_end({{device.agent}, "action=metadata\n", {}, plan.limit});
    if (!described.good()) {
        return fail(described.end.text(), place, "install the package fence-agents on each node");
    }
    const auto agent = fencing::parse_agent_metadata(described.output, device.agent);
    if (!agent) {
        return tl::unexpected(agent.error());
    }
    if (const auto wrong = fencing::misfits(*agent, device, {use}); !wrong.empty()) {
        return fail(fmt::to_string(fmt::join(wrong, "; ")), place, "see man " + device.agent);
    }
    const std::string input = fencing::input_of(device, use, node, "status", &*agent);
    const finished_program asked = run_to_end({{device.agent}, input, {}, plan.limit});
    if (asked.good()) {
        return outlet_in(input);
    }
    return fencing::is_good_monitor(asked.end.exit_code, !asked.end.complaint.empty())
               ? fail(fmt::format("the device says that {} is off", node), place,
                      "if that node runs, the address or the outlet is another machine's")
               : fail("the device does not tell the power state: " +
                          settings::mask_command(asked.end.text()).text,
                      place, "check its address, user and password");
}

result<std::string> read_power_state::run(const apply_here_options&) const {
    const std::string text = "fencing { cluster-conf no; " + statement + " }";
    const std::string source = "the fencing device of " + node;
    return settings::parse_document(text, source)
        .and_then([&source](const auto& document) { return fencing::read_plan(document, source); })
        .and_then([this](const fencing::plan& plan) {
            return plan.devices.size() == 1 && plan.nodes.size() == 1
                       ? ask_device(plan, node)
                       : fail("it does not name one device", node);
        })
        .map_error([&text](const error& why) { return settings::without_secrets(why, text); });
}

} // namespace lockstep::daemon
