// Carries out the core's orders for the services of all resources, and reports their state to it.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "daemon/lockstepd/environment.hpp"
#include "daemon/services/steps/device_sync.hpp"
#include "daemon/services/steps/service_chain.hpp"

namespace lockstep::daemon {

class service_runner {
public:
    explicit service_runner(const node_environment& env) : env_(env) {}

    void carry_out(const effects::order_services& order);
    void sync(const std::string& resource, const std::function<void(const result<>&)>& ended);
    // The details of the steps change without an event, so whoever shows them calls this first.
    void report_all();

private:
    struct resource_services {
        std::unique_ptr<services::service_chain> chain;
        std::unique_ptr<services::device_sync> sync;
    };

    void replace(const std::string& resource, const service_steps& steps);
    void report_later(const std::string& resource, std::optional<services::chain_state> end = {});

    const node_environment& env_;
    std::map<std::string, resource_services> all_;
};

} // namespace lockstep::daemon
