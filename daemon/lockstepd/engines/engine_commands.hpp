// Commands for the engines of this node: one after the other for each resource, those of different
// resources beside each other. Nobody waits for them.
//
// With a node all its resources are to be promoted at once, and a process costs more than what it
// is told to do: where drbdsetup is ours, one does for many. So does one drbdadm for `connect`,
// because it reads the whole configuration each time.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/base/loop/timer.hpp"
#include "daemon/base/process/child_process.hpp"

namespace lockstep::engines {

enum class command : std::uint8_t {
    drop_link,  // without asking the peer, which would want to see our disk outdated
    disconnect, // after asking it: our disk is outdated then if the peer is primary
    connect,
    outdate,
    promote,
    promote_alone, // the same: the peer is out, and fence-peer need not be asked
    demote,
    // Takes the device from who has it open. What is frozen ends with errors if fence-peer has told
    // the engine that this node is out (exit code 6), which is waited for a few seconds. Ours and
    // DRBD 9 can do that; 8.4 has no such option and fails.
    demote_with_errors,
    check_peer,   // at once, not after ping-int; the in-kernel DRBD has no such command, and fails
    outdate_peer, // it is out, and not there; the same
    isolate_primary, // drops the link to the peer that is Primary
    adjust,          // starts the engine, if there is none
};

struct command_end {
    int exit_code = -1;    // drbdadm's; -1 if there is none: not started, killed, or too late
    bool too_late = false; // it was killed for that; what it asked for may be done nevertheless
    std::string complaint; // what it wrote to standard error, or why it was not started
    bool good() const { return exit_code == 0; }
};

struct command_settings {
    std::string drbdadm = "drbdadm"; // a path, or a name that is in PATH
    // drbdadm itself limits what it runs, to two minutes at most where nothing is configured.
    std::uint64_t limit = 150'000'000'000; // nanoseconds
    std::string drbdsetup = "drbdsetup";   // as drbdadm
    // The minor of the resource's only volume, as its engine says. With it drbdsetup changes the
    // role without drbdadm, which reads the whole configuration for each command. None: drbdadm
    // does it, as it does where drbdsetup wants something else than a minor (DRBD 9).
    std::function<std::optional<std::uint32_t>(const std::string&)> minor_of = nullptr;
    // The node-id of the peer that is Primary.
    std::function<std::optional<std::uint32_t>(const std::string&)> primary_peer_of = nullptr;
};

class engine_commands {
public:
    using on_end = std::function<void(const command_end&)>;

    // Those under way when it is destroyed are killed, and nobody hears of them.
    engine_commands(qb_loop_t* loop, command_settings settings);
    ~engine_commands();

    // `ended` is called by the loop, exactly once, and may give further commands, but not destroy
    // this object.
    void run(const std::string& resource, command what, on_end ended);

private:
    class queue;
    struct member {
        queue* commands;
        std::string object; // as drbdsetup is told of it
    };
    struct joint_run;

    void gather(command what, member joined);
    void begin_gathered();
    void run_together(command what, std::vector<member> members);

    qb_loop_t* const loop_;
    const command_settings settings_;
    std::map<std::string, std::unique_ptr<queue>> queues_; // of each resource that had a command
    std::map<command, std::vector<member>> gathered_;      // due at once
    std::list<joint_run> joint_runs_;
    daemon::loop_timer begin_gathered_;
    daemon::loop_timer connects_wait_; // set while a joint connect runs and is not overdue
};

} // namespace lockstep::engines
