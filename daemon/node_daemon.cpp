#include "daemon/node_daemon.hpp"

#include <ctime>
#include <utility>

#include <fmt/format.h>

#include "daemon/arbiter/codec.hpp"
#include "daemon/log.hpp"
#include "daemon/random.hpp"

namespace lockstep::daemon {

namespace {

constexpr const char* group_name = "lockstep";
constexpr std::chrono::seconds store_again_after{1};

// Goes on while the machine is suspended: a lease that ran out meanwhile has run out.
arbiter::instant clock_now() {
    timespec time = {};
    ::clock_gettime(CLOCK_BOOTTIME, &time);
    return static_cast<arbiter::instant>(time.tv_sec) * 1'000'000'000 +
           static_cast<arbiter::instant>(time.tv_nsec);
}

} // namespace

node_daemon::node_daemon(qb_loop_t* loop, daemon_settings settings, state_directory store,
                         corosync::cluster_settings cluster, owner by)
    : loop_(loop), owner_(std::move(by)), settings_(std::move(settings)), store_(std::move(store)),
      cluster_(std::move(cluster)), defer_(loop, [this] { run_deferred(); }),
      timer_(loop, [this] { arbiter_->timer(); }),
      store_again_(loop, [this] { arbiter_->retry(); }), resources_timer_(loop, [this] {
          resources_wake_ = arbiter::never;
          resources_->timer();
      }) {}

result<std::unique_ptr<node_daemon>>
node_daemon::start(qb_loop_t* loop, daemon_settings settings, state_directory store,
                   const std::optional<arbiter::ledger_state>& kept,
                   corosync::cluster_settings cluster, owner by) {
    std::unique_ptr<node_daemon> made(new node_daemon(loop, std::move(settings), std::move(store),
                                                      std::move(cluster), std::move(by)));
    if (auto begun = made->begin(kept); !begun) {
        return tl::unexpected(begun.error());
    }
    return made;
}

result<> node_daemon::begin(const std::optional<arbiter::ledger_state>& kept) {
    const auto standby = store_.standby();
    if (!standby) {
        return tl::unexpected(standby.error());
    }
    for (const std::string& each : corosync::warnings(cluster_)) {
        log_error(each);
    }
    arbiter::arbiter_ports& ports = *this;
    arbiter_ = std::make_unique<arbiter::arbiter>(cluster_.self, kept, random_identity(), ports);
    engines::command_settings commands;
    commands.drbdadm = settings_.drbdadm;
    commands.drbdsetup = settings_.drbdsetup;
    commands.minor_of = [this](const std::string& resource) {
        return events_ ? events_->minor_of(resource) : std::nullopt;
    };
    commands.primary_peer_of = [this](const std::string& resource) {
        return events_->primary_peer_of(resource);
    };
    commands_ = std::make_unique<engines::engine_commands>(loop_, commands);
    handlers_ = std::make_unique<missing_handlers>(
        loop_, settings_.drbdadm,
        [this](const std::string& handler) { return resources_with(handler); },
        [this] { return arbiter_->book().open(); });
    follow_with_pacemaker();
    const auto* const own = cluster_.find(cluster_.self);
    node_ports& needs = *this;
    resources_ = std::make_unique<local_resources>(*arbiter_, needs, cluster_.self,
                                                   own != nullptr ? own->name : std::string(),
                                                   cluster_.detection);
    resources_->leave(*standby ? departure::standby : departure::none);
    if (auto served = serve_resources(); !served) {
        return served;
    }
    start_supervision();
    auto server = control_server::open(loop_, *this);
    if (!server) {
        return tl::unexpected(server.error());
    }
    server_ = *std::move(server);
    engines::event_stream_user& events_to = *this;
    events_ =
        std::make_unique<engines::event_stream>(loop_, settings_.drbdsetup, clock_now, events_to);
    corosync::process_group_user& group_to = *this;
    group_ = std::make_unique<corosync::process_group>(loop_, group_name, group_to);
    corosync::membership_user& membership_to = *this;
    corosync_ = std::make_unique<corosync::membership>(loop_, membership_to);
    log_notice(fmt::format("node {} of cluster {}, with {} of its own resources, state in {}",
                           cluster_.name_of(cluster_.self), cluster_.name, resources_->all().size(),
                           store_.path()));
    if (*standby) {
        log_notice("this node is on standby, and runs no resources: lockstep online ends that");
    }
    owner_.manager.ready();
    return {};
}

// --- what the arbiter asks for ---

// What this daemon must know after a crash is on the disk before anything that follows from it is
// sent or commanded: all three are deferred, and done in their order.

void node_daemon::broadcast(const arbiter::message& what) {
    defer([this, bytes = arbiter::encode(what, arbiter_->book().format())] {
        group_->broadcast(bytes);
    });
}

void node_daemon::store(const arbiter::ledger_state& state) {
    // As the group writes: an earlier version can take over as long as there is one in the group.
    const auto saved = store_.save(state, arbiter::state_format(arbiter_->book().format()));
    if (saved) {
        defer([this] { arbiter_->stored(); });
        return;
    }
    log_error(saved.error().text());
    store_again_.set(store_again_after);
    defer([this] { arbiter_->store_failed(); });
}

void node_daemon::committed(const std::string& resource) {
    if (const auto* const record = arbiter_->book().committed_resource(resource)) {
        std::string in_sync;
        for (const node_id each : record->in_sync) {
            in_sync += " " + cluster_.name_of(each);
        }
        log_notice(fmt::format("resource {}: version {}.{}: primary {}, in sync{}{}{}", resource,
                               record->at.view, record->at.counter,
                               record->primary ? cluster_.name_of(*record->primary) : "none",
                               in_sync.empty() ? " none" : in_sync, record->held ? ", held" : "",
                               record->moving ? ", to be moved" : ""));
    }
    defer([this, resource] {
        follow_maintenance(resource);
        resources_->committed(resource);
        constraints_->look();
        scores_->look();
        look_at_waiting();
    });
}

void node_daemon::cluster_committed() {
    defer([this] { look_at_waiting(); });
}

static std::string_view reason_for(arbiter::fence_answer answer) {
    switch (answer) {
    case arbiter::fence_answer::outdated:
        return "the peer has outdated its disk";
    case arbiter::fence_answer::unreachable:
        return "the peer is unreachable, and the record excludes it";
    case arbiter::fence_answer::self:
        return "the record excludes this node";
    case arbiter::fence_answer::fenced:
        return "the peer was fenced";
    case arbiter::fence_answer::void_now:
        break;
    }
    return "the link is back, or this node cannot be Primary";
}

void node_daemon::answer(const std::string& resource, std::uint64_t request,
                         arbiter::fence_answer with) {
    log_notice(fmt::format("resource {}: fence-peer returns {}: {}", resource,
                           static_cast<int>(with), reason_for(with)));
    fencing_.erase(request);
    server_->reply(request, {static_cast<int>(with), {}});
}

void node_daemon::keep_dropped(const std::string& resource, bool dropped) {
    if (dropped_.empty()) {
        defer([this] {
            if (const auto kept = store_.keep_dropped(std::exchange(dropped_, {})); !kept) {
                log_error(kept.error().text());
            }
        });
    }
    dropped_[resource] = dropped;
}

void node_daemon::set_timer(arbiter::instant when) {
    if (when == arbiter::never) {
        timer_.cancel();
        return;
    }
    const arbiter::instant present = now();
    timer_.set(std::chrono::nanoseconds(when > present ? when - present : 0));
}

arbiter::instant node_daemon::now() const {
    return clock_now();
}

void node_daemon::problem(const std::string& what) {
    log_error(what);
}

// --- corosync ---

void node_daemon::configured(const node_set& members) {
    responsive_->configured(members);
}

void node_daemon::alone() {
    log_error(
        "corosync is not running, or this daemon is not in its group: no failover is possible");
    responsive_->configured({});
}

void node_daemon::members_changed(const node_set& members) {
    for (const node_id each : responsive_->silent()) {
        log_error(fmt::format("the daemon of node {} did not answer, and is excluded until it does",
                              cluster_.name_of(each)));
    }
    std::string names;
    for (const node_id each : members) {
        names += " " + cluster_.name_of(each);
    }
    if (!members.empty()) {
        log_notice(fmt::format("the daemons of nodes{} are online", names));
    }
    look_at_devices();
    supervisor_->group_changed(members);
    resources_->configured(members);
    members.empty() ? arbiter_->alone() : arbiter_->configured(members);
    look_at_all();
}

void node_daemon::delivered(node_id from, const_byte_span bytes) {
    const auto ignore = [&](const error& why) {
        log_error(
            fmt::format("a message of node {} is ignored: {}", cluster_.name_of(from), why.text()));
    };
    responsive_->heard(from);
    if (const std::string_view text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
        text.starts_with('{')) {
        const auto read = supervision::decode_message(text);
        read ? supervision_delivered(from, *read) : ignore(read.error());
        return;
    }
    const auto read = arbiter::decode_message(bytes);
    if (!read) {
        ignore(read.error());
        return;
    }
    if (const auto* const first = std::get_if<arbiter::present>(&*read)) {
        responsive_->announced(from, first->newest);
    }
    if (const auto* const said = std::get_if<arbiter::report>(&*read)) {
        resources_->received(from, *said);
        return;
    }
    const arbiter::ledger& book = arbiter_->book();
    const bool had_majority = book.open();
    arbiter_->delivered(from, *read);
    if (had_majority != book.open()) {
        handlers_->members_changed();
    }
    resources_->majority_may_differ();
    if (!waiting_.empty() || !early_.empty()) {
        changed();
    }
}

void node_daemon::membership(const std::optional<corosync::membership_view>& now_is) {
    const node_set nodes = now_is ? now_is->nodes : node_set{};
    fencer_->members(nodes);
    supervisor_->corosync_changed(nodes);
    if (now_is) {
        node_set lost = std::exchange(seen_in_corosync_, nodes);
        lost.erase_if([&nodes](node_id each) { return nodes.contains(each); });
        resources_->lost(lost);
    }
    if (now_is) {
        std::string names;
        for (const node_id each : now_is->nodes) {
            names += " " + cluster_.name_of(each);
        }
        log_notice(fmt::format("corosync: nodes{}, {}", names,
                               now_is->quorate ? "quorate" : "not quorate"));
    }
}

// --- after whoever called has returned ---

void node_daemon::defer(std::function<void()> what) {
    deferred_.push_back(std::move(what));
    if (deferred_.size() == 1) {
        defer_.set({});
    }
}

void node_daemon::run_deferred() {
    while (!deferred_.empty()) {
        const auto next = std::move(deferred_.front());
        next();
        deferred_.pop_front();
    }
}

} // namespace lockstep::daemon
