// The process that runs a change: it stores the journal on the nodes, and performs the actions. It
// is the command itself, or after the loss of that a supervisor.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "agent/status/cluster_status.hpp"
#include "daemon/cli/change/transaction.hpp"
#include "daemon/cli/lockstep_setup/transaction/cluster_link.hpp"
#include "daemon/cli/lockstep_setup/version_requests.hpp"
#include "daemon/cli/transfer/tree_copy.hpp"

namespace lockstep::daemon {

class driver final : public change::site {
public:
    explicit driver(daemon_places places) : places_(std::move(places)) {}

    // As change::drive(). Meanwhile Ctrl-C puts the change back, if that is still possible.
    result<> run(change::journal& it);

    // One action that changes nothing, without a journal.
    result<> run_alone(const change::action& what);

    // --- for the actions ---

    const std::string& self() const override { return places_.node; }
    const daemon_places& places() const { return places_; }
    const cluster_link& link() const { return link_; }
    void tell(const std::string& line) override;
    void warn(const std::string& text);

    // A long action calls it often. It fails after Ctrl-C, and once another driver has taken over.
    result<> check();
    // It waits a while for a daemon with a majority.
    result<status::cluster_status> cluster();
    // `pending` says what is missing, or nothing. The limit begins again when that text changes.
    result<>
    await(std::chrono::seconds limit,
          const std::function<result<std::string>(const status::cluster_status&)>& pending);

    // Only the command that has begun the change has these. A later driver does without them.
    std::optional<apply::version> proposed_version;
    std::function<result<>()> admit;
    std::map<std::string, transfer::tree_copy> copies; // by destination

private:
    result<std::set<std::string>> store(const change::journal& what,
                                        change::revision base) override;
    result<> perform(const change::action& what, change::journal& of) override;
    result<std::set<std::string>> try_store(const change::journal& what, change::revision base);

    result<> await_predecessor();

    daemon_places places_;
    cluster_link link_;
    change::journal* journal_ = nullptr; // during run()
    bool is_superseded_ = false;
    bool may_have_predecessor_ = false;
    std::chrono::steady_clock::time_point next_check_;
};

std::set<std::string> online_voters(const status::cluster_status& cluster);

} // namespace lockstep::daemon
