#include "daemon/lockstepd/node_configuration.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/config/sites.hpp"
#include "daemon/base/log/log.hpp"
#include "daemon/config/ip_address.hpp"
#include "daemon/config/secrets.hpp"

namespace lockstep::daemon {

using supervision::millisecond;

result<> node_configuration::read() {
    auto done = settings::read_source(env_.settings.policy_file).and_then([this](const auto& text) {
        return load(text).map_error(
            [&text](const error& why) { return settings::without_secrets(why, text); });
    });
    if (done) {
        file_warning_.reset();
    }
    return !done && !was_read_ && load_applied_version(done.error()) ? result<>{} : done;
}

// Without its daemon the node could neither take over, nor get a correct file by `lockstep apply`.
bool node_configuration::load_applied_version(const error& of_file) {
    std::error_code ignored; // the path is then used as it is
    const std::string path =
        std::filesystem::absolute(env_.settings.policy_file, ignored).lexically_normal();
    auto applied = load_installed_version(env_.settings);
    if (!applied || !load(applied->files[path].content)) {
        return false;
    }
    log_error(fmt::format("the settings of version {} are in effect: {}", applied->number,
                          of_file.text()));
    // Only the place is given, because monitors show this text.
    file_warning_ = {"configuration", "",
                     fmt::format("lockstep.conf has an error at {}, so lockstepd has started with "
                                 "version {}",
                                 of_file.where, applied->number),
                     fmt::format("Run lockstep doctor there and correct the file, or restore it by "
                                 "lockstep apply {}",
                                 applied->number),
                     supervision::severity::degraded};
    return true;
}

std::vector<supervision::fault> node_configuration::warnings() const {
    std::vector<supervision::fault> all = warnings_;
    if (file_warning_) {
        all.push_back(*file_warning_);
    }
    return all;
}

result<> node_configuration::load(const std::string& text) {
    const auto configured = (was_read_ ? read_resources : read_resources_or_last_valid)(
        env_.settings.config_file, env_.own_name());
    if (!configured) {
        return tl::unexpected(configured.error());
    }
    const auto document = settings::parse_document(text, env_.settings.policy_file);
    if (!document) {
        return tl::unexpected(document.error());
    }
    const auto wanted = policies::read(*document);
    if (!wanted) {
        return tl::unexpected(wanted.error());
    }
    const auto dropped = env_.store.dropped();
    if (!dropped) {
        return tl::unexpected(dropped.error());
    }
    if (auto found = fencing_.configure(*document); !found) {
        return found;
    }
    score_delay_ = wanted->score_delay();
    watchdog_ = wanted->watchdog();
    // Earlier releases did not read this section, so an error in it must not stop the daemon.
    if (auto rules = handlers::read_rules(*document)) {
        handler_rules_ = *std::move(rules);
    } else {
        log_error("the previous notify settings stay in effect: " +
                  settings::without_secrets(rules.error(), text).text());
    }
    if (!configured->errors.empty()) {
        log_error(fmt::format("{}: resources with errors stay as they were\n{}",
                              env_.settings.config_file, configured->errors));
    }
    claim_addresses(*wanted);
    unknown_hosts_.clear();
    events::configured all{{}, configured->unusable};
    for (const configured_resource& each : configured->all) {
        all.kept.insert(each.name);
        if (auto terms = terms_of(each, wanted->of(each.name), dropped->contains(each.name))) {
            all.resources.push_back(*std::move(terms));
        }
    }
    env_.post(all);
    shutdown_order_.follow(*wanted);
    look_for_mistakes(text);
    was_read_ = true;
    return {};
}

std::optional<resource_terms> node_configuration::terms_of(const configured_resource& configured,
                                                           const resource_policy& policy,
                                                           bool dropped) {
    const bool is_pair = !configured.is_mesh;
    const auto peer = is_pair ? node_called(configured.peer_names) : node_id{0};
    if (!peer) {
        log_error(fmt::format("resource {}: its other host ({}) is no node of corosync's "
                              "nodelist: nothing is done for it",
                              configured.name, fmt::join(configured.peer_names, " ")));
        warn_of_unknown_host(configured.name, configured.peer_names);
        return std::nullopt;
    }
    const std::optional<unsigned> home = home_site_of(configured);
    const bool protects = configured.protects && home;
    if (!protects) {
        log_error(fmt::format("resource {}: without {} acknowledged writes can be lost with a node",
                              configured.name,
                              is_pair ? "protocol C and fencing resource-and-stonith"
                                      : "protocol C and quorum majority"));
    }
    resource_terms terms;
    terms.arbitration.name = configured.name;
    terms.arbitration.self = env_.cluster.self;
    terms.arbitration.peer = *peer;
    terms.arbitration.lease = env_.settings.lease_ms * millisecond;
    terms.arbitration.outdate_limit = env_.settings.outdate_limit_ms * millisecond;
    terms.arbitration.fencing_device = is_pair && fencing_.fencer().has_device(*peer);
    terms.arbitration.fenceable = fencing_.fenceable_nodes();
    terms.arbitration.link_dropped = dropped;
    terms.arbitration.automatic = policy.by == promotion::self;
    terms.arbitration.peer_boots_within = env_.settings.boot_limit_ms * millisecond;
    for (const configured_host& each : configured.mesh) {
        const auto node = node_called(each.names);
        const bool is_distant = home && each.site != home;
        if (!node && !is_distant) {
            log_error(fmt::format("resource {}: its host {} is not in corosync's nodelist, so it "
                                  "takes no part in a failover",
                                  configured.name, fmt::join(each.names, " ")));
            warn_of_unknown_host(configured.name, each.names);
        }
        // Such a host still counts for the engines' quorum. No node of corosync has the id 0.
        terms.arbitration.mesh.push_back(
            {node.value_or(0), 1U << each.node_id, each.has_disk, is_distant});
    }
    terms.arbitration.is_single_host = configured.is_mesh && configured.mesh.empty();
    terms.has_disk = configured.has_disk;
    terms.disks = configured.disks;
    terms.policy = policy;
    terms.protects = protects;
    terms.is_distant = home && configured.site != home;
    terms.two_primaries = configured.two_primaries;
    // Each renewal waits for an answer of all peers, also of the distant ones.
    if (std::ranges::none_of(terms.arbitration.mesh, &arbiter::mesh_host::is_distant)) {
        terms.address_lease =
            corosync::times_for(env_.cluster.token).address_lease.value_or(terms.address_lease);
    }
    lease_addresses(terms.policy.services, terms);
    for (services::service_step& each : terms.policy.services) {
        if (each.address) {
            each.address->is_of_node = is_node_address(each.address->address);
        }
    }
    return terms;
}

// Nothing waits for these warnings, and nothing else depends on them.
void node_configuration::look_for_mistakes(const std::string& text) {
    std::string nodes;
    for (const corosync::cluster_node& each : env_.cluster.nodes) {
        nodes += env_.cluster.name_of(each.id) + "\n";
    }
    lint_.run(nodes + "\n" + text, [this](const result<std::string>& output) {
        if (!output) {
            return log_notice("lockstep.conf was not checked for mistakes: " +
                              output.error().text());
        }
        std::istringstream lines(*output);
        warnings_.clear();
        if (std::string summary; std::getline(lines, summary)) {
            warnings_.push_back(
                {"configuration", "", summary,
                 "Run lockstep doctor there, correct the file, and apply or reload it",
                 supervision::severity::degraded});
        }
        for (std::string line; std::getline(lines, line);) {
            log_notice("warning: " + line);
        }
    });
}

void node_configuration::claim_addresses(const policies& wanted) {
    const auto& records = env_.core.book().state().resources;
    std::set<std::string> configured;
    std::set<std::string> served;
    for (const auto& [name, policy] : wanted.named()) {
        const auto record = records.find(name);
        for (const services::service_step& each : policy.services) {
            if (!each.address || is_node_address(each.address->address)) {
                continue;
            }
            configured.insert(each.address->address);
            if (record != records.end() && record->second.primary == env_.cluster.self) {
                served.insert(each.address->address);
            }
        }
    }
    address_claims_.follow(std::move(configured), served);
}

bool node_configuration::is_node_address(const std::string& address) const {
    return std::ranges::any_of(env_.cluster.nodes, [&](const corosync::cluster_node& each) {
        return settings::ip_address::from_text(each.address) ==
               settings::ip_address::from_text(address);
    });
}

std::optional<unsigned>
node_configuration::home_site_of(const configured_resource& configured) const {
    std::vector<config::cluster_host> members{{configured.site, configured.has_disk}};
    bool has_one_site = true;
    for (const configured_host& each : configured.mesh) {
        has_one_site &= each.site == configured.site;
        if (node_called(each.names)) {
            members.push_back({each.site, each.has_disk});
        }
    }
    return has_one_site ? configured.site : config::home_site(members);
}

void node_configuration::warn_of_unknown_host(const std::string& resource,
                                              const std::vector<std::string>& names) {
    unknown_hosts_.push_back(
        {"configuration", resource,
         fmt::format(
             "the host {} of drbd.conf is not in corosync's nodelist, so it cannot take over",
             fmt::join(names, " ")),
         "Add it to corosync.conf on all nodes, and run corosync-cfgtool -R",
         supervision::severity::degraded});
}

std::optional<node_id>
node_configuration::node_called(const std::vector<std::string>& names) const {
    for (const corosync::cluster_node& each : env_.cluster.nodes) {
        if (std::find(names.begin(), names.end(), each.name) != names.end()) {
            return each.id;
        }
    }
    return std::nullopt;
}

} // namespace lockstep::daemon
