#include "daemon/core/failover_timer.hpp"

#include <algorithm>

#include "daemon/resource/resource_report.hpp"

namespace lockstep::supervision {

static bool serves(const arbiter::report::entry& said) {
    using service_state = arbiter::report::service_state;
    return said.primary &&
           (said.services == service_state::running || said.services == service_state::none);
}

void failover_timer::note_cause(const daemon::local_resource& resource,
                                const daemon::node_situation& node) {
    const auto& reports = node.reports.of(resource.name());
    const auto found = reports.find(*from_);
    const arbiter::trouble trouble =
        found != reports.end() ? found->second.trouble : arbiter::trouble{};
    force_ = std::max(force_, trouble.forced);
    if (node.arbiter.is_off(*from_)) {
        cause_ = "the node was lost, and was fenced";
    } else if (!cause_.empty()) {
        return;
    } else if (found == reports.end()) {
        cause_ = "the node was lost";
    } else if (resource.chosen().because == placement::rule::moved) {
        cause_ = "the administrator moved it";
    } else if (resource.chosen().because == placement::rule::back) {
        cause_ = "the preferred node is eligible again";
    } else if (const auto because = resource.chosen().because;
               because == placement::rule::with || because == placement::rule::apart) {
        cause_ = (because == placement::rule::with ? "it runs with " : "it stays apart from ") +
                 resource.decision().related;
    } else if (resource.is_pacemakers() && found->second.running && !found->second.primary) {
        cause_ = "Pacemaker demoted the node";
    } else if (const auto& said = found->second; !said.able) {
        cause_ = trouble           ? trouble.text_of_cause()
                 : !said.running   ? "the engine died or hung"
                 : !said.connected ? "the node lost its replication links"
                                   : "the node went on standby, or lost its quorum";
    }
}

std::optional<failover> failover_timer::observe(const daemon::local_resource& resource,
                                                const daemon::node_situation& node,
                                                bool awaits_pacemaker) {
    for (const auto& [id, said] : node.reports.of(resource.name())) {
        if (id != node.self && serves(said) && said.able && resource.engine() &&
            resource.engine()->peer_primary) {
            *this = {};
            from_ = id;
            return std::nullopt;
        }
    }
    if (!from_) {
        return std::nullopt;
    }
    const instant now = node.out.now();
    noticed_ = std::min(noticed_, now);
    note_cause(resource, node);
    if (resource.is_serving() || node.arbiter.resource(resource.name())->is_promoting()) {
        promoting_ = std::min(promoting_, now);
    }
    if (resource.is_promoted()) {
        promoted_ = std::min(promoted_, now);
    }
    if (!serves(daemon::report_of(resource, node)) || awaits_pacemaker) {
        return std::nullopt;
    }
    // A second Primary replaces the first only if the record says so.
    const auto& reports = node.reports.of(resource.name());
    if (const auto old = reports.find(*from_);
        old != reports.end() && old->second.primary &&
        (!resource.is_primary() || resource.terms().two_primaries)) {
        return std::nullopt;
    }
    const failover done{0,
                        resource.name(),
                        node.cluster.name_of(*from_),
                        node.cluster.name_of(node.self),
                        (cause_.empty() ? "the node was demoted" : cause_) +
                            (force_ == arbiter::trouble::force::none ? "" : "; the node was ") +
                            std::string(text_of(force_)),
                        (promoting_ - noticed_) / millisecond,
                        (promoted_ - promoting_) / millisecond,
                        (now - promoted_) / millisecond,
                        !resource.is_in_maintenance() || resource.control().in_effect().empty()};
    *this = {};
    return done;
}

} // namespace lockstep::supervision
