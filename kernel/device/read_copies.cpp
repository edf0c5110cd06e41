#include "kernel/device/read_copies.hpp"

#include <algorithm>
#include <utility>

#include "kernel/base/check.hpp"

namespace lockstep::device {

// A smaller copy takes about as long as waking a worker.
constexpr std::uint32_t copied_bytes_min = 32U << 10U;

read_copies::read_copies(host::event_loop& loop, on_copied copied)
    : loop_(loop), copied_(std::move(copied)) {
    for (copy& each : copies_) {
        each.owner = this;
        each.done = [](host::completion& self, int result) {
            auto& one = static_cast<copy&>(self);
            one.owner->ended(one, result);
        };
    }
}

bool read_copies::start(request& read, bool is_only_request, const destination& to) {
    if (read.size < copied_bytes_min || (is_only_request && idle()) ||
        under_way_ == copies_.size()) {
        return false;
    }
    copy& one = *std::ranges::find(copies_, false, &copy::pending);
    LOCKSTEP_CHECK(to.header.size() <= one.header.size());
    std::ranges::copy(to.header, one.header.begin());
    one.data = std::move(read.buffer);
    one.parts = {{{one.header.data(), to.header.size()}, {one.data.data(), read.size}}};
    one.tag = to.tag;
    ++under_way_;
    loop_.writev(one, to.fd, one.parts.data(), one.parts.size(), to.offset);
    loop_.hand_to_worker();
    return true;
}

void read_copies::ended(copy& one, int result) {
    const bool is_complete = std::cmp_equal(result, one.parts[0].iov_len + one.parts[1].iov_len);
    const std::uint32_t tag = one.tag;
    --under_way_;
    one.data.reset();
    copied_(tag, is_complete);
}

} // namespace lockstep::device
