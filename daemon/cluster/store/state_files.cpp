#include "daemon/cluster/store/state_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>

#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

static std::string_view as_text(const_byte_span content) {
    return {reinterpret_cast<const char*>(content.data()), content.size()};
}

static error with_remedy(const error& problem) {
    return {problem.what, problem.where, remedy_of_write};
}

result<> write_all(int file, const std::string& place, const_byte_span content, std::size_t at) {
    return write_whole(file, place, as_text(content), at).map_error(with_remedy);
}

result<> replace_file(int directory, const std::string& place, const std::string& name,
                      const_byte_span content) {
    return replace_file_at(directory, place, name, as_text(content)).map_error(with_remedy);
}

result<std::optional<std::vector<std::byte>>> read_file(int directory, const std::string& place,
                                                        const std::string& name, std::size_t most) {
    const std::string where = place + "/" + name;
    const owned_fd file{::openat(directory, name.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW)};
    if (!file.valid()) {
        if (errno == ENOENT) {
            return std::nullopt;
        }
        return fail_errno(errno, "can't open", where);
    }
    struct stat about = {};
    if (::fstat(file.get(), &about) != 0) {
        return fail_errno(errno, "can't stat the file", where);
    }
    if (!S_ISREG(about.st_mode) || static_cast<std::size_t>(about.st_size) > most) {
        return fail("not a file of this daemon: too large, or not a regular file", where);
    }
    std::vector<std::byte> content(static_cast<std::size_t>(about.st_size));
    std::size_t have = 0;
    while (have < content.size()) {
        const ssize_t done = ::read(file.get(), content.data() + have, content.size() - have);
        if (done < 0 && errno == EINTR) {
            continue;
        }
        if (done <= 0) {
            return fail_errno(done < 0 ? errno : EIO, "can't read", where);
        }
        have += static_cast<std::size_t>(done);
    }
    return content;
}

} // namespace lockstep::daemon
