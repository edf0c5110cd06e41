#include "daemon/cli/lockstep_setup/commands/rehearse_command.hpp"

#include <algorithm>
#include <sstream>
#include <thread>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/lockstep_setup/transaction/cluster_link.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "kernel/base/local_time.hpp"

namespace lockstep::daemon {

namespace {

constexpr int code_rehearsal_failed = 1;
constexpr int code_not_rehearsed = 2;

bool is_rehearsal_running() {
    return run_to_end(
               {{"systemctl", "is-active", rehearsal::unit_name}, {}, {}, std::chrono::seconds(20)})
        .good();
}

result<std::string> standby_for(const rehearse_options& how) {
    return setup::present_status().and_then(
        [&how](const status::cluster_status& cluster) -> result<std::string> {
            const auto* const resource = cluster.find(how.resource);
            if (resource == nullptr) {
                return fail("there is no such resource", printable_line(how.resource),
                            "lockstep status lists them");
            }
            std::vector<std::string> all;
            for (const status::cluster_status::replica& each : resource->replicas) {
                if (how.shows_last ? !each.primary || each.node == how.node
                                   : !each.primary && each.is_up_to_date) {
                    all.push_back(each.node);
                }
            }
            if (const std::string wanted = how.node.empty() ? cluster.self : how.node;
                std::ranges::count(all, wanted) != 0) {
                return wanted;
            }
            if (all.empty()) {
                return fail("no online standby has an UpToDate replica", how.resource,
                            "see lockstep status");
            }
            return how.node.empty() ? result<std::string>(all.front())
                                    : fail("this is no online standby with an UpToDate replica",
                                           printable_line(how.node),
                                           fmt::format("choose from: {}", fmt::join(all, ", ")));
        });
}

// Each query holds up the other tasks of that node, so it waits only briefly.
result<rehearsal::records> run_on(const std::string& node, const rehearse_options& how) {
    constexpr std::uint32_t query_ms = 1000;
    const cluster_link link;
    auto seen = link.ask_one(read_rehearsals{}, node);
    if (!seen || how.shows_last) {
        return seen.map([](const auto& it) { return it.records; });
    }
    const std::int64_t earlier = seen->records[how.resource].attempt_ms;
    if (!how.as_json) {
        fmt::print("Rehearsing {} on {} ...\n", how.resource, node);
        std::fflush(stdout);
    }
    seen = link.order(start_rehearsal{how.resource, how.check}, {node}).map([] {
        return read_rehearsals::answer{.is_running = true};
    });
    while (seen && seen->is_running) {
        seen = link.ask_one(read_rehearsals{query_ms}, node);
    }
    // lockstepd removes the record of an attempt without a pass once the service runs there.
    if (seen && (!seen->records.contains(how.resource) ||
                 seen->records[how.resource].attempt_ms == earlier)) {
        return fail("the rehearsal was stopped, or this node has taken over the resource", node,
                    fmt::format("see journalctl -u {} there", rehearsal::unit_name));
    }
    return seen.map([](const auto& it) { return it.records; });
}

// Those of the last attempt, in their order.
std::vector<std::pair<std::string, rehearsal::record>> attempt_of(const std::string& resource,
                                                                  const rehearsal::records& all) {
    const rehearsal::record& own = all.at(resource);
    std::vector<std::pair<std::string, rehearsal::record>> found;
    for (const std::string& name : own.together.empty() ? std::vector{resource} : own.together) {
        if (const auto its = all.find(name);
            its != all.end() && its->second.attempt_ms == own.attempt_ms) {
            found.emplace_back(*its);
        }
    }
    return found;
}

std::string word_for(const rehearsal::record& its) {
    return !its.obstacle.empty() ? "not-run" : its.last.has_failed() ? "failed" : "passed";
}

std::string report_of(const std::string& name, const std::string& node,
                      const rehearsal::record& its) {
    const rehearsal::outcome& last = its.last;
    std::string text =
        fmt::format("{} on {}, {:%F %R}: ", name, node, local_time(its.attempt_ms / 1000));
    if (!its.obstacle.empty()) {
        return text + fmt::format("the rehearsal could not run: {}\n", its.obstacle);
    }
    text += last.has_failed()
                ? fmt::format("the rehearsal has FAILED: {}\n", last.cause())
                : fmt::format(
                      "the rehearsal has passed{}. The start took {:.1f} s, with the recovery.\n",
                      last.left_out.empty() ? "" : " as far as is safe", last.start_ms / 1000.0);
    for (const std::string& each : last.started) {
        text += each != last.failed_step ? fmt::format("  started   {}\n", each) : "";
    }
    text += last.has_failed() ? fmt::format("  FAILED    {}\n", last.failed_step) : "";
    for (const std::string& each : last.left_out) {
        text += fmt::format("  left out  {}{}\n", each,
                            &each == last.left_out.data() ? ": it needs the node itself" : "");
    }
    std::istringstream lines(last.log);
    for (std::string line; std::getline(lines, line);) {
        text += fmt::format("    | {}\n", line);
    }
    return text;
}

nlohmann::json json_of(const std::string& name, const rehearsal::record& its) {
    const rehearsal::outcome last = its.obstacle.empty() ? its.last : rehearsal::outcome{};
    return {{"resource", name},
            {"result", word_for(its)},
            {"time", its.attempt_ms / 1000},
            {"start-ms", last.start_ms},
            {"started", last.started},
            {"left-out", last.left_out},
            {"failed-step", last.failed_step},
            {"cause", its.obstacle.empty() ? last.cause() : its.obstacle},
            {"log", last.log}};
}

result<int> report_on(const std::string& node, const rehearse_options& how,
                      const rehearsal::records& all) {
    if (!all.contains(how.resource)) {
        return fail("this node has not rehearsed " + how.resource, node);
    }
    int code = all.at(how.resource).obstacle.empty() ? 0 : code_not_rehearsed;
    nlohmann::json resources = nlohmann::json::array();
    std::string text;
    for (const auto& [name, its] : attempt_of(how.resource, all)) {
        code = word_for(its) == "failed" ? code_rehearsal_failed : code;
        resources.push_back(json_of(name, its));
        text += report_of(name, node, its);
    }
    const char* const word = code == 0                       ? "passed"
                             : code == code_rehearsal_failed ? "failed"
                                                             : "not-run";
    fmt::print("{}",
               how.as_json
                   ? json_text({{"node", node}, {"result", word}, {"resources", resources}}) + "\n"
                   : printable(text));
    return code;
}

} // namespace

result<> start_rehearsal::run(const apply_here_options& how) const {
    const auto done = run_to_end(
        {{helper_program("lockstep-rehearse"), "start", how.files.state_directory, resource},
         check,
         {},
         std::chrono::seconds(60)});
    return done.good() ? result<>{} : fail(done.end.complaint);
}

result<read_rehearsals::answer> read_rehearsals::run(const apply_here_options& how) const {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(wait_ms);
    answer made;
    while ((made.is_running = is_rehearsal_running()) &&
           std::chrono::steady_clock::now() < deadline) {
        std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
    made.records = rehearsal::load_records(how.files.state_directory);
    return made;
}

int rehearse(const rehearse_options& how) {
    const auto code = standby_for(how).and_then([&how](const std::string& node) {
        return run_on(node, how).and_then(
            [&](const rehearsal::records& all) { return report_on(node, how, all); });
    });
    if (!code) {
        fmt::print(stderr, "lockstep: {}\n", printable(code.error().text()));
    }
    return code.value_or(code_not_rehearsed);
}

} // namespace lockstep::daemon
