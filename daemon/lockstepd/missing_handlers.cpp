#include "daemon/lockstepd/missing_handlers.hpp"

#include <bit>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/log/log.hpp"

namespace lockstep::daemon {

namespace {

// The members agree on a new view in less.
constexpr std::chrono::seconds lost_after{3};
// Links that are lost together are lost within less.
constexpr std::chrono::milliseconds call_after{200};
constexpr std::chrono::minutes limit{5}; // that of an engine for its own

} // namespace

missing_handlers::missing_handlers(qb_loop_t* loop, std::string drbdadm, configured with_handler,
                                   std::function<bool()> has_majority)
    : loop_(loop), drbdadm_(std::move(drbdadm)), with_handler_(std::move(with_handler)),
      has_majority_(std::move(has_majority)), quorum_(loop, [this] { look_at_quorum(); }),
      call_(loop, [this] { call_due(); }) {}

void missing_handlers::engine(const std::string& resource, const arbiter::engine_facts& now) {
    known& checked = resources_[resource];
    const arbiter::engine_facts before = std::exchange(checked.engine, now);
    // An engine that has ended is nobody's alarm.
    if (before.connected && !now.connected && now.running && before.mesh.connected == 0) {
        call_later("disconnected", resource);
    }
    for (auto lost = before.mesh.connected & ~now.mesh.connected; lost != 0 && now.running;
         lost &= lost - 1) {
        call_later("disconnected", resource, std::to_string(std::countr_zero(lost)));
    }
    if (now.primary && !before.primary) {
        members_changed();
    }
}

void missing_handlers::members_changed() {
    if (!quorum_.is_set()) {
        quorum_.set(lost_after);
    }
}

void missing_handlers::look_at_quorum() {
    const bool lost = !has_majority_();
    for (auto& [name, resource] : resources_) {
        const bool concerned = lost && resource.engine.running && resource.engine.primary;
        if (!std::exchange(resource.is_told_of_quorum, concerned) && concerned) {
            call_later("quorum-lost", name);
        }
    }
}

void missing_handlers::call_later(const std::string& handler, const std::string& resource,
                                  const std::string& peer) {
    due_[handler].emplace(resource, peer);
    if (!call_.is_set()) {
        // Each round reads the whole configuration.
        call_.set(call_after * static_cast<int>(1 + resources_.size() / 100));
    }
}

void missing_handlers::call_due() {
    for (const auto& [handler, resources] : std::exchange(due_, {})) {
        const std::set<std::string> have_it = with_handler_(handler);
        for (const auto& [each, peer] : resources) {
            if (have_it.contains(each)) {
                call(handler, each, peer);
            }
        }
    }
}

void missing_handlers::call(const std::string& handler, const std::string& resource,
                            const std::string& peer) {
    const std::string name = handler + " " + resource + (peer.empty() ? "" : ":" + peer);
    if (calls_.contains(name)) {
        return; // people are being told already
    }
    child_process::hooks hooks;
    hooks.ended = [this, name](const child_end& end) {
        if (end.exit_code != 0) {
            log_error(fmt::format("handler {}: {}", name, end.text()));
        }
        calls_.erase(name);
    };
    std::vector<std::string> environment;
    if (!peer.empty()) {
        environment.push_back("DRBD_PEER_NODE_ID=" + peer);
    }
    calls_[name] = std::make_unique<child_process>(
        loop_, program{{drbdadm_, handler, resource}, {}, environment, limit}, std::move(hooks));
}

} // namespace lockstep::daemon
