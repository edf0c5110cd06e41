#include "daemon/config/service_settings.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <numeric>
#include <optional>
#include <sstream>
#include <string_view>

#include <fmt/format.h>

namespace lockstep::services {

namespace {

using settings::statement;

constexpr std::uint64_t seconds_max = 24ULL * 3600;
constexpr std::uint64_t restarts_max = 1000;
// The other node's address waits as long as this one may take to go.
constexpr std::chrono::seconds address_stop_limit{10};

// What may be said of one step, and most of it of all.
constexpr std::array<std::string_view, 7> rules = {
    "start-limit", "stop-limit",      "monitor-limit", "monitor-interval",
    "restarts",    "on-stop-failure", "after-settling"};
// What else is known in the block `services`, and in that of a command.
constexpr std::array<std::string_view, 15> words_of_services = {
    "mount",    "links",           "unit",       "ocf",           "command",
    "address",  "start-limit",     "stop-limit", "monitor-limit", "monitor-interval",
    "restarts", "on-stop-failure", "data-paths", "local-files",   "unchecked-addresses"};
constexpr std::array<std::string_view, 3> words_of_command = {"start", "stop", "monitor"};

bool is_rule(const statement& of) {
    return std::find(rules.begin(), rules.end(), of.name()) != rules.end();
}

bool is_declaration(const statement& of) {
    return of.name() == "data-paths" || of.name() == "local-files" ||
           of.name() == "unchecked-addresses";
}

template <class T>
result<> keep(result<T> value, auto& to) {
    if (!value) {
        return tl::unexpected(value.error());
    }
    to = static_cast<std::remove_reference_t<decltype(to)>>(*value);
    return {};
}

result<bool> kills_users(const statement& of) {
    const auto value = settings::value_of(of);
    if (!value) {
        return tl::unexpected(value.error());
    }
    if (*value != "kill" && *value != "give-up") {
        return fail(fmt::format("'on-stop-failure' is kill or give-up, not '{}'", *value),
                    of.where);
    }
    return *value == "kill";
}

result<> read_rule(const statement& of, service_step& step) {
    const std::string& name = of.name();
    const auto seconds = [&](std::uint64_t low, std::chrono::seconds& to) {
        return keep(settings::number_of(of, low, seconds_max), to);
    };
    if (name == "start-limit") {
        return seconds(1, step.start_limit);
    }
    if (name == "stop-limit") {
        return seconds(1, step.stop_limit);
    }
    if (name == "monitor-limit") {
        return seconds(1, step.monitor_limit);
    }
    if (name == "monitor-interval") {
        return seconds(0, step.monitor_interval);
    }
    if (name == "restarts") {
        return keep(settings::number_of(of, 0, restarts_max), step.restarts);
    }
    return name == "after-settling" ? keep(settings::flag_of(of), step.after_settling)
                                    : keep(kills_users(of), step.kill_users);
}

tl::unexpected<error> not_like(const statement& of, std::string_view what, std::string_view form) {
    return fail(fmt::format("'{}' {}", of.name(), what), of.where, fmt::format("write: {}", form));
}

result<> read_mount(const statement& of, service_step& step) {
    constexpr std::string_view form = "mount /dev/drbd0 /srv/data ext4 [OPTIONS];";
    if (of.words.size() != 4 && of.words.size() != 5) {
        return not_like(of, "names a device, a directory and a type", form);
    }
    mount_step mount{of.words[1], of.words[2], of.words[3],
                     of.words.size() == 5 ? of.words[4] : std::string()};
    while (mount.directory.size() > 1 && mount.directory.back() == '/') {
        mount.directory.pop_back();
    }
    if (mount.device.front() != '/' || mount.directory.front() != '/' || mount.directory == "/") {
        return not_like(of, "takes a device and a directory with their whole paths", form);
    }
    step.name = "mount " + mount.directory;
    step.what = std::move(mount);
    return {};
}

result<> read_links(const statement& of, service_step& step) {
    if (of.words.size() != 2 || of.words[1].front() != '/') {
        return not_like(of, "names a file with its whole path", "links /etc/drbdlinks.conf;");
    }
    step.name = "links " + of.words[1];
    step.what = links_step{of.words[1]};
    return {};
}

result<> read_unit(const statement& of, service_step& step) {
    if (of.words.size() != 2 || of.words[1].front() == '-') {
        return not_like(of, "names one unit of systemd", "unit postgresql@15-main.service;");
    }
    std::string unit = of.words[1];
    unit += unit.find('.') == std::string::npos ? ".service" : "";
    step.name = "unit " + unit;
    step.what = unit_step{std::move(unit)};
    return {};
}

bool is_variable(std::string_view name) {
    return std::all_of(name.begin(), name.end(), [](char each) {
        return (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') ||
               (each >= '0' && each <= '9') || each == '_';
    });
}

result<> read_agent(const statement& of, const std::string& resource, service_step& step) {
    const std::string named = of.words.size() > 1 ? of.words[1] : "";
    const std::size_t colon = named.find(':');
    const bool is_named = colon != std::string::npos && colon > 0 && colon + 1 < named.size() &&
                          named.find_first_of(":/", colon + 1) == std::string::npos &&
                          named.find('/') == std::string::npos && named.front() != '.';
    if (of.words.size() > 3 || !is_named) {
        return not_like(of, "names an agent as PROVIDER:TYPE, and may give it a name",
                        "ocf heartbeat:apache [web] { configfile /srv/data/httpd.conf; }");
    }
    agent_step agent{named.substr(0, colon), named.substr(colon + 1), {}, {}};
    agent.instance = of.words.size() == 3 ? of.words[2] : resource + "-" + agent.type;
    step.name = fmt::format("ocf {} {}", named, agent.instance);
    step.after_settling = agent.provider == "heartbeat" && agent.type.starts_with("IP");
    for (const statement& each : of.block) {
        if (is_rule(each)) {
            continue;
        }
        const auto value = settings::value_of(each);
        if (!value) {
            return tl::unexpected(value.error());
        }
        if (!is_variable(each.name())) {
            return fail(fmt::format("an agent has no parameter '{}'", each.name()), each.where,
                        "names of parameters have letters, digits and _");
        }
        agent.parameters.emplace_back(each.name(), *value);
    }
    step.what = std::move(agent);
    return {};
}

result<> read_command(const statement& of, const std::string& resource, service_step& step) {
    constexpr std::string_view form =
        "command NAME { start \"...\"; stop \"...\"; monitor \"...\"; }";
    if (of.words.size() != 2) {
        return not_like(of, "has a name, by which it is shown", form);
    }
    command_step command;
    for (const statement& each : of.block) {
        std::string* const to = each.name() == "start"     ? &command.start
                                : each.name() == "stop"    ? &command.stop
                                : each.name() == "monitor" ? &command.monitor
                                                           : nullptr;
        if (to == nullptr) {
            continue;
        }
        if (auto kept = keep(settings::value_of(each), *to); !kept) {
            return kept;
        }
    }
    if (command.start.empty() || command.stop.empty() || command.monitor.empty()) {
        return not_like(of, "says how it is started, stopped, and seen to run", form);
    }
    step.name = "command " + of.words[1];
    command.instance = resource + "/" + of.words[1];
    step.what = std::move(command);
    return {};
}

// The agent tells the network, too, where the address is now.
result<> read_address(const statement& of, const std::string& resource, service_step& step) {
    const std::string named = of.words.size() > 1 ? of.words[1] : "";
    const std::size_t slash = std::min(named.find('/'), named.size());
    const std::string address = named.substr(0, slash);
    const bool is_six = address.find(':') != std::string::npos;
    std::array<unsigned char, sizeof(in6_addr)> bytes{};
    unsigned prefix = 0;
    const char* const end = named.data() + named.size();
    const auto [at, code] =
        std::from_chars(slash < named.size() ? named.data() + slash + 1 : end, end, prefix);
    if (of.words.size() > 3 || code != std::errc() || at != end || prefix > (is_six ? 128 : 32) ||
        ::inet_pton(is_six ? AF_INET6 : AF_INET, address.c_str(), bytes.data()) != 1) {
        return not_like(of, "names an address with the length of its network",
                        "address 192.0.2.10/24 [INTERFACE];");
    }
    // A colon has a meaning of its own in the name of an instance.
    std::string instance = resource + "-" + address;
    std::replace(instance.begin(), instance.end(), ':', '.');
    step.name = "address " + address;
    step.address =
        service_address{resource, address, prefix, of.words.size() == 3 ? of.words[2] : ""};
    step.after_settling = true;
    step.stop_limit = std::min(step.stop_limit, address_stop_limit);
    agent_step agent{"heartbeat",
                     "IPaddr2",
                     std::move(instance),
                     {{"ip", address}, {"cidr_netmask", std::to_string(prefix)}}};
    if (of.words.size() == 3) {
        agent.parameters.emplace_back("nic", of.words[2]);
    }
    if (is_six) {
        agent.parameters.emplace_back("noprefixroute", "true"); // see address_network.hpp
        agent.parameters.emplace_back("preferred_lft", "0");    // see address_source.hpp
    }
    step.what = std::move(agent);
    return {};
}

result<> read_kind(const statement& of, const std::string& resource, service_step& step) {
    const std::string& name = of.name();
    return name == "mount"     ? read_mount(of, step)
           : name == "links"   ? read_links(of, step)
           : name == "unit"    ? read_unit(of, step)
           : name == "ocf"     ? read_agent(of, resource, step)
           : name == "command" ? read_command(of, resource, step)
           : name == "address" ? read_address(of, resource, step)
                               : result<>(settings::unknown_word(of, words_of_services));
}

// A word in the block of a step that is no rule: the kind of step may have read it.
result<> check_word(const statement& of, const service_step& step) {
    if (std::holds_alternative<command_step>(step.what)) {
        const bool is_known = std::find(words_of_command.begin(), words_of_command.end(),
                                        of.name()) != words_of_command.end();
        return is_known ? result<>() : result<>(settings::unknown_word(of, words_of_command));
    }
    const bool has_parameters = step.name.starts_with("ocf ");
    return has_parameters ? result<>() : result<>(settings::unknown_word(of, rules));
}

result<service_step> read_step(const statement& of, const std::string& resource,
                               const service_step& defaults) {
    service_step step = defaults;
    step.where = of.where;
    if (std::any_of(of.words.begin(), of.words.end(),
                    [](const auto& word) { return word.empty(); })) {
        return fail(fmt::format("'{}' has an empty word", of.name()), of.where);
    }
    if (const auto read = read_kind(of, resource, step); !read) {
        return tl::unexpected(read.error());
    }
    for (const statement& each : of.block) {
        const auto read = is_rule(each) ? read_rule(each, step) : check_word(each, step);
        if (!read) {
            return tl::unexpected(read.error());
        }
    }
    return step;
}

// A missing semicolon turns the next statement into words of this one, so each word is tested.
result<> read_declaration(const statement& of, service_declarations& into) {
    if (of.name() == "data-paths") {
        if (of.has_block || of.words.size() != 2 || of.words[1].empty()) {
            return not_like(of, "has one command, which prints a path on each line",
                            "data-paths \"echo /var/lib/app\";");
        }
        into.data_paths.push_back(of.words[1]);
        return {};
    }
    const auto is_pattern = [](const std::string& word) {
        return (word.starts_with('/') || word.starts_with('*')) &&
               word.find_first_of(" \t\n") == std::string::npos;
    };
    const auto is_address = [](const std::string& word) {
        std::array<unsigned char, sizeof(in6_addr)> bytes{};
        return ::inet_pton(AF_INET, word.c_str(), bytes.data()) == 1 ||
               ::inet_pton(AF_INET6, word.c_str(), bytes.data()) == 1;
    };
    const bool has_files = of.name() == "local-files";
    const auto words = std::span(of.words).subspan(1);
    if (of.has_block || words.empty() ||
        !std::ranges::all_of(words, has_files ? +is_pattern : +is_address)) {
        return has_files ? not_like(of, "lists patterns that begin with / or *, with ? for a blank",
                                    "local-files /var/lib/app/cache *.tmp;")
                         : not_like(of, "lists addresses without a length",
                                    "unchecked-addresses 192.0.2.10;");
    }
    auto& list = has_files ? into.local_files : into.unchecked_addresses;
    list.insert(list.end(), words.begin(), words.end());
    return {};
}

} // namespace

result<service_declarations> parse_declarations(const settings::statement& services) {
    service_declarations made;
    for (const statement& each : services.block) {
        if (const auto read = is_declaration(each) ? read_declaration(each, made) : result<>();
            !read) {
            return tl::unexpected(read.error());
        }
    }
    return made;
}

result<std::vector<service_step>> parse_services(const settings::statement& services,
                                                 const std::string& resource) {
    if (services.words.size() != 1 || !services.has_block) {
        return not_like(services, "is a block", "services { ... }");
    }
    service_step defaults;
    for (const statement& each : services.block) {
        if (!is_rule(each)) {
            continue;
        }
        if (each.name() == "after-settling") {
            return fail("'after-settling' is an option of a step", each.where,
                        "write it in the block of the step through which clients connect, such as "
                        "the address");
        }
        if (const auto read = read_rule(each, defaults); !read) {
            return tl::unexpected(read.error());
        }
    }
    std::vector<service_step> steps;
    for (const statement& each : services.block) {
        if (is_rule(each) || is_declaration(each)) {
            continue;
        }
        auto step = read_step(each, resource, defaults);
        if (!step) {
            return tl::unexpected(step.error());
        }
        const auto same = std::find_if(steps.begin(), steps.end(), [&](const service_step& other) {
            return other.name == step->name;
        });
        if (same != steps.end()) {
            return fail(fmt::format("'{}' is there already, at {}", step->name, same->where),
                        each.where, "remove one, or give it another name");
        }
        steps.push_back(*std::move(step));
    }
    return steps;
}

std::span<const std::string_view> service_keywords() {
    return words_of_services;
}

std::span<const std::string_view> step_options() {
    return rules;
}

std::vector<std::string> units_of(std::span<const service_step> steps) {
    std::vector<std::string> all;
    for (const service_step& step : steps) {
        if (const auto* const unit = std::get_if<unit_step>(&step.what)) {
            all.push_back(unit->unit);
        }
        const auto* const agent = std::get_if<agent_step>(&step.what);
        if (agent == nullptr || agent->provider != "lockstep" || agent->type != "service") {
            continue;
        }
        for (const auto& [name, value] : agent->parameters) {
            std::istringstream words(name == "units" ? value : "");
            for (std::string word; words >> word;) {
                all.push_back(word.substr(word.starts_with('-') ? 1 : 0) +
                              (word.find('.') == std::string::npos ? ".service" : ""));
            }
        }
    }
    return all;
}

bool are_same(std::span<const service_step> steps, std::span<const service_step> others) {
    return std::ranges::equal(steps, others, [](service_step one, const service_step& other) {
        one.where = other.where;
        return one == other;
    });
}

std::chrono::seconds reachable_after_stop(std::span<const service_step> steps) {
    const auto first = std::find_if(steps.begin(), steps.end(),
                                    [](const service_step& each) { return each.after_settling; });
    return std::accumulate(first, steps.end(), std::chrono::seconds(0),
                           [](std::chrono::seconds sum, const service_step& each) {
                               return sum + each.stop_limit + killed_within;
                           });
}

} // namespace lockstep::services
