// Reads drbd.conf and lockstep.conf, and gives the core and the fencer their settings.
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/handlers/rules.hpp"
#include "daemon/lockstepd/apply_helper.hpp"
#include "daemon/lockstepd/fencing_service.hpp"
#include "daemon/lockstepd/resource_table.hpp"
#include "daemon/lockstepd/shutdown_order.hpp"
#include "daemon/services/steps/address_claims.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::daemon {

class node_configuration {
public:
    node_configuration(const node_environment& env, fencing_service& fencing)
        : env_(env), fencing_(fencing), shutdown_order_(env.loop), address_claims_(env.loop) {}

    // After an error everything is as it was. The first call may use the last valid drbd.conf, and
    // the lockstep.conf of the applied version.
    result<> read();

    std::chrono::milliseconds score_delay() const { return score_delay_; }
    const std::string& watchdog() const { return watchdog_; }
    const handlers::rules& handler_rules() const { return handler_rules_; }
    // The hosts of drbd.conf that corosync does not list.
    const std::vector<supervision::fault>& unknown_hosts() const { return unknown_hosts_; }
    std::vector<supervision::fault> warnings() const;

private:
    result<> load(const std::string& text);
    bool load_applied_version(const error& of_file);
    std::optional<resource_terms> terms_of(const configured_resource& configured,
                                           const resource_policy& policy, bool dropped);
    void look_for_mistakes(const std::string& text);
    void claim_addresses(const policies& wanted);
    bool is_node_address(const std::string& address) const;
    std::optional<unsigned> home_site_of(const configured_resource& configured) const;
    void warn_of_unknown_host(const std::string& resource, const std::vector<std::string>& names);
    std::optional<node_id> node_called(const std::vector<std::string>& names) const;

    const node_environment& env_;
    fencing_service& fencing_;
    shutdown_order shutdown_order_;
    apply_helper lint_{env_, "lint"};
    std::vector<supervision::fault> warnings_;
    std::optional<supervision::fault> file_warning_; // while the applied version stands in for it
    services::address_claims address_claims_;
    bool was_read_ = false;
    std::chrono::milliseconds score_delay_{};
    std::string watchdog_;
    handlers::rules handler_rules_;
    std::vector<supervision::fault> unknown_hosts_;
};

} // namespace lockstep::daemon
