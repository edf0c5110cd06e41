#include "kernel/host/helper_calls.hpp"

#include <cerrno>
#include <charconv>
#include <utility>

#include <fmt/format.h>

namespace lockstep::host {

using replica::log_level;

std::vector<std::string> helper_environment(const helper_settings& settings,
                                            const replica::helper_call& call,
                                            const helper_facts& facts) {
    std::vector<std::string> out = {"HOME=/", "TERM=linux", "PATH=/sbin:/usr/sbin:/bin:/usr/bin"};
    const auto add = [&out](const std::string& name, const std::string& value) {
        if (!value.empty()) {
            out.push_back(name + "=" + value);
        }
    };
    add("DRBD_MY_AF", facts.my_family);
    add("DRBD_MY_ADDRESS", facts.my_address);
    add("DRBD_PEER_AF", facts.peer_family);
    add("DRBD_PEER_ADDRESS", facts.peer_address);
    add("DRBD_CSTATE", facts.connection);
    add("DRBD_FENCE_REASON", call.reason);
    if (!call.reason.empty() && call.link != 0) {
        add("LOCKSTEP_LINK", std::to_string(call.link));
    }
    if (call.name == "fence-disk") {
        add("LOCKSTEP_CALL", std::to_string(call.id));
    }
    if (call.for_volume) {
        // The minor may be another one, or none, in a configuration that has been changed.
        add("LOCKSTEP_RESOURCE", settings.resource);
    } else if (!call.up_to_date_nodes) {
        // drbdadm makes UP_TO_DATE_NODES of it, where the configuration has node-ids.
        out.push_back(std::string("LOCKSTEP_UP_TO_DATE=") + (facts.own_up_to_date ? "me " : "") +
                      (facts.peer_up_to_date ? "peer" : ""));
    }
    if (facts.node_ids && facts.node_ids->peer) {
        add("DRBD_PEER_NODE_ID", std::to_string(*facts.node_ids->peer));
        const std::uint32_t good = (facts.own_up_to_date ? 1U << facts.node_ids->own : 0) |
                                   (facts.peer_up_to_date ? 1U << *facts.node_ids->peer : 0);
        add("UP_TO_DATE_NODES",
            call.for_volume ? "" : fmt::format("{:#010x}", call.up_to_date_nodes.value_or(good)));
    }
    for (const helper_facts::volume& one : facts.volumes) {
        if (call.for_volume && one.number != call.volume) {
            continue;
        }
        // One volume's handler gets plain names, the resource's gets them by number.
        const std::string suffix = call.for_volume ? "" : "_" + std::to_string(one.number);
        add("DRBD_MINOR" + suffix, std::to_string(one.minor));
        add("DRBD_VOLUME" + suffix, std::to_string(one.number));
        add("DRBD_BACKING_DEV" + suffix, one.backing_device);
    }
    out.insert(out.end(), settings.environment.begin(), settings.environment.end());
    return out;
}

void helper_calls::run(const replica::helper_call& call, const helper_facts& facts,
                       on_ended ended) {
    std::string target = settings_.resource;
    // drbdadm 9 takes only a resource, and the volume from its environment.
    if (call.for_volume && !facts.node_ids) {
        for (const helper_facts::volume& one : facts.volumes) {
            if (one.number == call.volume) {
                target = "minor-" + std::to_string(one.minor);
            }
        }
    }
    const std::string shown = settings_.program + " " + call.name + " " + target;
    keeper_call job;
    job.limit_ms = call.unlimited ? 0 : settings_.limit_ms;
    if (settings_.program == "disabled" || settings_.program.empty()) {
        job.operation = "nothing";
    } else {
        job.operation = "run-helper";
        job.arguments = {settings_.program, call.name, target};
        const auto environment = helper_environment(settings_, call, facts);
        job.arguments.insert(job.arguments.end(), environment.begin(), environment.end());
    }
    const std::uint64_t number = keeper_.call(
        job, [this, id = call.id, shown, ended = std::move(ended)](const keeper_answer& got) {
            unlimited_.erase(id);
            ended(exit_code_of(got, shown));
        });
    if (call.unlimited) {
        unlimited_[call.id] = number;
    }
}

int helper_calls::exit_code_of(const keeper_answer& got, const std::string& shown) const {
    if (got.error == ETIMEDOUT) {
        log_(log_level::error, shown + " took too long and was killed; it counts as broken");
        return helper_timed_out;
    }
    if (!got.ok() || got.values.size() < 2) {
        log_(log_level::error, shown + " could not be run: " + got.sentence);
        return 0;
    }
    if (!got.values[1].empty()) {
        log_(log_level::warning, shown + ": " + got.values[1] + "; it counts as exit code 0");
    }
    const std::string& code = got.values[0];
    int value = 0;
    std::from_chars(code.data(), code.data() + code.size(), value);
    return value;
}

void helper_calls::cancel_unlimited() {
    for (const auto& [id, number] : unlimited_) {
        keeper_.cancel(number);
    }
}

void helper_calls::limit(std::uint64_t id) {
    const auto found = unlimited_.find(id);
    if (found == unlimited_.end()) {
        return;
    }
    if (settings_.limit_ms != 0) {
        keeper_.limit(found->second, settings_.limit_ms);
    }
    unlimited_.erase(found);
}

} // namespace lockstep::host
