#include "error_checker.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::simulation {

error_checker::error_checker(world& of) : world_(of) {
    world_.on_failed = std::bind_front(&error_checker::request_failed, this);
    for (auto& each : world_.nodes) {
        each->on_changed = [this, before = each->on_changed] {
            if (before) {
                before();
            }
            look();
        };
    }
}

bool error_checker::is_usable(unsigned user, unsigned owner, volume_number volume) const {
    const node& there = *world_.nodes[owner];
    return there.alive() && there.state(volume).disk == state::disk::up_to_date &&
           (user == owner ||
            (world_.find_peer(user, owner) &&
             world_.peer(user, owner).state_of(volume).peer_disk == state::disk::up_to_date));
}

void error_checker::look_at(unsigned user, volume_number volume) {
    const bool is_primary = world_.is_primary(user);
    const bool may_serve = is_primary && world_.may_serve(user, volume);
    bool has_disk = false;
    for (unsigned owner = 0; owner < world_.size(); ++owner) {
        if (may_serve && is_usable(user, owner, volume)) {
            usable_since_.try_emplace({user, owner, volume}, world_.events.now());
            has_disk = true;
        } else {
            usable_since_.erase({user, owner, volume});
        }
    }
    bool& may_have_lost = may_have_lost_writes_[{user, volume}];
    may_have_lost = is_primary && (may_have_lost || !has_disk);
}

void error_checker::look() {
    for (volume_number volume = 0; volume < world_.volumes(); ++volume) {
        for (unsigned user = 0; user < world_.size(); ++user) {
            look_at(user, volume);
        }
    }
}

void error_checker::request_failed(unsigned id, const replica::io_request& request,
                                   instant submitted) {
    look();
    const volume_number volume = request.volume;
    // The volumes share their epochs, so the loss may be that of another volume.
    if (request.op == world::operation::flush &&
        std::ranges::any_of(may_have_lost_writes_, [id](const auto& each) {
            return each.first.first == id && each.second;
        })) {
        return;
    }
    for (unsigned owner = 0; owner < world_.size(); ++owner) {
        node& there = *world_.nodes[owner];
        const auto usable = usable_since_.find({id, owner, volume});
        if (usable != usable_since_.end() && usable->second < submitted &&
            std::max(there.data_disk(volume).last_error_at(),
                     there.metadata_disk(volume).last_error_at()) < submitted &&
            !world_.nodes[id]->state().suspended_fencing) {
            world_.fail_with(fmt::format("a request to volume {} of node {} has failed, although "
                                         "the disk of node {} was good",
                                         volume, id, owner));
        }
    }
}

} // namespace lockstep::simulation
