#include "daemon/cli/rehearse/inside.hpp"

#include <ctime>
#include <filesystem>

#include <fmt/format.h>
#include <qb/qbloop.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/base/process/shell.hpp"
#include "daemon/cli/rehearse/plan.hpp"
#include "daemon/services/mounts/mount_table.hpp"
#include "daemon/services/steps/service_chain.hpp"
#include "daemon/services/steps/step_program.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::rehearsal {

namespace {

using services::chain_state;
using services::service_step;
using std::chrono::steady_clock;

constexpr std::chrono::seconds tool_limit{20};

// Each interface of the node has a namesake, whose cable ends in this namespace.
result<> make_network(const order& given) {
    std::string commands;
    std::size_t number = 0;
    for (const auto& [name, addresses] : given.addresses) {
        commands += fmt::format("link add name {0} type veth peer name nowhere{1}\n"
                                "link set dev nowhere{1} up\nlink set dev {0} up\n",
                                name, number++);
        for (const std::string& each : addresses) {
            commands += fmt::format("address replace {} dev {}{}\n", each, name,
                                    each.find(':') != each.npos ? " nodad" : "");
        }
    }
    const auto done = daemon::run_to_end({{"ip", "-batch", "-"}, commands, {}, tool_limit});
    return done.good() ? result<>{} : fail("its network could not be made: " + done.end.text());
}

void link_devices(const order& given) {
    for (const auto& [link, device] : given.device_links) {
        std::error_code ignored; // a step that needs the link then names it
        std::filesystem::create_directories(std::filesystem::path(link).parent_path(), ignored);
        std::filesystem::create_symlink(device, link, ignored);
    }
}

void protect_mounts(const order& given, member& of) {
    for (service_step& each : of.steps) {
        auto* const mount = std::get_if<services::mount_step>(&each.what);
        const auto options = mount != nullptr
                                 ? given.mount_options.find(mounts::real_path(mount->device))
                                 : given.mount_options.end();
        if (options != given.mount_options.end()) {
            mount->options += (mount->options.empty() ? "" : ",") + options->second;
        }
    }
}

std::string last_bytes(const std::string& text, std::size_t count) {
    const std::size_t cut = text.size() > count ? text.find('\n', text.size() - count) : text.npos;
    return cut != text.npos ? text.substr(cut + 1) : text.substr(0, count);
}

// The copy began with empty logs, so all that they hold is of this rehearsal.
std::string logs_since(const std::string& cursor) {
    daemon::run_to_end({{"journalctl", "--sync"}, {}, {}, tool_limit});
    std::string all = last_bytes(
        daemon::run_to_end({{"journalctl", "--quiet", "--output=cat", "--cursor-file=" + cursor},
                            {},
                            {},
                            tool_limit})
            .output,
        log_bytes_max / 2);
    std::error_code ignored;
    for (const auto& each : std::filesystem::recursive_directory_iterator("/var/log", ignored)) {
        const std::string text =
            each.is_regular_file(ignored) ? read_file_unchanged(each.path()).value_or("") : "";
        if (!text.empty() && text.find('\0') == text.npos && all.size() < log_bytes_max) {
            all += fmt::format("--- {}\n{}", each.path().string(),
                               last_bytes(text, log_bytes_max / 8));
        }
    }
    return daemon::printable(all.substr(0, log_bytes_max));
}

// The services go on running when the chain is gone.
void start_steps(const member& of, outcome& into) {
    qb_loop_t* const loop = qb_loop_create();
    {
        services::service_chain chain(
            loop, of.steps,
            [loop](std::optional<chain_state> end) { end ? qb_loop_stop(loop) : void(); },
            [](const std::string& line) { fmt::print(stderr, "{}\n", line); });
        chain.start({});
        qb_loop_run(loop);
        const services::chain_facts facts = chain.facts();
        for (const services::step_facts& each : facts.steps) {
            if (each.state == services::step_state::running) {
                into.started.push_back(each.name);
            }
        }
        if (facts.failure) {
            into.failed_step = facts.failure->step;
            into.problem = facts.failure->reason;
        }
    }
    qb_loop_destroy(loop);
}

std::string address_of(const member& of) {
    for (const service_step& each : of.steps) {
        const auto* const agent = std::get_if<services::agent_step>(&each.what);
        for (const auto& [name, value] : agent != nullptr && agent->type.starts_with("IP")
                                             ? agent->parameters
                                             : decltype(agent->parameters){}) {
            if (name == "ip") {
                return value;
            }
        }
    }
    return {};
}

void run_monitors(const member& of, outcome& into) {
    for (const service_step& each : of.steps) {
        if (into.has_failed() || std::holds_alternative<services::mount_step>(each.what)) {
            continue;
        }
        const auto done =
            daemon::run_to_end(services::program_for(each, services::verb::look, false));
        if (const auto end = services::end_of(each, services::verb::look, {done.end, done.output});
            end.how != services::step_end::kind::done) {
            into.failed_step = each.name;
            into.problem = "it has started, but its monitor fails: " + end.reason;
        }
    }
}

// A check needs the whole service.
void run_check(const member& of, const std::string& command, std::chrono::seconds limit,
               outcome& into) {
    if (into.has_failed() || command.empty() || !of.left_out.empty()) {
        return;
    }
    daemon::program check = daemon::shell_program(command);
    check.limit = limit;
    check.is_service = true;
    check.environment.push_back("LOCKSTEP_RESOURCE=" + of.resource);
    check.environment.push_back("LOCKSTEP_ADDRESS=" + address_of(of));
    if (const auto done = daemon::run_to_end(check, std::size_t{16} << 20U); !done.good()) {
        into.failed_step = "the check";
        into.problem = done.end.text();
        into.log = daemon::printable(last_bytes(done.output, log_bytes_max));
    }
}

records rehearse_members(const order& given, plan made) {
    const std::string cursor = std::string(exchange_directory) + "/cursor";
    records all;
    steady_clock::duration starts{};
    for (member& each : made.members) {
        daemon::run_to_end(
            {{"journalctl", "--lines=1", "--cursor-file=" + cursor}, {}, {}, tool_limit});
        protect_mounts(given, each);
        outcome& its = all[each.resource].last;
        const auto began = steady_clock::now();
        start_steps(each, its);
        starts += steady_clock::now() - began;
        its.start_ms = static_cast<std::uint32_t>(
            std::chrono::duration_cast<std::chrono::milliseconds>(starts).count());
        its.left_out = each.left_out;
        run_monitors(each, its);
        its.log = its.has_failed() ? logs_since(cursor) : "";
        run_check(each, each.check, made.limits.check_limit, its);
        run_check(each, each.resource == given.resource ? given.check : "", made.limits.check_limit,
                  its);
        its.time_s = std::time(nullptr);
        if (its.has_failed() || !its.left_out.empty()) {
            break;
        }
    }
    return all;
}

} // namespace

result<> rehearse_inside() {
    const std::filesystem::path directory = exchange_directory;
    return read_file_unchanged(directory / order_file).and_then([&](const std::string& text) {
        const auto given = nlohmann::json::parse(text).get<order>();
        link_devices(given);
        const auto report =
            make_network(given)
                .and_then([&] { return plan_for(given.resource, given.pacemakers_answer); })
                .map([&](plan made) { return rehearse_members(given, std::move(made)); });
        return replace_file(
            directory / report_file,
            encode(report ? *report
                          : records{{given.resource, {.obstacle = report.error().text()}}}),
            {.is_durable = false});
    });
}

} // namespace lockstep::rehearsal
