#include "daemon/lockstepd/arbiter_host.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/arbiter/codec.hpp"
#include "daemon/lockstepd/log.hpp"
#include "daemon/lockstepd/random.hpp"

namespace lockstep::daemon {

using arbiter::node_id;

constexpr std::chrono::seconds store_again_after{1};

arbiter_host::arbiter_host(const node_environment& env,
                           const std::optional<arbiter::ledger_state>& kept, hooks calls)
    : env_(env), calls_(std::move(calls)), timer_(env.loop, [this] { arbiter_.timer(); }),
      store_again_(env.loop, [this] { arbiter_.retry(); }),
      arbiter_(env.cluster.self, kept, random_identity(), *this) {}

void arbiter_host::store(const arbiter::ledger_state& state) {
    // As the group writes: an earlier version can take over as long as there is one in the group.
    const auto saved = env_.store.save(state, arbiter::state_format(arbiter_.book().format()));
    if (saved) {
        env_.deferred.add([this] { arbiter_.stored(); });
        return;
    }
    log_error(saved.error().text());
    store_again_.set(store_again_after);
    env_.deferred.add([this] { arbiter_.store_failed(); });
}

void arbiter_host::committed(const std::string& resource) {
    if (const auto* const record = arbiter_.book().committed_resource(resource);
        record != nullptr && resource != arbiter::configuration_record) {
        std::string in_sync;
        for (const node_id each : record->in_sync) {
            in_sync += " " + env_.cluster.name_of(each);
        }
        log_notice(fmt::format("resource {}: version {}.{}: primary {}, in sync{}{}{}", resource,
                               record->at.view, record->at.counter,
                               record->primary ? env_.cluster.name_of(*record->primary) : "none",
                               in_sync.empty() ? " none" : in_sync, record->held ? ", held" : "",
                               record->moving ? ", to be moved" : ""));
    }
    calls_.committed(resource);
}

void arbiter_host::keep_dropped(const std::string& resource, bool dropped) {
    if (dropped_.empty()) {
        env_.deferred.add([this] {
            if (const auto kept = env_.store.keep_dropped(std::exchange(dropped_, {})); !kept) {
                log_error(kept.error().text());
            }
        });
    }
    dropped_[resource] = dropped;
}

void arbiter_host::set_timer(arbiter::instant when) {
    if (when == arbiter::never) {
        timer_.cancel();
        return;
    }
    const arbiter::instant present = now();
    timer_.set(std::chrono::nanoseconds(when > present ? when - present : 0));
}

void arbiter_host::problem(const std::string& what) {
    log_error(what);
}

} // namespace lockstep::daemon
