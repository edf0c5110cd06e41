#include "daemon/lockstepd/daemon_runner.hpp"

#include <utility>

#include "daemon/base/log/log.hpp"

namespace lockstep::daemon {

daemon_runner::daemon_runner(qb_loop_t* loop, daemon_settings settings)
    : loop_(loop), settings_(std::move(settings)), manager_(loop),
      begin_timer_(loop, [this] { begin(); }), corosync_(loop, [this] { settings_may_differ(); }) {
    begin();
}

void daemon_runner::reload() {
    if (daemon_) {
        daemon_->reload(); // logs the result
    }
}

void daemon_runner::settings_may_differ() {
    if (daemon_) {
        daemon_->follow_corosync();
    } else if (!failed_) {
        begin_timer_.set({});
    }
}

void daemon_runner::begin() {
    daemon_.reset();
    auto cluster = corosync::read_cluster_settings();
    if (!cluster) {
        if (!std::exchange(has_logged_wait_, true)) {
            log_error(cluster.error().text());
        }
        begin_timer_.set(std::chrono::seconds(1));
        return;
    }
    if (const auto started = start(*std::move(cluster)); !started) {
        log_error(started.error().text());
        failed_ = true;
        qb_loop_stop(loop_);
    }
}

result<> daemon_runner::start(corosync::cluster_settings cluster) {
    blocked_.reset();
    auto store = state_directory::open(settings_.state_directory);
    if (!store) {
        return tl::unexpected(store.error());
    }
    const auto kept = store->load();
    if (!kept) {
        return tl::unexpected(kept.error());
    }
    const arbiter::ledger_state state = kept->value_or(arbiter::ledger_state{});
    if (const auto conflict = store->adopt_names(node_names_of(cluster), state)) {
        return blocked_daemon::start(loop_, *conflict, cluster, state).map([this](auto&& made) {
            blocked_ = std::forward<decltype(made)>(made);
            manager_.say(blocked_->reason());
            manager_.ready();
        });
    }
    manager_.say("");
    return node_daemon::start(loop_, settings_, *std::move(store), *kept, std::move(cluster),
                              manager_, [this] { begin_timer_.set({}); })
        .map([this](auto&& made) { daemon_ = std::forward<decltype(made)>(made); });
}

} // namespace lockstep::daemon
