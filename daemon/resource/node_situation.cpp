#include "daemon/resource/node_situation.hpp"

#include <algorithm>

#include "daemon/arbiter/codec.hpp"

namespace lockstep::daemon {

arbiter::placement_rules resource_terms::rules() const {
    return {is_automatic(), policy.move_back, policy.is_spread && is_automatic(),
            policy.with,    policy.apart,     policy.after};
}

node_set resource_terms::hosts_with_disks() const {
    node_set hosts{has_disk ? arbitration.self : 0, arbitration.peer};
    for (const arbiter::mesh_host& each : arbitration.mesh) {
        hosts.insert(each.has_disk ? each.node : 0);
    }
    hosts.erase(0);
    return hosts;
}

bool resource_terms::has_peer_among(const node_set& nodes) const {
    return nodes.contains(arbitration.peer) ||
           std::ranges::any_of(arbitration.mesh, [&nodes](const arbiter::mesh_host& each) {
               return nodes.contains(each.node);
           });
}

void lease_addresses(std::vector<services::service_step>& steps, const resource_terms& terms) {
    for (services::service_step& each : steps) {
        if (each.address) {
            each.address->is_leased = terms.protects && !terms.two_primaries;
            each.address->lease = terms.address_lease;
        }
    }
}

node_situation::node_situation(corosync::cluster_settings settings,
                               const std::optional<arbiter::ledger_state>& kept, std::uint64_t seed,
                               arbiter::arbiter_ports& ports)
    : cluster(std::move(settings)), self(cluster.self),
      name(cluster.find(self) != nullptr ? cluster.find(self)->name : ""), random(seed),
      arbiter(self, kept, new_identity(), ports) {}

void node_situation::send(const apply::message& what) {
    out.add(effects::send{what});
}

bool node_situation::send(const supervision::message& what) {
    const bool is_understood = arbiter.book().format() >= supervision::format_for(what);
    if (is_understood) {
        out.add(effects::send{what});
    }
    return is_understood;
}

std::string node_situation::refusal_for_old_members() const {
    std::string names;
    for (const node_id each :
         arbiter.book().members_older_than(arbiter::codec_format_of_relations)) {
        names += (names.empty() ? "" : ", ") + cluster.name_of(each);
    }
    return names.empty() ? names
                         : "this command needs lockstepd 0.3.0 or later on all online nodes: "
                           "upgrade " +
                               names;
}

bool node_situation::is_behind() const {
    const std::uint64_t chosen = arbiter::configuration_in(arbiter.book().state()).id;
    return chosen != 0 && chosen != loaded_configuration;
}

const arbiter::resource_record* node_situation::last_record(const std::string& resource) const {
    if (const auto* const committed = arbiter.book().committed_resource(resource)) {
        return committed;
    }
    const auto& all = arbiter.book().state().resources;
    const auto last = all.find(resource);
    return last == all.end() || last->second.removed ? nullptr : &last->second;
}

bool node_situation::may_await_better_node(const resource_terms& terms,
                                           const arbiter::resource_record& record) const {
    // The first Primary of a group draws the others to its node, so it is the one to wait.
    if (!terms.policy.with.empty()) {
        return plan.of(terms.arbitration.name).chosen.because == placement::rule::best;
    }
    const std::vector<std::string>& prefer = terms.policy.prefer;
    if (!prefer.empty() || !terms.policy.is_spread) {
        return !prefer.empty() && prefer.front() != name && record.preferred != self &&
               record.in_sync.size() > 1;
    }
    const auto& said = reports.of(terms.arbitration.name);
    return plan.awaits_engines() ||
           !std::ranges::all_of(terms.hosts_with_disks(), [&](node_id each) {
               return said.contains(each) && record.in_sync.contains(each) &&
                      (said.at(each).able ||
                       said.at(each).trouble.what == arbiter::trouble::kind::excluded ||
                       said.at(each).trouble.what == arbiter::trouble::kind::distant_copy);
           });
}

arbiter::engine_facts
resource_terms::without_incomplete_data(arbiter::engine_facts reported) const {
    reported.may_lack_writes &=
        !is_distant && std::ranges::any_of(arbitration.mesh, &arbiter::mesh_host::is_distant);
    reported.up_to_date &= !reported.may_lack_writes;
    return reported;
}

} // namespace lockstep::daemon
