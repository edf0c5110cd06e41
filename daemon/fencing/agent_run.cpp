#include "daemon/fencing/agent_run.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/config/secrets.hpp"

namespace lockstep::fencing {

namespace {

// The metadata of the largest agents has some 50 KiB.
constexpr std::size_t printed_max = 1 << 20;
constexpr std::size_t complaint_max = 500;

} // namespace

std::string one_line(std::string text) {
    text = settings::mask_command(text).text;
    text.erase(text.find_last_not_of('\n') + 1);
    std::replace(text.begin(), text.end(), '\n', ' ');
    return daemon::cut_at_word(text, complaint_max);
}

agent_run::agent_run(qb_loop_t* loop, const std::string& agent, std::string input,
                     std::chrono::seconds limit, std::function<void(const agent_end&)> ended)
    : ended_(std::move(ended)) {
    daemon::child_process::hooks calls;
    calls.printed = [this](std::string_view text) {
        end_.printed += text.substr(0, printed_max - end_.printed.size());
    };
    calls.ended = [this, agent](const daemon::child_end& end) {
        end_.exit_code = end.exit_code;
        end_.has_complained = !end.not_started && !one_line(end.complaint).empty();
        end_.complaint = end.not_started
                             ? fmt::format("{}: {}; it comes with the package fence-agents", agent,
                                           end.not_started->what)
                             : one_line(end.text());
        const auto call = std::move(ended_);
        const agent_end told = std::move(end_);
        call(told);
    };
    child_ = std::make_unique<daemon::child_process>(
        loop, daemon::program{{agent}, std::move(input), {}, limit}, std::move(calls));
}

} // namespace lockstep::fencing
