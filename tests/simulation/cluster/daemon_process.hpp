// lockstepd on one node: the core that ships, with a loop, a clock and programs in virtual time.
// All of it takes time, and may fail. Nodes without an engine keep the record and have no
// resources.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "simulation/cluster/core_host.hpp"
#include "simulation/cluster/engine_events.hpp"
#include "simulation/cluster/node_programs.hpp"
#include "simulation/cluster/node_services.hpp"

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
    bool has_leased_address = false;
    bool quorum_device = false;
};

class daemon_process final : public core_host {
public:
    static constexpr const char* resource_name = "data";

    daemon_process(world& in, arbiter::test::member& its, arbiter::node_id nodes,
                   const daemon_settings& settings);

    // It stands still, or goes on.
    void pause(bool paused);
    void engine_ended();
    // Commands and handlers end; drbdsetup events2 tells only what is different afterwards.
    void engine_replaced() { programs_->engine_ended(); }
    void power_lost();
    // When it runs; not at all if it ends before.
    void at_daemon(std::function<void()> what);
    void post_soon(daemon::event what);

    // --- what people type ---

    // `lockstep promote`, which waits until the node is primary; or is interrupted.
    void ask_to_promote(bool asked);
    // `lockstep demote`, which nobody interrupts.
    void demote();
    // `lockstep release`, `lockstep evict --to`
    void release();
    void evict(arbiter::node_id to);
    // `lockstep standby`, `leave --shutdown`, `online`
    void leave(daemon::departure how);
    bool is_leaving() const { return core() != nullptr && core()->resources().is_leaving(); }
    service_programs& services() { return services_; }
    node_programs* programs() { return programs_ ? &*programs_ : nullptr; }
    // Of a daemon that runs.
    daemon::explanation explain() const;

    std::function<void(arbiter::node_id)> on_fence;
    std::function<void()> on_start;

private:
    arbiter::instant now() const override { return world_.events.now(); }
    void call_at(arbiter::instant when, std::function<void()> what) override;
    void started() override;
    void stopped() override;
    using core_host::carry_out;
    void carry_out(const daemon::effects::run_command& order) override;
    void carry_out(const daemon::effects::order_services& order) override;
    void carry_out(const daemon::effects::fence& order) override { on_fence(order.node); }
    void carry_out(const daemon::effects::log& order) override { note(order.line); }

    bool has_engine() const { return member().id() <= world_.size(); }
    unsigned side() const { return member().id() - 1; }
    node& engine() const { return *world_.nodes[side()]; }
    daemon::resource_terms terms();
    void beat();
    void type(daemon::verb what, const std::string& node = {});
    void note(const std::string& line);

    world& world_;
    const daemon_settings settings_;

    // On the node, without the daemon too.
    std::optional<node_programs> programs_;
    service_programs services_;

    // Of the process.
    std::uint64_t life_ = 0;
    bool paused_ = false;
    std::deque<std::function<void()>> held_; // until it goes on
    std::optional<engine_events> events_;
    std::unique_ptr<node_services> chain_;
    std::map<std::uint64_t, daemon::client_number> handlers_; // by their requests
    daemon::client_number promotion_ = 0;
};

} // namespace lockstep::simulation
