// The process that copies blocks to an undo file. It uses a file system, which may block.
#include <fcntl.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <filesystem>
#include <unordered_set>

#include <fmt/format.h>

#include "kernel/format/undo_file.hpp"
#include "kernel/host/block_reader.hpp"
#include "kernel/host/keeper_operations.hpp"
#include "kernel/host/undo_protocol.hpp"

namespace lockstep::host {

namespace {

using format::undo_block_bytes;

constexpr std::uint64_t undo_read_blocks = block_reader::blocks_max;

class undo_writer {
public:
    undo_writer(keeper_job& job, undo_purpose purpose)
        : job_(job), purpose_(purpose),
          path_(job.argument(0)), header_{job.number(1), job.number(2),
                                          static_cast<std::uint64_t>(std::time(nullptr))},
          room_(job.number(3)) {
        // The engine's descriptor is exclusive, and would block the next attach if this process
        // hung.
        disk_.reset(::open(fmt::format("/proc/self/fd/{}", job.fd(0)).c_str(),
                           O_RDONLY | O_CLOEXEC | (::fcntl(job.fd(0), F_GETFL) & O_DIRECT)));
        job.close_fd(0);
        block_range range;
        for (off_t at = 0; ::pread(job.fd(2), &range, sizeof range, at) == sizeof range;
             at += sizeof range) {
            for (std::uint64_t block = range.first; block < range.end; ++block) {
                changed_.insert(block);
            }
        }
    }

    // The reader of a snapshot keeps the file open, and must not keep its space.
    ~undo_writer() {
        if (purpose_ == undo_purpose::snapshot) {
            [[maybe_unused]] const int ignored = ::ftruncate(file_.get(), 0);
            remove();
        }
    }
    undo_writer(const undo_writer&) = delete;
    undo_writer& operator=(const undo_writer&) = delete;

    result<undo_reply> save(std::span<const block_range> ranges) {
        result<> done = file_.valid()                                ? check_not_removed()
                        : purpose_ == undo_purpose::resumed_rollback ? resume()
                                                                     : create();
        const std::uint64_t room_before = room_;
        const std::uint64_t device_end =
            (header_.device_bytes + undo_block_bytes - 1) / undo_block_bytes;
        for (const block_range& each : ranges) {
            const std::uint64_t end = std::min(each.end, device_end);
            for (std::uint64_t first = each.first; done && first < end; first += undo_read_blocks) {
                const block_range part{first, std::min(end, first + undo_read_blocks)};
                done = reader_.has_room_for(part) ? done : save_parts();
                if (has_unsaved(part)) {
                    reader_.add(part);
                }
            }
        }
        done = done.and_then([this] { return save_parts(); });
        if (done && room_ != room_before) {
            done = flush();
        }
        return done.map([this] {
            return is_complete_ ? undo_reply::all_saved : undo_reply::only_changes_saved;
        });
    }

    bool is_full() const { return !is_complete_ && room_ == 0; }
    void remove() const {
        std::error_code ignored;
        std::filesystem::remove(path_, ignored);
    }

private:
    // Only the first write replaces an earlier file, because a repair may fail before it begins.
    result<> create() {
        std::error_code ignored;
        std::filesystem::create_directories(path_.parent_path(), ignored);
        // The names of a volume's rollback points differ only in their extensions.
        for (const auto& each : std::filesystem::directory_iterator(path_.parent_path(), ignored)) {
            if (purpose_ == undo_purpose::new_rollback
                    ? each.path().stem() == path_.stem() &&
                          each.path().extension().string().starts_with(".rollback-")
                    : each.path() == path_) {
                std::filesystem::remove(each.path(), ignored);
            }
        }
        file_.reset(::open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
        if (!file_.valid()) {
            return fail_errno(errno, "the file cannot be created");
        }
        const owned_fd directory(::open(path_.parent_path().c_str(), O_RDONLY | O_CLOEXEC));
        if (purpose_ != undo_purpose::snapshot && ::fsync(directory.get()) != 0) {
            return fail_errno(errno, "its directory cannot be flushed");
        }
        limit_room_to_free_space();
        if (purpose_ != undo_purpose::repair) {
            ::flock(file_.get(), LOCK_EX);
            return append(format::encode(header_)).and_then([this] { return flush(); });
        }
        const std::uint64_t changed = job_.number(4);
        job_.log(
            log_severity::warning,
            changed <= room_
                ? fmt::format("The split-brain repair discards {} KiB. Saving them to {}; see "
                              "lockstep divergence.",
                              changed * 4, path_.string())
                : fmt::format(
                      "The split-brain repair discards {} KiB, which do not fit into {}. Only {} "
                      "KiB are saved: the limits are --undo-size and half of the free space.",
                      changed * 4, path_.string(), room_ * 4));
        return append(format::encode(header_));
    }

    // The server of the previous engine may still be appending. Its last record may be torn.
    result<> resume() {
        file_.reset(::open(path_.c_str(), O_RDWR | O_CLOEXEC));
        std::array<std::byte, format::undo_header_bytes> head{};
        if (!file_.valid() || ::flock(file_.get(), LOCK_EX) != 0 ||
            ::read(file_.get(), head.data(), head.size()) < 0) {
            return fail_errno(errno, "the file cannot be read");
        }
        const auto found = format::decode_undo_header(head);
        if (!found || found->id != header_.id) {
            return fail("the file belongs to another resync");
        }
        header_.device_bytes = std::min(header_.device_bytes, found->device_bytes); // it has grown
        auto end = static_cast<off_t>(head.size());
        format::undo_record record{};
        ssize_t got = 0;
        while ((got = ::pread(file_.get(), record.data(), record.size(), end)) ==
               std::ssize(record)) {
            const auto block = format::decode_undo_record(record);
            if (!block) {
                break;
            }
            saved_.insert(*block);
            end += got;
        }
        struct stat status = {};
        if (got < 0 || ::fstat(file_.get(), &status) != 0) {
            return fail_errno(errno, "the file cannot be read");
        }
        if (!format::may_be_torn_tail(static_cast<std::uint64_t>(status.st_size - end))) {
            return fail("the file is damaged");
        }
        if (::ftruncate(file_.get(), end) != 0 || ::lseek(file_.get(), end, SEEK_SET) < 0) {
            return fail_errno(errno, "the file cannot be truncated");
        }
        room_ -= std::min<std::uint64_t>(room_, saved_.size());
        limit_room_to_free_space();
        return flush();
    }

    void limit_room_to_free_space() {
        if (struct statvfs space = {}; ::fstatvfs(file_.get(), &space) == 0) {
            room_ = std::min<std::uint64_t>(room_, space.f_bavail * space.f_frsize / 2 /
                                                       format::undo_record_bytes);
        }
    }

    result<> flush() {
        unflushed_bytes_ = 0;
        return purpose_ == undo_purpose::snapshot || ::fdatasync(file_.get()) == 0
                   ? result<>{}
                   : fail_errno(errno, "the file cannot be flushed");
    }

    result<> check_not_removed() const {
        struct stat status = {};
        if (purpose_ != undo_purpose::snapshot && ::fstat(file_.get(), &status) == 0 &&
            status.st_nlink == 0) {
            return fail("the file was removed");
        }
        return {};
    }

    // The blocks that this side wrote exist nowhere else, so room is reserved for them.
    bool take_room(std::uint64_t block) {
        if (saved_.contains(block)) {
            return false;
        }
        if (room_ == 0 || (changed_.erase(block) == 0 && room_ <= changed_.size())) {
            is_complete_ = false;
            return false;
        }
        --room_;
        saved_.insert(block);
        return true;
    }

    bool has_unsaved(block_range part) const {
        for (; part.first < part.end && saved_.contains(part.first); ++part.first) {
        }
        return part.first < part.end;
    }

    result<> save_parts() {
        std::vector<format::undo_record> records;
        result<> read = reader_.read_all(
            disk_.get(), header_.device_bytes, [&](std::uint64_t block, const_byte_span data) {
                if (take_room(block)) {
                    records.push_back(format::encode_undo_record(block, data));
                }
            });
        if (!read) {
            return read;
        }
        const const_byte_span bytes = std::as_bytes(std::span(records));
        result<> done =
            format::may_be_torn_tail(unflushed_bytes_ + bytes.size()) ? result<>{} : flush();
        unflushed_bytes_ += bytes.size();
        return done.and_then([&] { return append(bytes); });
    }

    result<> append(const_byte_span bytes) {
        while (!bytes.empty()) {
            const ssize_t written = ::write(file_.get(), bytes.data(), bytes.size());
            if (written < 0) {
                return fail_errno(errno, "the file cannot be written");
            }
            bytes = bytes.subspan(static_cast<std::size_t>(written));
        }
        return {};
    }

    keeper_job& job_;
    undo_purpose purpose_;
    std::uint64_t unflushed_bytes_ = 0;
    std::filesystem::path path_;
    format::undo_header header_;
    std::uint64_t room_; // in blocks
    owned_fd disk_;
    owned_fd file_;
    block_reader reader_;
    std::unordered_set<std::uint64_t> changed_; // and not saved yet
    std::unordered_set<std::uint64_t> saved_;
    bool is_complete_ = true;
};

void serve(keeper_job& job, undo_purpose purpose) {
    undo_writer writer(job, purpose);
    std::array<block_range, undo_ranges_max> ranges;
    bool has_failed = false;
    while (purpose != undo_purpose::repair || !writer.is_full()) {
        const ssize_t bytes = ::recv(job.fd(1), ranges.data(), sizeof ranges, 0);
        if (bytes < 0 && errno == ECONNRESET) {
            continue; // the engine has left a reply unread, and its last request may still follow
        }
        if (bytes <= 0) {
            return;
        }
        if (ranges[0].first == undo_removal.first) {
            writer.remove();
            return;
        }
        if (has_failed) {
            continue;
        }
        const auto reply = writer.save(
            std::span(ranges).first(static_cast<std::size_t>(bytes) / sizeof(block_range)));
        if (!reply) {
            job.log(log_severity::warning, fmt::format("Stopped saving blocks to {}: {}",
                                                       job.argument(0), reply.error().what));
            has_failed = true;
            ::shutdown(job.fd(1), SHUT_WR); // the engine may still ask for the removal
            continue;
        }
        ::send(job.fd(1), &*reply, sizeof *reply, MSG_NOSIGNAL);
    }
}

} // namespace

void undo_server_operation(keeper_job& job) {
    serve(job, undo_purpose::repair);
}

void rollback_server_operation(keeper_job& job) {
    serve(job, static_cast<undo_purpose>(job.number(5)));
}

} // namespace lockstep::host
