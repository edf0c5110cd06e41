#include "kernel/device/fuse_session.hpp"

#include <linux/falloc.h>
#include <linux/fuse.h>
#include <sys/stat.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>
#include <unistd.h>

#include "kernel/base/check.hpp"

namespace lockstep::device {

namespace {

using operation = replica::io_request::operation;

constexpr std::uint64_t root_node = FUSE_ROOT_ID;
constexpr std::uint64_t file_node = 2;
constexpr std::uint32_t minor_min = 28; // Linux 4.20: requests of more than 128 KiB
// Longer zeroing is worked off in parts, so that one request never takes the disk for long.
constexpr std::uint32_t range_bytes_max = 1U << 30;
// Since Linux 5.20; older kernels ignore it.
constexpr std::uint32_t open_parallel_direct_writes = 1U << 6;
// Since Linux 6.9: FUSE_HAS_RESEND among the second flags, and FUSE_NOTIFY_RESEND.
constexpr std::uint32_t has_resend = 1U << 7;
constexpr int notify_resend = 7;

static_assert(sizeof(fuse_in_header) + sizeof(fuse_write_in) == fuse_session::header_bytes);

template <class Body>
const_byte_span bytes_of(const Body& body) {
    return std::as_bytes(std::span{&body, 1});
}

fuse_out_header reply_header(std::uint64_t unique, int error, std::size_t body_bytes) {
    return {static_cast<std::uint32_t>(sizeof(fuse_out_header) + body_bytes), -error, unique};
}

fuse_attr attributes(std::uint64_t node, const volume_properties& volume) {
    fuse_attr attr = {};
    attr.ino = node;
    attr.nlink = 1;
    attr.blksize = 4096;
    if (node == root_node) {
        attr.mode = S_IFDIR | 0500;
    } else {
        attr.mode = S_IFREG | 0600;
        attr.size = volume.size_bytes;
        attr.blocks = volume.size_bytes / 512;
    }
    return attr;
}

} // namespace

fuse_session::fuse_session(std::string file_name, const volume_properties& properties,
                           volume_io& engine, replica::buffer_pool& buffers,
                           fuse_session_owner& owner)
    : file_name_(std::move(file_name)), properties_(properties), engine_(&engine),
      buffers_(&buffers), owner_(&owner), slots_(std::make_unique<slot[]>(requests_max)) {
    for (std::size_t i = requests_max; i > 0; --i) {
        slot& one = slots_[i - 1];
        one.finished = slot_finished;
        one.owner = this;
        one.volume = properties.volume;
        one.following = free_;
        free_ = &one;
    }
    waiter_.ready = buffer_ready;
    waiter_.owner = this;
}

fuse_session::~fuse_session() {
    LOCKSTEP_CHECK(idle());
    end();
}

void fuse_session::end() {
    ended_ = true;
    buffers_->cancel(waiter_);
    queued_ = false;
    release_targets();
}

void fuse_session::release_targets() {
    spare_.reset();
    overflow_.reset();
}

void fuse_session::take_over() {
    initialized_ = true;
    kernel_resends_ = true;
    handles_ = 1;
    fuse_out_header out = {};
    out.len = sizeof out;
    out.error = notify_resend;
    owner_->send(bytes_of(out), {});
}

std::array<byte_span, 3> fuse_session::receive_targets() {
    stalled_ = true;
    if (ended_ || (waiting_ != nullptr && !begin_read()) || !room_for_data()) {
        return {};
    }
    stalled_ = false;
    return {byte_span{header_}, spare_.bytes(), overflow_.bytes().subspan(spare_.size())};
}

bool fuse_session::room_for_data() {
    if (free_ == nullptr) {
        return false;
    }
    if (!overflow_ && !queued_ && !buffers_->anybody_waits()) {
        overflow_ = buffers_->allocate(replica::max_io_bytes);
    }
    if (!overflow_) {
        return wait_for(replica::max_io_bytes);
    }
    if (!spare_ && spare_wanted_ < replica::max_io_bytes && !buffers_->anybody_waits()) {
        spare_ = buffers_->allocate(spare_wanted_);
    }
    return true;
}

// Nobody else gets room before a waiter does.
bool fuse_session::wait_for(std::uint32_t size) {
    if (!queued_) {
        waiter_.size = size;
        queued_ = true;
        buffers_->wait(waiter_);
    }
    return false;
}

void fuse_session::buffer_ready(replica::buffer_pool::waiter& self) {
    auto& session = *static_cast<fuse_session*>(self.owner);
    session.queued_ = false;
    auto buffer = session.buffers_->allocate(self.size);
    LOCKSTEP_CHECK(buffer);
    (session.waiting_ != nullptr ? session.waiting_->buffer : session.overflow_) =
        std::move(buffer);
    session.owner_->wants_turn();
}

void fuse_session::received(std::size_t size) {
    fuse_in_header header;
    std::memcpy(&header, header_.data(), sizeof header);
    // The kernel writes whole messages, and says how long they are.
    if (!ended_ && size >= sizeof header && header.len == size) {
        dispatch(header, size);
    }
    release_targets();
}

void fuse_session::dispatch(const fuse_in_header& header, std::size_t size) {
    if (!initialized_ && header.opcode != FUSE_INIT) {
        reply(header.unique, EIO);
        return;
    }
    switch (header.opcode) {
    case FUSE_INIT:
        return initialize(header, size);
    case FUSE_LOOKUP:
        return look_up(header, size);
    case FUSE_GETATTR:
        return get_attributes(header);
    case FUSE_OPEN:
        return open(header);
    case FUSE_RELEASE:
        return release_handle(header);
    case FUSE_STATFS:
        return tell_space(header);
    case FUSE_READ:
        return read(header, size);
    case FUSE_WRITE:
        skips_flushes_ = false;
        return write(header, size);
    case FUSE_FSYNC:
        return skips_flushes_ ? reply(header.unique, 0) : flush(header);
    case FUSE_FALLOCATE:
        skips_flushes_ = false;
        return allocate_range(header, size);
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
        return; // want no answer
    case FUSE_DESTROY:
        return reply(header.unique, 0);
    default:
        return reply(header.unique, ENOSYS); // the kernel does not ask again
    }
}

template <class Argument>
bool fuse_session::argument(Argument& into, std::size_t size) const {
    static_assert(sizeof(fuse_in_header) + sizeof(Argument) <= header_bytes);
    if (size < sizeof(fuse_in_header) + sizeof(Argument)) {
        return false;
    }
    std::memcpy(&into, header_.data() + sizeof(fuse_in_header), sizeof into);
    return true;
}

bool fuse_session::is_file(const fuse_in_header& header) const {
    return header.nodeid == file_node;
}

void fuse_session::initialize(const fuse_in_header& header, std::size_t size) {
    // As fuse_init_in of Linux 5.17. Older kernels send less of it, and their headers lack the
    // rest.
    struct {
        std::uint32_t major, minor, max_readahead, flags, flags2;
    } asked = {};
    constexpr std::uint32_t has_flags2 = 1U << 30;
    const std::size_t sent = std::min(size - sizeof header, header_bytes - sizeof header);
    std::memcpy(&asked, header_.data() + sizeof header, std::min(sent, sizeof asked));
    if (asked.major < FUSE_KERNEL_VERSION ||
        (asked.major == FUSE_KERNEL_VERSION && asked.minor < minor_min)) {
        reply(header.unique, EPROTO);
        return;
    }
    fuse_init_out answer = {};
    answer.major = FUSE_KERNEL_VERSION;
    answer.minor = FUSE_KERNEL_MINOR_VERSION;
    if (asked.major == FUSE_KERNEL_VERSION) {
        answer.minor = std::min<std::uint32_t>(asked.minor, FUSE_KERNEL_MINOR_VERSION);
        answer.flags =
            asked.flags & (FUSE_ASYNC_READ | FUSE_BIG_WRITES | FUSE_ASYNC_DIO | FUSE_MAX_PAGES);
        answer.max_readahead = asked.max_readahead;
        answer.max_background = background_max;
        answer.congestion_threshold = background_max;
        answer.max_write = replica::max_io_bytes;
        answer.time_gran = 1;
        answer.max_pages = static_cast<std::uint16_t>(replica::max_io_bytes /
                                                      static_cast<unsigned>(::getpagesize()));
        initialized_ = true;
        kernel_resends_ = (asked.flags & has_flags2) != 0 && (asked.flags2 & has_resend) != 0;
    }
    reply(header.unique, 0, bytes_of(answer));
}

// A name may reach from the header into the payload's place; NUL ends it.
bool fuse_session::names_our_file(std::size_t size) const {
    const std::size_t length = size - sizeof(fuse_in_header);
    const replica::buffer_ref& rest = spare_ ? spare_ : overflow_;
    if (length != file_name_.size() + 1 ||
        length > header_bytes - sizeof(fuse_in_header) + rest.size()) {
        return false;
    }
    const char* const wanted = file_name_.c_str();
    const std::size_t first = std::min(length, header_bytes - sizeof(fuse_in_header));
    return std::memcmp(header_.data() + sizeof(fuse_in_header), wanted, first) == 0 &&
           std::memcmp(rest.data(), wanted + first, length - first) == 0;
}

void fuse_session::look_up(const fuse_in_header& header, std::size_t size) {
    if (header.nodeid != root_node || !names_our_file(size)) {
        reply(header.unique, ENOENT);
        return;
    }
    fuse_entry_out entry = {};
    entry.nodeid = file_node;
    entry.attr = attributes(file_node, properties_);
    reply(header.unique, 0, bytes_of(entry));
}

// Attributes are valid for no time at all: who looks after a growth sees it.
void fuse_session::get_attributes(const fuse_in_header& header) {
    if (header.nodeid != root_node && !is_file(header)) {
        reply(header.unique, ENOENT);
        return;
    }
    fuse_attr_out out = {};
    out.attr = attributes(header.nodeid, properties_);
    reply(header.unique, 0, bytes_of(out));
}

void fuse_session::open(const fuse_in_header& header) {
    if (!is_file(header)) {
        reply(header.unique, EISDIR);
        return;
    }
    ++handles_;
    fuse_open_out out = {};
    out.open_flags = FOPEN_DIRECT_IO | open_parallel_direct_writes;
    reply(header.unique, 0, bytes_of(out));
}

void fuse_session::release_handle(const fuse_in_header& header) {
    reply(header.unique, 0);
    if (handles_ > 0 && is_file(header) && --handles_ == 0) {
        owner_->released();
    }
}

// The loop driver takes the block size for its granularity of discards, and an error for none.
void fuse_session::tell_space(const fuse_in_header& header) {
    if (properties_.discard_granularity_bytes == 0) {
        reply(header.unique, EOPNOTSUPP);
        return;
    }
    fuse_statfs_out out = {};
    out.st.bsize =
        properties_.discard_granularity_bytes.value_or(default_discard_granularity_bytes);
    out.st.frsize = 4096;
    out.st.blocks = properties_.size_bytes / 4096;
    out.st.namelen = 255;
    reply(header.unique, 0, bytes_of(out));
}

fuse_session::slot& fuse_session::take_slot(const fuse_in_header& header) {
    slot& one = *free_;
    free_ = one.following;
    one.following = nullptr;
    one.unique = header.unique;
    one.fua = false;
    one.may_unmap = true;
    one.left = 0;
    one.offset = 0;
    one.size = 0;
    return one;
}

void fuse_session::read(const fuse_in_header& header, std::size_t size) {
    fuse_read_in asked = {};
    if (!argument(asked, size) || !is_file(header) || asked.size > replica::max_io_bytes ||
        asked.offset % request_unit != 0) {
        reply(header.unique, EINVAL);
        return;
    }
    // Reads may reach over the end of a file; what is there is returned.
    const std::uint64_t there =
        asked.offset < properties_.size_bytes ? properties_.size_bytes - asked.offset : 0;
    const auto wanted = static_cast<std::uint32_t>(std::min<std::uint64_t>(asked.size, there));
    if (wanted == 0 || wanted % request_unit != 0) {
        reply(header.unique, wanted == 0 ? 0 : EINVAL);
        return;
    }
    slot& one = take_slot(header);
    one.op = operation::read;
    one.offset = asked.offset;
    one.size = wanted;
    release_targets();
    waiting_ = &one;
    begin_read();
}

void fuse_session::write(const fuse_in_header& header, std::size_t size) {
    fuse_write_in asked = {};
    if (!argument(asked, size) || !is_file(header) || asked.size == 0 ||
        asked.size != size - header_bytes || asked.size > replica::max_io_bytes ||
        asked.offset % request_unit != 0 || asked.size % request_unit != 0) {
        reply(header.unique, EINVAL);
        return;
    }
    if (properties_.read_only || asked.offset > properties_.size_bytes ||
        asked.size > properties_.size_bytes - asked.offset) {
        reply(header.unique, properties_.read_only ? EROFS : ENOSPC);
        return;
    }
    slot& one = take_slot(header);
    one.op = operation::write;
    one.offset = asked.offset;
    one.size = asked.size;
    place_payload(one);
    submit(one);
}

// Goes on with the read that waits for a buffer. False: it still waits.
bool fuse_session::begin_read() {
    slot& one = *waiting_;
    if (!one.buffer && !queued_ && !buffers_->anybody_waits()) {
        one.buffer = buffers_->allocate(one.size);
    }
    if (!one.buffer) {
        return wait_for(one.size);
    }
    waiting_ = nullptr;
    submit(one);
    return true;
}

// The payload begins in the spare buffer and may go on in the overflow buffer.
void fuse_session::place_payload(slot& one) {
    spare_wanted_ = std::bit_ceil(std::max(one.size, replica::buffer_pool::smallest));
    const bool fits = one.size <= spare_.size();
    if (!fits) {
        std::ranges::copy(spare_.bytes(), overflow_.data());
    }
    replica::buffer_ref& whole = fits ? spare_ : overflow_;
    // A small payload does not keep a large buffer from others, if a small one can be had.
    if (whole.capacity() > spare_wanted_ * 4 && !buffers_->anybody_waits()) {
        one.buffer = buffers_->allocate(one.size);
    }
    if (one.buffer) {
        std::memcpy(one.buffer.data(), whole.data(), one.size);
    } else {
        one.buffer = std::move(whole);
    }
}

void fuse_session::flush(const fuse_in_header& header) {
    if (!is_file(header)) {
        reply(header.unique, EINVAL);
        return;
    }
    slot& one = take_slot(header);
    one.op = operation::flush;
    submit(one);
}

// The loop driver asks for a hole both to discard and to write zeros where unmapping is allowed:
// so a hole must read as zeros, and is never a mere discard.
void fuse_session::allocate_range(const fuse_in_header& header, std::size_t size) {
    fuse_fallocate_in asked = {};
    constexpr std::uint32_t hole = FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE;
    constexpr std::uint32_t zeros = FALLOC_FL_KEEP_SIZE | FALLOC_FL_ZERO_RANGE;
    if (!argument(asked, size) || !is_file(header) || asked.length == 0 ||
        asked.offset % request_unit != 0 || asked.length % request_unit != 0 ||
        asked.offset > properties_.size_bytes ||
        asked.length > properties_.size_bytes - asked.offset) {
        reply(header.unique, EINVAL);
        return;
    }
    if ((asked.mode != hole && asked.mode != zeros) || !properties_.can_discard ||
        properties_.read_only) {
        reply(header.unique, properties_.read_only ? EROFS : EOPNOTSUPP);
        return;
    }
    slot& one = take_slot(header);
    one.op = operation::write_zeroes;
    one.may_unmap = asked.mode == hole;
    one.offset = asked.offset;
    one.left = asked.length;
    next_part(one);
    submit(one);
}

void fuse_session::next_part(slot& one) {
    one.offset += one.size;
    one.size = static_cast<std::uint32_t>(std::min<std::uint64_t>(one.left, range_bytes_max));
    one.left -= one.size;
}

void fuse_session::submit(slot& one) {
    ++in_engine_;
    engine_->submit(one);
}

void fuse_session::slot_finished(request& self, int error) {
    auto& one = static_cast<slot&>(self);
    static_cast<fuse_session*>(self.owner)->ended(one, error);
}

void fuse_session::ended(slot& one, int error) {
    --in_engine_;
    if (!ended_ && error == 0 && one.left > 0) {
        next_part(one);
        submit(one);
        return;
    }
    if (!ended_) {
        if (error == 0 && one.op == operation::read) {
            owner_->send_read(bytes_of(reply_header(one.unique, 0, one.size)), one);
        } else if (error == 0 && one.op == operation::write) {
            fuse_write_out out = {};
            out.size = one.size;
            reply(one.unique, 0, bytes_of(out));
        } else {
            reply(one.unique, error);
        }
    }
    release(one);
    if (stalled_ || (ended_ && idle())) {
        owner_->wants_turn();
    }
}

void fuse_session::release(slot& one) {
    one.following = free_;
    free_ = &one;
    one.buffer.reset();
}

void fuse_session::reply(std::uint64_t unique, int error, const_byte_span body) {
    if (ended_) {
        return;
    }
    owner_->send(bytes_of(reply_header(unique, error, body.size())), body);
}

} // namespace lockstep::device
