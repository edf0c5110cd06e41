// The plan of `lockstep add`, as the administrator reads it.
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/add_plan.hpp"
#include "daemon/cli/setup/plan.hpp"
#include "daemon/config/secrets.hpp"

namespace lockstep::daemon {

static std::string quoted_block(const std::string& text) {
    std::string made;
    std::istringstream lines(printable(settings::mask_command(text).text));
    for (std::string line; std::getline(lines, line);) {
        made += "    " + line + "\n";
    }
    return made;
}

std::string add_plan::text() const {
    const node_task& it = preparation;
    if (is_configured) {
        return fmt::format("Resource {} has its service already.\n", it.resource);
    }
    std::string made = resource_text.empty() ? ""
                                             : fmt::format("Apply {} on all nodes:\n{}\n",
                                                           setup::resource_file_of(replicas),
                                                           quoted_block(resource_text));
    if (const change::action issued = certificates.step().forward; !issued.name.empty()) {
        made += issued.text + ".\n\n";
    }
    made += fmt::format("On {}:\n", fmt::join(it.nodes, ", "));
    made += it.disk.empty() ? "" : fmt::format("  Bring the resource up on {}.\n", it.disk);
    for (const auto& [path, text] : it.files) {
        made += fmt::format("  Write {}{}:\n{}", path,
                            it.access.contains(path)
                                ? fmt::format(" with the mode {:04o}", it.access.at(path).mode)
                                : "",
                            quoted_block(text));
    }
    made += fmt::format("  Enable {}.\n", fmt::join(it.enabled, ", "));
    made += it.disabled.empty()
                ? ""
                : fmt::format("  Stop and disable {}.\n", fmt::join(it.disabled, ", "));
    made += fmt::format("\nOn {}:\n  Create {} on {}, unless it has a file system.\n", it.nodes[0],
                        service.mount().type, service.mount().device);
    made +=
        it.links.empty()
            ? ""
            : fmt::format("  Copy {} there{}. Each node keeps its originals; "
                          "those outside /etc are renamed to .NAME.drbdlinks-stale.\n",
                          fmt::join(it.links, ", "), uses_copy ? ", unless it holds a copy" : "");
    for (const std::string& each : copies) {
        made += fmt::format("  Copy {} there, and keep the original.\n", printable_line(each));
    }
    for (const recipe::hand_over& each : service.hand_overs) {
        made += fmt::format("  Stop the server for the last differences: {}\n",
                            printable_line(settings::mask_command(each.stop).text));
    }
    for (const std::string& each : service.initializers) {
        made += fmt::format("  Run: {}\n", printable_line(settings::mask_command(each).text));
    }
    made +=
        (is_for_pacemaker() ? "\nLoad into Pacemaker:\n" + quoted_block(crm_text)
                            : "\nAdd to the resource in lockstep.conf, and apply that:\n" +
                                  quoted_block(settings::mask_secrets(service.services_text).text));
    made += with.empty()
                ? ""
                : fmt::format("\nAdd 'with {};' too, because the service has data there.\n",
                              fmt::join(with, " "));
    made +=
        rehearses
            ? "\nRehearse the service weekly on its standby, unless lockstep.conf has a schedule.\n"
            : "";
    for (const auto& [node, survey] : surveys) {
        made +=
            survey.earlier.active.empty() ? ""
            : node == it.nodes[0]
                ? fmt::format(
                      "\nOn {}, {} will run during the copy, and stop for its last differences.\n",
                      node, fmt::join(survey.earlier.active, ", "))
                : fmt::format("\nOn {}, {} will stop for good.\n", node,
                              fmt::join(survey.earlier.active, ", "));
    }
    made += "\n" + backup_advice;
    for (const std::string& each : warnings) {
        made += fmt::format("\nWarning: {}.\n", printable_line(each));
    }
    return made;
}

} // namespace lockstep::daemon
