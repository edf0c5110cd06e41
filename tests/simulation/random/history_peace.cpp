// The end of a history: the faults are over, an administrator does what the states ask for, and
// everything that was begun has to end.
#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "history.hpp"
#include "kernel/state/generation.hpp"
#include "simulation/world/checks.hpp"

namespace lockstep::simulation {

using state::connection;

bool history::settled() {
    return world_.quiet() && world_.is_in_sync();
}

// Nodes run, disks are whole, and both look for each other.
void history::wake_up() {
    for (unsigned side = 0; side < 2; ++side) {
        if (!up(side)) {
            start_node(side);
        }
        mend_disks(side);
        resize_as_configured(side);
        connect(side);
    }
    // All volumes: the first may connect each time before another one is refused.
    const auto connected = [this] { return seen_.connected(0) && seen_.connected(1); };
    // A source that missed the end of its resync yields to DRBD. A simulated DRBD refuses it once,
    // because that node takes the source for DRBD too.
    const auto refused_one_that_yields = [this](unsigned side) {
        const auto other = at(1 - side).state();
        return !world_.net.dialect.marked && !world_.net.dialect.is_numbered() &&
               at(side).status().peers[only_peer].parted == replica::parting::split_brain &&
               other.connection == connection::wf_connection && other.disk == state::disk::outdated;
    };
    bool is_connected = world_.run_until(connected, 10 * second);
    for (unsigned side = 0; side < 2 && !is_connected && going_on(); ++side) {
        if (refused_one_that_yields(side)) {
            connect(side);
            is_connected = world_.run_until(connected, 10 * second);
        }
    }
    if (!is_connected && going_on()) {
        settle_split_brain();
        if (world_.net.dialect.version_max < 91) {
            // Old versions can't correct the end of an interrupted resync: the way out is an
            // upgrade.
            world_.net.dialect = {};
            connect(0);
            connect(1);
        }
        world_.run_until(connected, 10 * second);
    }
}

// A volume of which one node has no disk is resynced anyway, so it does not decide.
bool history::holds_all_of_common_volumes(unsigned side) {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        const bool is_common = at(0).state(number).disk != state::disk::diskless &&
                               at(1).state(number).disk != state::disk::diskless;
        if (is_common && !missing_on(world_, side, number).empty()) {
            return false;
        }
    }
    return true;
}

unsigned history::better_side() {
    const bool is_open = !seen_.holds_all(0) && !seen_.holds_all(1);
    const auto rank = [&](unsigned side) {
        return std::pair(is_open ? holds_all_of_common_volumes(side) : seen_.holds_all(side),
                         seen_.has_all(side));
    };
    return rank(0) >= rank(1) ? 0 : 1;
}

// The administrator discards data only if a node reports a split brain, and keeps the better side.
void history::settle_split_brain() {
    bool is_split = std::ranges::any_of(world_.nodes, [](const auto& each) {
        return each->state().connection == connection::standalone &&
               each->status().peers[only_peer].parted == replica::parting::split_brain;
    });
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        is_split |= are_unrelated(number);
    }
    if (!is_split) {
        return;
    }
    if (!seen_.explains_split_brain()) {
        world_.fail_with("a split brain without a cause that doc/guarantees.md lists");
        return;
    }
    const unsigned victim = 1 - better_side();
    world_.await(
        [&](replica::on_outcome done) { at(victim).machine().secondary(std::move(done)); });
    if (seen_.was_overruled() && !seen_.holds_all(1 - victim)) {
        seen_.all_is_doubtful(); // what has ended before the demotion, too
    }
    for (unsigned side = 0; side < 2; ++side) {
        ask(side,
            [&](replica::on_outcome done) { at(side).peer().disconnect(true, std::move(done)); });
    }
    for (volume_number number = 0; number < settings_.node.volumes && going_on(); ++number) {
        if (seen_.was_overruled() && are_unrelated(number)) {
            create_anew(victim, number);
        }
    }
    connect(victim, true);
    connect(1 - victim);
}

// An empty disk that was made Primary by force has begun data of its own.
bool history::are_unrelated(volume_number volume) {
    const auto known = [&](unsigned side) {
        const auto stored = read_superblock(at(side).metadata_at(volume)).uuids;
        std::set<std::uint64_t> all;
        for (const auto each :
             {stored.current, stored.bitmap, stored.history[0], stored.history[1]}) {
            all.insert(state::identity(each));
        }
        all.erase(0);
        return all;
    };
    const auto [a, b] = std::pair{known(0), known(1)};
    return !is_blank(0, volume) && !is_blank(1, volume) &&
           a.contains(state::uuid_just_created) != b.contains(state::uuid_just_created) &&
           std::ranges::none_of(a, [&b = b](std::uint64_t each) { return b.contains(each); });
}

// What the refusal of unrelated data says to do.
void history::create_anew(unsigned side, volume_number volume) {
    world_.await([&](replica::on_outcome done) {
        at(side).machine().detach(volume, false, std::move(done));
    });
    if (at(side).state(volume).disk == state::disk::diskless) {
        create_metadata(at(side).metadata_at(volume));
        world_.say(side, "HAS NEW METADATA");
        world_.await([&](replica::on_outcome done) { at(side).attach(volume, std::move(done)); });
    }
}

void history::help(unsigned side) {
    auto& machine = at(side).machine();
    if (at(side).state().suspended_fencing && !seen_.connected(side)) {
        seen_.overruled();
    }
    ask(side, [&](replica::on_outcome done) { machine.resume_io(std::move(done)); });
    for (volume_number number = 0; number < settings_.node.volumes && going_on(); ++number) {
        ask(side, [&](replica::on_outcome done) {
            machine.peer(only_peer).resume_sync(number, std::move(done));
        });
        const auto now = at(side).state(number);
        const bool spoiled = now.disk == state::disk::inconsistent &&
                             now.connection == connection::connected &&
                             now.peer_disk == state::disk::up_to_date;
        if (spoiled) {
            // pass_on: the disk is looked at, and attached again.
            world_.await(
                [&](replica::on_outcome done) { machine.detach(number, false, std::move(done)); });
        }
        attach(side, number);
    }
}

// Nobody is UpToDate: somebody has to say whose data are good.
void history::choose_good_data() {
    for (volume_number number = 0; number < settings_.node.volumes && going_on(); ++number) {
        const auto [a, b] = std::pair{at(0).state(number), at(1).state(number)};
        const bool syncs = a.connection > connection::connected;
        if (syncs || a.disk == state::disk::up_to_date || b.disk == state::disk::up_to_date) {
            continue;
        }
        for (auto& each : world_.nodes) {
            world_.await(
                [&](replica::on_outcome done) { each->machine().secondary(std::move(done)); });
        }
        // A demoted node accepts its own disk again.
        attach(0, number);
        attach(1, number);
        if (a.disk == state::disk::diskless || b.disk == state::disk::diskless ||
            (!seen_.linked() && std::max(a.disk, b.disk) > state::disk::inconsistent)) {
            return;
        }
        const bool is_first_good =
            is_blank(0, number) != is_blank(1, number) ? is_blank(1, number) : better_side() == 0;
        for (unsigned side = 0; side < 2; ++side) {
            const bool was_needless = at(side).state(number).disk > state::disk::inconsistent &&
                                      seen_.is_intact(side) && seen_.has_all(side) &&
                                      seen_.holds_all(side) && !seen_.was_overruled();
            if (was_needless) {
                world_.fail_with(
                    "a promotion must be forced although an intact disk has all writes");
            }
        }
        force(is_first_good ? 0 : 1);
        return;
    }
}

// A disk whose data went their own way is refused for as long as the node works with the other
// one's, or is connected to it: it is attached alone, and its changes are given up; unless only it
// has all.
void history::give_up_refused_disk() {
    for (unsigned side = 0; side < 2 && going_on(); ++side) {
        bool refused = false;
        for (volume_number number = 0; number < settings_.node.volumes; ++number) {
            refused |= at(side).state(number).disk == state::disk::diskless;
        }
        if (!refused || !seen_.reaches_good_peer(side)) {
            continue;
        }
        world_.await(
            [&](replica::on_outcome done) { at(side).machine().secondary(std::move(done)); });
        const bool is_better = (seen_.has_all(side) && !seen_.has_all(1 - side)) ||
                               (seen_.holds_all(side) && !seen_.holds_all(1 - side));
        if (!seen_.explains_split_brain()) {
            world_.fail_with("a disk is refused without a cause that doc/guarantees.md lists");
        }
        const unsigned victim = is_better ? 1 - side : side;
        world_.disconnect(1 - side);
        world_.disconnect(side);
        for (volume_number number = 0; number < settings_.node.volumes; ++number) {
            attach(side, number);
        }
        world_.run_for(second);
        connect(victim, true);
        connect(1 - victim);
        return;
    }
}

// A Primary that can't work with the peer's data, and perhaps not with its own disk any more, says
// that it has to be demoted, and stands alone.
void history::demote_who_refuses() {
    for (unsigned side = 0; side < 2 && going_on(); ++side) {
        if (!seen_.is_primary(side) || at(side).state().connection != connection::standalone) {
            continue;
        }
        world_.await(
            [&](replica::on_outcome done) { at(side).machine().secondary(std::move(done)); });
        for (volume_number number = 0; number < settings_.node.volumes; ++number) {
            attach(side, number);
        }
        world_.run_for(second);
        connect(side);
    }
}

// A forced reconnect would hide a state change that hangs.
void history::check_reconnect_is_needed() {
    bool has_cause = !world_.net.dialect.marked || world_.net.dialect.version_max < 101;
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        for (const auto& each : world_.nodes) {
            has_cause |= each->state(number).disk == state::disk::diskless ||
                         each->state(number).connection == connection::standalone;
        }
    }
    if (!has_cause) {
        world_.fail_with("the nodes do not get in sync without a forced reconnect");
    }
}

void history::make_peace() {
    auto& net = world_.net;
    faults_.mend_links(0);
    for (unsigned side = 0; side < 2; ++side) {
        if (!up(side)) {
            start_node(side);
        }
        mend_disks(side);
    }
    world_.run_until([this] { return world_.quiet(); }, 60 * second);
    check_waits_have_reasons(world_);
    peace_ = true;
    for (int round = 0; round < 6 && !settled() && going_on(); ++round) {
        if (round == 3) {
            check_reconnect_is_needed();
            // A disk that is refused while they are connected is attached first, and what an old
            // version can't do takes an upgrade.
            net.dialect = net.dialect.is_numbered() ? net.dialect : network_dialect{};
            for (auto& each : world_.nodes) {
                ask(each->side(), [&](replica::on_outcome done) {
                    each->peer().disconnect(true, std::move(done));
                });
            }
        }
        wake_up();
        for (unsigned side = 0; side < 2 && going_on(); ++side) {
            help(side);
        }
        world_.run_until([this] { return settled(); }, 5 * second);
        choose_good_data();
        if (!world_.run_until([this] { return settled(); }, 60 * second) && round > 0) {
            if (round > 3) {
                give_up_refused_disk();
            }
            demote_who_refuses();
            world_.run_until([this] { return settled(); }, 60 * second);
        }
    }
}

// Nothing is in the way any more: what both disks have room for is used.
void history::grow_at_last() {
    const bool primary = seen_.is_primary(0) || seen_.is_primary(1);
    for (unsigned round = 0; round < 2 && primary && settings_.devices_grow && going_on();
         ++round) {
        resize_as_configured(round);
        help(0);
        help(1);
        world_.run_until([this] { return settled(); }, 60 * second);
        world_.run_for(second);
    }
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        const std::uint64_t user = configured_size(number).size_sectors;
        const std::uint64_t disks =
            std::min(at(0).data_sectors(number), at(1).data_sectors(number));
        const std::uint64_t expected = user != 0 ? std::min(user, disks) : disks;
        const auto [a, b] = std::pair{at(0).device_size(number), at(1).device_size(number)};
        if (a != b || (primary && settings_.devices_grow && a != expected)) {
            world_.fail_with(fmt::format("volume {}: the devices have {} and {} sectors, not {}",
                                         number, a, b, expected));
        }
    }
}

// Neither of two Primaries can be a sync target, whatever a command has marked: the status shows
// what is out of sync, and one of them has to be demoted, and connected anew, for that.
void history::resync_what_stayed_marked() {
    const auto is_marked = [this](unsigned side) {
        return std::ranges::any_of(at(side).status().volumes, [](const auto& each) {
            return each.at[only_peer].out_of_sync_kib != 0;
        });
    };
    if (!seen_.were_both_primary() || !(is_marked(0) || is_marked(1))) {
        return;
    }
    const unsigned target = is_marked(0) ? 1 : 0;
    world_.await(
        [&](replica::on_outcome done) { at(target).machine().secondary(std::move(done)); });
    world_.disconnect(target);
    wake_up();
    help(0); // the resync may be paused as well
    help(1);
    world_.run_until([this] { return settled(); }, 60 * second);
}

void history::finish() {
    if (!going_on()) {
        return;
    }
    // Commands and handlers that were under way may begin something once more.
    for (int attempt = 0; attempt < 3 && going_on(); ++attempt) {
        make_peace();
        world_.run_for(second);
        if (settled()) {
            break;
        }
    }
    if (going_on() && !settled()) {
        world_.fail_with(world_.quiet() ? "the nodes do not get in sync though all faults are over"
                                        : "requests of clients do not end");
    }
    if (going_on()) {
        resync_what_stayed_marked();
    }
    if (going_on()) {
        grow_at_last();
    }
    if (going_on()) {
        world_.settle();
    }
    if (world_.has_open_commands()) {
        world_.fail_with("a command does not end");
    }
    peace_ = false;
}

} // namespace lockstep::simulation
