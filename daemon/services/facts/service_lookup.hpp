// Asks systemd for the units of one service, and its commands of `data-paths` for their paths. It
// repeats both, because the answers change with the configuration of the server.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "daemon/services/facts/data_report.hpp"
#include "daemon/services/facts/inquiry.hpp"
#include "daemon/services/facts/unit_family.hpp"
#include "daemon/services/steps/program_slot.hpp"

namespace lockstep::facts {

class service_lookup {
public:
    // `changed` must not destroy this object.
    service_lookup(qb_loop_t* loop, std::function<void()> changed);

    // `services` is the number of those that share this node's time for lookups.
    void begin(const subject& service, std::size_t services);

    // Both are the last that were found.
    const unit_family& units() const { return units_; }
    const data_report& data() const { return data_; }
    // Why these two may be incomplete; empty if they are not.
    const std::string& problem() const { return problem_; }

private:
    using clock = std::chrono::steady_clock;

    void ask_systemd();
    void run_command(std::size_t index, data_report so_far);
    void end_round(const std::string& problem);

    const std::function<void()> changed_;
    subject service_;
    std::size_t services_ = 1;
    unit_family units_;
    data_report data_;
    std::string problem_;
    clock::time_point began_;
    services::program_slot slot_;
    daemon::loop_timer next_;
};

} // namespace lockstep::facts
