// The one judgement of a resource that every monitor shows. Pure.
//
// It says first whether the service runs, and then whether the service would survive the loss of
// each node. "Safe" means that it would, without a person and with all acknowledged writes. A part
// that was not asked makes the answer "Unknown". Without a cluster manager the best is "In sync".
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/status/cluster_status.hpp"
#include "agent/status/health.hpp"

namespace lockstep::status {

enum class takeover : std::uint8_t {
    not_promised,
    by_hand, // the data and the votes suffice, and the resource is configured to wait for a person
    automatic,
};

struct verdict {
    urgency how = urgency::none;
    takeover after_loss = takeover::not_promised;
    std::string sentence;
    std::string problem{}; // the part of the sentence that somebody should act on; may be empty
    std::vector<std::string> quoted{}; // the troubles and faults that `problem` repeats
    bool is_after_failure = false;     // the service runs, and only its earlier failure is wrong

    bool is_safe() const { return after_loss == takeover::automatic; }
    // "safe", "in sync", "not protected" or "needs somebody".
    std::string_view label() const;
};

// What this node's lockstepd has said.
struct daemon_answer {
    std::optional<cluster_status> status{};
    bool is_silent = false; // it has no status because it hangs or has died, not because none runs
};

// A sentence for a reader on this node says "this node". Any other gives the node's name.
enum class reader : std::uint8_t { on_this_node, anywhere };

// `local` is a fresh look at this node's engine. Without one, the daemon's last look counts.
verdict verdict_of(const daemon_answer& daemon, const std::string& resource,
                   const std::optional<health>& local, reader whose = reader::on_this_node);

// For a load balancer. Empty: the service runs on this node. Without a daemon, or in maintenance,
// a Primary that can serve I/O counts as that.
std::string why_not_served_here(const daemon_answer& daemon, const control::snapshot& engine);

// For the resources of this node's engines, and those that the cluster has a record of.
std::map<std::string, verdict> verdicts_of(const daemon_answer& daemon,
                                           const std::vector<control::snapshot>& engines,
                                           const std::vector<std::string>& silent,
                                           reader whose = reader::on_this_node);

} // namespace lockstep::status
