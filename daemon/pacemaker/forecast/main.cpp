// lockstep-forecast DIRECTORY: asks Pacemaker's scheduler what would happen after the loss of each
// node, for lockstepd. It changes nothing in the cluster. It creates DIRECTORY for copies of the
// CIB, which holds passwords, and removes it at the end.
//
// Standard input has these lines:
//   resource NAME HOST...   a replicated resource, and the nodes that have a disk of it
//   quorum NODE             corosync would lose its quorum with that node
//   two-node                corosync calls either node quorate
//   devices NODE DEVICE...  the fencers of the other nodes have these devices for that node
//   unknown NODE            not all of them have said, so the local fencer is asked too
// Standard output is a JSON object with the forecast of each resource, and the primitives of its
// service as "members". Their parameters may be passwords, so they are no part of the forecast.
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <sstream>

#include <fmt/format.h>

#include "agent/status/forecast_json.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/pacemaker/forecast/fencer_rules.hpp"
#include "daemon/pacemaker/forecast/forecast.hpp"
#include "daemon/pacemaker/forecast/sbd_settings.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace {

using namespace lockstep;
using names = std::set<std::string>;

constexpr std::chrono::seconds tool_limit{20};

struct question {
    std::map<std::string, names> hosts; // by resource
    names needed_for_quorum;
    bool is_two_node = false;
    std::map<std::string, names> devices; // by target
    names unknown_devices;
};

question read_question(std::istream& input) {
    question asked;
    for (std::string line; std::getline(input, line);) {
        std::istringstream words(line);
        std::string kind;
        std::string name;
        words >> kind >> name;
        if (kind == "quorum") {
            asked.needed_for_quorum.insert(name);
        } else if (kind == "two-node") {
            asked.is_two_node = true;
        } else if (kind == "devices") {
            asked.devices[name] = {std::istream_iterator<std::string>(words), {}};
        } else if (kind == "unknown") {
            asked.unknown_devices.insert(name);
        } else if (kind == "resource") {
            asked.hosts[name] = {std::istream_iterator<std::string>(words), {}};
        }
    }
    return asked;
}

result<std::string> output_of(std::vector<std::string> words,
                              std::vector<std::string> environment = {}) {
    const std::string name = words.front();
    auto done = daemon::run_to_end({std::move(words), {}, std::move(environment), tool_limit});
    if (!done.good()) {
        return fail(done.end.text(), name);
    }
    return std::move(done.output);
}

void add_local_devices(forecast::evidence& seen, const std::string& node) {
    const std::string listed =
        output_of({"stonith_admin", "--list", node, "--output-as=xml"}).value_or("");
    for (const auto& each : seen.now.instances) {
        if (listed.find(">" + each.id + "<") != std::string::npos) {
            seen.devices[node].insert(each.id);
        }
    }
}

std::chrono::milliseconds local_sbd_timeout() {
    for (const char* path : {"/etc/default/sbd", "/etc/sysconfig/sbd"}) {
        if (const auto text = read_file_unchanged(path)) {
            return forecast::sbd_watchdog_timeout(*text);
        }
    }
    return {};
}

result<forecast::scheduler_report> report_of(const std::string& cib_file) {
    return output_of(
               {"crm_mon", "--output-as=xml", "--inactive", "--include=all", "--exclude=fencing"},
               {"CIB_file=" + cib_file})
        .and_then([](const std::string& text) { return forecast::parse_report(text, "crm_mon"); });
}

// crm_mon reads the resulting CIB, because the XML of crm_simulate 3.0.0 lacks the revised status.
result<forecast::scheduler_report> simulate_loss(const std::string& node, bool loses_quorum,
                                                 const std::string& directory) {
    const std::string after = directory + "/cib.xml.after";
    std::vector<std::string> words{"crm_simulate", "--simulate",
                                   "--xml-file=" + directory + "/cib.xml", "--save-output=" + after,
                                   "--node-fail=" + node};
    if (loses_quorum) {
        words.emplace_back("--quorum=false");
    }
    ::unlink(after.c_str());
    const auto done = daemon::run_to_end({words, {}, {"CIB_shadow_dir=" + directory}, tool_limit});
    const bool is_blocked =
        (done.output + done.end.complaint).find("Transition failed") != std::string::npos;
    if (is_blocked) {
        return forecast::scheduler_report{{}, {}, {}, false, true};
    }
    if (!done.good()) {
        return fail(done.end.text(), "crm_simulate");
    }
    return report_of(after);
}

result<> simulate_losses(forecast::evidence& seen, const std::string& directory) {
    for (const std::string& node : seen.now.online) {
        auto report = simulate_loss(node, seen.needed_for_quorum.contains(node), directory);
        if (!report) {
            return tl::unexpected(report.error());
        }
        seen.without[node] = *std::move(report);
    }
    return {};
}

// All tools read one copy of the CIB, so that their answers fit together.
result<> gather(forecast::evidence& seen, const std::string& directory) {
    const std::string copy = directory + "/cib.xml";
    return output_of({"cibadmin", "--query", "--local"})
        .and_then([&](const std::string& text) {
            return replace_file(copy, text, {.is_durable = false}).and_then([&text] {
                return cib::parse_configuration(text, "cibadmin");
            });
        })
        .and_then([&](cib::configuration&& read) {
            seen.configuration = std::move(read);
            return report_of(copy);
        })
        .and_then([&](forecast::scheduler_report&& report) {
            seen.now = std::move(report);
            return simulate_losses(seen, directory);
        });
}

result<> answer(const question& asked, const std::string& directory) {
    if (::mkdir(directory.c_str(), 0700) != 0) {
        return fail_errno(errno, "cannot create the directory", directory);
    }
    forecast::evidence seen;
    seen.needed_for_quorum = asked.needed_for_quorum;
    seen.are_both_halves_quorate = asked.is_two_node;
    seen.devices = asked.devices;
    seen.sbd_timeout = local_sbd_timeout();
    return gather(seen, directory).map([&] {
        for (const std::string& node : asked.unknown_devices) {
            add_local_devices(seen, node);
        }
        auto all = nlohmann::json::object();
        for (const auto& [resource, hosts] : asked.hosts) {
            status::pacemaker_forecast made = forecast::forecast_for(seen, resource, hosts);
            made.tool = status::installed_pacemaker_tool();
            all[resource] = made;
            all[resource]["fencing-hosts"] = forecast::fencing_hosts(seen.configuration);
            for (const cib::resource& each : forecast::members_of(seen.configuration, resource)) {
                nlohmann::json member = {
                    {"id", each.id}, {"agent", each.agent}, {"meta", each.meta}};
                const auto start =
                    std::ranges::find(each.operations, "start", &cib::operation::name);
                const cib::values& defaults = seen.configuration.operation_defaults;
                member["start-timeout"] = start != each.operations.end() && !start->timeout.empty()
                                              ? start->timeout
                                          : defaults.contains("timeout") ? defaults.at("timeout")
                                                                         : "";
                if (each.has_plain_parameters) {
                    member["parameters"] = each.parameters;
                }
                all[resource]["members"].push_back(std::move(member));
            }
        }
        fmt::print("{}\n", all.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
    });
}

// Only what this program and crm_simulate put there.
void remove_copies(const std::string& directory) {
    std::error_code ignored;
    for (const auto& each : std::filesystem::directory_iterator(directory, ignored)) {
        if (const std::string name = each.path().filename();
            name.starts_with("cib.xml") || name.starts_with("shadow.")) {
            std::filesystem::remove(each.path(), ignored);
        }
    }
    ::rmdir(directory.c_str());
}

} // namespace

int main(int argc, char** argv) try {
    if (argc != 2) {
        std::fputs("usage: lockstep-forecast DIRECTORY\n", stderr);
        return 2;
    }
    // Pacemaker's own work in a failover comes first.
    ::setpriority(PRIO_PROCESS, 0, 10);
    remove_copies(argv[1]);
    const result<> done = answer(read_question(std::cin), argv[1]);
    remove_copies(argv[1]);
    if (!done) {
        fmt::print(stderr, "{}\n", done.error().text());
    }
    return done ? 0 : 1;
} catch (const std::exception& problem) {
    std::fprintf(stderr, "%s\n", problem.what());
    return 1;
}
