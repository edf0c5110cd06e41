#include "daemon/fencing/agent_run.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace lockstep::fencing {

namespace {

// The metadata of the largest agents has some 50 KiB.
constexpr std::size_t printed_max = 1 << 20;
constexpr std::size_t complaint_max = 500;

} // namespace

std::string one_line(std::string text) {
    text.erase(text.find_last_not_of('\n') + 1);
    std::replace(text.begin(), text.end(), '\n', ' ');
    if (text.size() > complaint_max) {
        text.resize(complaint_max);
        text += " ...";
    }
    return text;
}

agent_run::agent_run(qb_loop_t* loop, const std::string& agent, std::string input,
                     std::chrono::seconds limit, std::function<void(const agent_end&)> ended)
    : ended_(std::move(ended)), later_(loop, [this] { finish(); }) {
    daemon::child_process::hooks calls;
    calls.printed = [this](std::string_view text) {
        end_.printed += text.substr(0, printed_max - end_.printed.size());
    };
    calls.ended = [this](const daemon::child_end& end) {
        end_.exit_code = end.exit_code;
        end_.has_complained = !one_line(end.complaint).empty();
        end_.complaint = one_line(end.text());
        finish();
    };
    auto child = daemon::child_process::start(loop, {{agent}, std::move(input), {}, limit},
                                              std::move(calls));
    if (child) {
        child_ = *std::move(child);
        return;
    }
    end_.complaint =
        fmt::format("{}: {}; it comes with the package fence-agents", agent, child.error().what);
    later_.set({});
}

void agent_run::finish() {
    const auto call = std::move(ended_);
    const agent_end told = std::move(end_);
    call(told);
}

} // namespace lockstep::fencing
