// What Pacemaker has to know of the daemons' doings follows them, whatever a program that was
// killed has left, or a configuration of yesterday has brought back:
//
//   its constraints   no node without current data is promoted, and nothing stays behind
//   its attributes    how good it would be to promote a resource here
//
// Looked at when this node knows something new, and when Pacemaker has written its configuration to
// this node's disk. A program for each does it, one run at a time.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/base/loop/timer.hpp"
#include "daemon/base/process/child_process.hpp"
#include "daemon/lockstepd/health/cib_file_watch.hpp"

namespace lockstep::daemon {

class pacemaker_follower {
public:
    // The program reads a line for each resource: its name, and then these words.
    using wish_list = std::map<std::string, std::string>;
    struct task {
        std::string what; // that is to be as it should; for messages
        std::vector<std::string> program;
        std::function<std::optional<wish_list>()> wishes; // none: nobody knows yet
        // How long a change may take to come together with others, or to be taken back.
        // `told`: before it.
        std::function<std::chrono::milliseconds(const wish_list& told, const wish_list& now)>
            settles_within;
    };

    pacemaker_follower(qb_loop_t* loop, task what);

    // Something may be known that was not before.
    void look();

private:
    void run();
    void ended(const child_end& end);
    bool is_news(const wish_list& wishes) const;

    qb_loop_t* const loop_;
    const task task_;
    std::optional<wish_list> told_;               // what the program was given last, and has done
    bool is_written_ = false;                     // Pacemaker's configuration, since then
    bool has_failed_ = false;                     // and waits for a while, whatever happens
    std::chrono::steady_clock::time_point since_; // there is something to tell
    loop_timer soon_;
    probes::cib_file_watch writes_;
    std::unique_ptr<child_process> program_;
};

} // namespace lockstep::daemon
