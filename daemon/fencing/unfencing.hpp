// Unfences this node on the devices that cut nodes off from storage, such as fence_scsi. Their
// `off` also succeeds for a node that was never unfenced, and leaves the victim running. Two nodes
// can therefore both succeed, unless each was unfenced before and checks afterwards that it still
// is.
//
// A node unfences itself only while its corosync membership has a majority of the node list, so a
// fenced node cannot let itself in during the partition. It does so again whenever a node joins,
// because that node may have fenced it. The device is unusable until that has succeeded.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/fencing/agent.hpp"
#include "daemon/fencing/agent_run.hpp"
#include "daemon/fencing/plan.hpp"

namespace lockstep::fencing {

class unfencing {
public:
    struct hooks {
        std::function<const agent_metadata*(const std::string& agent)> metadata; // null: unknown
        std::function<void(const std::string&)> note;
        std::function<void(const std::string&)> problem;
        std::function<void()> ended; // an attempt
    };

    // `settings` lives longer. `self`: the name of this node.
    unfencing(qb_loop_t* loop, const plan& settings, std::string self, hooks calls);

    // The metadata of this device's agent have been asked for.
    void described(const device& of);
    void membership_changed(bool has_majority, bool has_newcomer);

    bool applies_to(const std::string& device) const { return devices_.contains(device); }
    bool is_under_way(const std::string& device) const;
    // Why the device cannot be used; empty if it can.
    std::string obstacle(const std::string& device) const;
    // The agent's input that asks whether this node is unfenced; none if it cannot be asked.
    std::optional<std::string> status_input(const std::string& device) const;

private:
    enum class stage : std::uint8_t { due, running, failed, done };
    struct progress {
        std::vector<device_use> uses;
        stage is = stage::due;
        std::string failure{}; // of the last attempt
        std::unique_ptr<agent_run> run{};
    };

    std::vector<device_use> own_uses(const device& of) const;
    void start_due();
    void run(progress& of, std::size_t use);
    void finish(progress& of, const agent_end& end);

    qb_loop_t* const loop_;
    const plan& plan_;
    const std::string self_;
    const hooks calls_;
    bool has_majority_ = false;
    std::map<std::string, progress> devices_;
    daemon::loop_timer retry_;
};

// For people: what the agent's answer to status_input() means, if it is not 0.
std::string status_complaint(const agent_end& end);

} // namespace lockstep::fencing
