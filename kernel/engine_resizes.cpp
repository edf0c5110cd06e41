#include "kernel/engine_resizes.hpp"

#include <string>
#include <utility>

namespace lockstep::engine {

namespace {

// As long as the peer may wait for its own requests.
constexpr host::instant peer_size_wait_max = 30 * host::second;
// An answer that changes nothing is no event of the replica's.
constexpr host::instant peer_size_look_again = 5 * host::millisecond;

control::reply unfinished(control::reply end, std::string text, std::string remedy) {
    end.ok = false;
    end.text = std::move(text);
    end.remedy = std::move(remedy);
    return end;
}

} // namespace

void resizes::finish(std::uint32_t minor, const control::reply& end,
                     control::target::on_reply done) {
    if (!end.ok) {
        done(end);
        return;
    }
    waiting_.push_back({minor, loop_.now() + peer_size_wait_max, end, std::move(done)});
    look();
}

void resizes::look() {
    for (command& each : std::exchange(waiting_, {})) {
        if (!resource_.awaits_peer_size(each.minor)) {
            volumes_.follow([each = std::move(each)](const result<>& followed) {
                each.done(followed
                              ? each.end
                              : unfinished(each.end,
                                           "The volume has its new size, and the device has not: " +
                                               followed.error().what,
                                           "drbdadm resize again, while less is written"));
            });
        } else if (loop_.now() >= each.deadline) {
            each.done(unfinished(each.end, "The peer has not reported the size of its disk.",
                                 "look at its disk and its log; the device grows when it answers"));
        } else {
            waiting_.push_back(std::move(each));
        }
    }
    if (!waiting_.empty()) {
        loop_.set_timer(*this, loop_.now() + peer_size_look_again);
    }
}

} // namespace lockstep::engine
