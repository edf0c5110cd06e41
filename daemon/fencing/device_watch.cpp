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

device_watch::device_watch(qb_loop_t* loop, const plan& settings, hooks calls)
    : loop_(loop), plan_(settings), calls_(std::move(calls)),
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
    if (still) {
        overdue_.cancel();
        run_.reset();
    } else if (!later_.is_set()) {
        next();
    }
}

const agent_metadata* device_watch::metadata(const std::string& agent) const {
    const auto found = agents_.find(agent);
    return found != agents_.end() && found->second ? &*found->second : nullptr;
}

void device_watch::next() {
    if (paused_ || run_) {
        return;
    }
    for (const device& each : plan_.devices) {
        if (!agents_.contains(each.agent)) {
            ask_agent(each);
            return;
        }
    }
    if (plan_.monitor_interval.count() == 0) {
        return;
    }
    if (at_ < plan_.devices.size()) {
        ask_device(plan_.devices[at_]);
    } else {
        later_.set(plan_.monitor_interval);
    }
}

void device_watch::ask_agent(const device& of) {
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
    run_ = std::make_unique<agent_run>(loop_, of.agent, input_to_monitor(of), plan_.limit,
                                       [this](const agent_end& end) {
                                           found(at_, end);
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
void device_watch::found(std::size_t at, const agent_end& end) {
    const bool good = is_good_monitor(end.exit_code, end.has_complained);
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
    facts.complaint = good ? misfits_[at] : end.complaint;
    if (!good && before != health::broken) {
        calls_.problem(fmt::format("fence device {} does not work, so it can't fence its nodes: {}",
                                   facts.name, end.complaint));
    } else if (good && before == health::broken) {
        calls_.note(fmt::format("fence device {} works again", facts.name));
    }
}

} // namespace lockstep::fencing
