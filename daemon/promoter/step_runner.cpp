#include "daemon/promoter/step_runner.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <utility>

#include <unistd.h>

#include <fmt/format.h>

#include "daemon/promoter/step_program.hpp"

namespace lockstep::promoter {

namespace {

using kind = step_end::kind;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds try_again_after{250};
// Users are asked to end first.
constexpr std::chrono::seconds kill_after{3};
constexpr std::chrono::seconds answers_within{10}; // systemd, of what it knows

} // namespace

step_runner::step_runner(qb_loop_t* loop, const service_step& step, hooks calls)
    : step_(step), calls_(std::move(calls)), slot_(loop),
      main_processes_(loop, calls_.may_have_failed), try_again_(loop, [this] { unmount(); }) {
    if (step.address) {
        guard_.emplace(loop, *step.address, calls_.said);
    }
}

void step_runner::run(verb what, bool is_probe) {
    what_ = what;
    began_ = steady_clock::now();
    try_again_.cancel();
    if (guard_) {
        guard_->forget_caller();
    }
    if (what == verb::stop) {
        main_processes_.stop();
        if (guard_) {
            guard_->stop();
        }
    } else if (what == verb::look && guard_ && guard_->is_running()) {
        tell({kind::done, {}}); // the address is absent only while the engine may not serve
        return;
    }
    if (const auto* const mount = std::get_if<mount_step>(&step_.what)) {
        switch (what) {
        case verb::look:
            tell(look_at_mount(*mount));
            return;
        case verb::start:
            start_mount(*mount);
            return;
        case verb::stop:
            stop_until_ = steady_clock::now() + step_.stop_limit;
            kill_from_ =
                steady_clock::now() + std::min<milliseconds>(kill_after, step_.stop_limit / 2);
            refusal_.clear();
            users_.clear();
            // An earlier umount may still write to the device, though nothing is mounted any more.
            slot_.run({{}, {}, {}, left()}, [this](const program_slot::program_end& end) {
                if (end.is_stuck) {
                    tell(end_of(step_, what_, end));
                } else {
                    unmount();
                }
            });
            return;
        }
    }
    const auto* const unit = std::get_if<unit_step>(&step_.what);
    if (unit != nullptr && (what != verb::look || is_probe)) {
        ask_about_unit(unit->unit, is_probe);
    } else {
        run_program(is_probe);
    }
}

void step_runner::ask_about_unit(const std::string& name, bool is_probe) {
    slot_.run({question_about(name), {}, {}, answers_within},
              [this, name, is_probe](const program_slot::program_end& end) {
                  unit_ = parse_collective_unit(end.printed);
                  if (unit_.runs_nothing && what_ == verb::start) {
                      const std::string members = members_text(unit_);
                      calls_.said(fmt::format(
                          "{} runs nothing itself{}", step_.name,
                          members.empty() ? ", and whether the service runs is not known: name the "
                                            "unit that runs it in lockstep.conf"
                                          : fmt::format("; {} is started, watched and stopped: "
                                                        "name that in lockstep.conf",
                                                        members)));
                  }
                  run_program(is_probe);
              });
}

void step_runner::run_program(bool is_probe) {
    slot_.run(program_for(step_, what_, is_probe, unit_),
              [this](const program_slot::program_end& end) { tell(end_of(step_, what_, end)); });
}

void step_runner::time_monitor() {
    const auto took = steady_clock::now() - began_;
    const auto usual = usual_monitor_time_.value_or(took);
    if (took > 2 * usual + std::chrono::seconds(1)) {
        slow_monitor_.note();
    }
    usual_monitor_time_ = usual + (took - usual) / 4;
}

void step_runner::tell(const step_end& how) {
    if (what_ == verb::look && how.how != kind::failed) {
        time_monitor();
    }
    if (how.how == kind::done && what_ != verb::stop) {
        if (const auto* const unit = std::get_if<unit_step>(&step_.what)) {
            main_processes_.watch(unit_.members.empty() ? std::vector{unit->unit} : unit_.members);
        } else if (guard_) {
            // The other nodes rely on the expiry, so a permanent address must not stay.
            guard_->start([this](const std::string& failure) {
                calls_.ended(what_, {failure.empty() ? kind::done : kind::failed, failure});
            });
            return;
        }
    }
    calls_.ended(what_, how);
}

void step_runner::start_mount(const mount_step& mount) {
    const step_end found = look_at_mount(mount);
    if (found.how != kind::not_running) {
        tell(found);
        return;
    }
    std::error_code code;
    std::filesystem::create_directories(mount.directory, code); // mount says what is wrong with it
    slot_.run(program_for(step_, verb::start, false),
              [this](const program_slot::program_end& end) { tell(end_of(step_, what_, end)); });
}

milliseconds step_runner::left() const {
    const auto until = std::chrono::duration_cast<milliseconds>(stop_until_ - steady_clock::now());
    return std::max(until, milliseconds(1));
}

// Nothing that others have mounted there.
bool step_runner::is_unmounted() const {
    const kind now = look_at_mount(std::get<mount_step>(step_.what)).how;
    return now == kind::not_running || now == kind::impossible;
}

void step_runner::unmount() {
    if (is_unmounted()) {
        tell({kind::done, {}});
        return;
    }
    slot_.run({{"umount", std::get<mount_step>(step_.what).directory}, {}, {}, left()},
              [this](const program_slot::program_end& end) { unmounted(end); });
}

void step_runner::unmounted(const program_slot::program_end& end) {
    if (!end.is_stuck && is_unmounted()) {
        tell({kind::done, {}});
    } else if (!end.is_stuck && end.how.too_late && !users_.empty()) {
        give_up();
    } else if (end.how.too_late || end.is_missing) {
        tell(end_of(step_, what_, end));
    } else {
        refusal_ = end.how.text();
        find_users();
    }
}

// -M: never those of the filesystem below, if it is not mounted any more.
void step_runner::find_users() {
    const auto& mount = std::get<mount_step>(step_.what);
    slot_.run({{"fuser", "-M", "-m", mount.directory}, {}, {}, left()},
              [this](const program_slot::program_end& end) { busy(end); });
}

void step_runner::busy(const program_slot::program_end& fuser) {
    const std::vector<process_name> users = users_in(fuser.printed);
    const std::string text =
        fuser.is_missing ? "an unknown process: install the package psmisc to identify it"
        : users.empty()  ? "no process: is it exported by NFS, or has it a loop device or swap?"
                         : text_of(users);
    // One that was killed has not found all.
    if (!fuser.how.too_late && std::exchange(users_, text) != text) {
        calls_.said(fmt::format("{} is in use by {}{}", step_.name, text,
                                step_.kill_users && !users.empty() ? ": they are killed" : ""));
    }
    if (steady_clock::now() + try_again_after >= stop_until_) {
        give_up();
        return;
    }
    if (step_.kill_users) {
        kill(users);
    }
    try_again_.set(try_again_after);
}

void step_runner::give_up() {
    tell({kind::failed,
          fmt::format("{}; in use by {}", refusal_, users_.empty() ? "somebody" : users_)});
}

void step_runner::kill(const std::vector<process_name>& users) const {
    const int how = steady_clock::now() >= kill_from_ ? SIGKILL : SIGTERM;
    for (const process_name& each : users) {
        if (each.pid > 1 && each.pid != ::getpid()) {
            ::kill(each.pid, how);
        }
    }
}

} // namespace lockstep::promoter
