#include "kernel/base/file_replacement.hpp"

#include <fcntl.h>

#include <cerrno>
#include <cstdio>
#include <utility>

#include "kernel/base/owned_fd.hpp"

namespace lockstep {

namespace {

tl::unexpected<error> failed_step(int errno_value, std::string what, const std::string& where) {
    auto failure = fail_errno(errno_value, std::move(what), where);
    failure.value().code = errno_value;
    return failure;
}

// The draft is always a new file, so that neither an old mode nor a link is taken over.
result<> write_draft(int directory, const std::string& name, const std::string& where,
                     std::string_view content, const replacement& how) {
    constexpr int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
    owned_fd file(::openat(directory, name.c_str(), flags, how.mode));
    if (!file.valid() && errno == EEXIST && ::unlinkat(directory, name.c_str(), 0) == 0) {
        file.reset(::openat(directory, name.c_str(), flags, how.mode));
    }
    if (!file.valid()) {
        return failed_step(errno, "can't create", where);
    }
    return write_whole(file.get(), where, content).and_then([&]() -> result<> {
        if (how.is_durable && ::fsync(file.get()) != 0) {
            return failed_step(errno, "can't flush the file", where);
        }
        return {};
    });
}

} // namespace

result<> write_whole(int file, const std::string& place, std::string_view content, std::size_t at) {
    while (!content.empty()) {
        const ssize_t done = ::pwrite(file, content.data(), content.size(), static_cast<off_t>(at));
        if (done < 0 && errno == EINTR) {
            continue;
        }
        if (done <= 0) {
            return failed_step(done < 0 ? errno : ENOSPC, "can't write", place);
        }
        content.remove_prefix(static_cast<std::size_t>(done));
        at += static_cast<std::size_t>(done);
    }
    return {};
}

result<> replace_file_at(int directory, const std::string& place, const std::string& name,
                         std::string_view content, const replacement& how) {
    const std::string draft =
        name + ".new" + (how.has_several_writers ? "-" + std::to_string(::getpid()) : "");
    const std::string where = place + "/" + draft;
    result<> done = write_draft(directory, draft, where, content, how);
    if (done && ::renameat(directory, draft.c_str(), directory, name.c_str()) != 0) {
        done = failed_step(errno, "can't rename it to " + name, where);
    }
    if (!done) {
        ::unlinkat(directory, draft.c_str(), 0);
    } else if (how.is_durable && ::fsync(directory) != 0) {
        done = failed_step(errno, "can't flush the directory", place);
    }
    return done;
}

result<> replace_file(const std::string& path, std::string_view content, const replacement& how) {
    const std::size_t name_at = path.rfind('/') + 1;
    const std::string place = name_at == 0 ? "." : path.substr(0, name_at - 1);
    const owned_fd directory(::open((place + "/").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!directory.valid()) {
        return failed_step(errno, "can't open the directory", place);
    }
    return replace_file_at(directory.get(), place, path.substr(name_at), content, how);
}

} // namespace lockstep
