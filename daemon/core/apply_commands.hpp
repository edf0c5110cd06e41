// The requests of `lockstep apply` and `lockstep versions`.
//
// check: each member examines the version against its own node, and sends its findings.
// apply: each member stores the version, and then the record names it. The members are a majority,
//        so every later majority has a node that can send it. The request ends when all members
//        have installed it; see daemon/core/version_follower.hpp.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "daemon/core/task_relay.hpp"
#include "daemon/resource/local_resources.hpp"

namespace lockstep::daemon {

// Where the command line finds the files of this daemon.
struct file_places {
    std::string state_directory;
    std::string drbd_conf;
    std::string lockstep_conf;
};

class apply_commands {
public:
    apply_commands(node_situation& node, local_resources& resources, file_places files)
        : node_(node), resources_(resources), book_(node.arbiter.book()), files_(std::move(files)),
          tasks_(node) {}

    void asked(client_number who, const request& what);
    void left(client_number who);
    void received(node_id from, const apply::message& what);
    void members_changed(const node_set& members);
    // After any change.
    void look();
    bool has_waiting() const { return !attempts_.empty(); }

private:
    struct attempt {
        enum class stage : std::uint8_t { checking, storing, proposing, installing };

        client_number who = 0;
        apply::version version;
        stage is = stage::checking;
        node_set awaited{};
        std::map<node_id, std::string> answers{};
        std::map<node_id, std::string> installed{}; // a quick member may precede our commit
        std::optional<arbiter::version> proposed_upon{};
    };

    std::string refusal() const;
    std::string versions_text() const;
    void begin(client_number who, verb what, const std::string& bytes);
    std::optional<answer> advance(attempt& it);
    std::optional<answer> advance_proposal(attempt& it);
    std::string findings_text(const attempt& it) const;
    std::string results_text(const attempt& it) const;
    std::string with_restarts(const result<std::string>& findings, const std::string& bytes) const;
    std::optional<policies> policies_in(const apply::version& version) const;

    node_situation& node_;
    local_resources& resources_;
    arbiter::ledger& book_;
    const file_places files_;
    std::map<client_number, attempt> attempts_;
    task_relay tasks_;
};

} // namespace lockstep::daemon
