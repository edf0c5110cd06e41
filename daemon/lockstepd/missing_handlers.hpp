// The handlers of DRBD 9 that no engine of 8.4 calls: `disconnected` and `quorum-lost`. The daemon
// sees both, and calls `drbdadm HANDLER RESOURCE` as an engine does, for those resources that have
// the handler: with a node all links are lost at once, when there are more urgent programs to run.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "daemon/arbiter/pair_arbiter.hpp"
#include "daemon/base/loop/timer.hpp"
#include "daemon/base/process/child_process.hpp"

namespace lockstep::daemon {

class missing_handlers {
public:
    // The names of the resources that have this handler now.
    using configured = std::function<std::set<std::string>(const std::string& handler)>;

    // `has_majority`: at this moment, which it may lack for an instant whenever a node comes or
    // goes.
    missing_handlers(qb_loop_t* loop, std::string drbdadm, configured with_handler,
                     std::function<bool()> has_majority);

    // What the engine of a resource says now.
    void engine(const std::string& resource, const arbiter::engine_facts& now);
    void members_changed();

private:
    struct known {
        arbiter::engine_facts engine;
        bool is_told_of_quorum = false;
    };

    void look_at_quorum();
    // `peer`: the node id of a lost peer in a mesh.
    void call_later(const std::string& handler, const std::string& resource,
                    const std::string& peer = {});
    void call_due();
    void call(const std::string& handler, const std::string& resource, const std::string& peer);

    qb_loop_t* const loop_;
    const std::string drbdadm_;
    const configured with_handler_;
    const std::function<bool()> has_majority_;
    std::map<std::string, known> resources_;
    // Resources and peers, by handler.
    std::map<std::string, std::set<std::pair<std::string, std::string>>> due_;
    std::map<std::string, std::unique_ptr<child_process>> calls_; // by "HANDLER RESOURCE"
    loop_timer quorum_;
    loop_timer call_;
};

} // namespace lockstep::daemon
