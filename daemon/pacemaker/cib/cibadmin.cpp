#include "daemon/pacemaker/cib/cibadmin.hpp"

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/pacemaker/cib/definitions.hpp"

namespace lockstep::cib {

namespace {

// "The update was older than the configuration": of Pacemaker 2, and of 1.1.
constexpr int old_data = 103;
constexpr int old_data_11 = 205;

daemon::finished_program cibadmin(std::vector<std::string> words, std::string input,
                                  std::chrono::seconds limit) {
    words.insert(words.begin(), "cibadmin");
    return daemon::run_to_end({std::move(words), std::move(input), {}, limit});
}

tl::unexpected<error> failure(const daemon::child_end& end, const std::string& what) {
    return fail(what + ": " + end.text(), "cibadmin", "does Pacemaker run here? crm_mon -1",
                end.exit_code.value_or(0));
}

} // namespace

result<configuration> query(std::chrono::seconds limit) {
    const auto done = cibadmin({"--query", "--local"}, {}, limit);
    if (!done.good()) {
        return failure(done.end, "Pacemaker's configuration can't be read");
    }
    return parse_configuration(done.output, "cibadmin --query");
}

result<patched> apply(const std::string& patch, std::chrono::seconds limit) {
    const auto done = cibadmin({"--patch", "--xml-pipe"}, patch, limit);
    if (done.good()) {
        return patched::done;
    }
    if (done.end.exit_code == old_data || done.end.exit_code == old_data_11) {
        return patched::outdated;
    }
    return failure(done.end, "Pacemaker's configuration can't be changed");
}

result<> load_definitions(const std::string& text) {
    const auto load = [&text](bool has_old_roles) {
        return xml_of_definitions(text, has_old_roles).and_then([](const std::string& xml) {
            const auto done = cibadmin({"--modify", "--scope=configuration", "--xml-pipe"}, xml,
                                       std::chrono::seconds(60));
            return done.good() ? result<>{}
                               : failure(done.end, "Pacemaker has refused the definitions");
        });
    };
    constexpr int breaks_schema = 78;
    return load(false).or_else([&load](const error& why) {
        return why.code == breaks_schema ? load(true) : tl::unexpected(why);
    });
}

// The cleanup keeps the failures of a start from barring the next attempt.
result<> remove_resource(const std::string& id) {
    const std::vector<std::vector<std::string>> commands = {
        {"crm_resource", "--resource", id, "--meta", "--set-parameter=target-role",
         "--parameter-value=Stopped"},
        {"crm_resource", "--wait"},
        {"crm_resource", "--cleanup", "--resource", id},
        {"cibadmin", "--delete-all", "--force",
         fmt::format("--xpath=//constraints/*[@rsc='{0}' or @with-rsc='{0}' or @first='{0}' or "
                     "@then='{0}'] | "
                     "//configuration/resources/*[@id='{0}']",
                     id)}};
    for (const std::vector<std::string>& each : commands) {
        if (const auto done = daemon::run_to_end({each, {}, {}, std::chrono::minutes(30)});
            !done.good()) {
            return fail(done.end.text(), each[0] + " " + each[1]);
        }
    }
    return {};
}

} // namespace lockstep::cib
