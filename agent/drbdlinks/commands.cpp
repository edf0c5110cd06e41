#include "agent/drbdlinks/commands.hpp"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdlinks/change.hpp"
#include "agent/drbdlinks/command_line.hpp"
#include "agent/drbdlinks/configuration.hpp"
#include "agent/drbdlinks/console.hpp"
#include "agent/drbdlinks/edits.hpp"
#include "agent/drbdlinks/files.hpp"
#include "agent/drbdlinks/initialize.hpp"
#include "agent/drbdlinks/local_files.hpp"
#include "agent/drbdlinks/look.hpp"
#include "agent/drbdlinks/meta_data.hpp"
#include "agent/drbdlinks/status.hpp"

namespace lockstep::drbdlinks {

namespace {

// Exit codes by which init scripts (status) and cluster managers (monitor) know a state.
constexpr int code_degraded = 1;
constexpr int code_status_stopped = 3;
constexpr int code_monitor_stopped = 7;
constexpr int code_monitor_no_mountpoint = 2;
constexpr int code_not_configured = 6;

finding find_state(const invocation& how, const configuration& of) {
    std::vector<link_finding> links;
    for (const link& each : of.links) {
        const auto seen = look(each, how.suffix, false);
        if (!seen) {
            links.push_back({condition::broken, seen.error().what});
            continue;
        }
        const condition is = condition_of(each, *seen);
        links.push_back({is, is == condition::down ? fmt::format("{} is not linked", each.source)
                                                   : trouble_of(each, how.suffix, *seen)});
    }
    return judge(links, of.mountpoint, how.force || is_mounted(of.mountpoint).value_or(false));
}

int status(const invocation& how, const configuration& of, const console& to) {
    const finding found = find_state(how, of);
    switch (found.state) {
    case links_state::up:
        to.print("info: DRBD Links OK (present)");
        return 0;
    case links_state::down:
        to.print("info: DRBD Links stopped (not set up)");
        return code_status_stopped;
    case links_state::degraded:
        break;
    }
    to.print(fmt::format("info: DRBD Links degraded ({})", fmt::join(found.troubles, "; ")));
    return code_degraded;
}

// Says nothing, unless a cluster manager has to recover.
int monitor(const invocation& how, const configuration& of, const console& to) {
    if (has_edits(how, of)) {
        const owned_fd lock = lock_configuration(how.file);
        keep_edits(how, of, to);
    }
    const finding found = find_state(how, of);
    if (found.state != links_state::degraded) {
        return found.state == links_state::up ? 0 : code_monitor_stopped;
    }
    // A crash has left them. Nothing uses them without the file system, and a resource that seems
    // to run on two nodes is restarted on the one where it does.
    if (how.probe && !is_mounted(of.mountpoint).value_or(true)) {
        return code_monitor_stopped;
    }
    return to.complain({fmt::format("{}", fmt::join(found.troubles, "; ")),
                        {},
                        "To repair the links, run drbdlinks stop, then start",
                        code_degraded});
}

int list(const configuration& of, const console& to) {
    for (const link& each : of.links) {
        to.print(fmt::format("{} {} {}", each.source, each.destination, each.bind ? 1 : 0));
    }
    return 0;
}

int checklinks(const configuration& of, const console& to) {
    int code = 0;
    for (const link& each : of.links) {
        const auto there = look_at_destination(each);
        if (!there) {
            code = to.complain(there.error());
        } else if (*there == at_destination::nothing) {
            to.print(fmt::format("Does not exist: {}", each.destination));
            code = 1;
        }
    }
    return code;
}

int validate(const configuration& of, const console& to) {
    if (auto good = check_places(of); !good) {
        error why = good.error();
        why.code = code_not_configured;
        return to.complain(why);
    }
    return 0;
}

bool needs_mountpoint(verb what) {
    return what != verb::stop && what != verb::list && what != verb::checklinks;
}

int complain_of_mountpoint(verb what, const std::string& file, const console& to) {
    return to.complain({fmt::format("no mountpoint() in {}", file),
                        {},
                        "Add mountpoint('/where/it/is/mounted')",
                        what == verb::monitor ? code_monitor_no_mountpoint : code_no_mountpoint});
}

int start_or_stop(bool starts, const invocation& how, const configuration& of, const console& to) {
    keep_edits(how, of, to);
    const int code = starts ? start(how, of, to) : stop(how, of, to);
    if (code == 0) {
        starts ? remember_started(how.file) : forget_started(how.file);
    }
    return code;
}

int carry_out(const invocation& how, const configuration& of, const console& to) {
    if (of.mountpoint.empty() && needs_mountpoint(how.what)) {
        return complain_of_mountpoint(how.what, how.file, to);
    }
    const bool changes = how.what == verb::start || how.what == verb::stop ||
                         how.what == verb::automatic || how.what == verb::initialize ||
                         how.what == verb::hide;
    const owned_fd lock = changes ? lock_configuration(how.file) : owned_fd();
    switch (how.what) {
    case verb::start:
    case verb::stop:
        return start_or_stop(how.what == verb::start, how, of, to);
    case verb::automatic: {
        const auto mounted = is_mounted(of.mountpoint);
        if (!mounted) {
            return to.complain(mounted.error());
        }
        to.remark(1, fmt::format("{} is {}mounted", of.mountpoint, *mounted ? "" : "not "));
        return start_or_stop(*mounted, how, of, to);
    }
    case verb::status:
        return status(how, of, to);
    case verb::monitor:
        return monitor(how, of, to);
    case verb::list:
        return list(of, to);
    case verb::checklinks:
        return checklinks(of, to);
    case verb::initialize:
        return initialize_shared_storage(how, of, to);
    case verb::hide:
        return hide_local_files(how, of, to);
    case verb::validate:
        return validate(of, to);
    case verb::clean:
    case verb::meta_data:
    case verb::help:
        break;
    }
    return 1;
}

// What a missing file means: its links were never put up, or it lies on a file system that is not
// mounted any more, and a copy is here.
int without_file(invocation how, const error& why, console& to) {
    const bool can_use_copy =
        how.what == verb::stop || how.what == verb::status || how.what == verb::monitor;
    const auto copy = saved_copy_of(how.file);
    if (can_use_copy && copy && *copy != how.file) {
        to.remark(1, fmt::format("{} is not there, its copy is used: {}", how.file, *copy));
        how.file = *copy;
        if (const auto read = read_configuration(*copy)) {
            return carry_out(how, *read, to);
        }
    }
    if (how.what == verb::status || how.what == verb::monitor) {
        to.print(fmt::format("{} does not exist: its links are assumed to be stopped", how.file));
        return how.what == verb::status ? code_status_stopped : code_monitor_stopped;
    }
    error told = why;
    if (how.what == verb::stop) {
        told.remedy = "If the file is on the replicated file system, add cleanthisconfig(1) to it, "
                      "so that stop can use a local copy";
    }
    return to.complain(told);
}

// An edit takes effect at the next start. A cluster manager must not restart the service for it,
// and a stop must also remove the links that the file no longer has.
configuration in_effect(const invocation& how, configuration now) {
    const auto started = read_started(how.file);
    if (started && how.what == verb::monitor) {
        return *started;
    }
    if (started && how.what == verb::stop) {
        std::erase_if(now.links, [&started](const link& each) {
            return std::ranges::count(started->links, each.source, &link::source) != 0;
        });
        now.links.insert(now.links.begin(), started->links.begin(), started->links.end());
    }
    return now;
}

int run_for_file(const invocation& how, console& to) {
    const auto read = read_configuration(how.file);
    if (!read) {
        if (read.error().code == code_no_file) {
            return without_file(how, read.error(), to);
        }
        if (const auto started = read_started(how.file);
            started && (how.what == verb::stop || how.what == verb::monitor)) {
            to.warn(read.error().text() + "; using the configuration of the last start");
            return carry_out(how, *started, to);
        }
        const int code = to.complain(read.error());
        return how.what == verb::validate ? code_not_configured : code;
    }
    to.log_remarks(read->debug);
    return carry_out(how, in_effect(how, *read), to);
}

// At boot, and when the machine goes down: links that a crash has left would lead nowhere. Where
// the file system is mounted, a service may be using them.
int clean(invocation how, console& to) {
    std::vector<std::string> files = saved_copies();
    if (exists(how.file)) {
        files.insert(files.begin(), how.file);
    }
    how.what = verb::stop;
    int worst = 0;
    for (const std::string& each : files) {
        const auto read = read_configuration(each);
        if (!read) {
            worst = std::max(worst, to.complain(read.error()));
            continue;
        }
        const bool mounted =
            !read->mountpoint.empty() && is_mounted(read->mountpoint).value_or(false);
        if (mounted) {
            to.remark(0, fmt::format("{} is left alone: {} is mounted", each, read->mountpoint));
            continue;
        }
        how.file = each;
        worst = std::max(worst, carry_out(how, *read, to));
    }
    return worst;
}

} // namespace

int run(int argc, char** argv) {
    const auto how = read_command_line(argc, argv);
    if (!how) {
        return console(0, false).complain(how.error());
    }
    console to(how->verbosity, how->ocf);
    switch (how->what) {
    case verb::help:
        fmt::print("{}", help_text());
        return 0;
    case verb::meta_data:
        to.print(meta_data());
        return 0;
    case verb::clean:
        return clean(*how, to);
    default:
        return run_for_file(*how, to);
    }
}

} // namespace lockstep::drbdlinks
