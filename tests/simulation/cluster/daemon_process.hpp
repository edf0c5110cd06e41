// lockstepd on one node: the code that ships (daemon/arbiter, daemon/resource), with a loop, a
// clock and programs in virtual time. All of it takes time, and may fail. Nodes without an engine
// keep the record and have no resources.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "daemon/resource/local_resources.hpp"
#include "simulation/cluster/engine_events.hpp"
#include "simulation/cluster/node_programs.hpp"
#include "simulation/cluster/node_services.hpp"
#include "unit/arbiter/group.hpp"

namespace lockstep::simulation {

// As lockstepd's settings, and lockstep.conf.
struct daemon_settings {
    instant lease = 500 * millisecond;
    instant outdate_limit = 5 * second;
    bool places = false; // promotion self; else manual
    bool moves_back = false;
    arbiter::node_id preferred = 0; // none
    bool has_services = false;
    bool fencing_device = false;
};

class daemon_process final : daemon::node_ports {
public:
    static constexpr const char* resource = "data";

    // `its`: the arbiter's part, by turns there and not.
    daemon_process(world& in, arbiter::test::member& its, const daemon_settings& settings);

    // It has been started, has ended, stands still or goes on.
    void started();
    void ended();
    void pause(bool paused);
    // The same of the engine and the machine.
    void engine_ended();
    // Commands and handlers end; drbdsetup events2 tells only what is different afterwards.
    void engine_replaced() { programs_->engine_ended(); }
    void power_lost();
    // When it runs; not at all if it ends before.
    void at_daemon(std::function<void()> what);

    // --- what the arbiter asks for, and what it has heard ---

    void command(arbiter::engine_command what);
    void answer(std::uint64_t request, arbiter::fence_answer with);
    void committed();
    void configured(const arbiter::node_set& members);
    void delivered(arbiter::node_id from, const arbiter::message& what);
    void keep_dropped(bool dropped) { link_dropped_ = dropped; }

    // --- what people type ---

    // `lockstep promote`, which waits until the node is primary; or is interrupted.
    void ask_to_promote(bool asked);
    // `lockstep demote`, which nobody interrupts.
    void demote();
    // `lockstep release`, `lockstep evict --to`
    void release();
    void evict(arbiter::node_id to);
    // `lockstep standby`, `leave`, `online`
    void leave(daemon::departure how);
    bool is_leaving() const { return resources_ && resources_->is_leaving(); }
    daemon::local_resources* resources() { return resources_.get(); } // null: it does not run
    service_programs& services() { return services_; }
    node_programs* programs() { return programs_ ? &*programs_ : nullptr; }
    // Of a daemon that runs.
    daemon::explanation explain() const;

private:
    static constexpr daemon::asker who_promotes = 1;
    static constexpr daemon::asker who_demotes = 2;

    // node_ports
    void run(const std::string& resource, engines::command what,
             engines::engine_commands::on_end ended) override;
    std::unique_ptr<daemon::service_set>
    make_services(const std::string& resource,
                  const std::vector<services::service_step>& steps) override;
    void wake_resources_at(arbiter::instant when) override;
    arbiter::instant now() const override { return world_.events.now(); }
    void changed() override;
    void refuse(daemon::asker who, const std::string& why) override;
    void note(const std::string& line) override;
    void problem(const std::string& line) override;

    bool has_engine() const { return member_.id() <= world_.size(); }
    unsigned side() const { return member_.id() - 1; }
    node& engine() const { return *world_.nodes[side()]; }
    daemon::resource_terms terms() const;
    void tell();

    world& world_;
    arbiter::test::member& member_;
    const daemon_settings settings_;

    // On the node, without the daemon too.
    std::optional<node_programs> programs_;
    service_programs services_;
    bool link_dropped_ = false; // on its disk
    bool standby_ = false;      // likewise

    // Of the process.
    std::uint64_t life_ = 0;
    bool paused_ = false;
    std::deque<std::function<void()>> held_; // until it goes on
    std::optional<engine_events> events_;
    bool telling_ = false;
    instant wakes_ = arbiter::never;
    std::unique_ptr<daemon::local_resources> resources_;
};

} // namespace lockstep::simulation
