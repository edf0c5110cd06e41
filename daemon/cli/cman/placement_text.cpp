#include "daemon/cli/cman/placement_text.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::cman {

namespace {

constexpr int best_score = 1000;
constexpr int score_step = 10; // from one priority to the next
// rgmanager moved nothing without a reason; between equal nodes Pacemaker would.
constexpr int stays_among_equals = 1;
// More than any preference, and less than INFINITY: that would hold it against `crm resource move`.
constexpr int stays = 2 * best_score;

const failover_domain* domain_of(const service& group,
                                 const std::vector<failover_domain>& domains) {
    const auto found = std::find_if(domains.begin(), domains.end(),
                                    [&](const auto& each) { return each.name == group.domain; });
    return found != domains.end() ? &*found : nullptr;
}

class placement_writer {
public:
    placement_writer(const fencing::cman_cluster& cluster,
                     const std::vector<failover_domain>& domains,
                     const std::vector<placed_service>& services, unique_ids& ids,
                     std::vector<std::string>& notes)
        : cluster_(cluster), domains_(domains), services_(services), ids_(ids), notes_(notes) {}

    std::string write() {
        note_strangers();
        for (const placed_service& each : services_) {
            if (const failover_domain* const where = domain_of(*each.group, domains_)) {
                place(each, *where);
            } else if (!each.group->domain.empty()) {
                notes_.push_back(fmt::format("{}: there is no failover domain {}: service {} runs "
                                             "on any node, as it did",
                                             each.group->where, each.group->domain,
                                             each.group->name));
            }
            if (each.group->is_exclusive) {
                keep_alone(each);
            }
            if (!each.group->needs.empty()) {
                follow(each);
            }
        }
        return text_;
    }

private:
    bool is_node(const std::string& name) const {
        return std::any_of(cluster_.nodes.begin(), cluster_.nodes.end(),
                           [&](const auto& each) { return each.name == name; });
    }

    void note_strangers() {
        for (const failover_domain& where : domains_) {
            for (const failover_node& each : where.nodes) {
                if (!is_node(each.name)) {
                    notes_.push_back(fmt::format("{}: failover domain {} has {}, which is no node "
                                                 "of the cluster",
                                                 where.where, where.name, each.name));
                }
            }
        }
    }

    void place(const placed_service& what, const failover_domain& where) {
        std::vector<std::string> elsewhere;
        for (const failover_node& each : where.nodes) {
            if (!is_node(each.name)) {
                continue;
            }
            elsewhere.push_back("#uname ne " + each.name);
            // Where nothing else is allowed, equal nodes need no preference.
            if (where.is_ordered || !where.is_restricted) {
                text_ +=
                    fmt::format("location {} {} {}: {}\n", ids_.take(what.id + "-on-" + each.name),
                                what.id, score_of(each, where), each.name);
            }
        }
        if (where.is_restricted && !elsewhere.empty()) {
            const bool has_twin = is_side_by_side(what);
            text_ += fmt::format("location {0} {1}{2} rule -inf: {3}\n",
                                 ids_.take(what.id + "-nowhere-else"), what.id,
                                 has_twin ? " resource-discovery=never" : "",
                                 fmt::join(elsewhere, " and "));
        }
    }

    static int score_of(const failover_node& member, const failover_domain& where) {
        constexpr unsigned last = 100; // of the priorities
        const unsigned rank = std::min(member.priority == 0 ? last : member.priority, last);
        return where.is_ordered ? best_score - static_cast<int>(rank - 1) * score_step : best_score;
    }

    // The same thing runs for another service on a node where this one may not: Pacemaker must not
    // look for it there, or else it would find it, and stop it.
    bool is_side_by_side(const placed_service& what) const {
        return std::any_of(services_.begin(), services_.end(), [&](const placed_service& other) {
            return &other != &what &&
                   std::any_of(what.calls.begin(), what.calls.end(),
                               [&](const agent_call& each) { return other.calls.contains(each); });
        });
    }

    void keep_alone(const placed_service& what) {
        for (const placed_service& other : services_) {
            const bool is_told = other.group->is_exclusive && &other < &what;
            if (&other != &what && !is_told) {
                text_ +=
                    fmt::format("colocation {} -inf: {} {}\n",
                                ids_.take(what.id + "-not-beside-" + other.id), what.id, other.id);
            }
        }
    }

    void follow(const placed_service& what) {
        const auto first =
            std::find_if(services_.begin(), services_.end(), [&](const placed_service& each) {
                return each.group->name == what.group->needs && &each != &what;
            });
        if (first == services_.end()) {
            notes_.push_back(fmt::format("{}: service {} is to run after {}, which is not there",
                                         what.group->where, what.group->name, what.group->needs));
            return;
        }
        text_ +=
            fmt::format("order {} {}: {} {}\n", ids_.take(what.id + "-after-" + first->id),
                        what.group->ends_with_it ? "Mandatory" : "Optional", first->id, what.id);
    }

    const fencing::cman_cluster& cluster_;
    const std::vector<failover_domain>& domains_;
    const std::vector<placed_service>& services_;
    unique_ids& ids_;
    std::vector<std::string>& notes_;
    std::string text_;
};

} // namespace

std::string placement_text(const fencing::cman_cluster& cluster,
                           const std::vector<failover_domain>& domains,
                           const std::vector<placed_service>& services, unique_ids& ids,
                           std::vector<std::string>& notes) {
    return placement_writer(cluster, domains, services, ids, notes).write();
}

int stickiness_of(const service& group, const std::vector<failover_domain>& domains) {
    const failover_domain* const where = domain_of(group, domains);
    return where != nullptr && !where->fails_back ? stays : stays_among_equals;
}

} // namespace lockstep::cman
