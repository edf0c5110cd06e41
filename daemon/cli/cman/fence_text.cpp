#include "daemon/cli/cman/fence_text.hpp"

#include <algorithm>
#include <optional>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::cman {

namespace {

const fencing::device* device_of(const fencing::cman_cluster& cluster, const std::string& name) {
    const auto found = std::find_if(cluster.devices.begin(), cluster.devices.end(),
                                    [&](const auto& each) { return each.name == name; });
    return found != cluster.devices.end() ? &*found : nullptr;
}

// A person turned the node off, and said so.
bool asks_a_person(const std::string& agent) {
    return agent == "fence_manual" || agent == "fence_ack_manual";
}

class fence_writer {
public:
    fence_writer(const fencing::cman_cluster& cluster, const pacemaker_here& here, unique_ids& ids,
                 std::vector<std::string>& notes)
        : cluster_(cluster), here_(here), ids_(ids), notes_(notes) {}

    std::string write() {
        std::vector<std::string> without;
        for (const fencing::cman_node& each : cluster_.nodes) {
            const std::vector<std::string> levels = levels_of(each);
            if (levels.empty()) {
                without.push_back(each.name);
                continue;
            }
            needs_order_ |= levels.size() > 1 || levels[0].find(',') != std::string::npos;
            order_ += fmt::format(" \\\n    {}: {}", each.name, fmt::join(levels, " "));
        }
        const bool is_on = here_.has_fence_devices || without.size() < cluster_.nodes.size();
        if (!is_on) {
            say_nobody_is_fenced();
        } else if (!without.empty() && !is_pacemakers_) {
            notes_.push_back(fmt::format("{}: no fence device: after the loss of such a node "
                                         "nothing is started elsewhere until somebody says that "
                                         "it is off: stonith_admin --confirm NODE",
                                         fmt::join(without, ", ")));
        }
        return fmt::format("property stonith-enabled={}\n", is_on) + text_ +
               (needs_order_ ? "fencing_topology" + order_ + "\n" : "");
    }

private:
    void say_nobody_is_fenced() {
        const char* const after = "configure one, and then: crm configure property "
                                  "stonith-enabled=true";
        notes_.push_back(
            is_pacemakers_
                ? fmt::format("Pacemaker had the fence devices, and here it has none: nobody keeps "
                              "a lost node from writing. Copy them from its old configuration, and "
                              "then: crm configure property stonith-enabled=true")
                : fmt::format("no node has a fence device. cman started nothing elsewhere then; "
                              "Pacemaker does, and nobody keeps a lost node from writing: {}",
                              after));
    }

    std::vector<std::string> levels_of(const fencing::cman_node& node) {
        std::vector<std::string> all;
        for (const fencing::method& way : node.fencing.methods) {
            if (std::string ids = level(node, way); !ids.empty()) {
                all.push_back(std::move(ids));
            }
        }
        return all;
    }

    // The ids of all that have to succeed; empty: one of them is not there.
    std::string level(const fencing::cman_node& node, const fencing::method& way) {
        std::vector<fencing::agent_options> written;
        std::vector<std::string> ids;
        std::string text;
        bool is_complete = true;
        for (const fencing::device_use& each : way.uses) {
            const fencing::device* const device = device_of(cluster_, each.device);
            if (device == nullptr || !has_device(*device)) {
                return {};
            }
            const agent_here agent = here_.find("stonith:" + device->agent);
            auto options = options_of(*device, each, agent);
            options["pcmk_host_list"] = node.name;
            options["pcmk_host_check"] = "static-list";
            // With several power supplies a device is there for each action: here one is enough.
            if (std::find(written.begin(), written.end(), options) == written.end()) {
                written.push_back(options);
                ids.push_back(ids_.take("fence-" + node.name));
                for (const std::string& name : take_out_unwritable(options)) {
                    notes_.push_back(fmt::format(
                        "{}: crmsh can't write the {} of {}: crm_resource --resource {} "
                        "--set-parameter {} --parameter-value ...",
                        device->where, name, device->agent, ids.back(), name));
                }
                text += device_text(ids.back(), node, device->agent, options);
            }
            is_complete &= !agent.is_missing;
            if (agent.is_missing) {
                note_once(fmt::format("{}: {} is not on this machine: install it and convert "
                                      "again, its lines begin with #",
                                      device->where, device->agent));
            }
        }
        text_ += is_complete ? text : as_comment(text);
        return is_complete ? fmt::format("{}", fmt::join(ids, ",")) : "";
    }

    bool has_device(const fencing::device& device) {
        is_pacemakers_ |= device.agent == "fence_pcmk";
        if (asks_a_person(device.agent)) {
            note_once(fmt::format("{}: {} has no device: when a node is lost turn it off, and say "
                                  "so: stonith_admin --confirm NODE",
                                  device.where, device.agent));
        }
        return device.agent != "fence_pcmk" && !asks_a_person(device.agent);
    }

    fencing::agent_options options_of(const fencing::device& device, const fencing::device_use& use,
                                      const agent_here& agent) {
        fencing::agent_options all = use.options;
        all.insert(device.options.begin(), device.options.end());
        for (const char* name : {"action", "option", "nodename"}) {
            all.erase(name);
        }
        std::vector<std::string> unknown;
        all = options_for(agent, all, unknown);
        for (const std::string& name : unknown) {
            note_once(fmt::format("{}: {} has no option '{}' any more: it is left out",
                                  device.where, device.agent, name));
        }
        return all;
    }

    static std::string device_text(const std::string& id, const fencing::cman_node& node,
                                   const std::string& agent,
                                   const fencing::agent_options& options) {
        return fmt::format("primitive {0} stonith:{1} \\\n"
                           "    params{2} \\\n"
                           "    op monitor interval=300s timeout=60s\n"
                           "location {0}-elsewhere {0} -inf: {3}\n",
                           id, agent, pairs_text(options), node.name);
    }

    void note_once(std::string text) {
        if (told_.insert(text).second) {
            notes_.push_back(std::move(text));
        }
    }

    const fencing::cman_cluster& cluster_;
    const pacemaker_here& here_;
    unique_ids& ids_;
    std::vector<std::string>& notes_;
    std::set<std::string> told_;
    std::string text_;
    std::string order_;
    bool needs_order_ = false;
    bool is_pacemakers_ = false; // fence_pcmk: cman asked Pacemaker
};

} // namespace

std::string fence_text(const fencing::cman_cluster& cluster, const pacemaker_here& here,
                       unique_ids& ids, std::vector<std::string>& notes) {
    return fence_writer(cluster, here, ids, notes).write();
}

} // namespace lockstep::cman
