// The process that copies blocks to an undo file. It uses a file system, which may block.
#include <fcntl.h>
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
#include "kernel/host/keeper_operations.hpp"
#include "kernel/host/undo_protocol.hpp"

namespace lockstep::host {

namespace {

using format::undo_block_bytes;

constexpr std::uint64_t undo_read_blocks = 256;

class undo_writer {
public:
    explicit undo_writer(keeper_job& job)
        : job_(job),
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

    result<undo_reply> save(std::span<const block_range> ranges) {
        result<> done = file_.valid() ? check_not_removed() : create();
        const std::uint64_t room_before = room_;
        const std::uint64_t device_end =
            (header_.device_bytes + undo_block_bytes - 1) / undo_block_bytes;
        for (const block_range& each : ranges) {
            const std::uint64_t end = std::min(each.end, device_end);
            for (std::uint64_t first = each.first; done && first < end; first += undo_read_blocks) {
                done = save_part({first, std::min(end, first + undo_read_blocks)});
            }
        }
        if (done && room_ != room_before && ::fdatasync(file_.get()) != 0) {
            return fail_errno(errno, "the file cannot be flushed");
        }
        return done.map([this] {
            return is_complete_ ? undo_reply::all_saved : undo_reply::only_changes_saved;
        });
    }

    bool is_full() const { return !is_complete_ && room_ == 0; }

private:
    // Only the first write replaces an earlier file, because a repair may fail before it begins.
    result<> create() {
        std::error_code ignored;
        std::filesystem::create_directories(path_.parent_path(), ignored);
        std::filesystem::remove(path_, ignored);
        file_.reset(::open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
        if (!file_.valid()) {
            return fail_errno(errno, "the file cannot be created");
        }
        const owned_fd directory(::open(path_.parent_path().c_str(), O_RDONLY | O_CLOEXEC));
        struct statvfs space = {};
        if (::fstatvfs(file_.get(), &space) != 0 || ::fsync(directory.get()) != 0) {
            return fail_errno(errno, "its directory cannot be flushed");
        }
        room_ = std::min<std::uint64_t>(room_, space.f_bavail * space.f_frsize / 2 /
                                                   format::undo_record_bytes);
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

    result<> check_not_removed() const {
        struct stat status = {};
        if (::fstat(file_.get(), &status) == 0 && status.st_nlink == 0) {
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

    result<> save_part(block_range part) {
        alignas(undo_block_bytes) static std::array<std::byte, undo_read_blocks * undo_block_bytes>
            data;
        std::vector<format::undo_record> records;
        for (std::uint64_t block = part.first; block < part.end; ++block) {
            if (!take_room(block)) {
                continue;
            }
            if (records.empty()) {
                const std::uint64_t offset = part.first * undo_block_bytes;
                const std::uint64_t bytes = (part.end - part.first) * undo_block_bytes;
                const ssize_t got =
                    ::pread(disk_.get(), data.data(), bytes, static_cast<off_t>(offset));
                if (got < static_cast<ssize_t>(std::min(bytes, header_.device_bytes - offset))) {
                    return fail_errno(got < 0 ? errno : EIO, "the disk cannot be read");
                }
            }
            records.push_back(format::encode_undo_record(
                block, std::span(data).subspan((block - part.first) * undo_block_bytes,
                                               undo_block_bytes)));
        }
        return append(std::as_bytes(std::span(records)));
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
    std::filesystem::path path_;
    format::undo_header header_;
    std::uint64_t room_; // in blocks
    owned_fd disk_;
    owned_fd file_;
    std::unordered_set<std::uint64_t> changed_; // and not saved yet
    std::unordered_set<std::uint64_t> saved_;
    bool is_complete_ = true;
};

} // namespace

void undo_server_operation(keeper_job& job) {
    undo_writer writer(job);
    std::array<block_range, undo_ranges_max> ranges;
    while (!writer.is_full()) {
        const ssize_t bytes = ::recv(job.fd(1), ranges.data(), sizeof ranges, 0);
        if (bytes <= 0) {
            return;
        }
        const auto reply = writer.save(
            std::span(ranges).first(static_cast<std::size_t>(bytes) / sizeof(block_range)));
        if (!reply) {
            job.log(log_severity::warning, fmt::format("Stopped saving blocks to {}: {}",
                                                       job.argument(0), reply.error().what));
            return;
        }
        ::send(job.fd(1), &*reply, sizeof *reply, MSG_NOSIGNAL);
    }
}

} // namespace lockstep::host
