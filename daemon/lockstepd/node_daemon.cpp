#include "daemon/lockstepd/node_daemon.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "daemon/cluster/corosync/settings_reader.hpp"
#include "daemon/lockstepd/status.hpp"
#include "daemon/resource/resource_report.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

node_names node_names_of(const corosync::cluster_settings& cluster) {
    node_names names{cluster.name, cluster.self, {}};
    for (const corosync::cluster_node& each : cluster.nodes) {
        names.nodes.push_back({each.id, each.name, each.address});
    }
    return names;
}

node_daemon::node_daemon(qb_loop_t* loop, daemon_settings settings, state_directory store,
                         core_start found, service_manager& manager, std::function<void()> restart)
    : manager_(manager), restart_(std::move(restart)), settings_(std::move(settings)),
      store_(std::move(store)), deferred_(loop),
      core_(std::move(found)), env_{loop,
                                    settings_,
                                    core_,
                                    store_,
                                    deferred_,
                                    [this](const event& what) { post(what); },
                                    [this] { return reload(); }},
      group_(env_, {[this] { return follow_corosync(); },
                    [this](const auto& what) { members_changed(what); },
                    [this](const auto& what) { received(what); }}),
      fencing_(env_,
               [this](node_id node, const fencing::outcome& how) { notifier_.fenced(node, how); }),
      notifier_(env_, core_.resources(), group_, configuration_.handler_rules(),
                [this] { return status_of(core_, probes_.for_status()); }) {}

engines::command_settings node_daemon::command_settings() {
    engines::command_settings made;
    made.drbdadm = settings_.drbdadm;
    made.drbdsetup = settings_.drbdsetup;
    made.minor_of = [this](const std::string& name) { return engines_.stream().minor_of(name); };
    made.ping_limit = [this] { return core_.node().times().ping_limit; };
    // Its successor may be Primary by the time that the command runs, and must stay connected.
    made.primary_peer_of = [this](const std::string& name) {
        const auto& all = core_.resources().all();
        return engines_.stream().primary_peer_of(
            name, all.contains(name) ? unreachable_hosts(*all.at(name)) : 0);
    };
    return made;
}

result<std::unique_ptr<node_daemon>>
node_daemon::start(qb_loop_t* loop, daemon_settings settings, state_directory store,
                   const std::optional<arbiter::ledger_state>& kept,
                   corosync::cluster_settings cluster, service_manager& manager,
                   std::function<void()> restart) {
    const auto standby = store.standby();
    if (!standby) {
        return tl::unexpected(standby.error());
    }
    const auto notes = store.notes().and_then([](const std::string& text) {
        return text.empty() ? supervision::kept_notes{} : supervision::decode_notes(text);
    });
    if (!notes) {
        log_error("the history and the maintenance marks are lost: " + notes.error().text());
    }
    core_start found{std::move(cluster),
                     kept,
                     notes.value_or(supervision::kept_notes{}),
                     *standby,
                     {store.path(), settings.config_file, settings.policy_file},
                     random_identity(),
                     boot_time(),
                     find_installed_version(settings)};
    std::unique_ptr<node_daemon> made(new node_daemon(loop, std::move(settings), std::move(store),
                                                      std::move(found), manager,
                                                      std::move(restart)));
    if (auto begun = made->begin(); !begun) {
        return tl::unexpected(begun.error());
    }
    return made;
}

result<> node_daemon::begin() {
    for (const std::string& each : corosync::warnings(env_.cluster)) {
        log_error(each);
    }
    if (auto read = read_configuration(); !read) {
        return read;
    }
    control_user& user = *this;
    auto server = control_server::open(env_.loop, user);
    if (!server) {
        return tl::unexpected(server.error());
    }
    server_ = *std::move(server);
    log_notice(fmt::format("node {} of cluster {}, with {} of its own resources, state in {}",
                           env_.cluster.name_of(env_.cluster.self), env_.cluster.name,
                           core_.resources().all().size(), store_.path()));
    if (core_.resources().is_leaving()) {
        log_notice("this node is on standby, and runs no resources: lockstep online ends that");
    }
    manager_.ready();
    return {};
}

result<> node_daemon::read_configuration() {
    return configuration_.read().map([this] {
        engines_.majority_may_differ();
        fencing_.look_at_devices();
        probes_.publish();
    });
}

result<> node_daemon::reload() {
    manager_.reloading();
    auto done = read_configuration();
    log_notice(
        done ? "the configuration was read again"
             : fmt::format("the previous configuration stays in effect: {}", done.error().text()));
    manager_.ready();
    return done;
}

bool node_daemon::follow_corosync() {
    auto current = corosync::read_cluster_settings();
    if (!current) {
        log_error("the previous settings of corosync stay in effect: " + current.error().text());
        return false;
    }
    if (*current == env_.cluster) {
        return true;
    }
    // The arbiter and the resources keep this node's id and name for their lifetime.
    if (current->self != env_.cluster.self ||
        current->name_of(current->self) != env_.cluster.name_of(env_.cluster.self) ||
        store_.adopt_names(node_names_of(*current), core_.book().state())) {
        log_notice("node ids or this node's name have changed in corosync: reinitializing");
        restart_();
        return false;
    }
    const corosync::cluster_settings before = env_.cluster;
    post(events::cluster_configured{*std::move(current)});
    std::string names;
    for (const corosync::cluster_node& each : env_.cluster.nodes) {
        names += " " + env_.cluster.name_of(each.id);
    }
    log_notice(fmt::format("corosync's settings have changed: nodes{}, token {} ms", names,
                           env_.cluster.token.count()));
    for (const std::string& each : corosync::warnings(env_.cluster)) {
        log_error(each);
    }
    group_.follow_settings();
    probes_.follow_node_list();
    // A reload cancels fencing that is under way, so it is done only if necessary.
    if (before.token != env_.cluster.token ||
        !std::ranges::equal(before.nodes, env_.cluster.nodes,
                            [](const auto& one, const auto& other) {
                                return one.id == other.id && one.name == other.name;
                            })) {
        reload();
    }
    return true;
}

// --- events ---

// An effect may cause the next event at once. Its effects then wait for their turn.
void node_daemon::post(const event& what) {
    const bool is_nested = !effects_.empty();
    const auto unix_ms =
        std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
    std::ranges::move(core_.handle(what, boot_time(), unix_ms), std::back_inserter(effects_));
    for (; !is_nested && !effects_.empty(); effects_.pop_front()) {
        std::visit([&](const auto& each) { carry_out(each); }, effects_.front());
    }
    if (std::exchange(had_majority_, core_.book().open()) != core_.book().open()) {
        engines_.majority_may_differ();
    }
}

void node_daemon::members_changed(const events::members_changed& what) {
    fencing_.look_at_devices();
    post(what);
    probes_.publish(); // with the daemons that are silent now
    notifier_.members_changed(what.members);
    engines_.majority_may_differ();
}

void node_daemon::received(const events::message_received& what) {
    if (const auto* const said = std::get_if<supervision::message>(&what.what)) {
        if (const auto* const health = std::get_if<supervision::node_health>(said)) {
            probes_.peer_reports(what.from, *health);
        } else if (const auto* const notices = std::get_if<supervision::notices>(said)) {
            notifier_.received(*notices);
        } else if (const auto* const handled = std::get_if<supervision::notices_handled>(said)) {
            notifier_.received(what.from, *handled);
        }
    }
    post(what);
}

void node_daemon::asked(client_number who, const request& what) {
    if (what.what == verb::status) {
        services_.report_all();
        server_->reply(who, {0, status_text({core_, status_of(core_, probes_.for_status()),
                                             fencing_.fencer().facts(),
                                             reports_of(engines_.stream().lost_disks(),
                                                        settings_.config_file, env_.own_name()),
                                             probes_.watchdog()})});
    } else if (what.what == verb::history) {
        server_->reply(who, {0, history_text(core_.notes().history())});
    } else if (what.what == verb::log) {
        server_->reply(who, {0, log_text()});
    } else {
        post(events::request_received{who, what});
    }
}

// --- effects ---

void node_daemon::carry_out(const effects::store_ledger& order) {
    const auto saved = store_.save(order.state, order.format);
    if (!saved) {
        log_error(saved.error().text());
    }
    deferred_.add(
        [this, is_durable = saved.has_value()] { post(events::ledger_stored{is_durable}); });
}

// One write serves all resources that lose their peer together.
void node_daemon::carry_out(const effects::store_dropped_link& order) {
    if (dropped_.empty()) {
        deferred_.add([this] {
            if (const auto kept = store_.keep_dropped(std::exchange(dropped_, {})); !kept) {
                log_error(kept.error().text());
            }
        });
    }
    dropped_[order.resource] = order.is_dropped;
}

void node_daemon::carry_out(const effects::store_notes& order) {
    if (const auto kept = store_.keep_notes(supervision::encode(order.notes)); !kept) {
        log_error(kept.error().text());
    }
}

void node_daemon::carry_out(const effects::run_command& order) {
    deferred_.add([this, order] {
        commands_.run(order.resource, order.what,
                      [this, number = order.number](const arbiter::command_end& how) {
                          post(events::command_ended{number, how});
                      });
    });
}

void node_daemon::carry_out(const effects::run_task& order) {
    using task = effects::run_task::kind;
    const auto ended = [this, number = order.number](const result<std::string>& output) {
        post(events::task_ended{number, output});
    };
    const auto done = [ended](const result<>& how) {
        ended(how.map([] { return std::string(); }));
    };
    const auto apply_here = [&](const char* action) {
        helpers_.try_emplace(order.what, env_, action).first->second.run(order.input, ended);
    };
    switch (order.what) {
    case task::store_standby:
    case task::clear_standby:
        return done(store_.keep_standby(order.what == task::store_standby));
    case task::read_file:
        return ended(read_file_unchanged(order.input));
    case task::reload:
        return deferred_.add([this, done] { done(reload()); });
    case task::check_version:
        return apply_here("check");
    case task::store_version:
        return apply_here("store");
    case task::load_version:
        return apply_here("load");
    case task::install_version:
        return apply_here("install");
    case task::adjust_engines:
        return apply_here("adjust");
    case task::complete_version:
        return apply_here("complete");
    case task::reconnect_engines:
        return apply_here("reconnect");
    case task::node_task:
        return apply_here("task");
    case task::sync_services:
        return services_.sync(order.input, done);
    case task::reboot:
        reboot_ = std::make_unique<child_process>(
            env_.loop, program{{"systemctl", "reboot"}, {}, {}, std::chrono::seconds(60)},
            child_process::hooks{{}, [done](const child_end& end) {
                                     done(end.exit_code == 0 ? result<>{} : fail(end.text()));
                                 }});
    }
}

void node_daemon::carry_out(const effects::set_timer& order) {
    if (order.when == arbiter::never) {
        timer_.cancel();
    } else {
        timer_.set(std::chrono::nanoseconds(order.when - std::min(order.when, boot_time())));
    }
}

void node_daemon::carry_out(const effects::log& order) {
    order.is_error ? log_error(order.line) : log_notice(order.line);
}

void node_daemon::carry_out(const effects::state_changed& news) {
    for (const supervision::failover& each : news.failovers) {
        notifier_.failed_over(each);
    }
    notifier_.verdicts_may_differ();
    wishes_.look();
    probes_.follow_pacemaker_devices();
}

} // namespace lockstep::daemon
