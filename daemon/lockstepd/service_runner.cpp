#include "daemon/lockstepd/service_runner.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "daemon/base/log/log.hpp"

namespace lockstep::daemon {

using services::chain_state;

// The chain has another clock than the core.
static services::service_chain::instant on_steady_clock(arbiter::instant when) {
    return std::chrono::steady_clock::now() +
           (when == arbiter::never ? std::chrono::nanoseconds(std::chrono::hours(24))
                                   : std::chrono::nanoseconds(when - std::min(when, boot_time())));
}

void service_runner::carry_out(const effects::order_services& order) {
    using kind = effects::order_services::kind;
    if (order.what == kind::forget) {
        all_.erase(order.resource);
        return;
    }
    if (order.what == kind::replace) {
        replace(order.resource, order.steps);
    }
    services::service_chain& chain = *all_.at(order.resource).chain;
    if (order.what == kind::start) {
        chain.start(on_steady_clock(order.not_before));
    } else if (order.what == kind::stop) {
        chain.stop();
    } else if (order.what == kind::pause) {
        chain.pause();
    } else if (order.what == kind::restart) {
        chain.restart(order.step);
    } else if (order.what != kind::replace) {
        chain.hold_starts(order.what == kind::hold_starts);
    }
    report_later(order.resource);
}

void service_runner::replace(const std::string& resource, const service_steps& steps) {
    const auto changed = [this, resource](std::optional<chain_state> end) {
        report_later(resource, end);
    };
    const auto log = [resource](const std::string& line) {
        log_notice(fmt::format("resource {}: {}", resource, line));
    };
    all_[resource] = {std::make_unique<services::service_chain>(env_.loop, steps, changed, log),
                      std::make_unique<services::device_sync>(env_.loop, resource, steps)};
}

// The core may answer by replacing the chain, which must have returned by then. The facts are read
// last, so that they never predate an order. A failure counts even if an order has followed it.
void service_runner::report_later(const std::string& resource, std::optional<chain_state> end) {
    const auto failure =
        end == chain_state::failed ? all_.at(resource).chain->facts().failure : std::nullopt;
    env_.deferred.add([this, resource, end, failure] {
        if (const auto found = all_.find(resource); found != all_.end()) {
            services::chain_facts now = found->second.chain->facts();
            now.failure = failure;
            env_.post(events::services_reported{resource, now, failure || now.state == end});
        }
    });
}

void service_runner::report_all() {
    std::vector<std::string> names;
    for (const auto& [name, resource] : env_.core.resources().all()) {
        if (!resource->control().in_effect().empty()) {
            names.push_back(name);
        }
    }
    for (const std::string& each : names) {
        if (const auto found = all_.find(each); found != all_.end()) {
            env_.post(events::services_reported{each, found->second.chain->facts()});
        }
    }
}

void service_runner::sync(const std::string& resource,
                          const std::function<void(const result<>&)>& ended) {
    all_.at(resource).sync->run(
        [this, ended](const result<>& how) { env_.deferred.add([ended, how] { ended(how); }); });
}

} // namespace lockstep::daemon
