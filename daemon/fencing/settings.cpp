#include "daemon/fencing/settings.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "daemon/fencing/cluster_conf.hpp"

namespace lockstep::fencing {

namespace {

using settings::statement;

constexpr std::uint64_t seconds_max = 86400;
constexpr std::uint64_t retries_max = 100;

constexpr std::array<std::string_view, 8> words_of_section = {
    "action", "cluster-conf", "device", "limit", "monitor-interval", "node", "pacemaker", "retries",
};
constexpr std::array<std::string_view, 4> words_of_node = {"agent", "delay", "device", "method"};
constexpr std::array<std::string_view, 1> words_of_method = {"device"};

// The first error that there was; what is read after it does not matter.
class section_reader {
public:
    section_reader(std::string file, std::string cluster_conf)
        : cluster_conf_(std::move(cluster_conf)) {
        made_.source = std::move(file);
    }

    result<plan> section(const std::vector<statement>& document) {
        for (const statement& each : document) {
            if (each.name() != "fencing") {
                continue;
            }
            if (each.words.size() != 1 || !each.has_block) {
                return fail("'fencing' has a block and no name", each.where,
                            "write: fencing { ... }");
            }
            for (const statement& within : each.block) {
                setting(within);
            }
        }
        if (wrong_) {
            return tl::unexpected(*wrong_);
        }
        if (made_.devices.empty() || names_cluster_conf_) {
            return from_cluster_conf();
        }
        if (auto completed = complete(made_); !completed) {
            return tl::unexpected(completed.error());
        }
        return std::move(made_);
    }

private:
    void setting(const statement& of) {
        const std::string& name = of.name();
        if (name == "device") {
            device_of_plan(of);
        } else if (name == "node") {
            node(of);
        } else if (name == "action") {
            action(of);
        } else if (name == "retries") {
            made_.retries = static_cast<unsigned>(
                take(settings::number_of(of, 0, retries_max)).value_or(made_.retries));
        } else if (name == "limit") {
            seconds(of, 1, made_.limit);
        } else if (name == "monitor-interval") {
            seconds(of, 0, made_.monitor_interval);
        } else if (name == "pacemaker") {
            made_.pacemaker = take(settings::flag_of(of)).value_or(true);
        } else if (name == "cluster-conf") {
            cluster_conf_ = take(settings::value_of(of)).value_or("");
            names_cluster_conf_ = cluster_conf_ != "no";
        } else {
            note(settings::unknown_word(of, words_of_section));
        }
    }

    void action(const statement& of) {
        const auto named = take(settings::value_of(of));
        const auto found = named ? power_called(*named) : std::nullopt;
        if (named && (!found || *found == power::on)) {
            note(fail(fmt::format("'action' is off or reboot, not '{}'", *named), of.where));
        }
        made_.action = found.value_or(made_.action);
    }

    void seconds(const statement& of, std::uint64_t low, std::chrono::seconds& to) {
        if (const auto read = take(settings::number_of(of, low, seconds_max))) {
            to = std::chrono::seconds(*read);
        }
    }

    void device_of_plan(const statement& of) {
        const auto name = name_with_block(of);
        device made{name, {}, {}, of.where};
        for (const statement& each : of.block) {
            option(each, made.options);
        }
        add_device(std::move(made));
    }

    // Its agent is written like an option.
    void add_device(device made) {
        const auto agent = made.options.find("agent");
        if (agent == made.options.end()) {
            note(fail(fmt::format("the fence device '{}' has no agent", made.name), made.where,
                      "add the program that knows such devices: agent fence_ipmilan;"));
            return;
        }
        made.agent = agent->second;
        made.options.erase(agent);
        made_.devices.push_back(std::move(made));
    }

    void node(const statement& of) {
        fenced_node made;
        made.name = name_with_block(of);
        made.where = of.where;
        const bool has_own = std::any_of(of.block.begin(), of.block.end(),
                                         [](const auto& each) { return each.name() == "agent"; });
        device own{made.name, {}, {}, of.where};
        for (const statement& each : of.block) {
            if (each.name() == "delay") {
                seconds(each, 0, made.delay);
            } else if (each.name() == "method") {
                made.methods.push_back(method_of(each));
            } else if (each.name() == "device") {
                const device_use used = use(each);
                made.methods.push_back({used.device, {used}});
            } else if (has_own) {
                option(each, own.options);
            } else {
                note(settings::unknown_word(each, words_of_node));
            }
        }
        if (has_own) {
            made.methods.insert(made.methods.begin(),
                                {own.name, {{own.name, {}, std::nullopt, of.where}}});
            add_device(std::move(own));
        }
        if (made.methods.empty()) {
            note(fail(fmt::format("no fence device is given for '{}'", made.name), of.where,
                      "name its device, or an agent with its options"));
        }
        made_.nodes.push_back(std::move(made));
    }

    method method_of(const statement& of) {
        method made{name_with_block(of), {}};
        for (const statement& each : of.block) {
            if (each.name() == "device") {
                made.uses.push_back(use(each));
            } else {
                note(settings::unknown_word(each, words_of_method));
            }
        }
        if (made.uses.empty()) {
            note(fail(fmt::format("the method '{}' has no device", made.name), of.where));
        }
        return made;
    }

    device_use use(const statement& of) {
        if (of.words.size() != 2) {
            note(fail("'device' has one name here", of.where, "write: device NAME;"));
            return {};
        }
        device_use made{of.words[1], {}, std::nullopt, of.where};
        for (const statement& each : of.block) {
            option(each, made.options);
        }
        return made;
    }

    void option(const statement& of, agent_options& to) {
        if (const auto value = take(settings::value_of(of))) {
            if (!to.emplace(of.name(), *value).second) {
                note(fail(fmt::format("'{}' is there twice", of.name()), of.where));
            }
        }
    }

    std::string name_with_block(const statement& of) {
        if (of.words.size() == 2 && of.has_block) {
            return of.words[1];
        }
        note(fail(fmt::format("'{}' has one name and a block", of.name()), of.where,
                  fmt::format("write: {} NAME {{ ... }}", of.name())));
        return {};
    }

    result<plan> from_cluster_conf() {
        const bool is_there = ::access(cluster_conf_.c_str(), F_OK) == 0;
        if (cluster_conf_ == "no" || (!names_cluster_conf_ && !is_there)) {
            made_.source.clear();
            return std::move(made_);
        }
        if (!made_.devices.empty() || !made_.nodes.empty()) {
            return fail("fence devices are both here and in cluster.conf", made_.source,
                        "take out the devices and nodes, or the line cluster-conf");
        }
        const auto read = read_cluster_conf(cluster_conf_);
        if (!read) {
            error why = read.error();
            why.remedy += why.remedy.empty() ? "" : "; ";
            why.remedy += "or do without the file: fencing { cluster-conf no; } in lockstep.conf";
            return tl::unexpected(std::move(why));
        }
        made_.source = cluster_conf_;
        made_.devices = read->devices;
        for (const cman_node& each : read->nodes) {
            if (!each.fencing.methods.empty()) {
                made_.nodes.push_back(each.fencing);
            }
        }
        return std::move(made_);
    }

    template <class Value>
    std::optional<Value> take(result<Value> read) {
        if (!read) {
            note(tl::unexpected(read.error()));
            return std::nullopt;
        }
        return *std::move(read);
    }

    void note(const tl::unexpected<error>& what) {
        if (!wrong_) {
            wrong_ = what.value();
        }
    }

    plan made_;
    std::string cluster_conf_;
    bool names_cluster_conf_ = false;
    std::optional<error> wrong_;
};

} // namespace

result<plan> read_plan(const std::vector<statement>& document, const std::string& file,
                       const std::string& cluster_conf) {
    return section_reader(file, cluster_conf).section(document);
}

} // namespace lockstep::fencing
