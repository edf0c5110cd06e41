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

namespace lockstep::fencing {

class device_watch {
public:
    struct hooks {
        std::function<void(const std::string&)> note;
        std::function<void(const std::string&)> problem;
    };

    // `settings` lives longer. It begins when the loop runs.
    device_watch(qb_loop_t* loop, const plan& settings, hooks calls);

    // While a device is needed it is left alone.
    void pause(bool still);
    // Unless a check is under way.
    void check_now() {
        if (later_.is_set()) {
            later_.set({});
        }
    }
    // None: not known (yet).
    const agent_metadata* metadata(const std::string& agent) const;
    const std::vector<device_facts>& facts() const { return facts_; }

private:
    void next();
    void ask_agent(const device& of);
    void ask_device(const device& of);
    void report_overdue();
    void found(std::size_t at, const agent_end& end);
    void tell_misfits(const std::string& agent);

    qb_loop_t* const loop_;
    const plan& plan_;
    const hooks calls_;
    std::vector<device_facts> facts_; // in the order of the plan's devices
    std::vector<std::string> misfits_;
    std::map<std::string, std::optional<agent_metadata>> agents_; // none: could not be had
    std::size_t at_ = 0;                                          // the device that is next
    bool again_ = false;                                          // it has failed once
    bool paused_ = false;
    daemon::loop_timer later_;
    daemon::loop_timer overdue_;
    std::chrono::steady_clock::time_point asked_at_;
    // By device: how long its slower good checks take. It is unknown before the first one.
    std::map<std::size_t, std::chrono::steady_clock::duration> usual_times_;
    std::unique_ptr<agent_run> run_;
};

} // namespace lockstep::fencing
