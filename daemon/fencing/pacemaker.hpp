// Pacemaker's fencer, as the program lockstep-stonith knows it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/base/process/child_process.hpp"
#include "daemon/fencing/agent_run.hpp"
#include "daemon/fencing/plan.hpp"

namespace lockstep::fencing {

class pacemaker {
public:
    enum class answer : std::uint8_t {
        fenced,
        failed,
        not_asked, // it does not run, or has no device: nothing was done
    };
    using fenced = std::function<void(answer, const std::string& text)>;

    // `client`: the program; empty: the one that is installed with this one. `turned_off`: by
    // whomever.
    // `problem`: for the log, what keeps a Pacemaker that is here from being asked.
    pacemaker(qb_loop_t* loop, std::string client, std::vector<std::string> nodes,
              std::function<void(const std::string& node)> turned_off,
              std::function<void(const std::string& text)> problem);

    bool runs() const { return runs_; }
    const std::string& complaint() const { return complaint_; } // what was the last problem
    bool has_device(const std::string& node) const;
    std::set<std::string> devices_for(const std::string& node) const;
    // Pacemaker runs, and its devices may have changed.
    void look_for_devices();

    // One at a time for each node. It counts if that was done within `fresh` before.
    void fence(const std::string& node, power action, std::chrono::seconds limit,
               std::chrono::seconds fresh, const fenced& done);

private:
    void watch();
    void tell(const std::string& complaint);
    void printed(std::string_view text);
    void line(std::string_view text);

    qb_loop_t* const loop_;
    const std::string client_;
    const std::vector<std::string> nodes_;
    const std::function<void(const std::string&)> turned_off_;
    const std::function<void(const std::string&)> problem_;
    std::string complaint_;
    bool runs_ = false;
    // What it does to lost nodes by itself. Asked for the same it does that once.
    std::optional<power> own_action_;
    std::map<std::string, bool> has_device_;
    std::map<std::string, std::set<std::string>> devices_; // by node
    std::string part_;                                     // of a line
    daemon::loop_timer later_;
    std::unique_ptr<daemon::child_process> watcher_;
    std::map<std::string, std::unique_ptr<daemon::child_process>> asked_; // by node
};

} // namespace lockstep::fencing
