#include "daemon/cli/rehearse/plan.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <set>
#include <sstream>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/pacemaker/cib/duration.hpp"
#include "daemon/services/rehearsal/record.hpp"
#include "daemon/services/steps/pacemaker_steps.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::rehearsal {

namespace {

using services::service_step;

result<daemon::policies> read_policies() {
    return settings::read_document("/etc/lockstep.conf").and_then(daemon::policies::read);
}

// Without the shipped list, a step could reach the node's kernel.
result<std::vector<std::string>> excluded_patterns() {
    return read_file_unchanged("/usr/share/lockstep/not-rehearsed")
        .map([](const std::string& text) {
            std::vector<std::string> all;
            std::istringstream lines(
                text + read_file_unchanged("/etc/lockstep/not-rehearsed").value_or(""));
            for (std::string line; std::getline(lines, line);) {
                std::istringstream words(line.substr(0, line.find('#')));
                all.insert(all.end(), std::istream_iterator<std::string>(words), {});
            }
            return all;
        });
}

bool is_excluded(const service_step& step, const std::vector<std::string>& patterns) {
    std::vector<std::string> names = services::units_of({&step, 1});
    if (const auto* const agent = std::get_if<services::agent_step>(&step.what)) {
        names.push_back(fmt::format("ocf:{}:{}", agent->provider, agent->type));
    } else if (const auto* const command = std::get_if<services::command_step>(&step.what)) {
        if (command->monitor.empty()) {
            return true; // only Pacemaker knows how to call it
        }
        names.push_back("command:" + command->instance);
    }
    return std::ranges::any_of(names, [&patterns](const std::string& name) {
        return std::ranges::any_of(patterns, [&name](const std::string& each) {
            return ::fnmatch(each.c_str(), name.c_str(), 0) == 0;
        });
    });
}

// `with` ties both of its resources to one node. The result has each one after those that it needs.
std::vector<member> related_to(const std::string& resource, const daemon::policies& all) {
    std::set<std::string> names{resource};
    for (std::size_t before = 0; before != names.size();) {
        before = names.size();
        for (const auto& [name, policy] : all.named()) {
            if (names.contains(name) || std::ranges::any_of(policy.with, [&](const auto& each) {
                    return names.contains(each);
                })) {
                names.insert(name);
                names.insert(policy.with.begin(), policy.with.end());
                names.insert(policy.after.begin(), policy.after.end());
            }
        }
    }
    std::vector<member> ordered;
    const auto is_left = [&names](const std::string& each) { return names.contains(each); };
    while (!names.empty()) {
        const auto next = std::ranges::find_if(names, [&](const std::string& each) {
            return std::ranges::none_of(all.of(each).with, is_left) &&
                   std::ranges::none_of(all.of(each).after, is_left);
        });
        // Two resources may be `with` each other.
        const std::string name = names.extract(next != names.end() ? next : names.begin()).value();
        ordered.push_back({name, all.of(name).services});
    }
    return ordered;
}

// Other replicas in the service only lend their devices.
std::vector<member> members_in_pacemaker(const std::string& resource, const std::string& answer) {
    std::vector<member> all;
    std::vector<services::pacemaker_primitive> primitives;
    std::map<std::string, std::string> limits;
    for (const nlohmann::json& each :
         nlohmann::json::parse(answer).at(resource).value("members", nlohmann::json::array())) {
        services::pacemaker_primitive made{each.value("id", ""), each.value("agent", "")};
        if (each.contains("parameters")) {
            each.at("parameters").get_to(made.parameters.emplace());
        }
        limits[made.id] = each.value("start-timeout", "");
        if (made.parameters && made.parameters->contains("drbd_resource")) {
            all.push_back({made.parameters->at("drbd_resource")});
        } else {
            primitives.push_back(std::move(made));
        }
    }
    all.push_back({resource, services::steps_for(primitives)});
    for (service_step& each : all.back().steps) {
        constexpr std::chrono::seconds pacemakers_default{20};
        each.start_limit = std::chrono::ceil<std::chrono::seconds>(
            cib::duration_of(limits[each.name]).value_or(pacemakers_default));
    }
    return all;
}

void prepare_steps(member& of, const std::vector<std::string>& excluded) {
    const auto first = std::ranges::find_if(
        of.steps, [&excluded](const service_step& each) { return is_excluded(each, excluded); });
    for (auto each = first; each != of.steps.end(); ++each) {
        of.left_out.push_back(each->name);
    }
    of.steps.erase(first, of.steps.end());
    for (service_step& each : of.steps) {
        each.address.reset(); // its lease would ask the engine
        each.restarts = std::min(each.restarts, 1U);
    }
}

} // namespace

result<std::string> ask_pacemaker(const std::string& resource) {
    return read_policies().and_then(
        [&resource](const daemon::policies& all) -> result<std::string> {
            if (!all.of(resource).services.empty()) {
                return "";
            }
            const auto done = daemon::run_to_end({{daemon::helper_program("lockstep-forecast"),
                                                   std::string(run_directory) + "/forecast"},
                                                  "resource " + resource + "\n",
                                                  {},
                                                  std::chrono::seconds(60)});
            if (!done.good() && all.of(resource).by == daemon::promotion::pacemaker) {
                return fail("Pacemaker could not be asked: " + done.end.text());
            }
            return done.good() ? done.output : "";
        });
}

result<plan> plan_for(const std::string& resource, const std::string& pacemakers_answer) {
    const auto all = read_policies();
    const auto excluded = excluded_patterns();
    if (!all || !excluded) {
        return tl::unexpected(all ? excluded.error() : all.error());
    }
    plan made{pacemakers_answer.empty() ? related_to(resource, *all)
                                        : members_in_pacemaker(resource, pacemakers_answer),
              all->of(resource).rehearsal};
    if (std::ranges::all_of(made.members, [](const member& each) { return each.steps.empty(); })) {
        return fail("the resource has no service");
    }
    for (member& each : made.members) {
        each.check = all->of(each.resource).rehearsal.check;
        prepare_steps(each, *excluded);
    }
    return made;
}

} // namespace lockstep::rehearsal
