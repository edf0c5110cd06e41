#include "daemon/cli/doctor/report.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

namespace lockstep::doctor {

namespace {

std::size_t count(const findings& found, severity of) {
    return static_cast<std::size_t>(
        std::count_if(found.all().begin(), found.all().end(),
                      [of](const finding& each) { return each.severity == of; }));
}

std::string_view name_of(severity it) {
    return it == severity::error ? "error" : "warning";
}

std::string counted(std::size_t number, std::string_view what) {
    return fmt::format("{} {}{}", number, what, number == 1 ? "" : "s");
}

// Who reads "nothing is wrong" has to know of what.
std::vector<std::string> looked_at(const setup& all) {
    std::vector<std::string> names = {"drbd.conf", "lockstep.conf"};
    if (all.corosync) {
        names.emplace_back("corosync.conf");
    }
    if (all.pacemaker) {
        names.emplace_back("Pacemaker's configuration");
    }
    return names;
}

} // namespace

std::string text_of(const setup& all, const findings& found) {
    std::string text;
    for (const finding& each : found.all()) {
        text += fmt::format("{}: {}\n", name_of(each.severity), each.what.text());
    }
    return text + fmt::format("{}, as {} has them: {}, {}\n", fmt::join(looked_at(all), ", "),
                              all.host, counted(count(found, severity::error), "error"),
                              counted(count(found, severity::warning), "warning"));
}

std::string json_of(const setup& all, const findings& found) {
    auto list = nlohmann::json::array();
    for (const finding& each : found.all()) {
        list.push_back({{"severity", name_of(each.severity)},
                        {"where", each.what.where},
                        {"what", each.what.what},
                        {"remedy", each.what.remedy}});
    }
    const nlohmann::json whole = {{"node", all.host},
                                  {"looked-at", looked_at(all)},
                                  {"errors", count(found, severity::error)},
                                  {"warnings", count(found, severity::warning)},
                                  {"findings", list}};
    return whole.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

int exit_code_of(const findings& found) {
    return count(found, severity::error) != 0 ? 1 : 0;
}

} // namespace lockstep::doctor
