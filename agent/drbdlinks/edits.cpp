#include "agent/drbdlinks/edits.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <optional>
#include <thread>
#include <tuple>

#include <fmt/format.h>

#include "agent/drbdlinks/carry_out.hpp"
#include "agent/drbdlinks/entries.hpp"
#include "agent/drbdlinks/files.hpp"
#include "agent/drbdlinks/look.hpp"
#include "agent/drbdlinks/run_program.hpp"

namespace lockstep::drbdlinks {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds editor_time{2000};
// This outlasts the freeze of a snapshot, and ends before the usual limit of a monitor.
constexpr milliseconds copy_limit{15000};

bool becomes_true(milliseconds limit, const auto& condition) {
    const auto deadline = std::chrono::steady_clock::now() + limit;
    while (!condition()) {
        if (std::chrono::steady_clock::now() >= deadline) {
            return false;
        }
        std::this_thread::sleep_for(milliseconds(20));
    }
    return true;
}

using file_version = std::tuple<ino_t, off_t, time_t, long>;

// None unless the path is a regular file.
std::optional<file_version> version_of(const std::string& path) {
    struct ::stat status = {};
    if (::lstat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) {
        return std::nullopt;
    }
    return file_version{status.st_ino, status.st_size, status.st_mtim.tv_sec,
                        status.st_mtim.tv_nsec};
}

// The kernel refuses a read lease while a process has the file open for writing.
bool has_writer(const std::string& path) {
    ::signal(SIGIO, SIG_IGN);
    const owned_fd file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    return file.valid() && ::fcntl(file.get(), F_SETLEASE, F_RDLCK) != 0 && errno == EAGAIN;
}

// A file that a crash has left may be older than what another node has written since.
bool is_running(const invocation& how, const configuration& of) {
    return read_started(how.file) && (how.force || is_mounted(of.mountpoint).value_or(false));
}

bool is_linked(const link& at, const std::string& suffix) {
    return !at.bind && exists(at.source + suffix);
}

bool is_edited(const link& at, const std::string& suffix) {
    return is_linked(at, suffix) && version_of(at.source) &&
           !is_mounted(at.source).value_or(true) && look_at_destination(at) == at_destination::file;
}

// A program does this, because the replicated file system may not answer.
result<> copy_to_destination(const std::string& file, const link& of) {
    constexpr const char* script = R"(cp -a -T --remove-destination -- "$1" "$3" && sync -- "$3" &&
        ln -f -T -- "$2" "$4" && mv -f -T -- "$3" "$2" && exec sync -- "${2%/*}/"
        rm -f -- "$3"; exit 1)";
    return run_program({"/bin/sh", "-c", script, "drbdlinks", file, of.destination,
                        hidden_name(of.destination, "copy"),
                        hidden_name(of.destination, "previous")},
                       copy_limit)
        .map_error([&](const error&) {
            return error{fmt::format("can't copy {} to {}", file, of.destination), of.where,
                         "Check that the file system has room and accepts writes"};
        });
}

// Another edit may arrive during the copy, so the displaced file is compared afterwards.
result<> keep_edit(const link& of) {
    if (!becomes_true(editor_time, [&] { return !has_writer(of.source); })) {
        return fail(fmt::format("a process has replaced the link {}, and still writes that file",
                                of.source));
    }
    const auto copied = version_of(of.source);
    const std::string displaced = free_hidden_name(of.source, "edit");
    return copy_to_destination(of.source, of)
        .and_then([&] {
            return carry_out(step{action::link, displaced, of.destination});
        })
        .and_then([&] { return exchange_entries(displaced, of.source); })
        .and_then([&] {
            becomes_true(editor_time, [&] { return !has_writer(displaced); });
            const auto now = version_of(displaced);
            return now && now != copied ? copy_to_destination(displaced, of) : result<>{};
        })
        .map([&] { ::unlink(displaced.c_str()); });
}

} // namespace

bool has_edits(const invocation& how, const configuration& of) {
    if (!is_running(how, of)) {
        return false;
    }
    becomes_true(editor_time, [&] {
        return std::ranges::all_of(of.links, [&](const link& each) {
            return !is_linked(each, how.suffix) || exists(each.source);
        });
    });
    return std::ranges::any_of(of.links,
                               [&](const link& each) { return is_edited(each, how.suffix); });
}

void keep_edits(const invocation& how, const configuration& of, const console& to) {
    for (const link& each : of.links) {
        if (!is_edited(each, how.suffix) || !is_running(how, of)) {
            continue;
        }
        const auto kept = keep_edit(each).and_then([&] {
            const auto seen = look(each, how.suffix, of.selinux.value_or(kernel_has_selinux()));
            return seen && seen->needs_label
                       ? carry_out(step{action::label, each.source, each.source + how.suffix})
                       : result<>{};
        });
        to.warn(kept ? fmt::format("an edit has replaced the link {}: the new content is now in "
                                   "{}, the previous one in {}, and the link is restored",
                                   each.source, each.destination,
                                   hidden_name(each.destination, "previous"))
                     : kept.error().text());
    }
}

} // namespace lockstep::drbdlinks
