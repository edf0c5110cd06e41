#include "daemon/lockstepd/health/takeover_probe.hpp"

#include <fcntl.h>

#include <fstream>
#include <utility>

#include <fmt/format.h>

#include "daemon/services/facts/node_needs.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::probes {

namespace {

constexpr arbiter::instant check_interval = 10 * supervision::second;
constexpr arbiter::instant check_interval_with_faults = 3 * supervision::second;

bool is_standby(const daemon::local_resource& resource) {
    return resource.terms().has_disk && !resource.is_serving() && !resource.is_in_maintenance();
}

// The open loads a module. The engine makes a device node of its own if /dev lacks one.
bool has_driver(const std::string& name, const char* node) {
    std::ifstream drivers("/proc/misc");
    for (std::string word; drivers >> word;) {
        if (word == name) {
            return true;
        }
    }
    return owned_fd(::open(node, O_RDWR | O_CLOEXEC)).valid();
}

std::string obstacle_of_front_end(const std::string& front_end) {
    using driver = std::pair<const char*, const char*>;
    const auto needed =
        front_end == "loop"
            ? std::vector<driver>{{"fuse", "/dev/fuse"}, {"loop-control", "/dev/loop-control"}}
        : front_end == "ublk" ? std::vector<driver>{{"ublk-control", "/dev/ublk-control"},
                                                    {"device-mapper", "/dev/mapper/control"}}
                              : std::vector<driver>{};
    for (const auto& [name, node] : needed) {
        if (!has_driver(name, node)) {
            return fmt::format("a takeover could not create the device: the kernel offers no {}",
                               node);
        }
    }
    return {};
}

} // namespace

takeover_probe::takeover_probe(qb_loop_t* loop, const daemon::local_resources& resources,
                               const pacemaker_probe& pacemaker,
                               std::function<std::string(const std::string&)> front_end_of)
    : resources_(resources), pacemaker_(pacemaker), front_end_of_(std::move(front_end_of)),
      slot_(loop), next_(loop, [this] { running_ ? go_on() : poll(); }) {}

std::span<const services::service_step>
takeover_probe::steps_of(const daemon::local_resource& resource) const {
    return resource.is_pacemakers() ? pacemaker_.steps_of(resource.name())
                                    : std::span(resource.terms().policy.services);
}

const std::set<std::string>&
takeover_probe::needs_of(const daemon::local_resource& resource) const {
    static const std::set<std::string> none;
    const auto found = needs_.find(resource.name());
    return found != needs_.end() && !steps_of(resource).empty() ? found->second : none;
}

// Only a Primary that has examined its service knows all needs.
bool takeover_probe::peer_reported(const supervision::node_health& what) {
    const auto before = needs_;
    for (const auto& [resource, obstacle] : what.unexamined) {
        if (const auto found = what.needs.find(resource); found != what.needs.end()) {
            needs_[resource] = found->second;
        } else if (obstacle.empty()) {
            needs_.erase(resource);
        }
    }
    return needs_ != before;
}

// Null unless it is about the present steps and needs.
const takeover_probe::finding*
takeover_probe::finding_of(const daemon::local_resource& resource) const {
    const auto found = findings_.find(resource.name());
    return found != findings_.end() &&
                   services::are_same(found->second.steps, steps_of(resource)) &&
                   found->second.needs == needs_of(resource)
               ? &found->second
               : nullptr;
}

bool takeover_probe::is_checked(const daemon::local_resource& resource) const {
    const finding* const found = finding_of(resource);
    return found != nullptr && !found->is_undecided;
}

const daemon::local_resource* takeover_probe::next_due() const {
    const daemon::local_resource* first = nullptr;
    arbiter::instant first_due = now();
    for (const auto& [name, resource] : resources_.all()) {
        if (!is_standby(*resource)) {
            continue;
        }
        if (finding_of(*resource) == nullptr) {
            return resource.get();
        }
        if (const arbiter::instant due = findings_.at(name).due_at;
            due < first_due && now() >= pause_until_) {
            first = resource.get();
            first_due = due;
        }
    }
    return first;
}

void takeover_probe::poll() {
    // The search counts towards the pause, because with many resources it takes the longest.
    arbiter::instant began = now();
    const auto is_obsolete = [this](const auto& each) {
        const auto found = resources_.all().find(each.first);
        return found == resources_.all().end() || found->second->is_serving();
    };
    std::erase_if(findings_, is_obsolete);
    std::erase_if(needs_, is_obsolete);
    while (const daemon::local_resource* const resource = running_ ? nullptr : next_due()) {
        const auto steps = steps_of(*resource);
        running_ = {
            resource->name(), {{steps.begin(), steps.end()}, needs_of(*resource)}, 0, began};
        if (std::string text = obstacle_of_front_end(front_end_of_(resource->name()));
            !text.empty()) {
            running_->so_far.obstacles.push_back({std::move(text)});
        }
        go_on();
        began = now();
    }
}

void takeover_probe::go_on() {
    const std::span<const services::service_step> steps = running_->so_far.steps;
    while (running_->next_step < steps.size()) {
        const services::step_check check(steps[running_->next_step],
                                         steps.first(running_->next_step));
        if (auto program = check.program()) {
            slot_.run(
                *std::move(program), [this, check](const services::program_slot::program_end& end) {
                    // A program that the daemon could not start says nothing about the step.
                    if (!end.lacks_resources) {
                        running_->so_far.is_undecided |= services::step_check::is_undecided(end);
                        note(check.obstacle(end), end.how.too_late);
                    }
                    next_.set(std::chrono::seconds(end.lacks_resources ? 1 : 0));
                });
            return;
        }
        note(check.obstacle(std::nullopt));
    }
    running_->has_checked_needs || running_->so_far.needs.empty() ? end_check() : check_needs();
}

void takeover_probe::check_needs() {
    slot_.run(facts::program_for_needs(running_->so_far.needs),
              [this](const services::program_slot::program_end& end) {
                  const auto lacking = facts::lacking_needs(end.how, end.printed);
                  running_->has_checked_needs = !end.lacks_resources;
                  if (running_->has_checked_needs && lacking != "") {
                      running_->so_far.obstacles.push_back(
                          {lacking ? "a takeover would fail: " + *lacking
                                   : "a takeover might fail: " + lacking.error().what,
                           !lacking});
                  }
                  next_.set(std::chrono::seconds(end.lacks_resources ? 1 : 0));
              });
}

void takeover_probe::note(const std::string& reason, bool is_slow_check) {
    const services::service_step& step = running_->so_far.steps.at(running_->next_step++);
    if (!reason.empty()) {
        running_->so_far.obstacles.push_back(
            {fmt::format("a takeover {} not start {}: {}", is_slow_check ? "might" : "could",
                         step.name, reason),
             is_slow_check,
             !is_slow_check && !step.address &&
                 std::holds_alternative<services::agent_step>(step.what)});
    }
}

void takeover_probe::end_check() {
    finding& found = findings_[running_->resource] = std::move(running_->so_far);
    found.due_at =
        now() + (found.obstacles.empty() && !found.is_undecided ? check_interval
                                                                : check_interval_with_faults);
    const arbiter::instant pause = 9 * (now() - running_->began);
    pause_until_ = now() + pause;
    running_.reset();
    next_.set({});
}

std::vector<supervision::fault> takeover_probe::faults() const {
    std::vector<supervision::fault> all;
    for (const auto& [resource, found] : findings_) {
        for (const obstacle& each : found.obstacles) {
            all.push_back(
                {"takeover", resource, each.text,
                 each.is_slow_check
                     ? "Look for a high load or a slow disk there; lockstepd checks again by itself"
                     : "Install or correct that there; lockstepd checks again by itself",
                 supervision::severity::failed, each.is_of_agent ? "agent-refuses" : ""});
        }
    }
    return all;
}

} // namespace lockstep::probes
