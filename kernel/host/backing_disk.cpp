#include "kernel/host/backing_disk.hpp"

#include <fcntl.h>
#include <linux/falloc.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "kernel/base/check.hpp"

namespace lockstep::host {

using replica::disk_request;
using operation_kind = replica::disk_request::operation;

namespace {

using means = disk_piece::means;

constexpr instant probed_after = 3 * second;
constexpr instant disk_stall_min = 250 * millisecond;

bool unsupported(int error) {
    return error == EOPNOTSUPP || error == ENOSYS || error == EINVAL || error == ENODEV;
}

} // namespace

struct disk_queue::operation : completion {
    explicit operation(disk_queue& of_) : completion(operation_ended), of(of_) {}

    // What the kernel was asked for last: the piece as such; of a merge to read or to write whole
    // blocks; to send a discard or to receive its answer.
    enum class doing : std::uint8_t { piece, read_blocks, write_blocks, ask, hear, sync };

    std::uint64_t offset() const { return request->offset + position; }
    std::uint64_t first_block() const { return offset() - offset() % disk->means_.block_bytes; }
    // From there to the end of the last block.
    std::uint32_t whole_bytes() const {
        const std::uint32_t block = disk->means_.block_bytes;
        const std::uint64_t end = offset() + piece.bytes;
        return static_cast<std::uint32_t>((end + block - 1) / block * block - first_block());
    }
    int flags() const { return request->fua && disk->means_.can_sync_writes ? RWF_DSYNC : 0; }

    disk_queue& of;
    operation* next = nullptr;
    disk_request* request = nullptr;
    backing_disk* disk = nullptr;
    std::uint32_t position = 0; // bytes of the request that are done
    disk_piece piece;
    doing now = doing::piece;
};

// --- lines of requests ---

void request_line::push(disk_request& request) {
    request.next = nullptr;
    (last != nullptr ? last->next : first) = &request;
    last = &request;
}

disk_request* request_line::pop() {
    disk_request* const taken = first;
    if (taken != nullptr) {
        first = taken->next;
        last = first == nullptr ? nullptr : last;
        taken->next = nullptr;
    }
    return taken;
}

// --- the queue ---

bool disk_queue::has_writes(const backing_disk& on) const {
    const auto is_write = [](const disk_request* request) {
        return request != nullptr && request->device == replica::backing::data &&
               request->op != operation_kind::read && request->op != operation_kind::flush;
    };
    for (const disk_request* each = on.waiting_.first; each != nullptr; each = each->next) {
        if (is_write(each)) {
            return true;
        }
    }
    return std::ranges::any_of(operations_, [&](const auto& each) {
        return each->disk == &on && is_write(each->request);
    });
}

disk_queue::disk_queue(event_loop& loop, std::size_t operations, on_done done)
    : loop_(loop), done_(std::move(done)) {
    for (std::size_t i = 0; i < operations; ++i) {
        operations_.push_back(std::make_unique<operation>(*this));
        operations_.back()->next = free_;
        free_ = operations_.back().get();
    }
    void* const zeros = ::mmap(nullptr, zeros_bytes_max, PROT_READ | PROT_WRITE,
                               MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    LOCKSTEP_CHECK(zeros != MAP_FAILED);
    zeros_ = static_cast<std::byte*>(zeros);
}

disk_queue::~disk_queue() {
    LOCKSTEP_CHECK(under_way_ == 0);
    loop_.remove(missing_);
    loop_.remove(failed_);
    ::munmap(zeros_, zeros_bytes_max);
}

void disk_queue::submit(disk_request& request, backing_disk& on) {
    if (on.under_way_++ == 0) {
        on.heard_ = loop_.now();
    }
    ++under_way_;
    if (free_ == nullptr) {
        if (on.waiting_.first == nullptr) {
            on.next_waiting_ = nullptr;
            (waiting_last_ != nullptr ? waiting_last_->next_waiting_ : waiting_first_) = &on;
            waiting_last_ = &on;
        }
        on.waiting_.push(request);
        return;
    }
    operation& one = *free_;
    free_ = one.next;
    begin(one, request, on);
}

void disk_queue::probe(backing_disk& on) {
    if (on.under_way_ == 0 && on.heard_ != 0 && loop_.now() >= on.heard_ + probed_after) {
        submit(on.probe_, on);
    }
}

void disk_queue::refuse(disk_request& request, refusal& how) {
    how.line.push(request);
    loop_.defer(how);
}

void disk_queue::refusals_due(deferred& self) {
    auto& how = static_cast<refusal&>(self);
    request_line due = std::exchange(how.line, {});
    while (disk_request* const one = due.pop()) {
        how.of.done_(*one, how.error);
    }
}

void disk_queue::begin(operation& one, disk_request& request, backing_disk& on) {
    one.request = &request;
    one.disk = &on;
    one.position = 0;
    step(one);
}

// One of those that wait for a free operation; the disks take turns.
void disk_queue::begin_waiting() {
    while (free_ != nullptr && waiting_first_ != nullptr) {
        backing_disk& disk = *waiting_first_;
        waiting_first_ = disk.next_waiting_;
        waiting_last_ = waiting_first_ == nullptr ? nullptr : waiting_last_;
        disk_request* const request = disk.waiting_.pop();
        if (disk.waiting_.first != nullptr) {
            disk.next_waiting_ = nullptr;
            (waiting_last_ != nullptr ? waiting_last_->next_waiting_ : waiting_first_) = &disk;
            waiting_last_ = &disk;
        }
        operation& one = *free_;
        free_ = one.next;
        begin(one, *request, disk);
    }
}

// Asks the kernel for what comes next.
void disk_queue::step(operation& one) {
    const disk_request& request = *one.request;
    const int fd = one.disk->fd_.get();
    if (request.op == operation_kind::flush || one.position == request.size) {
        one.now = operation::doing::sync;
        loop_.fdatasync(one, fd);
        return;
    }
    one.now = operation::doing::piece;
    one.piece = next_piece(request, one.position, one.disk->means_);
    const std::uint32_t bytes = one.piece.bytes;
    switch (one.piece.how) {
    case means::transfer:
        if (request.op == operation_kind::read) {
            loop_.read(one, fd, request.memory + one.position, bytes, one.offset());
        } else {
            loop_.write(one, fd, request.memory + one.position, bytes, one.offset(), one.flags());
        }
        break;
    case means::merge:
        if (take(one.disk->merging_, one)) {
            merge(one);
        }
        break;
    case means::discard:
        if (take(one.disk->discarding_, one)) {
            one.now = operation::doing::ask;
            one.disk->asked_ = {one.offset(), bytes};
            loop_.send(one, one.disk->discards_.get(), &one.disk->asked_, sizeof(discard_range));
        }
        break;
    case means::punch:
        loop_.fallocate(one, fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, one.offset(), bytes);
        break;
    case means::zero_range:
        loop_.fallocate(one, fd, FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE, one.offset(), bytes);
        break;
    case means::write_zeros:
        loop_.write(one, fd, zeros_, bytes, one.offset(), 0);
        break;
    }
}

// False: another operation has it; this one takes its step when its turn comes.
bool disk_queue::take(turn& which, operation& one) {
    if (which.holder == nullptr || which.holder == &one) {
        which.holder = &one;
        return true;
    }
    one.next = nullptr;
    (which.last != nullptr ? which.last->next : which.first) = &one;
    which.last = &one;
    return false;
}

void disk_queue::give_back(operation& one) {
    for (turn* const which : {&one.disk->merging_, &one.disk->discarding_}) {
        if (which->holder != &one) {
            continue;
        }
        operation* const following = which->first;
        which->holder = following;
        if (following != nullptr) {
            which->first = following->next;
            which->last = which->first == nullptr ? nullptr : which->last;
            step(*following);
        }
    }
}

// Two parts of one block may be written at the same time, but not read, changed and written: one
// operation after the other does that. Whole blocks need no such care, since nobody writes anywhere
// in what another request is writing.
void disk_queue::merge(operation& one) {
    const bool whole = one.offset() == one.first_block() && one.piece.bytes == one.whole_bytes();
    if (one.request->op != operation_kind::read && whole) {
        write_merged(one);
        return;
    }
    one.now = operation::doing::read_blocks;
    loop_.read(one, one.disk->fd_.get(), one.disk->blocks_.get(), one.whole_bytes(),
               one.first_block());
}

void disk_queue::write_merged(operation& one) {
    const disk_request& request = *one.request;
    std::byte* const part = one.disk->blocks_.get() + (one.offset() - one.first_block());
    if (request.op == operation_kind::write) {
        std::memcpy(part, request.memory + one.position, one.piece.bytes);
    } else {
        std::memset(part, 0, one.piece.bytes);
    }
    one.now = operation::doing::write_blocks;
    loop_.write(one, one.disk->fd_.get(), one.disk->blocks_.get(), one.whole_bytes(),
                one.first_block(), one.flags());
}

void disk_queue::operation_ended(completion& self, int result) {
    auto& one = static_cast<operation&>(self);
    one.of.advance(one, result);
}

// Something that the device cannot do is tried in the next best way, and not tried again.
bool disk_queue::fall_back(operation& one, int error) {
    disk_means& disk = one.disk->means_;
    const bool writes = one.request->op == operation_kind::write;
    const bool as_piece = one.now == operation::doing::piece;
    if (as_piece && one.piece.how == means::punch && unsupported(error)) {
        disk.can_punch = false;
    } else if (as_piece && one.piece.how == means::zero_range && unsupported(error)) {
        disk.can_zero = false;
    } else if (writes && error == EOPNOTSUPP && one.flags() != 0) {
        disk.can_sync_writes = false;
    } else if (as_piece && one.piece.how == means::transfer && error == EINVAL &&
               disk.takes_any_memory && one.disk->blocks_ != nullptr) {
        disk.takes_any_memory = false; // before Linux 6.0
    } else {
        return error == EINTR || error == EAGAIN;
    }
    return true;
}

void disk_queue::advance(operation& one, int result) {
    using doing = operation::doing;
    if (one.now == doing::ask || one.now == doing::hear) {
        advance_discard(one, result);
        return;
    }
    if (result < 0) {
        if (fall_back(one, -result)) {
            step(one);
        } else {
            end(one, -result);
        }
        return;
    }
    if (one.now == doing::sync) {
        end(one, 0);
        return;
    }
    if (one.now != doing::piece) {
        advance_merge(one, result);
        return;
    }
    if (one.piece.how == means::punch || one.piece.how == means::zero_range) {
        went_on(one, one.piece.bytes);
    } else if (result == 0) { // beyond the end of the device
        end(one, EIO);
    } else {
        went_on(one, static_cast<std::uint32_t>(result));
    }
}

void disk_queue::advance_merge(operation& one, int result) {
    if (static_cast<std::uint32_t>(result) != one.whole_bytes()) {
        end(one, EIO);
        return;
    }
    if (one.now == operation::doing::write_blocks) {
        went_on(one, one.piece.bytes);
    } else if (one.request->op == operation_kind::read) {
        std::memcpy(one.request->memory + one.position,
                    one.disk->blocks_.get() + (one.offset() - one.first_block()), one.piece.bytes);
        went_on(one, one.piece.bytes);
    } else {
        write_merged(one);
    }
}

// A disk that does not discard after all, or a process that is gone: zeros do as well.
void disk_queue::advance_discard(operation& one, int result) {
    if (one.now == operation::doing::ask && result == sizeof(discard_range)) {
        one.now = operation::doing::hear;
        loop_.recv(one, one.disk->discards_.get(), &one.disk->answered_, sizeof(std::int32_t));
        return;
    }
    const bool heard = one.now == operation::doing::hear && result == sizeof(std::int32_t);
    const int error = heard ? one.disk->answered_ : ENODATA;
    if (error == 0) {
        went_on(one, one.piece.bytes);
    } else if (error == ENODATA || unsupported(error)) {
        one.disk->means_.discard_unit = 0;
        one.disk->means_.can_punch = false;
        give_back(one);
        step(one);
    } else {
        end(one, error);
    }
}

void disk_queue::went_on(operation& one, std::uint32_t bytes) {
    give_back(one);
    const disk_request& request = *one.request;
    one.position += bytes;
    const bool durable = request.op == operation_kind::read || !request.fua ||
                         (request.op == operation_kind::write && one.disk->means_.can_sync_writes);
    if (one.position < request.size || !durable) {
        step(one);
    } else {
        end(one, 0);
    }
}

void disk_queue::end(operation& one, int error) {
    give_back(one);
    disk_request& request = *one.request;
    backing_disk& disk = *one.disk;
    one.request = nullptr;
    one.disk = nullptr;
    one.next = free_;
    free_ = &one;
    --under_way_;
    begin_waiting();
    disk.has_failed_probe_ = &request == &disk.probe_ && error != 0;
    if (&request != &disk.probe_) {
        done_(request, error);
    }
    disk.ended_one(loop_.now());
}

// --- a disk ---

backing_disk::backing_disk(owned_fd fd, disk_facts facts, owned_fd discards)
    : fd_(std::move(fd)), facts_(std::move(facts)), discards_(std::move(discards)) {
    means_.block_bytes = facts_.logical_block_bytes;
    means_.discard_unit = discards_.valid() ? facts_.discard_unit : 0;
    means_.discard_offset = facts_.discard_offset;
    probe_.size = std::max(means_.block_bytes, 4096U);
    probe_block_.reset(static_cast<std::byte*>(std::aligned_alloc(probe_.size, probe_.size)));
    LOCKSTEP_CHECK(probe_block_ != nullptr);
    probe_.memory = probe_block_.get();
    if (means_.block_bytes > 512) {
        void* const blocks = std::aligned_alloc(means_.block_bytes, merge_bytes_max);
        LOCKSTEP_CHECK(blocks != nullptr);
        blocks_.reset(static_cast<std::byte*>(blocks));
    }
}

std::uint64_t backing_disk::measure_bytes() {
    struct stat what = {};
    std::uint64_t bytes = 0;
    if (fd_.valid() && ::fstat(fd_.get(), &what) == 0) {
        if (!S_ISBLK(what.st_mode)) {
            facts_.size_bytes = static_cast<std::uint64_t>(what.st_size);
        } else if (::ioctl(fd_.get(), BLKGETSIZE64, &bytes) == 0) {
            facts_.size_bytes = bytes;
        }
    }
    return facts_.size_bytes;
}

void backing_disk::close(on_closed closed) {
    closed_ = std::move(closed);
    if (under_way_ == 0) {
        closed_(std::move(fd_), std::move(discards_));
    }
}

void backing_disk::ended_one(instant now) {
    --under_way_;
    stalled_ += now - heard_ >= disk_stall_min ? now - heard_ : 0;
    heard_ = now;
    if (under_way_ == 0 && closed_) {
        closed_(std::move(fd_), std::move(discards_));
    }
}

} // namespace lockstep::host
