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

#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/base/loop/timer.hpp"
#include "daemon/base/process/child_process.hpp"

namespace lockstep::engines {

using command = arbiter::engine_command;
using arbiter::command_end;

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
    // For check_peer: see failover_times.hpp.
    std::function<std::optional<std::chrono::milliseconds>()> ping_limit = nullptr;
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
