#include "kernel/device/block_front.hpp"

#include <cerrno>
#include <utility>

namespace lockstep::device {

void device_surroundings::call(const char* operation, std::vector<std::string> arguments,
                               host::on_answer then, std::vector<int> fds) const {
    constexpr std::uint32_t job_limit_ms = 10'000;
    keeper.call({operation, std::move(arguments), std::move(fds), job_limit_ms}, std::move(then));
}

bool keeper_is_gone(const host::keeper_answer& answer) {
    return answer.error == EPIPE;
}

result<> result_of(const host::keeper_answer& answer, const char* what) {
    if (answer.ok()) {
        return {};
    }
    if (keeper_is_gone(answer)) {
        return fail(answer.sentence, {}, "run drbdadm down, then up, to restart the engine");
    }
    if (!answer.sentence.empty()) {
        return fail(answer.sentence);
    }
    return fail_errno(answer.error, what);
}

} // namespace lockstep::device
