#include "testbed.hpp"

#include "cluster.hpp"
#include "mesh_cluster.hpp"
#include "witness.hpp"

namespace lockstep::simulation {

namespace {

std::map<node_id, unsigned> parts_for(const std::set<unsigned>& isolated) {
    std::map<node_id, unsigned> parts;
    for (const unsigned each : isolated) {
        parts[each + 1] = each + 1;
    }
    return parts;
}

class pair_testbed final : public testbed {
public:
    explicit pair_testbed(const run_options& options)
        : pair_(draw_pair()), cluster_(options.seed, draw_cluster(options.seed)),
          witness_(cluster_, pair_) {
        cluster_.engines.verbose = options.verbose;
        cluster_.engines.models[0].zeroes_before(cluster_.engines.nodes[0]->data_sectors(0));
        cluster_.engines.on_acknowledged = [this, check = cluster_.engines.on_acknowledged](
                                               unsigned side, const client_request& request) {
            check(side, request);
            on_write_acknowledged(side);
        };
    }

    unsigned members() const override { return cluster_.size(); }
    node* host(unsigned id) override { return id < 2 ? cluster_.engines.nodes[id].get() : nullptr; }
    daemon::local_resources* lockstepd(unsigned id) override {
        return cluster_.at(id + 1).resources();
    }
    std::vector<network_faults*> links_of(unsigned /*id*/) override {
        return {&cluster_.engines.net.faults};
    }
    instant now() const override { return cluster_.engines.events.now(); }
    void advance(instant time) override { cluster_.engines.run_for(time); }
    void use_device(unsigned id) override {
        cluster_.engines.write(id, 0, 8 * cluster_.engines.random.below(20), 8, true);
        cluster_.engines.read(id, 0, 8 * cluster_.engines.random.below(20), 8);
    }
    void set_power(unsigned id, bool is_on) override {
        is_on ? cluster_.power_on(id + 1) : cluster_.power_off(id + 1);
    }
    void set_engine(unsigned id, bool runs) override {
        runs ? cluster_.start_engine(id + 1) : cluster_.kill_engine(id + 1);
    }
    void set_daemon(unsigned id, bool runs) override {
        runs ? cluster_.start_daemon(id + 1) : cluster_.kill_daemon(id + 1);
    }
    void hang_daemon(unsigned id, bool hangs) override { cluster_.hang_daemon(id + 1, hangs); }
    void hang_system_disk(unsigned id, bool hangs) override {
        cluster_.hang_system_disk(id + 1, hangs);
    }
    service_programs& services(unsigned id) override { return cluster_.at(id + 1).services(); }
    node_programs* handlers(unsigned id) override { return cluster_.at(id + 1).programs(); }
    void isolate(const std::set<unsigned>& ids) override { cluster_.split(parts_for(ids)); }
    bool replicas_are_in_sync() override { return cluster_.engines.is_in_sync(); }
    void compare_replicas() override { cluster_.engines.settle(); }
    std::string broken_promise() override { return cluster_.engines.failure(); }
    std::string description() override { return cluster_.describe(); }

private:
    static history_settings draw_pair() {
        history_settings made;
        made.node.device_sectors = 2048;
        made.node.net.ping_int_s = 1;
        made.node.disk.fencing = options::fencing::resource_and_stonith;
        made.disk_errors = true;
        return made;
    }

    // The simulated corosync passes through partial memberships. With four voters that is an even
    // split, which is a second fault.
    cluster_settings draw_cluster(std::uint64_t seed) const {
        random_source random(~seed);
        return {pair_.node,
                {.places = true, .has_services = true, .fencing_device = random.percent(50)},
                random.percent(70) ? 3U : 5U};
    }

    history_settings pair_;
    cluster cluster_;
    witness witness_;
};

class mesh_testbed final : public testbed, mesh_cluster {
public:
    explicit mesh_testbed(const run_options& options) : mesh_cluster(options) {
        on_acknowledged = [this](unsigned id, const client_request&) { on_write_acknowledged(id); };
        begin();
        const bool has_device = random.percent(50);
        for (unsigned id = 0; id < size(); ++id) {
            if (has_device) {
                machines_[id].fence = [this](unsigned victim) {
                    if (random.percent(75)) {
                        set_power(victim, false);
                    }
                    return off_.contains(victim);
                };
            }
            start_daemon(id);
        }
    }

    unsigned members() const override { return size(); }
    node* host(unsigned id) override { return nodes[id].get(); }
    daemon::local_resources* lockstepd(unsigned id) override {
        return daemons_[id] ? &daemons_[id]->resources() : nullptr;
    }
    std::vector<network_faults*> links_of(unsigned id) override {
        std::vector<network_faults*> all;
        for (unsigned other = 1; other < size(); ++other) {
            all.push_back(&between(id, (id + other) % size()).faults);
        }
        return all;
    }
    instant now() const override { return events.now(); }
    void advance(instant time) override { pass(time); }
    void use_device(unsigned id) override {
        submit(id, 0, operation::write, 8 * random.below(20), 8, true);
        submit(id, 0, operation::read, 8 * random.below(20), 8);
    }
    void set_power(unsigned id, bool is_on) override {
        if (!is_on) {
            off_.insert(id);
            group_.pause(id + 1, false);
            power_off(id);
        } else if (off_.erase(id) != 0) {
            adjust(id);
            start_daemon(id);
        }
    }
    void set_engine(unsigned id, bool runs) override { runs ? adjust(id) : nodes[id]->kill(); }
    void set_daemon(unsigned id, bool runs) override { runs ? start_daemon(id) : end_daemon(id); }
    void hang_daemon(unsigned id, bool hangs) override { group_.pause(id + 1, hangs); }
    void hang_system_disk(unsigned id, bool hangs) override { group_.hang_disk(id + 1, hangs); }
    service_programs& services(unsigned id) override { return machines_[id].services; }
    void isolate(const std::set<unsigned>& ids) override { group_.split(parts_for(ids)); }
    bool replicas_are_in_sync() override { return is_in_sync(); }
    void compare_replicas() override { settle(); }
    std::string broken_promise() override { return failure() + group_.fault(); }
    std::string description() override { return describe(); }

private:
    std::set<unsigned> off_;
};

} // namespace

std::unique_ptr<testbed> make_testbed(const run_options& options) {
    if (options.mesh) {
        return std::make_unique<mesh_testbed>(options);
    }
    return std::make_unique<pair_testbed>(options);
}

} // namespace lockstep::simulation
