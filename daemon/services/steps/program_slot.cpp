#include "daemon/services/steps/program_slot.hpp"

#include <utility>

#include "daemon/config/service_settings.hpp"

namespace lockstep::services {

program_slot::program_slot(qb_loop_t* loop, std::size_t printed_bytes_max)
    : loop_(loop), printed_bytes_max_(printed_bytes_max), limit_(loop, [this] { expired(); }) {}

void program_slot::run(daemon::program what, on_end ended) {
    cancel();
    limit_.set(what.limit);
    what.limit = {};
    next_ = std::move(what);
    ended_ = std::move(ended);
    is_next_ = true;
    if (child_ == nullptr) {
        begin();
    }
}

void program_slot::cancel() {
    ended_ = nullptr;
    is_next_ = false;
    limit_.cancel();
    if (child_ != nullptr) {
        child_->kill();
    }
}

void program_slot::begin() {
    is_next_ = false;
    is_killed_ = false;
    printed_.clear();
    if (next_.words.empty()) {
        program_end nothing;
        nothing.how.exit_code = 0;
        tell(nothing);
        return;
    }
    daemon::child_process::hooks calls;
    calls.printed = [this](std::string_view part) {
        printed_ += part.substr(0, printed_bytes_max_ - printed_.size());
    };
    calls.ended = [this](const daemon::child_end& how) { exited(how); };
    child_ = std::make_unique<daemon::child_process>(loop_, next_, std::move(calls));
}

void program_slot::expired() {
    if (child_ != nullptr && !is_next_ && !is_killed_) {
        is_killed_ = true;
        child_->kill();
        limit_.set(killed_within);
        return;
    }
    program_end end;
    end.how.too_late = true;
    end.is_stuck = true;
    is_next_ = false;
    tell(end);
}

void program_slot::exited(const daemon::child_end& how) {
    child_.reset();
    if (is_next_) {
        begin();
        return;
    }
    program_end end{how, std::move(printed_), false, how.not_started.has_value(),
                    how.not_started && daemon::is_shortage(how.not_started->code)};
    end.how.too_late = is_killed_ && !how.exit_code;
    tell(end);
}

void program_slot::tell(const program_end& end) {
    limit_.cancel();
    if (const on_end ended = std::exchange(ended_, nullptr)) {
        ended(end);
    }
}

} // namespace lockstep::services
