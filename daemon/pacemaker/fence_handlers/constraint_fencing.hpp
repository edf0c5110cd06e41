// Keeps Pacemaker from promoting a resource where its data is not current, by a constraint: see
// daemon/pacemaker/cib/peer_constraint.hpp.
//
// Each change is made to the very configuration that was read, and else everything is looked at
// again. Fencing only takes places away, and marks the constraint as its own even if it changes
// nothing else: whoever is about to remove it, for a reconnect that was before, does not find what
// he has read. So it can be killed between any two steps, and run beside others: what is left
// behind is a constraint that is right, or one that the next look at a resource in good order
// removes.
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>

#include "daemon/pacemaker/cib/cibadmin.hpp"
#include "daemon/pacemaker/cib/peer_constraint.hpp"
#include "daemon/pacemaker/fence_handlers/disks.hpp"
#include "daemon/pacemaker/fence_handlers/judgement.hpp"
#include "daemon/pacemaker/fence_handlers/participants.hpp"

namespace lockstep::fence_handlers {

class cluster_ports {
public:
    virtual ~cluster_ports() = default;
    virtual result<cib::configuration> query() = 0;
    virtual result<cib::patched> apply(const std::string& patch) = 0;
    virtual bool has_quorum() = 0; // as the membership says now
    // The controller of that node, over the network.
    virtual bool answers(const std::string& node) = 0;
    virtual disks look_at_disks() = 0;
    virtual void wait(std::chrono::milliseconds time) = 0;
    virtual std::chrono::milliseconds elapsed() = 0; // since the handler was called
    virtual void say(bool alarming, const std::string& line) = 0;
};

struct constraint_settings {
    std::string resource; // DRBD's
    std::string clone;    // empty: the one that runs the resource
    std::string id_prefix = "drbd-fence-by-handler";
    std::string role;                 // empty: the word that Pacemaker's schema has
    std::string attribute = "#uname"; // which tells nodes apart
    std::string host_name;
    // For so long it is waited for a lost peer to be turned off, or to be known as lost.
    std::chrono::seconds timeout{90};
    std::chrono::seconds dc_timeout{20};    // for a cluster that can't be asked or changed
    std::chrono::seconds network_hiccup{0}; // for a link that may come back, if the peer is there
    bool only_own = false; // a constraint that is against this node is not removed by it
    bool unreachable_is_outdated = false;
    bool pretend_unseen = false;
    bool quiet = false;
};

class constraint_fencing {
public:
    constraint_fencing(constraint_settings settings, variables environment, cluster_ports& ports)
        : settings_(std::move(settings)), environment_(std::move(environment)), ports_(ports) {}

    // The engine has lost its peer.
    answer fence();
    // The resource may be in good order again. The exit code: 0 also if nothing was to be done.
    int unfence();
    // The constraint becomes what the arbiter's record says: only these nodes have current data;
    // none: all have. One of a later record stays.
    int keep(const std::set<std::string>& current, const cib::generation& at);
    // Nothing of that would change anything. Without a record: there is no constraint.
    bool is_as(const cib::configuration& cluster, const std::optional<cib::generation>& record,
               const std::set<std::string>& current) const;

private:
    struct view {
        cib::configuration cluster;
        cib::constraint_name name;
        std::optional<cib::peer_constraint> constraint;
    };
    enum class step : std::uint8_t { done, outdated, failed };

    // None: it can't be known, which has been said.
    std::optional<view> look();
    std::optional<cib::configuration> query();
    std::string unknown_host(const cib::configuration& cluster) const;
    std::optional<cib::constraint_name> name_in(const cib::configuration& cluster) const;
    cib::permitted_place place_of(const cib::configuration& cluster, const std::string& node) const;
    cib::permitted_places places_of(const cib::configuration& cluster,
                                    const std::set<std::string>& nodes) const;

    bool has_quorum(const view& seen);

    step apply(const std::string& patch);
    step place(const view& seen, const cib::permitted_places& where, const std::string& owner);

    // None: the configuration was changed by others meanwhile.
    std::optional<answer> fence_once(view seen, const participants& who);
    std::optional<answer> keep_out(const view& seen, const participants& who, answer code);
    // False: the cluster can't be asked any more.
    bool settle(view& seen, const participants& who, circumstances& all);
    bool is_open(const view& seen, const participants& who, circumstances& all);
    std::optional<int> unfence_once(const view& seen);
    std::optional<int> remove(const view& seen);
    bool may_try_again();

    const constraint_settings settings_;
    const variables environment_;
    cluster_ports& ports_;
};

} // namespace lockstep::fence_handlers
