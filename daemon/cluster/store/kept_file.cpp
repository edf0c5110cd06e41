#include "daemon/cluster/store/kept_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "daemon/cluster/store/state_files.hpp"
#include "kernel/base/crc32c.hpp"

namespace lockstep::daemon {

namespace {

constexpr std::uint32_t mark_kept = 0x4b455054;  // "KEPT"
constexpr std::uint32_t mark_fresh = 0x4e455720; // "NEW "
constexpr std::size_t checked_from = 8;          // the length and the content
constexpr std::size_t head_bytes = 12;
// A file that has grown to many times its content begins anew with the last one.
constexpr std::size_t contents_max = 16;
constexpr std::size_t file_bytes_min = 64 << 10;
constexpr std::size_t file_bytes_max = 4 << 20;

std::vector<std::byte> entry_of(std::uint32_t mark, const_byte_span content) {
    std::vector<std::byte> out(head_bytes + content.size());
    byte_writer to(out);
    to.put(mark);
    to.put(std::uint32_t{0});
    to.put(static_cast<std::uint32_t>(content.size()));
    to.put_bytes(content);
    store_big(out.data() + sizeof mark, crc32c(const_byte_span(out).subspan(checked_from)));
    return out;
}

} // namespace

result<const_byte_span> parse_kept(const_byte_span file) {
    std::optional<const_byte_span> last;
    while (!file.empty()) {
        byte_reader from(file);
        const auto mark = from.take<std::uint32_t>();
        const auto checksum = from.take<std::uint32_t>();
        const auto length = from.take<std::uint32_t>();
        const const_byte_span content = from.take_bytes(length);
        const bool whole =
            from.ok() && crc32c(file.subspan(checked_from, sizeof length + length)) == checksum;
        if (!whole && mark == mark_kept) {
            return fail("the stored state is damaged");
        }
        if (!whole) {
            break;
        }
        last = content;
        file = file.subspan(head_bytes + length);
    }
    if (!last) {
        return fail("the file holds no complete state");
    }
    return *last;
}

kept_file::kept_file(int directory, std::string place, std::string name, std::size_t bytes_max,
                     const char* remedy)
    : directory_(directory), place_(std::move(place)), name_(std::move(name)),
      bytes_max_(bytes_max), remedy_(remedy) {}

result<std::optional<std::vector<std::byte>>> kept_file::load() const {
    auto file =
        read_file(directory_, place_, name_, std::max(bytes_max_ + head_bytes, file_bytes_max));
    if (!file || !*file) {
        return file;
    }
    const auto content = parse_kept(**file);
    if (!content) {
        return fail(content.error().what, place_ + "/" + name_, remedy_);
    }
    return std::vector<std::byte>(content->begin(), content->end());
}

result<> kept_file::save(const_byte_span content) {
    const std::size_t room =
        std::clamp(contents_max * content.size(), file_bytes_min, file_bytes_max);
    const bool has_room = size_ + head_bytes + content.size() <= room;
    return has_room && is_there() ? append(content) : replace(content);
}

// Somebody may have moved it away.
bool kept_file::is_there() const {
    struct stat named = {};
    struct stat open = {};
    return file_.valid() && ::fstat(file_.get(), &open) == 0 &&
           ::fstatat(directory_, name_.c_str(), &named, AT_SYMLINK_NOFOLLOW) == 0 &&
           named.st_ino == open.st_ino && named.st_dev == open.st_dev;
}

// What a predecessor has left may end in the middle of something: nothing is put behind it.
result<> kept_file::replace(const_byte_span content) {
    file_.reset();
    const auto entry = entry_of(mark_kept, content);
    if (auto replaced = replace_file(directory_, place_, name_, entry); !replaced) {
        return replaced;
    }
    file_.reset(::openat(directory_, name_.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW));
    size_ = entry.size();
    return {};
}

result<> kept_file::append(const_byte_span content) {
    const auto entry = entry_of(mark_fresh, content);
    const std::string where = place_ + "/" + name_;
    auto written = write_all(file_.get(), where, entry, size_);
    if (written && ::fdatasync(file_.get()) != 0) {
        written = fail_errno(errno, "can't flush the file", where, remedy_of_write);
    }
    if (!written) {
        // The next one is not put behind it, wherever that has ended.
        file_.reset();
        return written;
    }
    // Reaches the disk with the next one, or when the kernel finds the time. If it does not, no
    // harm is done.
    std::array<std::byte, sizeof mark_kept> mark{};
    store_big(mark.data(), mark_kept);
    (void)write_all(file_.get(), where, mark, size_);
    size_ += entry.size();
    return {};
}

} // namespace lockstep::daemon
