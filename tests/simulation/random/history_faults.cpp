// What breaks: the network, nodes, disks; alone, and in the short courses of events that a rule of
// the replica exists for.
#include <array>
#include <string_view>
#include <utility>

#include "history.hpp"
#include "kernel/state/generation.hpp"

namespace lockstep::simulation {

using state::connection;

namespace {

bool syncing(const state::volume_state& now) {
    return now.connection == connection::sync_source || now.connection == connection::sync_target;
}

} // namespace

void history::fault_step() {
    if (given_.all_faults && choices_.percent(70)) {
        faults_.cause_any();
        return;
    }
    const auto dice = swarm_.pick(choice::fault, settings_.disk_errors ? 12 : 9);
    if (dice < 4) {
        network_fault();
    } else if (dice < 8) {
        crash_fault();
    } else if (dice == 8) {
        pause(second);
    } else {
        disk_fault();
    }
}

void history::network_fault() {
    auto& net = world_.net;
    switch (swarm_.pick(choice::network, given_.swarm ? 7 : 5)) {
    case 0:
    case 1:
        ++result_.reconnects;
        net.break_connection();
        break;
    case 2:
        net.faults.cut = !net.faults.cut;
        break;
    case 3: {
        const unsigned side = any_side();
        net.faults.cut_from[side] = !net.faults.cut_from[side];
        break;
    }
    case 4:
        net.faults.delay_max = choices_.between(20'000, 30 * millisecond);
        break;
    default:
        net.hold_up_one_channel(choices_);
        break;
    }
}

void history::crash_fault() {
    const unsigned side = any_side();
    switch (swarm_.pick(choice::node, 5)) {
    case 0:
    case 1:
        crash_node(side, choices_.percent(70));
        break;
    case 2:
        crash_node(side, choices_.percent(50));
        crash_node(1 - side, choices_.percent(50));
        break;
    default:
        if (!up(side)) {
            start_node(side);
        }
        break;
    }
}

// --- disks ---

void history::disk_fault() {
    const unsigned side = any_side();
    auto& data = at(side).data_disk(any_volume());
    switch (swarm_.pick(choice::disk, 6)) {
    case 0:
        data.faults.latency_max = any_latency();
        break;
    case 1:
        fail_disk(side);
        break;
    case 2:
        hang_disk(side);
        break;
    case 3:
        data.faults.read_error_permille = static_cast<unsigned>(choices_.below(200));
        data.faults.write_error_permille = static_cast<unsigned>(choices_.below(200));
        data.faults.flush_error_permille = static_cast<unsigned>(choices_.below(200));
        break;
    default:
        mend_disks(side);
        break;
    }
}

void history::fail_disk(unsigned side) {
    const volume_number volume = any_volume();
    const bool metadata = settings_.node.external_metadata && choices_.percent(40);
    auto& broken = metadata ? at(side).metadata_disk(volume) : at(side).data_disk(volume);
    broken.faults.dead = true;
}

void history::hang_disk(unsigned side) {
    const volume_number volume = any_volume();
    auto& hanging = at(side).data_disk(volume);
    hanging.faults.hung = true;
    pause(2 * second);
    if (up(side) && choices_.percent(50)) {
        seen_.now_without_disk(side);
        ask(side, [&](replica::on_outcome done) {
            at(side).machine().detach(volume, true, std::move(done));
        });
        pause(second);
    }
    hanging.unhang();
}

bool history::is_blank(unsigned side, volume_number volume) {
    return read_superblock(at(side).metadata_at(volume)).uuids.current == state::uuid_just_created;
}

// The disk is good again, or another one is there; and attached, if its volume had lost it.
void history::mend_disks(unsigned side) {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        auto& data = at(side).data_disk(number);
        auto& metadata = at(side).metadata_disk(number);
        const bool was_dead = data.faults.dead || metadata.faults.dead;
        if (data.faults.hung) {
            data.unhang();
        }
        for (disk* each : {&data, &metadata}) {
            const instant latency = each->faults.latency_max;
            each->faults = {};
            each->faults.latency_max = latency;
        }
        const bool unused = !up(side) || at(side).state(number).disk == state::disk::diskless;
        const bool idle = data.under_way() + metadata.under_way() == 0;
        const bool spared = was_dead && seen_.has_all(1 - side, number) && !settings_.wide &&
                            !is_blank(1 - side, number);
        if (unused && idle && spared && choices_.percent(50)) {
            data.replace();
            if (&metadata != &data) {
                metadata.replace();
            }
            create_metadata(at(side).metadata_at(number));
            seen_.now_stale(side);
            world_.models[number].note_empty_disk();
            world_.say(side, "HAS A NEW DISK");
        }
        if (up(side) && unused && idle) {
            attach(side, number);
        }
    }
}

// --- stories ---

void history::story() {
    using course = void (history::*)();
    constexpr std::array<std::pair<std::string_view, course>, 7> stories = {{
        {"resync", &history::kill_in_resync},
        {"demote", &history::demote_and_kill},
        {"alone", &history::write_alone_and_kill},
        {"forget", &history::forget_and_kill},
        {"detach", &history::lose_disk_and_kill}, // the last ones only where they are asked for
        {"takeover", &history::replace_primary},
        {"lie", &history::lie_and_kill},
    }};
    constexpr std::size_t by_chance = 4;
    const std::string_view chosen =
        given_.story.empty() ? stories[choices_.below(by_chance)].first : given_.story;
    for (const auto& [name, happens] : stories) {
        if (name == chosen) {
            (this->*happens)();
        }
    }
}

void history::kill_in_resync() {
    const unsigned side = any_side();
    if (choices_.percent(60)) {
        ask(side,
            [&](replica::on_outcome done) { at(side).peer().disconnect(true, std::move(done)); });
        for (unsigned count = 0; count < 20; ++count) {
            if (seen_.is_primary(0) || seen_.is_primary(1)) {
                client_step(seen_.is_primary(0) ? 0 : 1);
                pause(millisecond);
            }
        }
    }
    world_.net.faults.cut = false;
    world_.net.faults.cut_from = {};
    for (unsigned each = 0; each < 2; ++each) {
        if (!up(each)) {
            start_node(each);
        }
        connect(each);
    }
    const bool began = world_.run_until(
        [this] { return (up(0) && syncing(at(0).state())) || (up(1) && syncing(at(1).state())); },
        3 * second);
    if (!began) {
        return;
    }
    pause(choices_.percent(50) ? 3 * millisecond : 50 * millisecond);
    const auto dice = choices_.below(4);
    if (dice == 0) {
        world_.net.break_connection();
        pause(10 * millisecond);
    }
    if (dice <= 1) {
        crash_node(side, true);
    } else {
        crash_node(side, choices_.percent(50));
        crash_node(1 - side, choices_.percent(50));
    }
}

// What a node that says Secondary may lack after a power failure nobody asks any more.
void history::demote_and_kill() {
    const unsigned side = seen_.is_primary(0) ? 0 : 1;
    if (!seen_.is_primary(side)) {
        return;
    }
    if (choices_.percent(40)) {
        world_.net.break_connection();
    }
    for (unsigned count = 0; count < 8; ++count) {
        client_step(side);
        pause(millisecond);
    }
    if (!up(side)) {
        return;
    }
    auto ended = std::make_shared<bool>(false);
    at(side).machine().secondary([ended](const replica::outcome&) { *ended = true; });
    world_.run_until([ended] { return *ended; }, 3 * second);
    pause(choices_.percent(50) ? 0 : 5 * millisecond);
    crash_node(side, true);
}

// Bits that only the memory knows, and extents that the log has forgotten since.
void history::write_alone_and_kill() {
    const unsigned side = seen_.is_primary(0) ? 0 : 1;
    if (!seen_.is_primary(side)) {
        return;
    }
    if (up(1 - side)) {
        ask(1 - side, [&](replica::on_outcome done) {
            at(1 - side).peer().disconnect(true, std::move(done));
        });
    }
    pause(20 * millisecond);
    if (settings_.wide) {
        burst(side);
    } else {
        for (unsigned count = 0; count < 10; ++count) {
            client_step(side);
            pause(2 * millisecond);
        }
    }
    pause(20 * millisecond);
    crash_node(side, true);
}

// Data that is acknowledged, and so perhaps forgotten by the log, but not flushed here.
void history::forget_and_kill() {
    const unsigned side = seen_.is_primary(0) ? 0 : 1;
    if (!seen_.is_primary(side)) {
        return;
    }
    if (settings_.wide) {
        burst(side);
        burst(side);
    } else {
        client_step(side);
    }
    pause(30 * millisecond);
    crash_node(side, true);
}

// The Primary's disk goes while the peer has only received what was acknowledged.
void history::lose_disk_and_kill() {
    const unsigned side = seen_.is_primary(0) ? 0 : 1;
    if (!seen_.is_primary(side)) {
        return;
    }
    const volume_number volume = any_volume();
    const std::uint64_t end = at(side).device_size(volume);
    for (unsigned count = 0; count < 4 && end >= 1024 && up(side); ++count) {
        const bool is_fua = choices_.percent(50);
        world_.write(side, volume, choices_.below(end / 8) * 8, 8, is_fua);
        pause(choices_.percent(50) ? 0 : millisecond);
    }
    if (choices_.percent(50) && up(side)) {
        world_.flush(side, volume);
        pause(choices_.percent(50) ? 5 * millisecond : 50 * millisecond);
    }
    if (!up(side)) {
        return;
    }
    const bool by_force = choices_.percent(50);
    ask(side, [&](replica::on_outcome done) {
        at(side).machine().detach(volume, by_force, std::move(done));
    });
    pause(choices_.percent(50) ? 5 * millisecond : 50 * millisecond);
    crash_node(1 - side, choices_.percent(50));
    if (choices_.percent(50)) {
        crash_node(side, true);
    }
}

// A disk of the Secondary lies about one flush, and loses its cache. No bitmap can know of that:
// the Primary has everything, and a verify has to find each block that differs.
void history::lie_and_kill() {
    if (settings_.wide || settings_.node.net.verify_alg.empty()) {
        return; // a verify would take minutes, or be refused
    }
    finish();
    promote_someone();
    world_.run_until([this] { return !promoting_; }, 10 * second);
    const unsigned honest = seen_.is_primary(0) ? 0 : 1;
    const unsigned liar = 1 - honest;
    if (!going_on() || !seen_.is_primary(honest) || seen_.is_primary(liar)) {
        return;
    }
    const volume_number volume = any_volume();
    disk& lying =
        choices_.percent(80) ? at(liar).data_disk(volume) : at(liar).metadata_disk(volume);
    for (auto left = choices_.between(4, 20); left > 0; --left) {
        lying.faults.lies |= left == 3;
        client_step(honest);
        pause(millisecond);
    }
    world_.flush(honest, volume);
    world_.run_until([this] { return world_.quiet(); }, 10 * second);
    pause(20 * millisecond);
    crash_node(liar, choices_.percent(50));
    lying.faults.lies = false;
    make_peace();
    verify_all(honest);
    world_.net.break_connection(); // what was found is resynced when they meet again
    world_.run_for(second);
}

void history::verify_all(unsigned side) {
    for (volume_number number = 0; number < settings_.node.volumes && going_on(); ++number) {
        world_.await([&](replica::on_outcome done) {
            at(side).peer().verify(number, 0, at(side).device_size(number), std::move(done));
        });
        world_.run_until([&] { return at(side).state(number).connection == connection::connected; },
                         600 * second);
    }
}

} // namespace lockstep::simulation
