// Three nodes with many resources of three replicas each, in virtual time. The daemon's core is the
// code that ships, and reads a real lockstep.conf. Engines, services and the disk
// are models; the services check the relations at each start and stop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "simulation/cluster/core_host.hpp"
#include "simulation/world/random.hpp"

namespace lockstep::simulation {

class related_cluster {
public:
    using node_id = arbiter::node_id;
    using instant = arbiter::instant;

    static constexpr node_id nodes = 3;
    static constexpr instant millisecond = 1'000'000;
    static constexpr instant second = 1000 * millisecond;

    // One resource on one machine. It outlives the daemon, but not the power.
    struct replica {
        bool is_synced = true;
        bool is_primary = false;
        bool is_started = false; // its service, until a stop has ended
        bool is_running = false; // and the start has ended
        bool is_broken = false;  // the service fails, and does not start
        bool cannot_stop = false;
        std::function<void()> on_failure{};
    };

    // The nodes are called n1, n2 and n3. Each resource needs a section, and gets one service.
    related_cluster(std::uint64_t seed, const std::string& settings);
    ~related_cluster();

    void advance(instant time);
    void set_power(node_id node, bool is_on);
    void restart_daemon(node_id node);
    void break_service(const std::string& resource, node_id node);
    // The commands of `lockstep`. False: it is refused at once.
    bool evict(const std::string& resource, std::optional<node_id> to = {});
    bool restart(const std::string& resource);
    void set_standby(node_id node, bool is_on);
    // The new version has another unit for each service. `answered` gets the command's result.
    bool apply(node_id node, core_host::on_answer answered = {});
    void hang_installation(node_id node, bool hangs);

    const core_host& daemon_on(node_id node) const;
    std::size_t versions_on(node_id node) const;
    replica& at(const std::string& resource, node_id node);
    node_id place_of(const std::string& resource); // of the running service; 0: none
    const daemon::policies& settings() const { return settings_; }
    // Each start and stop since the last call: "+db@1 -db@1".
    std::string take_events();
    const std::string& failure() const { return failure_.empty() ? group_.fault() : failure_; }

    random_source random;

private:
    class machine;
    class service;

    bool is_accepted(node_id node, const daemon::request& what, core_host::on_answer answered = {});
    void create_records();
    void engines_changed(const std::string& resource);
    arbiter::engine_facts facts_of(const std::string& resource, node_id node);
    void check_start(const std::string& resource, node_id node);
    void check_stop(const std::string& resource, node_id node);
    void require(bool holds, const std::string& what);

    daemon::policies settings_;
    arbiter::test::group group_;
    std::vector<std::unique_ptr<machine>> machines_;
    std::multimap<instant, std::function<void()>> events_;
    instant now_ = 100 * second;
    std::map<std::string, instant> last_ran_;
    std::uint64_t versions_made_ = 0;
    std::string log_;
    std::string failure_;
};

} // namespace lockstep::simulation
