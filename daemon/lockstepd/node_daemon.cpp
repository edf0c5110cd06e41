#include "daemon/lockstepd/node_daemon.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "daemon/lockstepd/log.hpp"
#include "daemon/lockstepd/status.hpp"

namespace lockstep::daemon {

node_names node_names_of(const corosync::cluster_settings& cluster) {
    node_names names{cluster.name, cluster.self, {}};
    for (const corosync::cluster_node& each : cluster.nodes) {
        names.nodes.push_back({each.id, each.name, each.address});
    }
    return names;
}

node_daemon::node_daemon(qb_loop_t* loop, daemon_settings settings, state_directory store,
                         const std::optional<arbiter::ledger_state>& kept,
                         corosync::cluster_settings cluster, owner by)
    : owner_(std::move(by)), settings_(std::move(settings)), store_(std::move(store)),
      cluster_(std::move(cluster)), deferred_(loop), env_(environment(loop)),
      group_(env_, group_hooks()), arbiter_host_(env_, kept, arbiter_hooks()),
      arbiter_(arbiter_host_.get()), resource_host_(env_, arbiter_, resource_hooks()),
      resources_(resource_host_.get()), fencing_(env_, resources_,
                                                 [this](node_id node, const fencing::outcome& how) {
                                                     notifier_.fenced(node, how);
                                                     look_at_all();
                                                 }),
      fence_peer_(env_, resources_), configuration_(env_, resources_, fencing_),
      notes_(env_, resources_, group_),
      versions_(env_, resources_, group_, [this] { return reload(); }),
      notifier_(env_, resources_, group_, configuration_.handler_rules(),
                [this] { return status(); }),
      engines_(env_, resources_, configuration_,
               {[this] { reload(); }, [this] { wishes_.look_at_scores(); }}),
      wishes_(env_, resources_, engines_.events(), configuration_),
      supervisor_(loop, supervisor_parts()), corosync_(env_, resources_, fencing_, supervisor_),
      pending_(env_, resources_.node()),
      placement_(env_, resources_, supervisor_, group_, pending_),
      orders_(env_, resources_, group_, pending_), files_(env_, resources_, group_),
      requests_(env_, request_parts()) {}

node_environment node_daemon::environment(qb_loop_t* loop) {
    const auto reply = [this](client_number who, const answer& what) { server_->reply(who, what); };
    return {loop, settings_, cluster_, store_, deferred_, reply};
}

group_link::hooks node_daemon::group_hooks() {
    const auto receive = [this](node_id from, const auto& what) { received(from, what); };
    return {[this] { return follow_corosync(); },
            [this] { return arbiter_.book().format(); },
            [this](const node_set& members) { members_changed(members); },
            receive,
            receive,
            receive};
}

arbiter_host::hooks node_daemon::arbiter_hooks() {
    return {[this](const arbiter::message& what) { group_.broadcast(what); },
            [this](const std::string& resource) {
                deferred_.add([this, resource] { committed(resource); });
            },
            [this](const std::string& resource, arbiter::engine_command what) {
                deferred_.add([this, resource, what] { resources_.obey(resource, what); });
                changed();
            },
            [this](const std::string& resource, client_number who, arbiter::fence_answer with) {
                fence_peer_.answer(resource, who, with);
            },
            [this](node_id node) { fencing_.fence(node); }};
}

resource_host::hooks node_daemon::resource_hooks() {
    return {[this] { changed(); },
            [this](const std::string& name) { return engines_.events().minor_of(name); },
            [this](const std::string& name, std::uint32_t among) {
                return engines_.events().primary_peer_of(name, among);
            }};
}

node_supervisor::parts node_daemon::supervisor_parts() {
    return {cluster_,
            resources_,
            group_.responsive(),
            notes_.maintenance(),
            configuration_.watchdog(),
            configuration_.unknown_hosts(),
            store_.path(),
            settings_.drbdadm,
            settings_.config_file,
            [this](const supervision::message& what) { return group_.send(what); },
            [this](const std::string& resource) { return fence_peer_.of(resource); },
            [this](node_id node) { fencing_.fence_stuck(node); },
            [this] { reload(); },
            [this]() -> fencing::fencer& { return fencing_.fencer(); },
            [this] { return group_.corosync_pid(); },
            [this] {
                std::vector<supervision::fault> all = versions_.faults();
                std::ranges::copy(configuration_.warnings(), std::back_inserter(all));
                return all;
            }};
}

request_router::parts node_daemon::request_parts() {
    return {resources_,
            supervisor_,
            pending_,
            placement_,
            fencing_,
            fence_peer_,
            orders_,
            files_,
            [this] { return status(); },
            [this] { return history_text(notes_.history()); },
            [this] {
                versions_.clear_warnings();
                return reload();
            },
            [this] { return corosync_.now() && corosync_.now()->quorate; }};
}

result<std::unique_ptr<node_daemon>>
node_daemon::start(qb_loop_t* loop, daemon_settings settings, state_directory store,
                   const std::optional<arbiter::ledger_state>& kept,
                   corosync::cluster_settings cluster, owner by) {
    std::unique_ptr<node_daemon> made(new node_daemon(loop, std::move(settings), std::move(store),
                                                      kept, std::move(cluster), std::move(by)));
    if (auto begun = made->begin(); !begun) {
        return tl::unexpected(begun.error());
    }
    return made;
}

result<> node_daemon::begin() {
    const auto standby = store_.standby();
    if (!standby) {
        return tl::unexpected(standby.error());
    }
    for (const std::string& each : corosync::warnings(cluster_)) {
        log_error(each);
    }
    resources_.leave(*standby ? departure::standby : departure::none);
    versions_.begin();
    if (auto read = configuration_.read(); !read) {
        return read;
    }
    look_at_all();
    supervisor_.publish();
    auto server = control_server::open(env_.loop, requests_);
    if (!server) {
        return tl::unexpected(server.error());
    }
    server_ = *std::move(server);
    log_notice(fmt::format("node {} of cluster {}, with {} of its own resources, state in {}",
                           cluster_.name_of(cluster_.self), cluster_.name, resources_.all().size(),
                           store_.path()));
    if (*standby) {
        log_notice("this node is on standby, and runs no resources: lockstep online ends that");
    }
    owner_.manager.ready();
    return {};
}

result<> node_daemon::reload() {
    owner_.manager.reloading();
    auto done = configuration_.read().map([this] { look_at_all(); });
    log_notice(
        done ? "the configuration was read again"
             : fmt::format("the previous configuration stays in effect: {}", done.error().text()));
    owner_.manager.ready();
    return done;
}

bool node_daemon::follow_corosync() {
    auto current = corosync::read_cluster_settings();
    if (!current) {
        log_error("the previous settings of corosync stay in effect: " + current.error().text());
        return false;
    }
    if (*current == cluster_) {
        return true;
    }
    // The arbiter and the resources keep this node's id and name for their lifetime.
    if (current->self != cluster_.self ||
        current->name_of(current->self) != cluster_.name_of(cluster_.self) ||
        store_.adopt_names(node_names_of(*current), arbiter_.book().state())) {
        log_notice("node ids or this node's name have changed in corosync: reinitializing");
        owner_.restart();
        return false;
    }
    const corosync::cluster_settings before = std::exchange(cluster_, *std::move(current));
    std::string names;
    for (const corosync::cluster_node& each : cluster_.nodes) {
        names += " " + cluster_.name_of(each.id);
    }
    log_notice(fmt::format("corosync's settings have changed: nodes{}, token {} ms", names,
                           cluster_.token.count()));
    for (const std::string& each : corosync::warnings(cluster_)) {
        log_error(each);
    }
    resources_.set_detection(cluster_.detection);
    group_.follow_settings();
    supervisor_.follow_node_list();
    // A reload cancels fencing that is under way, so it is done only if necessary.
    if (!std::ranges::equal(before.nodes, cluster_.nodes, [](const auto& one, const auto& other) {
            return one.id == other.id && one.name == other.name;
        })) {
        reload();
    }
    return true;
}

void node_daemon::members_changed(const node_set& members) {
    fencing_.look_at_devices();
    supervisor_.group_changed(members);
    resources_.configured(members);
    members.empty() ? arbiter_.alone() : arbiter_.configured(members);
    notifier_.members_changed(members);
    orders_.members_changed(members);
    files_.members_changed(members);
    look_at_all();
}

void node_daemon::received(node_id from, const arbiter::message& what) {
    if (const auto* const report = std::get_if<arbiter::report>(&what)) {
        resources_.received(from, *report);
        return;
    }
    const bool had_majority = arbiter_.book().open();
    arbiter_.delivered(from, what);
    if (had_majority != arbiter_.book().open()) {
        engines_.majority_may_differ();
    }
    resources_.majority_may_differ();
    if (requests_.has_waiting() || std::holds_alternative<arbiter::present>(what)) {
        changed();
    }
}

void node_daemon::received(node_id from, const supervision::message& what) {
    if (const auto* const health = std::get_if<supervision::node_health>(&what)) {
        supervisor_.received(from, *health);
        for (const std::string& each : health->maintenance) {
            follow_maintenance(each);
        }
    } else if (const auto* const done = std::get_if<supervision::failover>(&what);
               done != nullptr && from != cluster_.self) {
        notes_.note_failover(*done);
    } else if (const auto* const order = std::get_if<supervision::standby_order>(&what);
               order != nullptr && order->node == cluster_.self) {
        if (const auto set = placement_.set_leaving(order->standby ? verb::standby : verb::online);
            !set) {
            log_error(set.error().text());
        }
    } else if (const auto* const begun = std::get_if<supervision::maintenance_order>(&what);
               begun != nullptr && notes_.set_maintenance(begun->resource, true)) {
        supervisor_.publish();
    } else {
        pass_on_order(from, what);
    }
}

void node_daemon::pass_on_order(node_id from, const supervision::message& what) {
    if (const auto* const restart = std::get_if<supervision::restart_order>(&what)) {
        orders_.received(*restart);
    } else if (const auto* const reboot = std::get_if<supervision::reboot_order>(&what)) {
        orders_.received(*reboot);
    } else if (const auto* const outcome = std::get_if<supervision::order_result>(&what)) {
        orders_.received(*outcome);
    } else if (const auto* const notices = std::get_if<supervision::notices>(&what)) {
        notifier_.received(*notices);
    } else if (const auto* const handled = std::get_if<supervision::notices_handled>(&what)) {
        notifier_.received(from, *handled);
    }
}

// Without encryption anybody on the network could send files and commands for root.
void node_daemon::received(node_id from, const apply::message& what) {
    if (!cluster_.is_encrypted) {
        return;
    }
    versions_.received(what);
    files_.received(from, what);
}

void node_daemon::follow_maintenance(const std::string& resource) {
    if (notes_.follow_maintenance(resource, supervisor_.health())) {
        supervisor_.publish();
    }
}

void node_daemon::committed(const std::string& resource) {
    if (!resource.empty()) {
        follow_maintenance(resource);
        resources_.committed(resource);
        if (resource == arbiter::configuration_record) {
            versions_.look();
        }
        wishes_.look();
    }
    requests_.look();
}

void node_daemon::changed() {
    if (std::exchange(is_change_queued_, true)) {
        return;
    }
    // Each pass visits all resources, so with many of them it takes more changes at once.
    constexpr std::chrono::milliseconds delay_per_hundred{5};
    if (const auto hundreds = static_cast<int>(resources_.all().size() / 100); hundreds != 0) {
        pass_on_later_.set(hundreds * delay_per_hundred);
    } else {
        deferred_.add([this] { pass_on_changes(); });
    }
}

void node_daemon::pass_on_changes() {
    is_change_queued_ = false;
    // A report in the oldest format would lack the rules of the placement.
    const bool can_report = group_.is_member() && arbiter_.book().knows_format();
    if (const auto news = can_report ? resources_.news() : std::nullopt) {
        group_.broadcast(*news);
    }
    for (const supervision::failover& each : notes_.time_failovers(supervisor_)) {
        notifier_.failed_over(each);
    }
    notes_.keep_doubts();
    notifier_.verdicts_may_differ();
    wishes_.look();
    requests_.look();
}

void node_daemon::look_at_all() {
    engines_.majority_may_differ();
    resources_.look();
}

std::string node_daemon::status() const {
    return status_text({cluster_, resources_, corosync_.now(), fencing_.fencer().facts(),
                        configuration_.reports_on(engines_.events().lost_disks()), supervisor_,
                        notes_.history()});
}

} // namespace lockstep::daemon
