#include "daemon/lockstepd/health/service_probe.hpp"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/steps/step_program.hpp"
#include "kernel/base/file_replacement.hpp"

namespace lockstep::probes {

namespace {

constexpr const char* question_file = "/run/lockstepd.services";
constexpr auto hangs_after = 4 * facts::heartbeat_interval;
constexpr std::chrono::seconds killed_after{60};
constexpr std::chrono::seconds restart_pause{1};

supervision::fault fault_of(const std::string& resource, const facts::finding& found) {
    using kind = facts::finding_kind;
    const bool is_warning =
        found.kind == kind::file_system_full || found.kind == kind::file_system_nearly_full;
    const bool is_of_file_system = is_warning || found.kind == kind::file_system_errors ||
                                   found.kind == kind::file_system_hangs;
    return {is_of_file_system                 ? "file-system"
            : found.kind == kind::no_listener ? "service-address"
                                              : "service-data",
            resource,
            found.text,
            found.remedy,
            is_warning ? supervision::severity::degraded : supervision::severity::failed,
            std::string(name_of(found.kind))};
}

} // namespace

service_probe::service_probe(qb_loop_t* loop, const daemon::local_resources& resources,
                             const pacemaker_probe& pacemaker, const std::string& state_directory,
                             std::function<void()> changed)
    : loop_(loop), resources_(resources), pacemaker_(pacemaker), changed_(std::move(changed)),
      memory_file_(state_directory + "/written-outside"),
      had_memory_file_(::access(memory_file_.c_str(), F_OK) == 0) {}

// A resource starts after those that it is `with`, and stops before them.
void service_probe::add_with_hosts(const std::string& resource, std::set<std::string>& into) const {
    const auto found = resources_.all().find(resource);
    if (into.insert(resource).second && found != resources_.all().end()) {
        for (const std::string& each : found->second->terms().policy.with) {
            add_with_hosts(each, into);
        }
    }
}

// It has the serial number of the last question, so that it equals an unchanged one.
facts::subject service_probe::subject_of(const daemon::local_resource& resource) const {
    const std::string& name = resource.name();
    const auto before = question_.find(name);
    facts::subject made;
    if (resource.is_pacemakers()) {
        made = facts::subject_of(pacemaker_.steps_of(name), pacemaker_.declarations_of(name));
        const status::pacemaker_forecast forecast = pacemaker_.forecast_of(name);
        made.is_pacemakers = true;
        made.is_running = forecast.unknown.empty()
                              ? forecast.runs_on == resources_.node().name
                              : before != question_.end() && before->second.is_running;
    } else {
        made = facts::subject_of(resource.control().in_effect(), resource.terms().policy.declared);
        made.group = resource.decision().group;
        made.is_running = resource.services().state == services::chain_state::running &&
                          !resource.is_in_maintenance();
    }
    add_with_hosts(name, made.resources);
    made.serial = before != question_.end() ? before->second.serial : 0;
    return made;
}

bool service_probe::may_have_left_files(const std::string& resource) const {
    const auto given = answers_.find(resource);
    return given != answers_.end()
               ? std::ranges::count(given->second.findings, facts::finding_kind::state_outside,
                                    &facts::finding::kind) != 0
               : had_memory_file_ && !answered_once_.contains(resource);
}

void service_probe::poll() {
    facts::question wanted;
    for (const auto& [name, resource] : resources_.all()) {
        facts::subject its = resource->is_serving() || may_have_left_files(name)
                                 ? subject_of(*resource)
                                 : facts::subject{};
        if (its.is_empty()) {
            continue;
        }
        if (!resource->is_serving()) {
            its.units.clear();
            its.instances.clear();
            its.is_running = false;
        }
        if (const auto before = question_.find(name);
            before == question_.end() || before->second != its) {
            its.serial = ++serial_;
        }
        wanted[name] = std::move(its);
    }
    if (wanted != question_) {
        question_ = std::move(wanted);
        std::erase_if(answers_,
                      [this](const auto& each) { return !question_.contains(each.first); });
        is_sent_ = false;
    }
    if (question_.empty()) {
        program_.reset();
        problem_.clear();
        return;
    }
    send_question();
    supervise_program();
}

void service_probe::send_question() {
    if (is_sent_) {
        return;
    }
    const auto stored =
        replace_file(question_file, facts::to_line(question_), {.is_durable = false});
    is_sent_ = stored.has_value();
    if (!stored) {
        problem_ = daemon::printable_line(stored.error().text());
    } else if (program_ != nullptr) {
        program_->send_signal(facts::question_signal);
    }
}

// A program that hangs in the kernel does not end when it is killed, and gets no successor.
void service_probe::supervise_program() {
    const auto now = clock::now();
    if (program_ != nullptr && now > heard_at_ + hangs_after) {
        problem_ = "lockstep-facts, which examines the service, does not answer";
        if (now > heard_at_ + killed_after) {
            program_->kill();
        }
    }
    if (program_ != nullptr || !is_sent_ || now < start_at_) {
        return;
    }
    heard_at_ = now;
    line_.clear();
    program_ = std::make_unique<daemon::child_process>(
        loop_,
        daemon::program{
            {daemon::helper_program("lockstep-facts"), question_file, memory_file_}, {}, {}},
        daemon::child_process::hooks{[this](std::string_view text) { printed(text); },
                                     [this](const daemon::child_end& end) {
                                         problem_ = "lockstep-facts has ended: " +
                                                    daemon::printable_line(end.text());
                                         start_at_ = clock::now() + restart_pause;
                                         is_sent_ = false; // the file may be gone
                                         for (auto& each : answers_) {
                                             each.second.serial = 0;
                                         }
                                         changed_();
                                         program_.reset();
                                     }});
}

void service_probe::printed(std::string_view text) {
    heard_at_ = clock::now();
    bool has_changed = is_sent_ && !std::exchange(problem_, {}).empty();
    line_ += text;
    for (std::size_t end = 0; (end = line_.find('\n')) != std::string::npos;
         line_.erase(0, end + 1)) {
        if (end == 0) {
            continue;
        }
        for (auto& [name, given] :
             facts::answers_in(line_.substr(0, end)).value_or(facts::answers{})) {
            if (question_.contains(name)) {
                answers_[name] = std::move(given);
                answered_once_.insert(name);
                has_changed = true;
            }
        }
    }
    if (has_changed) {
        changed_();
    }
}

bool service_probe::is_waiting() const {
    return std::ranges::any_of(resources_.all(), [this](const auto& each) {
        const auto& [name, resource] = each;
        const auto asked = question_.find(name);
        return resource->is_serving() &&
               (asked != question_.end() ? !asked->second.is_running
                                         : !(resource->control().in_effect().empty() &&
                                             pacemaker_.steps_of(name).empty()));
    });
}

std::optional<std::string> service_probe::unexamined(const daemon::local_resource& resource) const {
    const std::string& name = resource.name();
    const facts::subject now = subject_of(resource);
    if (now.is_empty()) {
        return std::nullopt;
    }
    const auto asked = question_.find(name);
    const auto given = answers_.find(name);
    if (asked != question_.end() && !problem_.empty()) {
        return problem_;
    }
    const bool is_answered = now.is_running && asked != question_.end() && asked->second == now &&
                             given != answers_.end() && given->second.serial == now.serial;
    return is_answered ? given->second.unexamined : "the service is not examined yet";
}

std::vector<supervision::fault> service_probe::faults() const {
    std::vector<supervision::fault> all;
    for (const auto& [resource, given] : answers_) {
        for (const facts::finding& each : given.findings) {
            all.push_back(fault_of(resource, each));
        }
    }
    return all;
}

std::map<std::string, std::set<std::string>> service_probe::needs() const {
    std::map<std::string, std::set<std::string>> all;
    for (const auto& [resource, given] : answers_) {
        if (!given.needs.empty()) {
            all[resource] = given.needs;
        }
    }
    return all;
}

} // namespace lockstep::probes
