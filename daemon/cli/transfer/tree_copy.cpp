#include "daemon/cli/transfer/tree_copy.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <ctime>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "daemon/cli/transfer/file_attributes.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::transfer {

namespace {

constexpr std::size_t copy_chunk_bytes = std::size_t{1} << 20U;
constexpr std::size_t blocks_per_chunk = copy_chunk_bytes / digest_block_bytes;
// Between two comparisons the pass reports its progress, and can be ended.
constexpr std::size_t blocks_per_comparison = 128 * blocks_per_chunk;
// The times of some file systems have a resolution of 2 s.
constexpr std::time_t settled_after_s = 2;

// The service's user may replace any entry meanwhile, so no path is resolved twice.
struct entry {
    int directory;
    std::string name;

    std::optional<struct stat> status() const {
        struct stat found = {};
        return ::fstatat(directory, name.c_str(), &found, AT_SYMLINK_NOFOLLOW) == 0
                   ? std::optional(found)
                   : std::nullopt;
    }
    owned_fd open(int flags) const {
        return owned_fd(
            ::openat(directory, name.c_str(), flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
    }
};

// None: errno says why not.
std::optional<std::set<std::string>> names_in(int directory) {
    const std::unique_ptr<DIR, int (*)(DIR*)> list(
        ::fdopendir(::openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)), ::closedir);
    std::set<std::string> names;
    for (const dirent* each = nullptr;
         list && (errno = 0, each = ::readdir(list.get())) != nullptr;) {
        names.insert(each->d_name);
    }
    names.erase(".");
    names.erase("..");
    return list && errno == 0 ? std::optional(std::move(names)) : std::nullopt;
}

bool remove_tree(const entry& it) {
    if (::unlinkat(it.directory, it.name.c_str(), 0) == 0 || errno == ENOENT) {
        return true;
    }
    const owned_fd directory = it.open(O_RDONLY | O_DIRECTORY);
    const auto names = directory.valid() ? names_in(directory.get()) : std::nullopt;
    return names &&
           std::ranges::all_of(*names,
                               [&](const std::string& each) {
                                   return remove_tree({directory.get(), each});
                               }) &&
           ::unlinkat(it.directory, it.name.c_str(), AT_REMOVEDIR) == 0;
}

// Fewer bytes only at the end of the file. None: errno says why not.
std::optional<std::string_view> read_at(int file, std::string& buffer, std::size_t at) {
    std::size_t filled = 0;
    for (ssize_t got = 1; got != 0 && filled < buffer.size();
         filled += static_cast<std::size_t>(got)) {
        got =
            ::pread(file, &buffer[filled], buffer.size() - filled, static_cast<off_t>(at + filled));
        if (got < 0) {
            return std::nullopt;
        }
    }
    return std::string_view(buffer).substr(0, filled);
}

} // namespace

class tree_copy::pass {
public:
    pass(tree_copy& owner, std::string from, std::string to, const progress& report)
        : owner_(owner), from_(std::move(from)), to_(std::move(to)), report_(report) {}

    // The sync write-protects the mapped pages, so that the next write to one changes the file's
    // time. A file system in memory has no such writeback.
    result<> run() {
        const entry source{AT_FDCWD, from_};
        const auto top = source.status();
        if (!top) {
            return fail_errno(errno, "cannot be read", from_);
        }
        device_ = top->st_dev;
        const std::time_t began = std::time(nullptr);
        const owned_fd file =
            S_ISDIR(top->st_mode) || S_ISREG(top->st_mode) ? source.open(O_RDONLY) : owned_fd();
        if (struct statfs kind = {}; ::fstatfs(file.get(), &kind) == 0 &&
                                     kind.f_type != TMPFS_MAGIC && ::syncfs(file.get()) == 0) {
            settled_before_ = began - settled_after_s;
        }
        return copy(source, {AT_FDCWD, to_}, "").and_then([this] {
            const std::string holder =
                std::filesystem::is_directory(std::filesystem::symlink_status(to_))
                    ? to_
                    : std::filesystem::path(to_).parent_path().string();
            return checked(::syncfs(entry{AT_FDCWD, holder + "/."}.open(O_RDONLY).get()) == 0, "");
        });
    }

private:
    result<> checked(bool has_worked, const std::string& path) const {
        return has_worked ? result<>{}
                          : fail_errno(errno, "cannot be copied to " + to_ + path, from_ + path);
    }

    result<> copy(const entry& source, const entry& target, const std::string& path) {
        const auto found = source.status();
        if (!found) {
            return checked(errno == ENOENT && remove_tree(target), path);
        }
        if (S_ISDIR(found->st_mode) || S_ISREG(found->st_mode)) {
            return copy_opened(source, target, path);
        }
        return checked(remove_tree(target) && copy_special(source, *found, target), path);
    }

    result<> copy_opened(const entry& source, const entry& target, const std::string& path) {
        const owned_fd file = source.open(O_RDONLY);
        struct stat found = {};
        if (!file.valid() || ::fstat(file.get(), &found) != 0) {
            // A source that has just been replaced is left to the next pass.
            return checked((errno == ENOENT || errno == ELOOP) && remove_tree(target), path);
        }
        if (const auto old = target.status();
            old && (old->st_mode & S_IFMT) != (found.st_mode & S_IFMT) && !remove_tree(target)) {
            return checked(false, path);
        }
        return S_ISDIR(found.st_mode)   ? copy_directory(file.get(), found, target, path)
               : S_ISREG(found.st_mode) ? copy_file(file.get(), found, target, path)
                                        : result<>{};
    }

    static bool copy_special(const entry& source, const struct stat& found, const entry& target) {
        const char* const name = target.name.c_str();
        bool is_made = false;
        if (std::array<char, PATH_MAX + 1> text{}; S_ISLNK(found.st_mode)) {
            if (::readlinkat(source.directory, source.name.c_str(), text.data(), PATH_MAX) < 0) {
                return errno == ENOENT || errno == EINVAL;
            }
            is_made = ::symlinkat(text.data(), target.directory, name) == 0;
        } else {
            const mode_t mask = ::umask(0);
            is_made = ::mknodat(target.directory, name, found.st_mode, found.st_rdev) == 0;
            ::umask(mask);
        }
        const std::array<timespec, 2> times = {found.st_atim, found.st_mtim};
        return is_made &&
               ::fchownat(target.directory, name, found.st_uid, found.st_gid,
                          AT_SYMLINK_NOFOLLOW) == 0 &&
               ::utimensat(target.directory, name, times.data(), AT_SYMLINK_NOFOLLOW) == 0;
    }

    result<> copy_directory(int source, const struct stat& found, const entry& target,
                            const std::string& path) {
        if (struct statx more = {};
            found.st_dev != device_ && (::statx(source, "", AT_EMPTY_PATH, 0, &more) != 0 ||
                                        (more.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0)) {
            errno = EXDEV; // a subvolume of Btrfs, which would otherwise become an empty directory
            return checked(false, path);
        }
        if (::mkdirat(target.directory, target.name.c_str(), 0700) != 0 && errno != EEXIST) {
            return checked(false, path);
        }
        const owned_fd directory = target.open(O_RDONLY | O_DIRECTORY);
        const auto names = found.st_dev == device_ ? names_in(source) : std::set<std::string>{};
        const auto old = names && directory.valid() ? names_in(directory.get()) : std::nullopt;
        if (!old) {
            return checked(false, path);
        }
        const std::string prefix = path + "/";
        for (const std::string& each : *old) {
            if (!names->contains(each) && !owner_.excluded_.contains(prefix + each) &&
                !remove_tree({directory.get(), each})) {
                return checked(false, prefix + each);
            }
        }
        for (const std::string& each : *names) {
            if (auto done = owner_.excluded_.contains(prefix + each)
                                ? result<>{}
                                : copy({source, each}, {directory.get(), each}, prefix + each);
                !done) {
                return done;
            }
        }
        return checked(copy_attributes(source, found, directory.get()), path);
    }

    result<> copy_file(int source, const struct stat& found, const entry& target,
                       const std::string& path) {
        if (const auto first = hard_links_.find(found.st_ino);
            found.st_nlink > 1 && first != hard_links_.end()) {
            return checked(link_to(first->second, target), path);
        }
        // Two names that shared a file in the last pass may be two files now.
        auto old = target.status();
        if (old && claimed_.contains(old->st_ino)) {
            old.reset();
            remove_tree(target);
        }
        const owned_fd file = target.open(O_RDWR | (old ? 0 : O_CREAT | O_EXCL));
        struct stat made = {};
        if (!file.valid() || ::fstat(file.get(), &made) != 0) {
            return checked(false, path);
        }
        if (made.st_nlink > 1) {
            claimed_.insert(made.st_ino);
        }
        if (found.st_nlink > 1) {
            hard_links_[found.st_ino] = {to_ + path, made.st_ino};
        }
        copied_file& known = owner_.copied_[made.st_ino];
        if (old && known.is_settled && known.source == found.st_ino &&
            known.changed.tv_sec == found.st_ctim.tv_sec &&
            known.changed.tv_nsec == found.st_ctim.tv_nsec) {
            return {};
        }
        // After a failure nothing is known of the destination.
        std::vector<std::uint64_t> digests = std::exchange(known, {}).digests;
        digests.resize(old ? digests.size() : 0);
        return copy_content(
                   {source, found, file.get(), static_cast<std::size_t>(made.st_size), path},
                   digests)
            .and_then([&] { return checked(copy_attributes(source, found, file.get()), path); })
            .map([&] {
                known = {found.st_ino, found.st_ctim, found.st_ctim.tv_sec < settled_before_,
                         std::move(digests)};
            });
    }

    static bool link_to(const std::pair<std::string, ino_t>& first, const entry& target) {
        const auto is_linked = [&] {
            const auto found = target.status();
            return found && found->st_ino == first.second;
        };
        return is_linked() || (remove_tree(target) &&
                               ::linkat(AT_FDCWD, first.first.c_str(), target.directory,
                                        target.name.c_str(), 0) == 0 &&
                               (is_linked() || !remove_tree(target)));
    }

    struct open_files {
        int source;
        const struct stat& found;
        int target;
        std::size_t old_bytes; // of the target
        const std::string& path;

        bool is_sparse() const { return found.st_blocks * 512 < found.st_size; }
        bool is_mostly_holes() const { return found.st_blocks * 512 < found.st_size / 2; }
    };

    // It ends at the size that the source had, because a busy file may grow for ever.
    result<> copy_content(const open_files& it, std::vector<std::uint64_t>& digests) {
        const auto bytes = static_cast<std::size_t>(it.found.st_size);
        std::size_t at = 0;
        // A comparison would read the holes, and a small file is read only once without it.
        const std::size_t comparable =
            it.is_mostly_holes() || bytes < 8 * copy_chunk_bytes ? 0 : digests.size();
        std::vector<bool> unchanged;
        for (bool has_more = bytes != 0; has_more;) {
            const std::size_t wanted = std::min(copy_chunk_bytes, bytes - at);
            const std::size_t block = at / digest_block_bytes;
            if (block % blocks_per_comparison == 0) {
                unchanged =
                    block >= comparable
                        ? std::vector<bool>{}
                        : owner_.digests_.unchanged(
                              it.source, block,
                              std::span(digests).subspan(
                                  block, std::min(blocks_per_comparison, comparable - block)));
            }
            if (wanted == copy_chunk_bytes &&
                has_whole_chunk(unchanged, block % blocks_per_comparison)) {
                if (auto reported = report_(wanted); !reported) {
                    return reported;
                }
                at += wanted;
                has_more = at < bytes;
                continue;
            }
            const bool is_hole = it.is_sparse() && !has_data(it.source, at, wanted);
            const auto read = is_hole ? std::string_view(zeroes_) : read_at(it.source, chunk_, at);
            if (!read) {
                return checked(false, it.path);
            }
            const std::string_view chunk = read->substr(0, wanted);
            if (auto done = copy_chunk(it, chunk, at, digests).and_then([&] {
                    return report_(is_hole ? 0 : chunk.size());
                });
                !done) {
                return done;
            }
            at += chunk.size();
            has_more = chunk.size() == wanted && at < bytes;
        }
        digests.resize((at + digest_block_bytes - 1) / digest_block_bytes);
        return checked(::ftruncate(it.target, static_cast<off_t>(at)) == 0, it.path);
    }

    static bool has_whole_chunk(const std::vector<bool>& blocks, std::size_t first) {
        if (first + blocks_per_chunk > blocks.size()) {
            return false;
        }
        const auto begin = blocks.begin() + static_cast<std::ptrdiff_t>(first);
        return std::count(begin, begin + blocks_per_chunk, false) == 0;
    }

    static bool has_data(int file, std::size_t at, std::size_t bytes) {
        const off_t next = ::lseek(file, static_cast<off_t>(at), SEEK_DATA);
        return next < 0 ? errno != ENXIO : std::cmp_less(next, at + bytes);
    }

    std::uint64_t digest_of(std::string_view block) const {
        return block.data() == zeroes_.data() && block.size() == digest_block_bytes
                   ? digest_of_zeroes_
                   : owner_.digests_.of(block);
    }

    result<> copy_chunk(const open_files& it, std::string_view chunk, std::size_t at,
                        std::vector<std::uint64_t>& digests) {
        const bool is_hole = chunk.data() == zeroes_.data();
        std::size_t pending = 0; // the changed blocks from here on are written together
        const auto write_up_to = [&](std::size_t end) {
            return write_whole(it.target, to_ + it.path, chunk.substr(pending, end - pending),
                               at + pending);
        };
        for (std::size_t offset = 0; offset < chunk.size(); offset += digest_block_bytes) {
            const std::size_t bytes = std::min(digest_block_bytes, chunk.size() - offset);
            if (has_block(it, chunk.substr(is_hole ? 0 : offset, bytes), at + offset, digests)) {
                if (auto written = pending < offset ? write_up_to(offset) : result<>{}; !written) {
                    return written;
                }
                pending = offset + bytes;
            }
        }
        return write_up_to(chunk.size()).map([&] {
            if (chunk.size() == copy_chunk_bytes && pending == 0) { // the disk works meanwhile
                ::sync_file_range(it.target, static_cast<off_t>(at), copy_chunk_bytes,
                                  SYNC_FILE_RANGE_WRITE);
            }
        });
    }

    // Whether the target has these bytes already. It notes their digest in any case.
    bool has_block(const open_files& it, std::string_view block, std::size_t at,
                   std::vector<std::uint64_t>& digests) {
        const std::uint64_t digest = digest_of(block);
        if (const std::size_t index = at / digest_block_bytes; index < digests.size()) {
            return std::exchange(digests[index], digest) == digest;
        }
        digests.push_back(digest);
        if (at >= it.old_bytes) {
            return it.is_sparse() && (block.data() == zeroes_.data() || zeroes_.starts_with(block));
        }
        const auto present = read_at(it.target, block_, at);
        return present && present->starts_with(block);
    }

    tree_copy& owner_;
    const std::string from_;
    const std::string to_;
    const progress& report_;
    dev_t device_ = 0;
    std::time_t settled_before_ = 0;
    std::map<ino_t, std::pair<std::string, ino_t>> hard_links_; // the first copy of each source
    std::unordered_set<ino_t> claimed_;                         // of the destination
    std::string chunk_ = std::string(copy_chunk_bytes, '\0');
    std::string block_ = std::string(digest_block_bytes, '\0');
    const std::string zeroes_ = std::string(copy_chunk_bytes, '\0');
    const std::uint64_t digest_of_zeroes_ =
        owner_.digests_.of({zeroes_.data(), digest_block_bytes});
};

tree_copy::tree_copy(std::set<std::string> excluded) : excluded_(std::move(excluded)) {}

result<> tree_copy::run_pass(const std::string& from, const std::string& to,
                             const progress& report) {
    return pass(*this, from, to, report).run();
}

} // namespace lockstep::transfer
