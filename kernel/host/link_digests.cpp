#include "kernel/host/link_digests.hpp"

#include <algorithm>

#include "kernel/base/check.hpp"
#include "kernel/replica/core/integrity/digests.hpp"

namespace lockstep::host {

bool link_digests::add(std::string_view algorithm, const_byte_span data, byte_span place) {
    if (count_ == jobs_max || (count_ != 0 && algorithm != algorithm_)) {
        return false;
    }
    jobs_[(first_ + count_) % jobs_max] = {data, place};
    if (++count_ == 1) {
        algorithm_ = algorithm;
        start_next();
    }
    return true;
}

void link_digests::start_next() {
    const auto computed = [this] {
        finish();
        start_next();
        want_send_();
    };
    while (count_ != 0 && !worker_.run([this] { compute(); }, computed)) {
        compute();
        finish();
    }
}

void link_digests::compute() {
    result_ = replica::digest_of(algorithm_, jobs_[first_].data);
}

void link_digests::finish() {
    const byte_span place = jobs_[first_].place;
    LOCKSTEP_CHECK(place.size() == result_.size);
    std::ranges::copy(result_.view(), place.begin());
    first_ = (first_ + 1) % jobs_max;
    --count_;
}

void link_digests::forget_link() {
    worker_.cancel();
    count_ = 0;
}

std::size_t link_digests::gather(replica::channel which,
                                 std::span<replica::output_segment> segments) {
    const auto offered = segments.first(user().gather(which, segments));
    if (count_ == 0) {
        return offered.size();
    }
    const std::byte* const missing = jobs_[first_].place.data();
    const auto held = std::ranges::find_if(offered, [missing](const replica::output_segment& each) {
        return std::less_equal()(each.bytes, missing) &&
               std::less()(missing, each.bytes + each.size);
    });
    return static_cast<std::size_t>(held - offered.begin());
}

} // namespace lockstep::host
