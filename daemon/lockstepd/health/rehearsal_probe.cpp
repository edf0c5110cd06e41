#include "daemon/lockstepd/health/rehearsal_probe.hpp"

#include <algorithm>
#include <ctime>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"

namespace lockstep::probes {

namespace {

constexpr std::chrono::seconds rehearsal_helper_limit{30};

// A node that has just started or lost its service has other work. The same pause follows each
// start.
arbiter::instant after_pause(std::chrono::seconds interval) {
    const auto pause = std::min<std::chrono::seconds>(interval, std::chrono::minutes(15));
    return daemon::boot_time() + static_cast<arbiter::instant>(pause.count()) * supervision::second;
}

} // namespace

rehearsal_probe::rehearsal_probe(qb_loop_t* loop, const daemon::local_resources& resources,
                                 const pacemaker_probe& pacemaker, std::string state_directory)
    : resources_(resources), pacemaker_(pacemaker), state_directory_(std::move(state_directory)),
      slot_(loop, rehearsal::records_bytes_max) {
    load({});
}

bool rehearsal_probe::may_rehearse(const daemon::local_resource& resource) const {
    const auto& engine = resource.engine();
    return resource.terms().policy.rehearsal.interval.count() != 0 && engine && !engine->primary &&
           engine->up_to_date && engine->connected && !resource.is_in_maintenance() &&
           !resources_.is_leaving() &&
           (resource.is_pacemakers() ? !pacemaker_.steps_of(resource.name()).empty()
                                     : !resource.terms().policy.services.empty());
}

// A service that runs here is better evidence than a rehearsal that has failed.
bool rehearsal_probe::is_obsolete(const std::string& name, const rehearsal::record& kept) {
    const auto found = resources_.all().find(name);
    if (found == resources_.all().end() || !found->second->terms().has_disk) {
        return known_.erase(name) != 0;
    }
    known_.insert(name);
    const daemon::local_resource& resource = *found->second;
    return (kept.last.has_failed() || !kept.obstacle.empty()) && resource.is_serving() &&
           (resource.is_pacemakers()
                ? pacemaker_.forecast_of(name).runs_on == resources_.node().name
                : resource.services().state == services::chain_state::running);
}

void rehearsal_probe::poll() {
    if (is_busy_) {
        return;
    }
    std::vector<std::string> obsolete;
    for (const auto& [name, kept] : records_.value_or(rehearsal::records{})) {
        if (is_obsolete(name, kept)) {
            obsolete.push_back(name);
        }
    }
    std::error_code missing;
    if (!records_ || !obsolete.empty() ||
        std::filesystem::last_write_time(rehearsal::change_mark, missing) != loaded_mark_) {
        load(obsolete);
    } else {
        start_next();
    }
}

void rehearsal_probe::load(const std::vector<std::string>& obsolete) {
    std::error_code missing;
    const auto mark = std::filesystem::last_write_time(rehearsal::change_mark, missing);
    daemon::program helper{
        {daemon::helper_program("lockstep-rehearse"), "results", state_directory_},
        {},
        {},
        rehearsal_helper_limit};
    helper.words.insert(helper.words.end(), obsolete.begin(), obsolete.end());
    is_busy_ = true;
    slot_.run(std::move(helper), [this, mark](const services::program_slot::program_end& end) {
        is_busy_ = false;
        auto read = rehearsal::decode_records(end.printed);
        // A build without the helper has no results.
        if (read || (end.is_missing && !end.lacks_resources)) {
            records_ = std::move(read).value_or(rehearsal::records{});
            loaded_mark_ = mark;
        }
    });
}

void rehearsal_probe::start_next() {
    auto before = std::exchange(not_before_, {});
    for (const auto& [name, resource] : resources_.all()) {
        if (!may_rehearse(*resource)) {
            continue;
        }
        const std::chrono::seconds interval = resource->terms().policy.rehearsal.interval;
        arbiter::instant& earliest = not_before_[name] =
            std::min(after_pause(interval), before.try_emplace(name, arbiter::never).first->second);
        const auto kept = records_->find(name);
        if (!is_busy_ && daemon::boot_time() >= earliest &&
            (kept == records_->end() || kept->second.is_due(interval, std::time(nullptr)))) {
            earliest = after_pause(interval);
            is_busy_ = true;
            slot_.run(
                {{daemon::helper_program("lockstep-rehearse"), "start", state_directory_, name},
                 {},
                 {},
                 rehearsal_helper_limit},
                [this](const services::program_slot::program_end&) { is_busy_ = false; });
        }
    }
}

void rehearsal_probe::add_to(supervision::node_health& own) const {
    const auto detection = resources_.node().cluster.detection;
    for (auto& [name, outlook] : own.takeovers) {
        outlook.is_checked &= records_.has_value();
        if (!records_ || !records_->contains(name)) {
            continue;
        }
        const rehearsal::record& kept = records_->at(name);
        const std::string repetition =
            fmt::format("lockstep rehearse {} --node {}", name, resources_.node().name);
        if (kept.last.has_passed()) {
            outlook.rehearsal = {kept.last.time_s,
                                 kept.last.start_ms + static_cast<std::uint64_t>(detection.count()),
                                 !kept.last.left_out.empty()};
        } else if (kept.last.has_failed()) {
            own.faults.push_back(
                {"rehearsal", name,
                 daemon::printable_line(fmt::format("a rehearsal has failed at {}: {}",
                                                    kept.last.failed_step, kept.last.cause())),
                 "Correct that there, and run " + repetition, supervision::severity::failed,
                 "rehearsal-failed"});
        }
        if (!kept.obstacle.empty()) {
            own.faults.push_back(
                {"rehearsal", name,
                 daemon::printable_line("the last rehearsal could not run: " + kept.obstacle),
                 "That is no fault of the service; to try again, run " + repetition,
                 supervision::severity::degraded});
        }
    }
}

} // namespace lockstep::probes
