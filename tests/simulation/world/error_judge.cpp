#include "error_judge.hpp"

#include <fmt/format.h>

namespace lockstep::simulation {

bool error_judge::is_usable(unsigned user, unsigned owner, volume_number volume) const {
    const node& here = *world_.nodes[user];
    const node& there = *world_.nodes[owner];
    if (!here.alive() || !there.alive() || world_.is_replaced[user]) {
        return false;
    }
    const auto now = here.state(volume);
    return now.role == state::role::primary &&
           there.state(volume).disk == state::disk::up_to_date &&
           (user == owner || now.peer_disk == state::disk::up_to_date);
}

void error_judge::look() {
    for (volume_number volume = 0; volume < static_cast<volume_number>(world_.models.size());
         ++volume) {
        for (const unsigned user : {0U, 1U}) {
            bool& may_have_lost = may_have_lost_writes_[{user, volume}];
            may_have_lost =
                world_.nodes[user]->alive() &&
                world_.nodes[user]->state().role == state::role::primary &&
                (may_have_lost || !(is_usable(user, 0, volume) || is_usable(user, 1, volume)));
            for (const unsigned owner : {0U, 1U}) {
                if (is_usable(user, owner, volume)) {
                    usable_since_.try_emplace({user, owner, volume}, world_.events.now());
                } else {
                    usable_since_.erase({user, owner, volume});
                }
            }
        }
    }
}

void error_judge::request_failed(unsigned side, const replica::io_request& request,
                                 instant submitted) {
    look();
    const volume_number volume = request.volume;
    // The volumes share their epochs, so the loss may be that of another volume.
    if (request.op == replica::io_request::operation::flush &&
        std::ranges::any_of(may_have_lost_writes_, [side](const auto& each) {
            return each.first.first == side && each.second;
        })) {
        return;
    }
    for (const unsigned owner : {0U, 1U}) {
        node& there = *world_.nodes[owner];
        const auto usable = usable_since_.find({side, owner, volume});
        if (usable != usable_since_.end() && usable->second < submitted &&
            std::max(there.data_disk(volume).last_error_at(),
                     there.metadata_disk(volume).last_error_at()) < submitted &&
            !world_.nodes[side]->state().suspended_fencing) {
            world_.fail_with(fmt::format(
                "a request to volume {} of node {} has failed, although the {} disk was good",
                volume, side == 0 ? 'A' : 'B', owner == side ? "local" : "peer's"));
        }
    }
}

} // namespace lockstep::simulation
