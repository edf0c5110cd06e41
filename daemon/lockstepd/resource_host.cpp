#include "daemon/lockstepd/resource_host.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/lockstepd/log.hpp"
#include "daemon/resource/resource_report.hpp"
#include "daemon/services/steps/device_sync.hpp"

namespace lockstep::daemon {

namespace {

// Services as programs of this node. What they say reaches the resource when they have returned, as
// it may have them made anew.
class chained_services final : public service_set {
public:
    chained_services(qb_loop_t* loop, const std::string& resource,
                     const std::vector<services::service_step>& steps,
                     services::service_chain::hooks calls,
                     std::function<void(const result<>&)> synced, const node_ports& clock)
        : chain_(loop, steps, std::move(calls)), sync_(loop, resource, steps),
          synced_(std::move(synced)), clock_(clock) {}

    void start(arbiter::instant not_before) override {
        using services::service_chain;
        // Its clock is another one than ours.
        const arbiter::instant now = clock_.now();
        const auto later = not_before == arbiter::never
                               ? std::chrono::nanoseconds(std::chrono::hours(24))
                               : std::chrono::nanoseconds(not_before - std::min(not_before, now));
        chain_.start(service_chain::instant::clock::now() + later);
    }
    void stop() override { chain_.stop(); }
    void pause() override { chain_.pause(); }
    void hold_starts(bool is_held) override { chain_.hold_starts(is_held); }
    void restart(std::size_t step) override { chain_.restart(step); }
    void sync() override { sync_.run(synced_); }
    services::chain_facts facts() const override { return chain_.facts(); }

private:
    services::service_chain chain_;
    services::device_sync sync_;
    const std::function<void(const result<>&)> synced_;
    const node_ports& clock_;
};

} // namespace

resource_host::resource_host(const node_environment& env, arbiter::arbiter& arbiter, hooks calls)
    : env_(env), calls_(std::move(calls)), timer_(env.loop,
                                                  [this] {
                                                      wakes_ = arbiter::never;
                                                      resources_.timer();
                                                  }),
      commands_(env.loop, command_settings()),
      resources_(arbiter, *this, env.cluster.self, env.own_name(), env.cluster.detection) {}

engines::command_settings resource_host::command_settings() {
    engines::command_settings made;
    made.drbdadm = env_.settings.drbdadm;
    made.drbdsetup = env_.settings.drbdsetup;
    made.minor_of = calls_.minor_of;
    // Its successor may be Primary by the time that the command runs, and must stay connected.
    made.primary_peer_of = [this](const std::string& name) {
        const local_resource* const served = resources_.find(name);
        return calls_.primary_peer_of(name, served != nullptr ? unreachable_hosts(*served) : 0);
    };
    return made;
}

void resource_host::run(const std::string& resource, engines::command what,
                        engines::engine_commands::on_end ended) {
    env_.deferred.add(
        [this, resource, what, ended = std::move(ended)] { commands_.run(resource, what, ended); });
}

std::unique_ptr<service_set>
resource_host::make_services(const std::string& resource,
                             const std::vector<services::service_step>& steps) {
    const auto tell = [this, resource](auto what) {
        env_.deferred.add([this, resource, what] {
            if (local_resource* const local = resources_.find(resource)) {
                what(*local);
            }
        });
    };
    services::service_chain::hooks calls;
    calls.running = [tell] { tell([](local_resource& local) { local.services_run(); }); };
    calls.stopped = [tell] { tell([](local_resource& local) { local.services_stopped(); }); };
    calls.failed = [tell](const services::chain_failure& how) {
        tell([how](local_resource& local) { local.services_failed(how); });
    };
    calls.said = [resource](const std::string& line) {
        log_notice(fmt::format("resource {}: {}", resource, line));
    };
    const auto synced = [tell](const result<>& how) {
        tell([how](local_resource& local) { local.services_synced(how); });
    };
    const node_ports& clock = *this;
    return std::make_unique<chained_services>(env_.loop, resource, steps, std::move(calls), synced,
                                              clock);
}

void resource_host::wake_resources_at(arbiter::instant when) {
    if (when < wakes_) {
        wakes_ = when;
        const arbiter::instant present = now();
        timer_.set(std::chrono::nanoseconds(when - std::min(when, present)));
    }
}

void resource_host::note(const std::string& line) {
    log_notice(line);
}

void resource_host::problem(const std::string& what) {
    log_error(what);
}

} // namespace lockstep::daemon
