#include "agent/drbdlinks/local_files.hpp"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "agent/drbdlinks/carry_out.hpp"
#include "agent/drbdlinks/entries.hpp"
#include "agent/drbdlinks/look.hpp"
#include "agent/drbdlinks/run_program.hpp"

namespace lockstep::drbdlinks {

namespace {

namespace fs = std::filesystem;

// Enough for /var/lib/nfs/statd/sm and /home/USER/.ssh.
constexpr int directory_levels = 2;

bool is_for_cron(const std::string& source) {
    return source.starts_with("/etc/cron");
}

// A package cannot be upgraded without its configuration and its programs.
bool stays(const std::string& source) {
    return (source.starts_with("/etc/") && !is_for_cron(source)) || source.starts_with("/usr/");
}

// The scripts of packages and the node's own daemons expect these directories. Any other path
// vanishes, so that a backup of it fails and does not store an empty directory.
bool keeps_directories(const std::string& source) {
    return source.starts_with("/var/") || (source + "/").starts_with("/home/") ||
           is_for_cron(source);
}

bool is_real_directory(const fs::path& path) {
    std::error_code ignored; // then it is none
    return fs::is_directory(fs::symlink_status(path, ignored));
}

// Without it, an administrator whose home directory is linked could not log in to a standby.
bool is_for_logins(const fs::path& path) {
    return path.filename() == ".ssh";
}

bool has_files(const std::string& directory) {
    std::error_code failed;
    for (fs::recursive_directory_iterator each(directory, failed), end; !failed && each != end;
         each.increment(failed)) {
        if (is_for_logins(each->path())) {
            each.disable_recursion_pending();
        } else if (!is_real_directory(each->path())) {
            return true;
        }
    }
    return static_cast<bool>(failed);
}

// tar keeps owners, modes, ACLs and SELinux contexts.
result<> copy_directories(const std::string& from, const std::string& to) {
    constexpr const char* script = R"(mkdir -m 700 -- "$2" && cd -- "$1" &&
        find . -maxdepth "$3" -name .ssh -prune -exec find {} -print0 ';' -o -type d -print0 |
        tar -c --null --no-recursion --acls --xattrs --xattrs-include='*' -T - |
        tar -xp --numeric-owner --acls --xattrs --xattrs-include='*' -C "$2")";
    return run_program({"/bin/sh", "-c", script, "drbdlinks", from, fs::absolute(to),
                        std::to_string(directory_levels)},
                       std::chrono::milliseconds(0))
        .map_error([&](const error&) {
            return error{fmt::format("can't create the directories of {} in {}", from, to), {}, {}};
        });
}

// While a link is up, something must have its suffix at every moment.
result<> hide(const link& of, const std::string& suffix, const console& to) {
    const auto seen = look(of, suffix, false);
    if (!seen) {
        return tl::unexpected(seen.error());
    }
    const bool is_up = seen->kept != with_suffix::nothing;
    const std::string local = is_up ? of.source + suffix : of.source;
    const bool leaves_directories = keeps_directories(of.source) && is_real_directory(local);
    if (stays(of.source) || seen->kept == with_suffix::absence || !exists(local) ||
        (leaves_directories && !has_files(local))) {
        return {};
    }
    const std::string stale = free_hidden_name(of.source, "stale");
    const auto exchange = [&] { return exchange_entries(stale, local); };
    const result<> hidden =
        leaves_directories ? copy_directories(local, stale).and_then(exchange)
        : is_up            ? carry_out(step{action::link, stale, absence_mark}).and_then(exchange)
                           : carry_out(step{action::rename, local, stale});
    return hidden.map(
        [&] { to.print(fmt::format("The local copy of {} is now {}", of.source, stale)); });
}

} // namespace

int hide_local_files(const invocation& how, const configuration& of, const console& to) {
    int worst = 0;
    for (const link& each : of.links) {
        if (const auto done = hide(each, how.suffix, to); !done) {
            to.complain(done.error());
            worst = 1;
        }
    }
    return worst;
}

} // namespace lockstep::drbdlinks
