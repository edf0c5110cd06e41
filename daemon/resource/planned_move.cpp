#include "daemon/resource/planned_move.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"

namespace lockstep::daemon {

constexpr unsigned demotions_tried = 4;

bool planned_move::note_refused_demotion() {
    return ++refused_demotions_ < demotions_tried;
}

void planned_move::cancel(const std::string& reason) {
    ++cancellations_;
    cause_ = printable_line(reason);
}

std::string planned_move::cancellation() const {
    return fmt::format("the move was cancelled{}, and the services stay there, because {}",
                       cancellations_ > 1 ? fmt::format(" ({} times now)", cancellations_) : "",
                       cause_.value_or(""));
}

void planned_move::reset() {
    cause_.reset();
    refused_demotions_ = 0;
}

bool planned_move::follow(const arbiter::resource_record& record) {
    if (!std::exchange(was_moving_, record.moving) && record.moving) {
        reset();
    }
    return is_cancelled() && record.moving && std::exchange(claimed_upon_, record.at) != record.at;
}

} // namespace lockstep::daemon
