#include "agent/snapshot/undo_image.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <thread>
#include <vector>

#include "kernel/control/protocol/runtime_directory.hpp"

namespace lockstep::snapshots {

namespace {

using format::undo_block_bytes;

struct alignas(undo_block_bytes) aligned_block {
    std::array<std::byte, undo_block_bytes> bytes;
};

std::size_t read_at(const owned_fd& file, std::uint64_t offset, byte_span into) {
    return static_cast<std::size_t>(std::max<ssize_t>(
        ::pread(file.get(), into.data(), into.size(), static_cast<off_t>(offset)), 0));
}

} // namespace

std::string claims_directory() {
    return control::runtime_directory{}.root() + "/claims";
}

result<undo_image> undo_image::open(const std::string& undo_file) {
    undo_image made;
    void* const shared = ::mmap(nullptr, sizeof(shared_flags), PROT_READ | PROT_WRITE,
                                MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) {
        return fail_errno(errno, "cannot map memory");
    }
    made.flags_.reset(new (shared) shared_flags,
                      [](shared_flags* flags) { ::munmap(flags, sizeof *flags); });
    made.writes_.reset(::memfd_create("writes", MFD_CLOEXEC));
    made.file_.reset(::open(undo_file.c_str(), O_RDONLY | O_CLOEXEC));
    if (!made.file_.valid()) {
        return fail_errno(errno, "cannot open the undo file", undo_file,
                          "run this after the repair, on a node whose changes were discarded");
    }
    std::array<std::byte, format::undo_header_bytes> bytes{};
    const auto header =
        format::decode_undo_header(std::span(bytes).first(read_at(made.file_, 0, bytes)));
    if (!header) {
        return fail(header.error().what, undo_file, header.error().remedy);
    }
    if (made.saved_blocks() > std::uint64_t{format::undo_mib_max} * format::undo_blocks_per_mib) {
        return fail("an undo file holds at most 16 GiB of data, and this file is larger", undo_file,
                    "remove it");
    }
    made.header_ = *header;
    made.claim_.reset(
        ::open((claims_directory() + "/" + format::undo_claim(header->id) + ".lock").c_str(),
               O_RDONLY | O_CLOEXEC));
    return made;
}

result<> undo_image::use_disk(const std::string& path, bool allows_newer) {
    allows_newer_ = allows_newer;
    disk_.reset(::open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC));
    if (!disk_.valid()) {
        return fail_errno(errno, "cannot open the backing disk", path,
                          "attach it with drbdadm attach");
    }
    return {};
}

// The file shares its file system with the undo file, which may take half of the free space.
void undo_image::keep_writes_in(owned_fd file, std::uint32_t room_mib) {
    writes_ = std::move(file);
    written_blocks_max_ = std::uint64_t{room_mib} * format::undo_blocks_per_mib;
    if (struct statvfs space = {}; ::fstatvfs(writes_.get(), &space) == 0) {
        written_blocks_max_ = std::min<std::uint64_t>(
            written_blocks_max_, space.f_bavail * space.f_frsize / 4 / undo_block_bytes);
    }
}

std::vector<int> undo_image::descriptors() const {
    return {file_.get(), claim_.get(), disk_.get(), writes_.get(), held_.get()};
}

std::uint64_t undo_image::saved_blocks() const {
    struct stat status = {};
    ::fstat(file_.get(), &status);
    const auto bytes = std::max<std::uint64_t>(static_cast<std::uint64_t>(status.st_size),
                                               format::undo_header_bytes);
    return (bytes - format::undo_header_bytes) / format::undo_record_bytes;
}

bool undo_image::is_complete() const {
    return ::flock(claim_.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

bool undo_image::has_refused() const {
    siginfo_t end = {};
    ::waitid(P_PID, static_cast<id_t>(server_), &end, WEXITED | WNOHANG | WNOWAIT);
    return flags_->has_refused || (end.si_pid != 0 && end.si_code != CLD_EXITED);
}

void undo_image::note_server(pid_t child, int channel) {
    server_ = child;
    server_channel_ = channel;
}

void undo_image::withhold_errors() {
    flags_->withholds_errors = true;
    const owned_fd process(static_cast<int>(::syscall(SYS_pidfd_open, server_, 0)));
    channel_.reset(static_cast<int>(::syscall(SYS_pidfd_getfd, process.get(), server_channel_, 0)));
}

void undo_image::release_errors() {
    flags_->withholds_errors = false;
    channel_.reset();
}

// The wait is limited, because the process that was to end it may be dead.
bool undo_image::refuse() {
    flags_->has_refused = true;
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    while (flags_->withholds_errors && std::chrono::steady_clock::now() < deadline) {
        std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    flags_->withholds_errors = false;
    return false;
}

void undo_image::index_new_records() {
    format::undo_record record{};
    while (read_at(file_, indexed_bytes_, record) == record.size()) {
        const auto number = format::decode_undo_record(record);
        if (!number) {
            return;
        }
        offsets_.emplace(*number, indexed_bytes_ + format::undo_data_at);
        indexed_bytes_ += record.size();
    }
}

// The disk is read first. If the engine has overwritten a block by then, it has saved that block or
// released its claim before.
bool undo_image::read_blocks(std::uint64_t first, byte_span into) {
    const std::uint64_t offset = first * undo_block_bytes;
    const bool was_read = read_at(disk_, offset, into) >=
                          std::min<std::uint64_t>(into.size(), header_.device_bytes - offset);
    const std::uint64_t records = saved_blocks();
    index_new_records();
    const bool disk_is_valid =
        was_read && (allows_newer_ || (is_complete() && offsets_.size() >= records));
    for (std::uint64_t number = first; !into.empty();
         ++number, into = into.subspan(undo_block_bytes)) {
        if (const auto own = written_.find(number); own != written_.end()) {
            if (read_at(writes_, own->second, into.first(undo_block_bytes)) != undo_block_bytes) {
                return false;
            }
        } else if (const auto saved = offsets_.find(number);
                   saved != offsets_.end()
                       ? read_at(file_, saved->second, into.first(undo_block_bytes)) !=
                             undo_block_bytes
                       : !disk_is_valid) {
            return false;
        }
    }
    return true;
}

bool undo_image::read(std::uint64_t offset, byte_span into) {
    const std::size_t skipped = offset % undo_block_bytes;
    std::vector<aligned_block> blocks((skipped + into.size() + undo_block_bytes - 1) /
                                      undo_block_bytes);
    const byte_span bytes = std::as_writable_bytes(std::span(blocks));
    if (!read_blocks(offset / undo_block_bytes, bytes)) {
        return refuse();
    }
    std::ranges::copy(bytes.subspan(skipped, into.size()), into.begin());
    return true;
}

bool undo_image::write_block(std::uint64_t number, const_byte_span from) {
    if (!written_.contains(number) && written_.size() >= written_blocks_max_) {
        return false;
    }
    const auto place = written_.try_emplace(number, written_.size() * undo_block_bytes).first;
    return ::pwrite(writes_.get(), from.data(), from.size(), static_cast<off_t>(place->second)) ==
           std::ssize(from);
}

bool undo_image::write(std::uint64_t offset, const_byte_span from) {
    while (!from.empty()) {
        const std::size_t skipped = offset % undo_block_bytes;
        const std::size_t count = std::min(from.size(), undo_block_bytes - skipped);
        aligned_block merged{};
        const bool has_rest =
            count == undo_block_bytes || read_blocks(offset / undo_block_bytes, merged.bytes);
        std::ranges::copy(from.first(count), &merged.bytes.at(skipped));
        if (!has_rest || !write_block(offset / undo_block_bytes, merged.bytes)) {
            return refuse();
        }
        offset += count;
        from = from.subspan(count);
    }
    return true;
}

} // namespace lockstep::snapshots
