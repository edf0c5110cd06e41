#include "kernel/device/ublk_queue.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <utility>

namespace lockstep::device {

namespace {

using io_operation = replica::io_request::operation;

constexpr std::size_t descriptors_bytes = ublk::queue_depth * sizeof(ublk::request);

std::optional<io_operation> operation_of(const ublk::request& asked) {
    switch (asked.what()) {
    case ublk::operation::read:
        return io_operation::read;
    case ublk::operation::write:
        return io_operation::write;
    case ublk::operation::flush:
        return io_operation::flush;
    case ublk::operation::discard:
        return io_operation::discard;
    case ublk::operation::write_zeroes:
        return io_operation::write_zeroes;
    default:
        return std::nullopt;
    }
}

bool carries_data(const replica::io_request& asked) {
    return asked.op == io_operation::read || asked.op == io_operation::write;
}

} // namespace

ublk_queue::ublk_queue(host::event_loop& loop, const volume_properties& properties,
                       volume_io& engine, replica::buffer_pool& buffers,
                       std::function<void()> drained)
    : loop_(loop), properties_(properties), engine_(engine), buffers_(buffers),
      drained_(std::move(drained)), copies_(loop, [this](std::uint32_t tag, bool is_complete) {
          slot& one = slots_.at(tag);
          answer(one, is_complete ? static_cast<int>(one.size) : -EIO);
      }) {
    std::uint16_t tag = 0;
    for (slot& each : slots_) {
        each.tag = tag++;
        each.volume = properties.volume;
        each.owner = this;
        each.finished = [](request& self, int error) {
            static_cast<ublk_queue*>(self.owner)->ended(static_cast<slot&>(self), error);
        };
        each.done = [](host::completion& self, int outcome) {
            auto& one = static_cast<slot&>(self);
            static_cast<ublk_queue*>(one.owner)->arrived(one, outcome);
        };
    }
    waiter_.owner = this;
    waiter_.ready = [](replica::buffer_pool::waiter& self) {
        static_cast<ublk_queue*>(self.owner)->buffer_is_free();
    };
    turn_.queue = this;
    turn_.run = [](host::deferred& self) { static_cast<turn&>(self).queue->give_buffers(); };
}

ublk_queue::~ublk_queue() {
    loop_.remove(turn_);
    buffers_.cancel(waiter_);
    close();
}

result<> ublk_queue::open(const std::string& character_device) {
    device_.reset(::open(character_device.c_str(), O_RDWR | O_CLOEXEC));
    if (!device_.valid()) {
        return fail_errno(errno, "cannot open the ublk device", character_device);
    }
    void* const mapped =
        ::mmap(nullptr, descriptors_bytes, PROT_READ, MAP_SHARED | MAP_POPULATE, device_.get(), 0);
    if (mapped == MAP_FAILED) {
        return fail_errno(errno, "cannot map the queue of the ublk device", character_device);
    }
    descriptors_ = static_cast<ublk::request*>(mapped);
    for (slot& each : slots_) {
        send(each, ublk::fetch, 0);
        ++tags_;
    }
    return {};
}

// The number of the device is free when that is done.
void ublk_queue::close() {
    if (descriptors_ != nullptr) {
        ::munmap(std::exchange(descriptors_, nullptr), descriptors_bytes);
    }
    device_.reset();
}

void ublk_queue::send(slot& one, std::uint32_t command, int outcome) {
    ublk::io_command words = {};
    words.tag = one.tag;
    words.result = outcome;
    loop_.driver_command(one, device_.get(), command, &words, sizeof words);
}

void ublk_queue::answer(slot& one, int outcome) {
    one.unanswered = false;
    send(one, ublk::commit_and_fetch, outcome);
}

void ublk_queue::abort() {
    aborted_ = true;
    buffers_.cancel(waiter_);
    while (slot* waiting = without_buffer_.pop_front()) {
        waiting->buffer.reset();
    }
    for (slot& each : slots_) {
        if (each.unanswered) {
            answer(each, -EIO);
        }
    }
}

void ublk_queue::arrived(slot& one, int outcome) {
    if (outcome != 0) {
        if (--tags_ == 0) {
            close();
        }
        if (idle()) {
            drained_();
        }
    } else if (aborted_) {
        answer(one, -EIO); // the engine may still have what came on this tag before
    } else {
        begin(one, descriptors_[one.tag]);
    }
}

void ublk_queue::begin(slot& one, const ublk::request& asked) {
    const auto what = operation_of(asked);
    if (!what) {
        answer(one, -EOPNOTSUPP);
        return;
    }
    const bool is_flush = what == io_operation::flush;
    one.unanswered = true;
    one.op = *what;
    one.fua = (asked.flags & ublk::flag_fua) != 0;
    one.may_unmap = (asked.flags & ublk::flag_no_unmap) == 0;
    one.size = is_flush ? 0 : asked.sectors * request_unit;
    // What lies before the volume wraps around to behind it.
    one.offset = is_flush ? 0 : asked.first_sector * request_unit - ublk::volume_offset_bytes;
    if (one.offset >= properties_.size_bytes) {
        answer(one, answer_beside_volume(one));
    } else if (carries_data(one)) {
        without_buffer_.push_back(one);
        give_buffers();
    } else {
        submit(one);
    }
}

int ublk_queue::answer_beside_volume(const slot& one) {
    static std::array<std::byte, replica::max_io_bytes> zeroes; // takes no memory: never written
    return one.op == io_operation::read && copy_out(one, zeroes.data()) ? static_cast<int>(one.size)
                                                                        : -EIO;
}

// In turn, and behind whoever else waits for the pool.
void ublk_queue::give_buffers() {
    while (!waits_ && !without_buffer_.empty()) {
        slot& first = *without_buffer_.front();
        if (!first.buffer && !buffers_.anybody_waits()) {
            first.buffer = buffers_.allocate(first.size);
        }
        if (!first.buffer) {
            waits_ = true;
            waiter_.size = first.size;
            buffers_.wait(waiter_);
            return;
        }
        without_buffer_.remove(first);
        submit(first);
    }
}

void ublk_queue::buffer_is_free() {
    waits_ = false;
    without_buffer_.front()->buffer = buffers_.allocate(waiter_.size);
    loop_.defer(turn_);
}

void ublk_queue::submit(slot& one) {
    ++in_engine_;
    if (one.op == io_operation::write &&
        ::pread(device_.get(), one.buffer.data(), one.size,
                static_cast<off_t>(ublk::data_position(one.tag))) !=
            static_cast<ssize_t>(one.size)) {
        ended(one, EIO);
        return;
    }
    engine_.submit(one);
}

bool ublk_queue::copy_out(const slot& one, const std::byte* from) {
    return ::pwrite(device_.get(), from, one.size,
                    static_cast<off_t>(ublk::data_position(one.tag))) ==
           static_cast<ssize_t>(one.size);
}

void ublk_queue::ended(slot& one, int error) {
    --in_engine_;
    if (one.unanswered && error == 0 && one.op == io_operation::read &&
        copies_.start(one, in_engine_ == 0,
                      {device_.get(), ublk::data_position(one.tag), {}, one.tag})) {
        one.unanswered = false;
    }
    if (one.unanswered) {
        if (error == 0 && one.op == io_operation::read && !copy_out(one, one.buffer.data())) {
            error = EIO;
        }
        answer(one, error == 0 && carries_data(one) ? static_cast<int>(one.size) : -error);
    }
    one.buffer.reset();
    if (idle()) {
        drained_();
    }
}

} // namespace lockstep::device
