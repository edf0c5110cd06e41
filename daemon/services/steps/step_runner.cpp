#include "daemon/services/steps/step_runner.hpp"

#include <filesystem>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/steps/mounted.hpp"
#include "daemon/services/steps/step_program.hpp"

namespace lockstep::services {

namespace {

using kind = step_end::kind;
using std::chrono::steady_clock;

constexpr std::chrono::milliseconds attempt_again_after{500};
constexpr std::chrono::seconds answers_soon{2};
constexpr std::chrono::seconds answers_within{10}; // systemd, of what it knows

} // namespace

step_runner::step_runner(qb_loop_t* loop, const service_step& step,
                         std::span<const service_step> chain, hooks calls)
    : step_(step), chain_(chain), calls_(std::move(calls)), slot_(loop),
      main_processes_(loop, calls_.may_have_failed), try_again_(loop, [this] { attempt(); }) {
    if (step.address) {
        guard_.emplace(loop, *step.address, [this](const std::string& line) { log(line); });
        network_.emplace(*step.address);
    }
    if (const auto* const mount = std::get_if<mount_step>(&step.what)) {
        mount_check_.emplace(loop, *mount, step.monitor_limit, [this](const std::string& failure) {
            tell({failure.empty() ? kind::done : kind::failed, failure});
        });
        mount_stop_.emplace(loop, step, chain, slot_,
                            mount_stop::hooks{[this](const step_end& how) { tell(how); },
                                              [this](const std::string& line) { log(line); }});
    }
}

void step_runner::run(verb what, bool is_probe) {
    what_ = what;
    is_probe_ = is_probe;
    is_repeated_ = false;
    began_ = steady_clock::now();
    try_again_.cancel();
    if (mount_stop_) {
        mount_stop_->cancel();
    }
    if (mount_check_ && (what != verb::look || is_probe)) {
        mount_check_->cancel();
    }
    attempt();
}

void step_runner::attempt() {
    if (guard_) {
        guard_->forget_caller();
        if (const result<> claimed = guard_->claim(); !claimed) {
            finish(what_ == verb::stop ? step_end{kind::done, {}}
                                       : step_end{kind::impossible, claimed.error().what});
            return;
        }
    }
    if (what_ == verb::stop) {
        main_processes_.stop();
        if (guard_) {
            guard_->stop();
            update_network(network_->prepare_removal());
        }
    } else if (what_ == verb::look && guard_ && guard_->is_running()) {
        tell({kind::done, {}}); // the address is absent only while the engine may not serve
        return;
    }
    if (const auto* const mount = std::get_if<mount_step>(&step_.what)) {
        switch (what_) {
        case verb::look:
            monitor_mount(*mount);
            return;
        case verb::start:
            start_mount(*mount);
            return;
        case verb::stop:
            mount_stop_->begin();
            return;
        }
    }
    const auto* const unit = std::get_if<unit_step>(&step_.what);
    if (unit != nullptr && (what_ != verb::look || is_probe_)) {
        ask_about_unit(unit->unit);
    } else if (guard_ && what_ == verb::start) {
        start_address();
    } else {
        run_program();
    }
}

void step_runner::postpone(const std::string& reason) {
    if (std::exchange(obstacle_, daemon::printable_line(reason)).empty()) {
        log(fmt::format("{} cannot be {} at present: {}", step_.name,
                        what_ == verb::look    ? "monitored"
                        : what_ == verb::start ? "started"
                                               : "stopped",
                        reason));
    }
    const auto limit = what_ == verb::start ? step_.start_limit : step_.stop_limit;
    if (what_ == verb::look || steady_clock::now() < began_ + limit) {
        try_again_.set(attempt_again_after);
    } else {
        finish({kind::failed, reason});
    }
}

void step_runner::ask_about_unit(const std::string& name) {
    slot_.run({question_about(name), {}, {}, answers_within},
              [this](const program_slot::program_end& end) {
                  if (end.lacks_resources) {
                      postpone(end.how.complaint);
                      return;
                  }
                  unit_ = parse_collective_unit(end.printed);
                  if (unit_.runs_nothing && what_ == verb::start) {
                      const std::string members = members_text(unit_);
                      log(fmt::format("{} runs nothing itself{}", step_.name,
                                      members.empty()
                                          ? ", and whether the service runs is not known: name the "
                                            "unit that runs it in lockstep.conf"
                                          : fmt::format("; {} is started, watched and stopped: "
                                                        "name that in lockstep.conf",
                                                        members)));
                  }
                  run_program();
              });
}

void step_runner::run_program() {
    slot_.run(program_for(step_, what_, is_probe_, unit_),
              [this](const program_slot::program_end& end) { tell(end_of(step_, what_, end)); });
}

void step_runner::start_address() {
    guard_->start_before_agent([this](const step_end& started) {
        if (started.how == kind::done) {
            run_program();
        } else {
            tell(started);
        }
    });
}

void step_runner::time_monitor() {
    const auto took = steady_clock::now() - began_;
    const auto usual = usual_monitor_time_.value_or(took);
    const auto is_slower = [](auto time, auto than) {
        return time > 2 * than + std::chrono::seconds(1);
    };
    // Only the second monitor shows whether the first one took the usual time.
    const bool first_was_slow = ++timed_monitors_ == 2 && is_slower(usual, took);
    if (first_was_slow || is_slower(took, usual)) {
        slow_monitor_.note();
    }
    usual_monitor_time_ = first_was_slow ? took : usual + (took - usual) / 4;
}

void step_runner::tell(const step_end& how) {
    // No stop follows these two, and the guard would add the address by itself.
    if (guard_ && what_ == verb::start &&
        (how.how == kind::impossible || how.how == kind::not_attempted)) {
        guard_->stop();
        update_network(network_->release());
    }
    if (how.how == kind::not_attempted) {
        postpone(how.reason);
        return;
    }
    // The agent fails if the address expires between its look and its removal.
    if (guard_ && what_ == verb::stop && how.how == kind::failed &&
        steady_clock::now() < began_ + step_.stop_limit && !std::exchange(is_repeated_, true)) {
        try_again_.set(std::chrono::seconds(0));
        return;
    }
    if (what_ == verb::look && how.how != kind::failed && obstacle_.empty()) {
        time_monitor();
    }
    if (network_ && how.how == kind::done && what_ != verb::stop) {
        update_network(network_->prepare());
    } else if (network_ && (how.how == kind::done || (how.how == kind::not_running && is_probe_))) {
        update_network(network_->release()); // the address may have expired without a daemon
    }
    if (how.how == kind::done && what_ != verb::stop) {
        if (const auto* const unit = std::get_if<unit_step>(&step_.what)) {
            main_processes_.watch(unit_.members.empty() ? std::vector{unit->unit} : unit_.members);
        } else if (guard_) {
            // The other nodes rely on the expiry, so a permanent address must not stay.
            guard_->start([this](const step_end& started) {
                if (started.how == kind::not_attempted) {
                    postpone(started.reason);
                    return;
                }
                if (started.how == kind::done && what_ == verb::start) {
                    network_->announce();
                }
                finish(started);
            });
            return;
        }
    }
    if (what_ == verb::start && how.how == kind::failed) {
        finish_failed_start(how);
    } else {
        finish(how);
    }
}

// A server seldom says on its standard error that it lacks space.
void step_runner::finish_failed_start(const step_end& how) {
    daemon::program test{
        {daemon::helper_program("lockstep-unmount"), "full"}, {}, {}, answers_soon};
    for (const service_step& each :
         chain_.first(static_cast<std::size_t>(&step_ - chain_.data()))) {
        if (const auto* const mount = std::get_if<mount_step>(&each.what)) {
            test.words.push_back(mount->directory);
        }
    }
    if (test.words.size() == 2) {
        finish(how);
        return;
    }
    slot_.run(std::move(test), [this, how](const program_slot::program_end& end) {
        const std::string full =
            end.how.exit_code == 0 ? end.printed.substr(0, end.printed.find('\n')) : "";
        finish({how.how, full.empty() ? how.reason : full + "; " + how.reason});
    });
}

std::string step_runner::progress() const {
    constexpr std::string_view mark = "lockstep-waits:";
    const std::string_view printed = what_ == verb::start ? slot_.printed_so_far() : "";
    const std::size_t at = printed.rfind(mark);
    const std::string_view rest = at != printed.npos ? printed.substr(at + mark.size(), 300) : "";
    return daemon::printable_line(rest.substr(0, rest.find('\n')));
}

void step_runner::finish(const step_end& how) {
    obstacle_.clear();
    calls_.ended(what_, {how.how, daemon::printable_line(how.reason)});
}

void step_runner::log(const std::string& line) const {
    calls_.said(daemon::printable_line(line));
}

// The address itself works, so this is no reason to move the service.
void step_runner::update_network(const result<>& changed) {
    const std::string problem = changed ? "" : changed.error().text();
    if (std::exchange(network_problem_, problem) != problem && !changed) {
        log(fmt::format("{}: {}", step_.name, problem));
    }
}

void step_runner::monitor_mount(const mount_step& mount) {
    const step_end found = look_at_mount(mount).state;
    if (found.how == kind::done && !is_probe_) {
        mount_check_->run();
    } else {
        tell(found);
    }
}

void step_runner::start_mount(const mount_step& mount) {
    const step_end found = look_at_mount(mount).state;
    if (found.how != kind::not_running) {
        tell(found);
        return;
    }
    std::error_code code;
    std::filesystem::create_directories(mount.directory, code); // mount says what is wrong with it
    if ((!mount.type.starts_with("ext") && mount.type != "auto") || has_option(mount, "ro") ||
        has_option(mount, "bind") || has_option(mount, "rbind")) {
        run_mount(mount);
        return;
    }
    // The mount follows whatever the check says: errors that remain must not stop a failover, and
    // the verdict goes on naming them.
    slot_.run({{daemon::helper_program("lockstep-unmount"), "repair", mount.device},
               {},
               {},
               std::chrono::milliseconds(step_.start_limit) / 2},
              [this, &mount](const program_slot::program_end& end) {
                  if (!end.printed.empty()) {
                      log(fmt::format("{}: {}(e2fsck: {})", step_.name, end.printed.substr(0, 1000),
                                      end.how.text()));
                  }
                  run_mount(mount);
              });
}

void step_runner::run_mount(const mount_step& mount) {
    daemon::program program = program_for(step_, verb::start, false);
    program.limit -= std::min(
        program.limit / 2,
        std::chrono::duration_cast<std::chrono::milliseconds>(steady_clock::now() - began_));
    slot_.run(std::move(program), [this, &mount](const program_slot::program_end& end) {
        // mount also fails if it has mounted, but cannot note that in a full /run.
        const bool is_mounted =
            end.how.exit_code.value_or(0) != 0 && look_at_mount(mount).state.how == kind::done;
        const step_end how = is_mounted ? step_end{kind::done, {}} : end_of(step_, what_, end);
        if (how.how == kind::done && releases_device(step_, chain_)) {
            thaw_new_mount(mount);
        } else {
            tell(how);
        }
    });
}

// A file system that was unmounted while frozen is still frozen at its next mount. If the thaw
// fails, the monitor reports that.
void step_runner::thaw_new_mount(const mount_step& mount) {
    slot_.run({{daemon::helper_program("lockstep-unmount"), "thaw", mount.directory},
               {},
               {},
               answers_within},
              [this](const program_slot::program_end&) {
                  tell({kind::done, {}});
              });
}

} // namespace lockstep::services
