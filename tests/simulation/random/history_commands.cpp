// What administrators type in between.
#include <fmt/format.h>

#include "history.hpp"

namespace lockstep::simulation {

using state::connection;
using state::role;

void history::command_step() {
    const unsigned side = any_side();
    if (!up(side)) {
        return;
    }
    auto& machine = at(side).machine();
    const volume_number volume = any_volume();
    switch (swarm_.pick(choice::command, 12)) {
    case 0:
    case 1:
        ask(side, [&](replica::on_outcome done) {
            machine.peer(only_peer).disconnect(false, std::move(done));
        });
        break;
    case 2:
    case 3:
        connect(0);
        connect(1);
        break;
    case 4:
        if (seen_.is_primary(side)) {
            ask(side, [&](replica::on_outcome done) { machine.secondary(std::move(done)); });
        }
        break;
    case 5:
        ask(side, [&](replica::on_outcome done) {
            machine.peer(only_peer).pause_sync(volume, std::move(done));
        });
        break;
    case 6:
        ask(side, [&](replica::on_outcome done) {
            machine.peer(only_peer).resume_sync(volume, std::move(done));
        });
        break;
    case 7:
        ask(side, [&](replica::on_outcome done) { machine.suspend_io(std::move(done)); });
        break;
    case 8:
        // By hand it also ends the wait for a fence-peer handler.
        if (at(side).state().suspended_user && !at(side).state().suspended_fencing) {
            ask(side, [&](replica::on_outcome done) { machine.resume_io(std::move(done)); });
        }
        break;
    case 9: {
        const std::uint64_t first = 8 * choices_.below(256);
        ask(side, [&](replica::on_outcome done) {
            machine.peer(only_peer).verify(volume, first, first + 1024, std::move(done));
        });
        break;
    }
    case 10:
        if (settings_.disk_errors) {
            ask(side,
                [&](replica::on_outcome done) { machine.detach(volume, false, std::move(done)); });
            pause(20 * millisecond);
            if (up(side) && choices_.percent(70)) {
                attach(side, volume);
            }
        }
        break;
    default:
        if (settings_.commands) {
            type_commands();
        } else if (settings_.administration) {
            administrate(side);
        } else if (settings_.grows) {
            grow(side);
        }
        break;
    }
}

// Empty disks on both nodes, which need no first sync.
void history::begin_from_scratch() {
    const auto are_ready = [this] {
        for (volume_number number = 0; number < settings_.node.volumes; ++number) {
            if (at(0).state(number).disk != state::disk::inconsistent ||
                at(1).state(number).disk != state::disk::inconsistent) {
                return false;
            }
        }
        return seen_.linked();
    };
    if (!world_.run_until(are_ready, 20 * second)) {
        world_.fail_with("two empty disks do not connect");
        return;
    }
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        const auto ended = world_.await([&](replica::on_outcome done) {
            at(any_side()).machine().new_current_uuid(number, true, std::move(done));
        });
        if (!ended.ok) {
            world_.fail_with("new-current-uuid --clear-bitmap: " + ended.text);
        }
    }
}

// Each as soon as the one before was accepted, or a moment later.
void history::type_commands() {
    const unsigned mostly = any_side();
    for (auto left = choices_.between(2, 6); left > 0 && going_on(); --left) {
        const unsigned side = choices_.percent(70) ? mostly : 1 - mostly;
        if (up(side)) {
            type_one(side);
        }
        pause(choices_.percent(50) ? 0 : 20 * millisecond);
    }
}

void history::type_one(unsigned side) {
    auto& machine = at(side).machine();
    const volume_number volume = any_volume();
    switch (choices_.below(9)) {
    case 0:
    case 1:
        invalidate(side, volume);
        break;
    case 2:
        invalidate_remote(side, volume);
        break;
    case 3:
        outdate(side, volume);
        break;
    case 4:
        ask(side, [&](replica::on_outcome done) {
            machine.peer(only_peer).verify(volume, 0, 8 * choices_.below(256), std::move(done));
        });
        break;
    case 5:
        ask(side, [&](replica::on_outcome done) {
            machine.peer(only_peer).pause_sync(volume, std::move(done));
        });
        break;
    case 6:
        ask(side, [&](replica::on_outcome done) {
            machine.peer(only_peer).resume_sync(volume, std::move(done));
        });
        break;
    case 7:
        ask(side, [&](replica::on_outcome done) {
            machine.peer(only_peer).disconnect(false, std::move(done));
        });
        break;
    default:
        connect(0);
        connect(1);
        break;
    }
}

// Only what the other has too may be thrown away. A Primary reads from there until it has it again.
void history::invalidate(unsigned side, volume_number volume) {
    const unsigned other = 1 - side;
    const bool spared = !seen_.is_primary(side) || (settings_.commands && seen_.in_sync(side));
    if (seen_.has_all(other) && up(other) && spared) {
        at(side).machine().invalidate(volume, [this, side](const replica::outcome& ended) {
            if (ended.ok) {
                seen_.now_stale(side);
            }
        });
    }
}

void history::invalidate_remote(unsigned side, volume_number volume) {
    if (seen_.has_all(side) && at(side).state(volume).disk == state::disk::up_to_date) {
        seen_.now_stale(1 - side);
        ask(side, [&](replica::on_outcome done) {
            at(side).peer().invalidate_remote(volume, std::move(done));
        });
    }
}

// Not of the only data that are good: whoever outdates those gives them up.
void history::outdate(unsigned side, volume_number volume) {
    if (seen_.has_all(1 - side)) {
        at(side).machine().outdate(volume, [this, side](const replica::outcome& ended) {
            if (ended.ok) {
                seen_.now_devalued(side);
            }
        });
    }
}

void history::administrate(unsigned side) {
    const volume_number volume = any_volume();
    switch (swarm_.pick(choice::administration, 4)) {
    case 0:
        invalidate(side, volume);
        break;
    case 1:
        invalidate_remote(side, volume);
        break;
    case 2:
        outdate(side, volume);
        break;
    default:
        force(side);
        break;
    }
    pause(20 * millisecond);
}

// primary --force: this side's data are the good ones, whatever the other has.
void history::force(unsigned side) {
    const unsigned other = 1 - side;
    if (seen_.is_primary(0) || seen_.is_primary(1) || promoting_) {
        return;
    }
    if (!seen_.reaches_good_data(side) && !peace_) {
        return; // enough is lost by chance
    }
    promoting_ = side;
    seen_.overruled();
    seen_.now_forced(side, true);
    at(side).machine().primary(true, [this, side, other](const replica::outcome& ended) {
        promoting_.reset();
        seen_.now_forced(side, false);
        if (ended.ok) {
            seen_.now_stale(other);
        }
    });
    pause(20 * millisecond);
}

// The new size is in the configuration of both nodes first, and never smaller than the last one: a
// node that restarts with a smaller one would cut off what was written behind it.
void history::grow(unsigned side) {
    const volume_number volume = any_volume();
    if (choices_.percent(20)) {
        auto wanted = settings_.node.disk;
        wanted.al_extents = choices_.percent(50) ? 67 : 1237;
        wanted.al_updates = choices_.percent(70);
        ask(side, [&](replica::on_outcome done) {
            at(side).machine().change_activity_log(volume, wanted, std::move(done));
        });
        return pause(20 * millisecond);
    }
    const auto known = at(side).size_option.find(volume);
    const bool limited = known == at(side).size_option.end();
    replica::resize_arguments arguments;
    if (limited && choices_.percent(50)) {
        arguments.size_sectors = settings_.node.disk.size_sectors + 800;
    } else if (!limited && known->second != 0 && choices_.percent(50)) {
        arguments.size_sectors = known->second;
    }
    for (auto& each : world_.nodes) {
        each->size_option[volume] = arguments.size_sectors;
    }
    ask(side, [&](replica::on_outcome done) {
        at(side).machine().resize(volume, at(side).properties_now(volume), arguments,
                                  std::move(done));
    });
    pause(20 * millisecond);
}

replica::resize_arguments history::configured_size(volume_number volume) {
    const auto known = at(0).size_option.find(volume);
    replica::resize_arguments arguments;
    arguments.size_sectors =
        known != at(0).size_option.end() ? known->second : settings_.node.disk.size_sectors;
    return arguments;
}

// The devices below become larger: mostly on both nodes, and mostly somebody says so.
void history::grow_devices() {
    const volume_number volume = any_volume();
    // Less than the metadata takes, so that its old place and its new one overlap; or far.
    const std::uint64_t added =
        choices_.percent(40) ? 8 * choices_.between(1, 4) : 8 * choices_.between(16, 256);
    const unsigned first = any_side();
    const bool both = choices_.percent(75);
    for (const unsigned side : {first, 1 - first}) {
        const std::uint64_t before = at(side).data_disk(volume).sectors();
        if ((side == first || both) && before < settings_.node.device_sectors + 8192) {
            world_.say(side, fmt::format("[{}] DEVICE GROWS BY {}", volume, added));
            at(side).grow_device(volume, before + added);
        }
    }
    pause(20 * millisecond);
    const unsigned asks = any_side();
    if (up(asks) && choices_.percent(75)) {
        ask(asks, [&](replica::on_outcome done) {
            at(asks).machine().resize(volume, at(asks).properties_now(volume),
                                      configured_size(volume), std::move(done));
        });
        pause(20 * millisecond);
    }
}

// One that was refused or interrupted is begun again: else a node that has not heard of it keeps
// the other, which has, from connecting.
void history::resize_as_configured(unsigned side) {
    for (volume_number volume = 0; volume < settings_.node.volumes; ++volume) {
        if (!settings_.devices_grow && !at(side).size_option.contains(volume)) {
            continue;
        }
        world_.await([&](replica::on_outcome done) {
            at(side).machine().resize(volume, at(side).properties_now(volume),
                                      configured_size(volume), std::move(done));
        });
    }
}

} // namespace lockstep::simulation
