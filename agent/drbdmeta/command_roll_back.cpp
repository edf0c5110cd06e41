// The steps of a takeover that change a detached disk. roll-back returns it to its rollback point.
// await-discard stores which nodes the takeover leaves behind.
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>

#include <fmt/format.h>

#include "agent/drbdmeta/commands.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/format/roll_back.hpp"
#include "kernel/format/undo_file.hpp"

namespace lockstep::drbdmeta {

namespace {

tl::unexpected<error> stop_errno(const std::string& path, const char* what) {
    return stop(10, fmt::format("{}: {}: {}\n", path, what, std::strerror(errno)));
}

// Calls use(block, data) for each record.
template <class Use>
result<> each_saved_block(const owned_fd& file, const std::string& path, Use use) {
    auto at = static_cast<off_t>(format::undo_header_bytes);
    format::undo_record record{};
    ssize_t got = 0;
    for (; (got = ::pread(file.get(), record.data(), record.size(), at)) == std::ssize(record);
         at += got) {
        const auto block = format::decode_undo_record(record);
        if (!block) {
            break;
        }
        if (auto used = use(*block, const_byte_span(record).subspan(format::undo_data_at,
                                                                    format::undo_block_bytes));
            !used) {
            return used;
        }
    }
    if (got < 0) {
        return stop_errno(path, "cannot be read");
    }
    if (!format::may_be_torn_tail(
            static_cast<std::uint64_t>(::lseek(file.get(), 0, SEEK_END) - at))) {
        return stop(10, fmt::format("{}: damaged at byte {}, so the disk cannot be rolled back\n",
                                    path, at));
    }
    return {};
}

// Calls `prepare` when the whole file has proved to be good.
result<> restore_blocks(const std::string& path, std::uint64_t id, const std::string& device,
                        std::uint64_t device_bytes, const auto& prepare) {
    const owned_fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    std::array<std::byte, format::undo_header_bytes> head{};
    if (!file.valid() || ::flock(file.get(), LOCK_SH) != 0 ||
        ::read(file.get(), head.data(), head.size()) < 0) {
        return stop_errno(path, "cannot be read");
    }
    const auto header = format::decode_undo_header(head);
    if (!header || header->id != id) {
        return stop(10,
                    fmt::format("{}: this is not the undo file of the resync {:016x}\n", path, id));
    }
    const std::uint64_t end = std::min(device_bytes, header->device_bytes);
    auto checked =
        each_saved_block(file, path, [&](std::uint64_t block, const_byte_span) -> result<> {
            if (block >= (end + format::undo_block_bytes - 1) / format::undo_block_bytes) {
                return stop(
                    10, fmt::format("{}: block {} is beyond the end of the volume\n", path, block));
            }
            return {};
        });
    if (!checked) {
        return checked;
    }
    const owned_fd disk(::open(device.c_str(), O_WRONLY | O_CLOEXEC));
    if (!disk.valid()) {
        return stop_errno(device, "cannot be opened");
    }
    if (auto prepared = prepare(); !prepared) {
        return prepared;
    }
    // The engine has bypassed the cache, which may have old neighbours of these blocks.
    ::posix_fadvise(disk.get(), 0, 0, POSIX_FADV_DONTNEED);
    return each_saved_block(
               file, path,
               [&](std::uint64_t block, const_byte_span data) -> result<> {
                   const std::uint64_t offset = block * format::undo_block_bytes;
                   const std::size_t size = std::min<std::uint64_t>(data.size(), end - offset);
                   if (::pwrite(disk.get(), data.data(), size, static_cast<off_t>(offset)) !=
                       static_cast<ssize_t>(size)) {
                       return stop_errno(device, "cannot be written");
                   }
                   return {};
               })
        .and_then([&] {
            return ::fsync(disk.get()) == 0 ? result<>{} : stop_errno(device, "cannot be flushed");
        });
}

} // namespace

outcome roll_back(const session& with) {
    with.expect_arguments(2);
    if (with.call.arguments.size() < 2 || with.call.dry_run) {
        return stop(20, "roll-back needs the data device and the undo file, and has no dry run\n");
    }
    auto opened = with.open_valid();
    if (!opened) {
        return tl::unexpected(opened.error());
    }
    format::superblock_v09& block = opened->block;
    const format::checkpoint_block point = opened->checkpoints.checked_against(block.uuids.current);
    if (point.rollback_id == 0) {
        return stop(10, "this disk has no rollback point\n");
    }
    if (!opened->al_clean()) {
        return stop(10, "the activity log is not applied; run apply-al first\n");
    }
    const auto prepare = [&] {
        format::begin_roll_back(block, opened->checkpoints);
        opened->ask_for_full_sync();
        return opened->write_superblock();
    };
    return restore_blocks(format::rollback_path(with.call.arguments[1], point.rollback_id),
                          point.rollback_id, with.call.arguments[0],
                          block.la_size_sectors * format::sector_bytes, prepare)
        .and_then([&] {
            format::finish_roll_back(block, opened->checkpoints);
            return opened->write_superblock();
        })
        .map([] { return 0; });
}

outcome await_discard(const session& with) {
    with.expect_arguments(1);
    const std::string given = with.call.arguments.empty() ? "" : with.call.arguments[0];
    std::uint32_t nodes = 0;
    const auto [end, problem] = std::from_chars(given.data(), given.data() + given.size(), nodes);
    if (problem != std::errc{} || end != given.data() + given.size()) {
        return stop(20, "await-discard needs a decimal mask of node ids; 0 awaits no node\n");
    }
    auto opened = with.open_valid();
    if (!opened) {
        return tl::unexpected(opened.error());
    }
    if (!opened->al_clean()) {
        return stop(10, "the activity log is not applied; run apply-al first\n");
    }
    const std::uint64_t uuid = opened->block.uuids.current;
    opened->checkpoints = opened->checkpoints.checked_against(uuid);
    opened->checkpoints.valid_for = {uuid, uuid};
    opened->checkpoints.awaited_discards = nodes;
    return opened->write_superblock().map([] { return 0; });
}

} // namespace lockstep::drbdmeta
