// A command's part in the transaction: it finishes what its last run has left, begins its own
// change, and reports how that has ended.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/transaction/driver.hpp"

namespace lockstep::daemon {

struct change_options {
    bool is_dry_run = false;
    bool is_confirmed = false;
    bool as_json = false;
    bool keeps_failure = false;
};

// The newest journal of the online nodes. It also brings this node's copy up to date.
struct change_view {
    change::journal it;
    bool has_driver = false;
    std::set<std::string> online{};
};
result<change_view> look_at_change(const daemon_places& places);

// "lockstep grow r0 has not ended: [2/3] ...", and what can be done about that.
error unfinished(const change::journal& it);

class change_session {
public:
    // `report` is what --json prints; the session sets its keys `changed` and `outcome`.
    change_session(daemon_places places, std::string command, const change_options& how,
                   nlohmann::json& report)
        : driver_(std::move(places)), command_(std::move(command)), how_(how), report_(report) {}

    // Ends an unfinished change of the same command, and fails for that of another. A dry run only
    // looks.
    result<> open();
    // The last change was this command's, and it has finished.
    bool is_done() const {
        return last_.command == command_ && last_.now == change::phase::finished;
    }
    bool has_resumed() const { return has_resumed_; }

    result<> carry_out(std::vector<change::step> steps);
    // For a command that has nothing to change, but must still know that all is well.
    result<> only_check(const change::action& what) { return driver_.run_alone(what); }
    // For `lockstep join`: follows the change of this command that another node runs.
    result<> await_end();
    // For `lockstep change`.
    result<> put_back();
    result<> abandon();

    driver& own_driver() { return driver_; }

private:
    result<> take_over(change::journal it);
    result<> turn_back(const char* why);
    result<> follow(bool may_retry);
    result<> outcome();

    driver driver_;
    const std::string command_;
    const change_options how_;
    nlohmann::json& report_;
    change::journal last_;
    bool has_resumed_ = false;
};

} // namespace lockstep::daemon
