// Keeps the findings about the services that run on this node up to date.
//
// One program, lockstep-facts, examines all of them, because a look at a process or a file system
// may hang. It runs only while this node is the Primary of a resource with a service, or has
// files that a service has left behind here.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/lockstepd/health/pacemaker_probe.hpp"
#include "daemon/resource/local_resources.hpp"
#include "daemon/services/facts/inquiry.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::probes {

class service_probe {
public:
    service_probe(qb_loop_t* loop, const daemon::local_resources& resources,
                  const pacemaker_probe& pacemaker, const std::string& state_directory,
                  std::function<void()> changed);

    // Follows the roles, the services and the configuration.
    void poll();
    // Some service is about to run, and should be examined as soon as it does.
    bool is_waiting() const;

    // Why faults() may lack something about that service; empty if it does not. A standby has a
    // reason too, so that the other nodes have one from the moment of its promotion.
    // None: the resource has no service.
    std::optional<std::string> unexamined(const daemon::local_resource& resource) const;
    std::vector<supervision::fault> faults() const;
    // By resource; see facts::data_report.
    std::map<std::string, std::set<std::string>> needs() const;

private:
    using clock = std::chrono::steady_clock;

    facts::subject subject_of(const daemon::local_resource& resource) const;
    void add_with_hosts(const std::string& resource, std::set<std::string>& into) const;
    bool may_have_left_files(const std::string& resource) const;
    void send_question();
    void supervise_program();
    void printed(std::string_view text);

    qb_loop_t* const loop_;
    const daemon::local_resources& resources_;
    const pacemaker_probe& pacemaker_;
    const std::function<void()> changed_;
    const std::string memory_file_;
    const bool had_memory_file_; // at the start
    std::set<std::string> answered_once_;
    facts::question question_;
    facts::answers answers_;
    std::uint64_t serial_ = 0;
    bool is_sent_ = true;
    std::string problem_; // with the program
    std::string line_;    // the part that has arrived
    clock::time_point heard_at_;
    clock::time_point start_at_;
    std::unique_ptr<daemon::child_process> program_;
};

} // namespace lockstep::probes
