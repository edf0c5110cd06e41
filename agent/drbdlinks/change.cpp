#include "agent/drbdlinks/change.hpp"

#include <sys/mount.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include <fmt/format.h>

#include "agent/drbdlinks/busy_mount.hpp"
#include "agent/drbdlinks/carry_out.hpp"
#include "agent/drbdlinks/files.hpp"
#include "agent/drbdlinks/holders.hpp"
#include "agent/drbdlinks/look.hpp"
#include "agent/drbdlinks/plan.hpp"
#include "agent/drbdlinks/services.hpp"

namespace lockstep::drbdlinks {

namespace {

result<> check_mountpoint(const configuration& of, bool force) {
    if (!exists(of.mountpoint)) {
        return fail(fmt::format("the mountpoint {} does not exist", of.mountpoint), {},
                    "Make the directory, and mount the file system there", code_no_mountpoint);
    }
    if (force) {
        return {};
    }
    const auto mounted = is_mounted(of.mountpoint);
    if (!mounted) {
        return tl::unexpected(mounted.error());
    }
    if (!*mounted) {
        return fail(fmt::format("nothing is mounted at {}", of.mountpoint), {},
                    "Mount the file system first, or use --force if that is meant");
    }
    return {};
}

result<> make_shared(const configuration& of) {
    if (of.shared && ::mount(nullptr, of.mountpoint.c_str(), nullptr, MS_SHARED, nullptr) != 0) {
        return fail_errno(errno, fmt::format("can't make the mount at {} shared", of.mountpoint));
    }
    return {};
}

result<std::vector<step>> plan_start(const link& of, const invocation& how, bool labels,
                                     const console& to) {
    const auto seen = look(of, how.suffix, labels);
    const auto there = look_at_destination(of);
    if (!seen || !there) {
        return tl::unexpected(seen ? there.error() : seen.error());
    }
    if (*there == at_destination::nothing && !of.bind) {
        to.warn(fmt::format("{} leads to {}, which does not exist yet", of.source, of.destination));
    }
    auto steps = plan_start(of, how.suffix, *seen, *there);
    if (steps && steps->empty()) {
        to.remark(1, fmt::format("{} is up", of.source));
    }
    return steps;
}

// In the order in which they are carried out; none if a link can't be made, which was said then.
std::optional<std::vector<step>> plan_all(const invocation& how, const configuration& of,
                                          const console& to) {
    const bool labels = of.selinux.value_or(kernel_has_selinux());
    std::vector<step> all;
    bool good = true;
    for (const link& each : of.links) {
        const auto steps = plan_start(each, how, labels, to);
        if (steps) {
            all.insert(all.end(), steps->begin(), steps->end());
        } else {
            to.complain(steps.error());
            good = false;
        }
    }
    return good ? std::optional(all) : std::nullopt;
}

bool restart_services(const configuration& of, const console& to) {
    bool good = true;
    const auto restart = [&](bool wanted, result<> (*service)()) {
        if (!wanted) {
            return;
        }
        if (const auto done = service(); !done) {
            to.warn(done.error().text());
            good = false;
        }
    };
    restart(of.restart_syslog, restart_syslog);
    restart(of.restart_cron, restart_cron);
    return good;
}

void save_for_boot(const std::string& file, const configuration& of, const console& to) {
    if (!of.clean_at_boot || file == main_file) {
        return;
    }
    if (const auto saved = save_copy(file); !saved) {
        to.warn(fmt::format("after a crash these links stay until the next stop: {}",
                            saved.error().text()));
    }
}

result<> take_down(const link& of, const invocation& how, const console& to, const witness& tell) {
    const auto seen = look(of, how.suffix, false);
    if (!seen) {
        return tl::unexpected(seen.error());
    }
    const std::string warning = warning_of_stop(of, how.suffix, *seen);
    return plan_stop(of, how.suffix, *seen)
        .and_then([&](const std::vector<step>& steps) {
            if (steps.empty() && warning.empty()) {
                to.remark(1, fmt::format("{} is down", of.source));
            }
            return carry_out(steps, tell);
        })
        .map([&] {
            if (!warning.empty()) {
                to.warn(warning);
            }
        });
}

result<> stop_link(const link& of, const invocation& how, const console& to, const witness& tell) {
    remove_moved_mounts(of);
    action last = action::label;
    result<> done = take_down(of, how, to, [&](const step& next) {
        last = next.what;
        tell(next);
    });
    if (done || last != action::unbind) {
        return done;
    }
    return move_busy_mount(of).and_then([&](const std::string& place) {
        to.warn(fmt::format("{0} is in use, so its mount has moved to {1}. Unmount that together "
                            "with the file system; fuser -vm {1} lists the processes",
                            of.source, place));
        return take_down(of, how, to, tell);
    });
}

} // namespace

int start(const invocation& how, const configuration& of, const console& to) {
    const auto good =
        check_places(of).and_then([&] { return check_mountpoint(of, how.force); }).and_then([&] {
            return make_shared(of);
        });
    if (!good) {
        return to.complain(good.error());
    }
    auto steps = plan_all(how, of, to);
    if (!steps) {
        return 1;
    }
    // A missing context is no reason to go without the links.
    const auto labels = std::stable_partition(
        steps->begin(), steps->end(), [](const step& each) { return each.what != action::label; });
    const std::vector<step> changes(steps->begin(), labels);
    save_for_boot(how.file, of, to);
    std::ranges::for_each(of.links, remove_moved_mounts);
    const witness tell = [&](const step& next) { to.remark(2, next.text()); };
    if (const auto done = carry_out_or_undo(changes, tell); !done) {
        return to.complain(done.error());
    }
    for (auto each = labels; each != steps->end(); ++each) {
        tell(*each);
        if (const auto done = carry_out(*each); !done) {
            to.warn(done.error().text());
        }
    }
    const bool has_restarted = changes.empty() || restart_services(of, to);
    if (!changes.empty()) {
        warn_of_holders(of, how.suffix, to);
    }
    return has_restarted ? 0 : 1;
}

int stop(const invocation& how, const configuration& of, const console& to) {
    bool changed = false;
    int worst = 0;
    for (auto next = of.links.rbegin(); next != of.links.rend(); ++next) {
        const auto done = stop_link(*next, how, to, [&](const step& one) {
            to.remark(2, one.text());
            changed = true;
        });
        if (!done) {
            worst = std::max(worst, to.complain(done.error()));
        }
    }
    if (changed) {
        restart_services(of, to);
    }
    return worst;
}

} // namespace lockstep::drbdlinks
