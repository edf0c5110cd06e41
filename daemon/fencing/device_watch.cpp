#include "daemon/fencing/device_watch.hpp"

#include <algorithm>
#include <ctime>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::fencing {

namespace {

using health = device_facts::health;

constexpr std::chrono::seconds overdue_margin{4};
// Until a check has succeeded, the usual time of the device is unknown.
constexpr std::chrono::seconds first_check_overdue{10};

// All that the plan adds to the options of a device.
std::vector<device_use> uses_of(const plan& all, const std::string& device) {
    std::vector<device_use> found;
    for (const fenced_node& node : all.nodes) {
        for (const method& way : node.methods) {
            std::copy_if(way.uses.begin(), way.uses.end(), std::back_inserter(found),
                         [&](const device_use& each) { return each.device == device; });
        }
    }
    return found;
}

} // namespace

device_watch::device_watch(qb_loop_t* loop, const plan& settings, const unfencing& own_access,
                           hooks calls)
    : loop_(loop), plan_(settings), unfencing_(own_access), calls_(std::move(calls)),
      later_(loop,
             [this] {
                 at_ = 0;
                 // An agent may have been installed meanwhile.
                 std::erase_if(agents_, [](const auto& each) { return !each.second; });
                 next();
             }),
      overdue_(loop, [this] { report_overdue(); }) {
    for (const device& each : plan_.devices) {
        facts_.push_back({each.name, each.agent, health::unknown, std::nullopt, {}});
    }
    misfits_.resize(facts_.size());
    if (!facts_.empty()) {
        later_.set({});
    }
}

void device_watch::pause(bool still) {
    if (std::exchange(paused_, still) == still) {
        return;
    }
    if (still && is_checking_) {
        overdue_.cancel();
        run_.reset();
    }
    if (!later_.is_set()) {
        next();
    }
}

const agent_metadata* device_watch::metadata(const std::string& agent) const {
    const auto found = agents_.find(agent);
    return found != agents_.end() && found->second ? &*found->second : nullptr;
}

bool device_watch::is_unchecked(const std::string& device) const {
    const auto at = static_cast<std::size_t>(plan_.find_device(device) - plan_.devices.data());
    return plan_.monitor_interval.count() != 0 && !usual_times_.contains(at);
}

std::vector<device_facts> device_watch::facts() const {
    std::vector<device_facts> all = facts_;
    for (device_facts& each : all) {
        if (std::string obstacle = unfencing_.obstacle(each.name);
            !obstacle.empty() && !unfencing_.is_under_way(each.name)) {
            each.is = health::broken;
            each.complaint = std::move(obstacle);
        }
    }
    return all;
}

void device_watch::next() {
    if (run_) {
        return;
    }
    for (const device& each : plan_.devices) {
        if (!agents_.contains(each.agent)) {
            ask_agent(each);
            return;
        }
    }
    if (paused_ || plan_.monitor_interval.count() == 0) {
        return;
    }
    while (at_ < plan_.devices.size() && !unfencing_.obstacle(plan_.devices[at_].name).empty()) {
        ++at_;
    }
    if (at_ < plan_.devices.size()) {
        ask_device(plan_.devices[at_]);
    } else {
        later_.set(plan_.monitor_interval);
    }
}

void device_watch::ask_agent(const device& of) {
    is_checking_ = false;
    run_ = std::make_unique<agent_run>(
        loop_, of.agent, "action=metadata\n", plan_.limit,
        [this, agent = of.agent](const auto& end) {
            auto& known = agents_[agent];
            const auto read = parse_agent_metadata(end.printed, agent);
            if (end.exit_code == 0 && read) {
                known = *read;
                tell_misfits(agent);
            } else if (end.exit_code) {
                calls_.note(fmt::format(
                    "{} does not say which options it has: they are not checked", agent));
            }
            for (const device& each : plan_.devices) {
                if (each.agent == agent) {
                    calls_.described(each);
                }
            }
            run_.reset();
            next();
        });
}

void device_watch::tell_misfits(const std::string& agent) {
    for (std::size_t at = 0; at < facts_.size(); ++at) {
        const device& fence_device = plan_.devices[at];
        if (fence_device.agent != agent) {
            continue;
        }
        misfits_[at] = fmt::format("{}", fmt::join(misfits(*agents_[agent], fence_device,
                                                           uses_of(plan_, fence_device.name)),
                                                   "; "));
        if (!misfits_[at].empty()) {
            facts_[at].complaint = misfits_[at];
            calls_.problem(fmt::format("{}: fence device {} ({}): {}", fence_device.where,
                                       fence_device.name, agent, misfits_[at]));
        }
    }
}

void device_watch::ask_device(const device& of) {
    asked_at_ = std::chrono::steady_clock::now();
    const auto usual = usual_times_.find(at_);
    overdue_.set(usual != usual_times_.end() ? 2 * usual->second + overdue_margin
                                             : first_check_overdue);
    is_checking_ = true;
    // The monitor of fence_scsi does not access the disks, but the status of this node does.
    const auto own_status = unfencing_.status_input(of.name);
    run_ = std::make_unique<agent_run>(
        loop_, of.agent, own_status.value_or(input_to_monitor(of)), plan_.limit,
        [this, is_status = own_status.has_value()](const agent_end& end) {
            if (is_status) {
                found(at_, end.exit_code == 0, status_complaint(end));
            } else {
                found(at_, is_good_monitor(end.exit_code, end.has_complained), end.complaint);
            }
            run_.reset();
            next();
        });
}

// The agent runs on until its limit, and a late success withdraws this report.
void device_watch::report_overdue() {
    device_facts& facts = facts_[at_];
    if (std::exchange(facts.is, health::broken) != health::broken) {
        facts.complaint =
            usual_times_.contains(at_)
                ? "its check takes much longer than usual"
                : fmt::format("its first check takes more than {} s", first_check_overdue.count());
        calls_.problem(
            fmt::format("fence device {} does not answer: {}", facts.name, facts.complaint));
    }
}

// One failure may be a session that somebody else had.
void device_watch::found(std::size_t at, bool good, const std::string& complaint) {
    overdue_.cancel();
    if (good) {
        auto& usual = usual_times_[at];
        usual = std::max(usual - usual / 16, std::chrono::steady_clock::now() - asked_at_);
    }
    if (!good && !std::exchange(again_, true)) {
        return;
    }
    again_ = false;
    ++at_;
    device_facts& facts = facts_[at];
    const health before = std::exchange(facts.is, good ? health::good : health::broken);
    facts.monitored = std::time(nullptr);
    facts.complaint = good ? misfits_[at] : complaint;
    if (!good && before != health::broken) {
        calls_.problem(fmt::format("fence device {} does not work, so it can't fence its nodes: {}",
                                   facts.name, complaint));
    } else if (good && before == health::broken) {
        calls_.note(fmt::format("fence device {} works again", facts.name));
    }
}

} // namespace lockstep::fencing
