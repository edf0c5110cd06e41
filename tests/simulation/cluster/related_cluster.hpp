// Three nodes with many resources of three replicas each, in virtual time. The arbiter, the
// placement and the resources are the code that ships, and read a real lockstep.conf. Engines and
// services are models, which check the relations at each start and stop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "daemon/resource/local_resources.hpp"
#include "simulation/world/random.hpp"
#include "unit/arbiter/group.hpp"

namespace lockstep::simulation {

class related_cluster final : arbiter::test::surroundings {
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
    ~related_cluster() override;

    void advance(instant time);
    void set_power(node_id node, bool is_on);
    void restart_daemon(node_id node);
    void break_service(const std::string& resource, node_id node);
    // These two do what the commands do. False: the command is refused.
    bool evict(const std::string& resource, std::optional<node_id> to = {});
    bool restart(const std::string& resource);

    daemon::local_resources& daemon_on(node_id node);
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

    void command(node_id /*at*/, arbiter::engine_command /*what*/) override {}
    void command_for(node_id at, const std::string& resource,
                     arbiter::engine_command what) override;
    void committed_for(node_id at, const std::string& resource,
                       const arbiter::resource_record& record) override;
    void answer(node_id /*at*/, std::uint64_t /*request*/, arbiter::fence_answer) override {}
    void keep_dropped(node_id /*at*/, bool /*dropped*/) override {}
    void fence(node_id /*at*/, node_id /*which*/) override {}
    void set_timer(node_id at, instant when) override;
    instant now() const override { return now_; }
    void configured(node_id at, const arbiter::node_set& members) override;
    void delivered(node_id at, node_id from, const arbiter::message& what) override;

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
    std::string log_;
    std::string failure_;
};

} // namespace lockstep::simulation
