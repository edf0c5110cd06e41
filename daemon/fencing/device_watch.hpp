// Looks at the fence devices before they are needed: asks each agent once which options it has, and
// each device now and then whether it works. One at a time, for some devices serve only one.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/fencing/agent.hpp"
#include "daemon/fencing/agent_run.hpp"
#include "daemon/fencing/facts.hpp"
#include "daemon/fencing/plan.hpp"
#include "daemon/fencing/unfencing.hpp"

namespace lockstep::fencing {

class device_watch {
public:
    struct hooks {
        std::function<void(const std::string&)> note;
        std::function<void(const std::string&)> problem;
        std::function<void(const device&)> described; // its agent was asked for its metadata
    };

    // `settings` and `own_access` live longer. It begins when the loop runs.
    device_watch(qb_loop_t* loop, const plan& settings, const unfencing& own_access, hooks calls);

    // While a device is needed it is left alone. Agents are still asked for their metadata.
    void pause(bool still);
    // Unless a check is under way.
    void check_now() {
        if (later_.is_set()) {
            later_.set({});
        }
    }
    // None: not known (yet).
    const agent_metadata* metadata(const std::string& agent) const;
    bool was_described(const std::string& agent) const { return agents_.contains(agent); }
    // Checks are on, and the device has passed none so far.
    bool is_unchecked(const std::string& device) const;
    std::vector<device_facts> facts() const;

private:
    void next();
    void ask_agent(const device& of);
    void ask_device(const device& of);
    void report_overdue();
    void found(std::size_t at, bool good, const std::string& complaint);
    void tell_misfits(const std::string& agent);

    qb_loop_t* const loop_;
    const plan& plan_;
    const unfencing& unfencing_;
    const hooks calls_;
    std::vector<device_facts> facts_; // in the order of the plan's devices
    std::vector<std::string> misfits_;
    std::map<std::string, std::optional<agent_metadata>> agents_; // none: could not be had
    std::size_t at_ = 0;                                          // the device that is next
    bool again_ = false;                                          // it has failed once
    bool paused_ = false;
    bool is_checking_ = false; // run_ asks a device, and not for metadata
    daemon::loop_timer later_;
    daemon::loop_timer overdue_;
    std::chrono::steady_clock::time_point asked_at_;
    // By device: how long its slower good checks take. It is unknown before the first one.
    std::map<std::size_t, std::chrono::steady_clock::duration> usual_times_;
    std::unique_ptr<agent_run> run_;
};

} // namespace lockstep::fencing
