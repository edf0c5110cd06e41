// Tells the services of one resource what is wanted of them, each time that changes. It replaces
// them after a change of lockstep.conf, and restarts them on request. Sans I/O.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "daemon/arbiter/message.hpp"
#include "daemon/resource/outbox.hpp"
#include "daemon/services/steps/step_sequence.hpp"

namespace lockstep::daemon {

using service_steps = std::vector<services::service_step>;

// The new steps do all that the old ones do, in the same order, so they can take these over while
// they run. Limits and intervals may differ, and further steps may follow.
bool can_adopt(const service_steps& running, const service_steps& wanted);

class service_control {
public:
    service_control(outbox& out, std::string resource, service_steps steps);
    ~service_control();
    service_control(const service_control&) = delete;
    service_control& operator=(const service_control&) = delete;

    // Services that run stay as they are until their next start, or until renew().
    void configure(service_steps steps);
    void renew();

    void run(arbiter::instant not_before, bool is_held, bool is_paused);
    // After a stop has failed, the next one has the configured limits.
    void stop();
    // The next run() or stop() reaches the services even if nothing has changed.
    void repeat() { told_.reset(); }
    // Returns whether their state has changed.
    bool reported(const services::chain_facts& now);
    void stop_ended(bool is_stopped) { has_failed_stop_ = !is_stopped; }
    bool has_failed_stop() const { return has_failed_stop_; } // and none has succeeded since

    // Without a step the owner stops all services while is_down_for_restart(), and then runs them.
    void begin_restart(std::optional<std::size_t> step);
    bool is_down_for_restart();
    bool is_restarting() const { return restart_ != restart::none; }
    void end_restart(std::string problem = {});
    const std::string& restart_problem() const { return restart_problem_; }

    // As last reported. The state is the expected one from an order until the next report.
    const services::chain_facts& facts() const { return facts_; }
    arbiter::report::service_state reported_state() const;
    const service_steps& in_effect() const { return in_effect_; }
    bool is_free() const;
    bool was_told_to_run() const { return told_ && told_->runs; }

private:
    enum class restart : std::uint8_t { none, stopping, starting };
    struct order {
        bool runs = false;
        arbiter::instant not_before = 0;

        bool operator==(const order&) const = default;
    };

    void replace(service_steps steps);
    void give(effects::order_services::kind what, arbiter::instant not_before = 0,
              std::size_t step = 0);

    outbox& out_;
    const std::string resource_;
    service_steps configured_;
    service_steps in_effect_;
    services::chain_facts facts_;
    std::optional<order> told_;
    bool is_started_ = false; // the last order was a start, also after repeat()
    bool are_starts_held_ = false;
    bool has_failed_stop_ = false;
    restart restart_ = restart::none;
    std::string restart_problem_; // of the last restart
};

} // namespace lockstep::daemon
