#include "kernel/host/block_reader.hpp"

#include <sys/eventfd.h>

#include <algorithm>
#include <cerrno>

#include "kernel/base/check.hpp"

namespace lockstep::host {

block_reader::block_reader()
    : signal_(::eventfd(0, EFD_CLOEXEC)), aio_(signal_.get()), data_(blocks_max) {}

void block_reader::add(block_range part) {
    LOCKSTEP_CHECK(has_room_for(part));
    parts_.push_back(part);
    blocks_ += part.end - part.first;
}

void block_reader::run(std::vector<io_job>& jobs) {
    job_list ended;
    job_list refused;
    for (io_job& each : jobs) {
        jobs.size() > 1 ? aio_.add(each) : refused.push(each);
    }
    for (std::size_t left = jobs.size(); left > 0;) {
        aio_.submit(refused);
        if (eventfd_t count = 0; refused.empty()) {
            ::eventfd_read(signal_.get(), &count);
        }
        aio_.take_ended(ended, refused);
        for (io_job* each = nullptr; (each = refused.pop()) != nullptr; --left) {
            each->result = carry_out(each->what);
        }
        for (; ended.pop() != nullptr; --left) {
        }
    }
}

result<> block_reader::read_all(int disk, std::uint64_t device_bytes,
                                const std::function<void(std::uint64_t, const_byte_span)>& take) {
    const std::vector<block_range> parts = std::exchange(parts_, {});
    blocks_ = 0;
    std::vector<io_job> jobs;
    std::size_t at = 0;
    for (const block_range& each : parts) {
        jobs.push_back({.what = {.fd = disk,
                                 .memory = &data_[at],
                                 .size = (each.end - each.first) * sizeof(block),
                                 .offset = each.first * sizeof(block)}});
        at += each.end - each.first;
    }
    run(jobs);
    for (io_job& each : jobs) {
        const auto least =
            static_cast<int>(std::min(each.what.size, device_bytes - each.what.offset));
        if (each.result >= 0 && each.result < least) { // AIO stops at a page that is not cached
            each.result = carry_out(each.what);
        }
        if (each.result < least) {
            return fail_errno(each.result < 0 ? -each.result : EIO, "the disk cannot be read");
        }
    }
    at = 0;
    for (const block_range& each : parts) {
        for (std::uint64_t number = each.first; number < each.end; ++number) {
            take(number, data_[at++].bytes);
        }
    }
    return {};
}

} // namespace lockstep::host
