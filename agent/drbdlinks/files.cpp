#include "agent/drbdlinks/files.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <iterator>

#include <fmt/format.h>

#include "kernel/base/file_replacement.hpp"
#include "kernel/base/private_lock.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::drbdlinks {

namespace {

namespace fs = std::filesystem;

constexpr const char* extra_directory = "/etc/drbdlinks.d";
constexpr const char* copies = "/var/lib/drbdlinks/configs-to-clean";
constexpr const char* older_copies = "/var/run/drbdlinks/configs-to-clean";

result<std::string> read_all(const std::string& file) {
    const owned_fd fd(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd.valid()) {
        const int failed = errno;
        error why = fail_errno(failed, fmt::format("can't read {}", file)).value();
        why.code = failed == ENOENT || failed == ENOTDIR ? code_no_file : code_refused;
        return tl::unexpected(std::move(why));
    }
    return read_text(fd.get(), file);
}

// Those that a shell shows for a star, sorted. A directory that is not there is empty.
std::vector<std::string> files_in(const char* directory, const std::string& ending) {
    std::vector<std::string> found;
    std::error_code failed;
    for (fs::directory_iterator at(directory, failed), end; !failed && at != end;
         at.increment(failed)) {
        const std::string name = at->path().filename().string();
        if (!name.starts_with('.') && name.ends_with(ending) && !at->is_directory(failed)) {
            found.push_back(at->path().string());
        }
    }
    std::ranges::sort(found);
    return found;
}

result<> write_all(const owned_fd& fd, const std::string& text) {
    for (std::size_t at = 0; at < text.size();) {
        const ssize_t length = ::write(fd.get(), text.data() + at, text.size() - at);
        if (length < 0 && errno != EINTR) {
            return fail_errno(errno, "can't write");
        }
        at += static_cast<std::size_t>(std::max<ssize_t>(length, 0));
    }
    return ::fsync(fd.get()) == 0 ? result<>{} : fail_errno(errno, "can't write");
}

// For files in /run that belong to one configuration.
std::string name_for(const std::string& file) {
    std::error_code ignored;
    return fmt::format("drbdlinks-{:x}", fs::hash_value(fs::weakly_canonical(file, ignored)));
}

std::string started_copy_of(const std::string& file) {
    return private_lock_path(name_for(file) + ".started");
}

std::vector<std::string> with_extra_files(const std::string& file) {
    std::vector<std::string> all = files_in(extra_directory, ".conf");
    all.insert(all.begin(), file);
    return all;
}

result<configuration> read_files(const std::vector<std::string>& all) {
    std::vector<call> calls;
    for (const std::string& each : all) {
        const auto text = read_all(each);
        if (!text) {
            return tl::unexpected(text.error());
        }
        auto more = parse_calls(*text, each);
        if (!more) {
            return tl::unexpected(more.error());
        }
        std::ranges::move(*more, std::back_inserter(calls));
    }
    return understand(calls);
}

} // namespace

result<configuration> read_configuration(const std::string& file) {
    return read_files(with_extra_files(file));
}

void remember_started(const std::string& file) {
    std::string text;
    for (const std::string& each : with_extra_files(file)) {
        text += read_all(each).value_or("") + '\n';
    }
    if (!replace_file(started_copy_of(file), text, {.is_durable = false})) {
        forget_started(file);
    }
}

void forget_started(const std::string& file) {
    ::unlink(started_copy_of(file).c_str());
}

result<configuration> read_started(const std::string& file) {
    return read_files({started_copy_of(file)});
}

owned_fd lock_configuration(const std::string& file) {
    // Any user who can read the file could lock it, so only other users than root lock the file
    // itself.
    owned_fd fd = ::geteuid() == 0 ? open_private_lock(name_for(file))
                                   : owned_fd(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
    while (fd.valid() && ::flock(fd.get(), LOCK_EX) != 0 && errno == EINTR) {
    }
    return fd;
}

result<> save_copy(const std::string& file) {
    const auto text = read_all(file);
    if (!text) {
        return tl::unexpected(text.error());
    }
    std::error_code failed;
    fs::create_directories(copies, failed);
    const std::string name = fs::path(file).filename().string();
    const std::string target = fmt::format("{}/{}", copies, name);
    const std::string unfinished = fmt::format("{}/.{}.new", copies, name);
    {
        const owned_fd fd(
            ::open(unfinished.c_str(), O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0644));
        if (!fd.valid()) {
            return fail_errno(errno, fmt::format("can't write {}", unfinished));
        }
        if (auto written = write_all(fd, *text); !written) {
            return written;
        }
    }
    if (::rename(unfinished.c_str(), target.c_str()) != 0) {
        return fail_errno(errno, fmt::format("can't write {}", target));
    }
    return {};
}

std::optional<std::string> saved_copy_of(const std::string& file) {
    const std::string copy = fmt::format("{}/{}", copies, fs::path(file).filename().string());
    if (::access(copy.c_str(), R_OK) != 0) {
        return std::nullopt;
    }
    return copy;
}

std::vector<std::string> saved_copies() {
    std::vector<std::string> all = files_in(copies, "");
    std::ranges::move(files_in(older_copies, ""), std::back_inserter(all));
    return all;
}

} // namespace lockstep::drbdlinks
