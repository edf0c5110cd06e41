// lockstepd on a host of a mesh: the code that ships, with drbdadm and the events of its engine
// played.
#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "daemon/engines/resource_view.hpp"
#include "daemon/resources/local_resources.hpp"
#include "node_services.hpp"
#include "simulation/world/mesh_world.hpp"
#include "unit/arbiter/group.hpp"

namespace lockstep::simulation {

// What outlives the process.
struct mesh_machine {
    service_programs services;
    bool link_dropped = false;
    // Returns whether the node is off. Empty: there is no fencing device.
    std::function<bool(unsigned id)> fence;
};

class mesh_daemon final : daemon::node_ports, arbiter::test::surroundings {
public:
    static constexpr const char* resource = "data";

    // Corosync's numbers are the node ids plus one.
    mesh_daemon(mesh_world& in, arbiter::test::member& member, mesh_machine& machine);
    ~mesh_daemon() override { member_.around = nullptr; }

    // One turn of its loop.
    void turn();
    // `lockstep demote`
    void demote() { is_asked_to_demote_ = true; }
    daemon::local_resources& resources() { return resources_; }
    daemon::explanation explain() const;

private:
    using node_id = arbiter::node_id;

    void run(const std::string&, engines::command what,
             engines::engine_commands::on_end ended) override {
        orders_.emplace_back(what, std::move(ended));
    }
    std::unique_ptr<daemon::services>
    make_services(const std::string&, const std::vector<promoter::service_step>&) override;
    void wake_resources_at(instant when) override {
        resources_wake_ = std::min(resources_wake_, when);
    }
    instant now() const override { return world_.events.now(); }
    void changed() override { has_news_ = true; }
    void refuse(daemon::asker, const std::string& why) override { note(why); }
    void note(const std::string& line) override;
    void problem(const std::string& line) override { note(line); }

    void command(node_id, arbiter::engine_command what) override {
        due_.emplace_back([this, what] { resources_.obey(resource, what); });
    }
    void answer(node_id, std::uint64_t, arbiter::fence_answer) override {
        world_.fail_with("an answer that nobody has asked for");
    }
    void keep_dropped(node_id, bool dropped) override { machine_.link_dropped = dropped; }
    void fence(node_id, node_id which) override {
        due_.emplace_back(
            [this, which] { member_.mind->fenced(which, machine_.fence(which - 1)); });
    }
    void set_timer(node_id, instant when) override { arbiter_wakes_ = when; }
    void committed(node_id, const arbiter::resource_record&) override {
        due_.emplace_back([this] { resources_.committed(resource); });
    }
    void configured(node_id, const arbiter::node_set& members) override;
    void delivered(node_id, node_id from, const arbiter::message& what) override;

    void read_engine();
    void hear(const std::string& line);
    void carry_out_orders();
    void tell_engine(engines::command what);

    // Of the first order.
    struct progress {
        std::uint64_t engine = 0; // its incarnation
        unsigned open = 0;
        engines::command_end end{0, false, {}};
    };

    mesh_world& world_;
    arbiter::test::member& member_;
    mesh_machine& machine_;
    const unsigned id_;
    std::deque<std::function<void()>> due_;
    std::deque<std::pair<engines::command, engines::engine_commands::on_end>> orders_;
    std::shared_ptr<progress> under_way_;
    engines::resource_view view_;
    std::optional<std::uint64_t> engine_seen_; // its incarnation
    std::uint64_t changes_seen_ = 0;
    instant resources_wake_ = arbiter::never;
    instant arbiter_wakes_ = arbiter::never;
    bool has_news_ = true;
    bool is_asked_to_demote_ = false;
    daemon::local_resources resources_;
};

} // namespace lockstep::simulation
