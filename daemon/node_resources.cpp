// The resources of this node: what the configuration says of them, and what local_resources needs
// of the daemon's loop, its engines and its log.
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/log.hpp"
#include "daemon/node_daemon.hpp"
#include "daemon/promoter/device_sync.hpp"

namespace lockstep::daemon {

namespace {

constexpr arbiter::instant millisecond = 1'000'000;

// Services as programs of this node. What they say reaches the resource when they have returned, as
// it may have them made anew.
class chained_services final : public services {
public:
    chained_services(qb_loop_t* loop, const std::string& resource,
                     const std::vector<promoter::service_step>& steps,
                     promoter::service_chain::hooks calls,
                     std::function<void(const result<>&)> synced, const node_ports& clock)
        : chain_(loop, steps, std::move(calls)), sync_(loop, resource, steps),
          synced_(std::move(synced)), clock_(clock) {}

    void start(arbiter::instant not_before) override {
        using promoter::service_chain;
        // Its clock is another one than ours.
        const arbiter::instant now = clock_.now();
        const auto later = not_before == arbiter::never
                               ? std::chrono::nanoseconds(std::chrono::hours(24))
                               : std::chrono::nanoseconds(not_before - std::min(not_before, now));
        chain_.start(service_chain::instant::clock::now() + later);
    }
    void stop() override { chain_.stop(); }
    void pause() override { chain_.pause(); }
    void sync() override { sync_.run(synced_); }
    promoter::chain_facts facts() const override { return chain_.facts(); }

private:
    promoter::service_chain chain_;
    promoter::device_sync sync_;
    const std::function<void(const result<>&)> synced_;
    const node_ports& clock_;
};

} // namespace

// --- which there are ---

result<> node_daemon::reload() {
    owner_.manager.reloading();
    auto done = serve_resources();
    log_notice(
        done ? "the configuration was read again"
             : fmt::format("the previous configuration stays in effect: {}", done.error().text()));
    owner_.manager.ready();
    return done;
}

result<> node_daemon::serve_resources() {
    const auto* const own = cluster_.find(cluster_.self);
    const bool is_starting = supervisor_ == nullptr;
    const auto configured = (is_starting ? read_resources_or_last_valid : read_resources)(
        settings_.config_file, own != nullptr ? own->name : std::string());
    if (!configured) {
        return tl::unexpected(configured.error());
    }
    const auto document = settings::read_document(settings_.policy_file);
    if (!document) {
        return tl::unexpected(document.error());
    }
    const auto read = policies::read(*document);
    if (!read) {
        return tl::unexpected(read.error());
    }
    const auto dropped = store_.dropped();
    if (!dropped) {
        return tl::unexpected(dropped.error());
    }
    if (auto found = find_devices(*document); !found) {
        return found;
    }
    score_delay_ = read->score_delay();
    watchdog_ = read->watchdog();
    if (!configured->errors.empty()) {
        log_error(fmt::format("{}: resources with errors stay as they were\n{}",
                              settings_.config_file, configured->errors));
    }
    unknown_hosts_.clear();
    std::set<std::string> names = configured->unusable;
    for (const configured_resource& each : configured->all) {
        names.insert(each.name);
        serve(each, read->of(each.name), dropped->contains(each.name));
    }
    resources_->serve_only(names);
    look_at_all();
    return {};
}

void node_daemon::serve(const configured_resource& configured, const resource_policy& policy,
                        bool dropped) {
    const bool is_pair = !configured.is_mesh;
    const auto peer = is_pair ? node_called(configured.peer_names) : node_id{0};
    if (!peer) {
        log_error(fmt::format("resource {}: its other host ({}) is no node of corosync's "
                              "nodelist: nothing is done for it",
                              configured.name, fmt::join(configured.peer_names, " ")));
        warn_of_unknown_host(configured.name, configured.peer_names);
        return;
    }
    if (!configured.protects) {
        log_error(fmt::format("resource {}: without {} acknowledged writes can be lost with a node",
                              configured.name,
                              is_pair ? "protocol C and fencing resource-and-stonith"
                                      : "protocol C and quorum majority"));
    }
    resource_terms terms;
    terms.arbitration.name = configured.name;
    terms.arbitration.self = cluster_.self;
    terms.arbitration.peer = *peer;
    terms.arbitration.lease = settings_.lease_ms * millisecond;
    terms.arbitration.outdate_limit = settings_.outdate_limit_ms * millisecond;
    terms.arbitration.fencing_device = is_pair && fencer_->has_device(*peer);
    terms.arbitration.fenceable = fenceable_nodes();
    terms.arbitration.link_dropped = dropped;
    terms.arbitration.automatic = policy.by == promotion::self;
    terms.arbitration.peer_boots_within = settings_.boot_limit_ms * millisecond;
    for (const configured_host& each : configured.mesh) {
        const auto node = node_called(each.names);
        if (!node) {
            log_error(fmt::format("resource {}: its host {} is not in corosync's nodelist, so it "
                                  "takes no part in a failover",
                                  configured.name, fmt::join(each.names, " ")));
            warn_of_unknown_host(configured.name, each.names);
        }
        // Such a host still counts for the engines' quorum. No node of corosync has the id 0.
        terms.arbitration.mesh.push_back({node.value_or(0), 1U << each.node_id, each.has_disk});
    }
    terms.arbitration.is_single_host = configured.is_mesh && configured.mesh.empty();
    terms.has_disk = configured.has_disk;
    terms.policy = policy;
    for (promoter::service_step& each : terms.policy.services) {
        if (each.address) {
            each.address->is_leased = configured.protects && !configured.two_primaries;
        }
    }
    terms.protects = configured.protects;
    terms.two_primaries = configured.two_primaries;
    resources_->serve(std::move(terms));
}

void node_daemon::warn_of_unknown_host(const std::string& resource,
                                       const std::vector<std::string>& names) {
    unknown_hosts_.push_back(
        {"configuration", resource,
         fmt::format(
             "the host {} of drbd.conf is not in corosync's nodelist, so it cannot take over",
             fmt::join(names, " ")),
         "Add it to corosync.conf on all nodes, and run corosync-cfgtool -R",
         supervision::severity::degraded});
}

std::optional<node_id> node_daemon::node_called(const std::vector<std::string>& names) const {
    for (const corosync::cluster_node& each : cluster_.nodes) {
        if (std::find(names.begin(), names.end(), each.name) != names.end()) {
            return each.id;
        }
    }
    return std::nullopt;
}

// --- what becomes of them ---

void node_daemon::facts(const std::string& resource, const engines::engine_facts& now_is) {
    if (resources_->find(resource) == nullptr && now_is.running &&
        strangers_.insert(resource).second) {
        log_notice(
            fmt::format("resource {} is up, but is not in the daemon's configuration", resource));
        reload();
    }
    resources_->engine(resource, now_is);
    if (const local_resource* const local = resources_->find(resource)) {
        engines::engine_facts told = now_is;
        told.primary &= !local->is_mesh(); // that calls quorum-lost itself
        told.mesh.connected = local->is_mesh() ? told.mesh.connected : 0;
        handlers_->engine(resource, told);
    }
}

void node_daemon::listed() {
    resources_->engines_listed();
}

void node_daemon::heard() {
    scores_->look();
}

void node_daemon::gone(const std::string& resource) {
    strangers_.erase(resource);
}

void node_daemon::disks_lost(const std::vector<engines::disk_loss>& what) {
    for (const disk_report& each : reports_on(what)) {
        log_error(fmt::format("resource {}: {}", each.resource, each.sentence()));
    }
}

std::vector<disk_report>
node_daemon::reports_on(const std::vector<engines::disk_loss>& lost) const {
    const auto* const own = cluster_.find(cluster_.self);
    return reports_of(lost, settings_.config_file, own != nullptr ? own->name : std::string());
}

std::set<std::string> node_daemon::resources_with(const std::string& handler) const {
    const auto* const own = cluster_.find(cluster_.self);
    auto all = resources_with_handler(settings_.config_file,
                                      own != nullptr ? own->name : std::string(), handler);
    if (!all) {
        log_error(fmt::format("no handler {} is called: {}", handler, all.error().text()));
        return {};
    }
    return *std::move(all);
}

void node_daemon::look_at_all() {
    handlers_->members_changed();
    resources_->look();
}

// --- what they ask for ---

void node_daemon::command(const std::string& resource, arbiter::engine_command what) {
    defer([this, resource, what] { resources_->obey(resource, what); });
    changed();
}

void node_daemon::run(const std::string& resource, engines::command what,
                      engines::engine_commands::on_end ended) {
    defer([this, resource, what, ended = std::move(ended)] {
        commands_->run(resource, what, ended);
    });
}

std::unique_ptr<services>
node_daemon::make_services(const std::string& resource,
                           const std::vector<promoter::service_step>& steps) {
    const auto tell = [this, resource](auto what) {
        defer([this, resource, what] {
            if (local_resource* const local = resources_->find(resource)) {
                what(*local);
            }
        });
    };
    promoter::service_chain::hooks calls;
    calls.running = [tell] { tell([](local_resource& local) { local.services_run(); }); };
    calls.stopped = [tell] { tell([](local_resource& local) { local.services_stopped(); }); };
    calls.failed = [tell](const promoter::chain_failure& how) {
        tell([how](local_resource& local) { local.services_failed(how); });
    };
    calls.said = [resource](const std::string& line) {
        log_notice(fmt::format("resource {}: {}", resource, line));
    };
    const auto synced = [tell](const result<>& how) {
        tell([how](local_resource& local) { local.services_synced(how); });
    };
    const node_ports& clock = *this;
    return std::make_unique<chained_services>(loop_, resource, steps, std::move(calls), synced,
                                              clock);
}

void node_daemon::wake_resources_at(arbiter::instant when) {
    if (when < resources_wake_) {
        resources_wake_ = when;
        const arbiter::instant present = now();
        resources_timer_.set(std::chrono::nanoseconds(when - std::min(when, present)));
    }
}

void node_daemon::note(const std::string& line) {
    log_notice(line);
}

// --- what others are told ---

void node_daemon::changed() {
    if (!std::exchange(telling_, true)) {
        defer([this] {
            telling_ = false;
            tell();
            time_failovers();
            constraints_->look();
            scores_->look();
            look_at_waiting();
        });
    }
}

void node_daemon::tell() {
    if (group_ == nullptr || !group_->in_group()) {
        return;
    }
    if (const auto news = resources_->news()) {
        broadcast(*news);
    }
}

} // namespace lockstep::daemon
