// Finds the volume that a command is about.
#pragma once

#include <functional>

#include "kernel/replica/assembly.hpp"

namespace lockstep::replica {

// Runs `action` for an existing volume, and settles.
template <class Action>
void with_volume(assembly& all, volume_number number, const on_outcome& done, Action&& action) {
    if (volume* target = all.find(number)) {
        action(*target);
    } else {
        done(no_such_volume());
    }
    all.settle();
}

// The same for what is about the disk: one that is being attached is known only when that has
// ended.
inline void with_known_disk(assembly& all, volume_number number, const on_outcome& done,
                            const std::function<void(volume&)>& action) {
    with_volume(all, number, done, [&](volume& target) {
        if (target.attaching == nullptr) {
            action(target);
            return;
        }
        target.attaching->waiting.emplace_back(
            [&all, number, done, action] { with_known_disk(all, number, done, action); });
    });
}

} // namespace lockstep::replica
