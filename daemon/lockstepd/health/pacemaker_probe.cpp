#include "daemon/lockstepd/health/pacemaker_probe.hpp"

#include <utility>

#include "agent/status/forecast_json.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/services/steps/pacemaker_steps.hpp"
#include "daemon/services/steps/step_program.hpp"

namespace lockstep::probes {

using program_end = services::program_slot::program_end;

constexpr std::chrono::seconds version_poll_interval{2};
constexpr std::chrono::seconds simulation_interval{60};
// For so long after a change of Pacemaker's status the previous forecast is still shown.
constexpr std::chrono::seconds outdated_after{5};

static std::vector<services::service_step> steps_in(const nlohmann::json& answer) {
    std::vector<services::pacemaker_primitive> service;
    for (const nlohmann::json& each : answer.value("members", nlohmann::json::array())) {
        service.push_back({each.value("id", ""), each.value("agent", "")});
        if (each.contains("parameters")) {
            each.at("parameters").get_to(service.back().parameters.emplace());
        }
    }
    return services::steps_for(service);
}

static services::service_declarations declarations_in(const nlohmann::json& answer) {
    services::service_declarations all;
    for (const nlohmann::json& each : answer.value("members", nlohmann::json::array())) {
        services::add_declarations(each.value("meta", std::map<std::string, std::string>{}), all);
    }
    return all;
}

pacemaker_probe::pacemaker_probe(qb_loop_t* loop, std::string node, hooks calls)
    : loop_(loop), node_(std::move(node)), calls_(std::move(calls)),
      slot_(loop, std::size_t{1} << 20U), poll_(loop, [this] { poll(); }),
      writes_(loop, [this] { configuration_written(); }) {
    poll_.set({});
}

status::pacemaker_forecast pacemaker_probe::forecast_of(const std::string& resource) const {
    const auto found = forecasts_.find(resource);
    if (!problem_.empty()) {
        return {.unknown = problem_};
    }
    if (found == forecasts_.end() || (outdated_from_ && clock::now() >= *outdated_from_)) {
        return {.unknown =
                    "Pacemaker's scheduler on " + node_ + " has not judged the latest change yet"};
    }
    return found->second;
}

bool pacemaker_probe::is_managed(const std::string& resource) const {
    const auto found = forecasts_.find(resource);
    return !basis_.empty() && found != forecasts_.end() && found->second.is_managed;
}

std::span<const services::service_step>
pacemaker_probe::steps_of(const std::string& resource) const {
    const auto found = steps_.find(resource);
    return found != steps_.end() ? found->second : std::span<const services::service_step>();
}

services::service_declarations pacemaker_probe::declarations_of(const std::string& resource) const {
    const auto found = declarations_.find(resource);
    return found != declarations_.end() ? found->second : services::service_declarations{};
}

// Whoever has just changed the configuration must not see the verdict from before.
void pacemaker_probe::configuration_written() {
    if (!basis_.empty()) {
        outdated_from_ = clock::now();
        basis_.clear();
        calls_.changed();
    }
    slot_.cancel();
    poll_.set(std::chrono::milliseconds(100));
}

void pacemaker_probe::poll() {
    if (calls_.question().empty()) {
        basis_.clear();
        forecasts_.clear();
        steps_.clear();
        declarations_.clear();
        poll_.set(version_poll_interval);
        return;
    }
    writes_.watch();
    slot_.run({{"cibadmin", "--query", "--local", "--no-children"}, {}, {}, outdated_after},
              [this](const program_end& end) { version_read(end); });
}

void pacemaker_probe::version_read(const program_end& end) {
    if (end.how.exit_code != 0) {
        end_round(end.how.too_late ? "Pacemaker does not answer on " + node_
                                   : "Pacemaker does not run on " + node_);
    } else if (end.printed + calls_.question() != basis_ ||
               clock::now() >= simulated_at_ + simulation_interval) {
        simulate(end.printed);
    } else {
        poll_.set(version_poll_interval);
    }
}

void pacemaker_probe::simulate(const std::string& version) {
    const std::string question = calls_.question();
    if (version + question != basis_ && !outdated_from_) {
        outdated_from_ = clock::now() + outdated_after;
    }
    slot_.run({{daemon::helper_program("lockstep-forecast"), "/run/lockstepd/forecast"},
               question,
               {},
               simulation_interval},
              [this, basis = version + question](const program_end& end) {
                  const auto read = nlohmann::json::parse(end.printed, nullptr, false);
                  if (end.how.exit_code != 0 || !read.is_object()) {
                      end_round("Pacemaker's scheduler could not be asked on " + node_ + ": " +
                                daemon::printable_line(end.how.text()));
                      return;
                  }
                  read.get_to(forecasts_);
                  for (const auto& [resource, answer] : read.items()) {
                      steps_[resource] = steps_in(answer);
                      declarations_[resource] = declarations_in(answer);
                      fencing_hosts_ = answer.value("fencing-hosts", fencing_hosts_);
                  }
                  basis_ = basis;
                  simulated_at_ = clock::now();
                  end_round({});
              });
}

void pacemaker_probe::end_round(const std::string& problem) {
    problem_ = problem;
    if (!problem.empty()) {
        basis_.clear();
    }
    outdated_from_.reset();
    poll_.set(version_poll_interval);
    calls_.changed();
}

// If this fails, Pacemaker's next monitor finds the failure.
void pacemaker_probe::report_failure(const std::string& resource) {
    const auto found = forecasts_.find(resource);
    if (found != forecasts_.end() && found->second.active_on.contains(node_)) {
        failure_reports_.try_emplace(resource, loop_)
            .first->second.run({{"crm_resource", "--fail", "--resource=" + found->second.primitive,
                                 "--node=" + node_},
                                {},
                                {},
                                simulation_interval},
                               [](const program_end&) {});
    }
}

} // namespace lockstep::probes
