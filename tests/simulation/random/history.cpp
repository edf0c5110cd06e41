#include "history.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::simulation {

using state::connection;
using state::role;

history::history(const run_options& given)
    : choices_(given.seed), swarm_(choices_, given.swarm),
      settings_(draw_settings(choices_, given)), world_(choices_.next(), settings_.node),
      given_(given), seen_(world_, settings_) {
    world_.verbose = given.verbose;
    world_.net.dialect = settings_.dialect;
    world_.net.faults.delay_max = choices_.between(20'000, 3 * millisecond);
    if (choices_.percent(20)) {
        world_.net.faults.window_bytes = 16 * 1024;
    }
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        world_.models[number].zeroes_before(at(0).data_sectors(number));
    }
    if (settings_.freezes()) {
        world_.on_event = [this] { check_not_alone_unfenced(); };
    }
    for (auto& each : world_.nodes) {
        each->on_changed = [this] { seen_.look(); };
        each->helper_answers["fence-disk"].exit_code = 4; // the peer knows of it
        each->on_helper = [this, side = each->side()](const replica::helper_call& call) {
            return helper_called(side, call);
        };
        for (volume_number number = 0; number < settings_.node.volumes; ++number) {
            if (settings_.commands) {
                create_metadata(each->metadata_at(number));
            } else {
                create_metadata_in_sync(each->metadata_at(number), 0x1234567812345678U,
                                        settings_.node.disk.size_sectors);
            }
            for (disk* one : {&each->data_disk(number), &each->metadata_disk(number)}) {
                one->sabotage.ignore_flush = given.ignore_flush;
                one->sabotage.ignore_fua = given.ignore_fua;
                one->faults.latency_max = any_latency();
            }
        }
    }
    errors_.emplace(world_);
    if (given.all_faults) {
        faults_.draw_timer_order();
    }
}

// In a swarm one disk may be far slower than the other, and than the network.
instant history::any_latency() {
    const bool is_slow = given_.swarm && choices_.percent(25);
    return choices_.between(50'000, (is_slow ? 40 : 4) * millisecond);
}

// Starts a command and does not wait for it: others may come in between.
void history::ask(unsigned side, const std::function<void(replica::on_outcome)>& command) {
    if (up(side)) {
        command(world_.tracked(side));
    }
}

// --- nodes ---

void history::start_node(unsigned side) {
    at(side).start();
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        attach(side, number);
    }
    pause(50 * millisecond);
    connect(side);
}

void history::attach(unsigned side, volume_number volume) {
    if (at(side).data_disk(volume).under_way() + at(side).metadata_disk(volume).under_way() > 0) {
        return; // of a disk that was given up
    }
    ask(side, [&](replica::on_outcome done) { at(side).attach(volume, std::move(done)); });
}

void history::connect(unsigned side, bool discard_my_data) {
    if (up(side) && at(side).state().connection == connection::standalone) {
        at(side).connect(discard_my_data);
    }
}

void history::crash_node(unsigned side, bool noticed) {
    // Who asked to be promoted with the data of a node that is there must find it there.
    const bool leant_on = promoting_ == 1 - side && !seen_.has_all(1 - side);
    if (!up(side) || leant_on) {
        return;
    }
    seen_.crashes(side);
    ++result_.crashes;
    world_.say(side, "CRASHES");
    at(side).crash(noticed);
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        at(side).data_disk(number).faults.hung = false;
    }
    if (promoting_ == side) {
        promoting_.reset();
    }
}

void history::restart_node(unsigned side) {
    if (!up(side)) {
        start_node(side);
    }
}

void history::kill_engine(unsigned side) {
    if (promoting_) {
        return; // see crash_node()
    }
    seen_.engine_is_killed(side);
    ++result_.crashes;
    at(side).kill();
}

void history::replace_engine(unsigned side) {
    at(side).replace_engine([&] {
        seen_.engine_dies(side);
        ++result_.crashes;
        if (promoting_ == side) {
            promoting_.reset();
        }
    });
}

// --- clients ---

void history::client_step(unsigned side) {
    if (!seen_.is_primary(side) || at(side).requests_open() > 24 ||
        at(side).awake_at() > world_.events.now()) {
        return;
    }
    const volume_number volume = any_volume();
    const std::uint64_t end = at(side).device_size(volume);
    if (end < 1024) {
        return; // not attached, and not told by the peer either
    }
    // Half of the requests go to a few places, so that they overlap.
    std::uint64_t first = choices_.percent(50) ? choices_.below(24) : choices_.below(end / 8);
    if (hot_sector_ != 0 && choices_.percent(30)) {
        first = hot_sector_ / 8;
    }
    std::uint64_t sectors = 8 * choices_.between(1, choices_.percent(10) ? 64 : 6);
    first *= 8;
    if (choices_.percent(15)) {
        first += choices_.below(8);
        sectors = choices_.between(1, 16);
    }
    first = std::min(first, end - sectors);
    hot_sector_ = first;
    if (given_.commits && choices_.percent(85)) {
        world_.run_until([&] { return at(side).requests_open() == 0; }, 20 * millisecond);
        if (seen_.is_primary(side)) {
            flushes_next_ = !flushes_next_;
            flushes_next_ ? world_.write(side, volume, first, sectors) : world_.flush(side, volume);
        }
        return;
    }
    const auto kind = choices_.below(1000);
    const unsigned flushes = settings_.wide ? 5 : 100;
    if (kind < flushes) {
        world_.flush(side, volume);
    } else if (kind < 350) {
        world_.read(side, volume, first, sectors);
    } else if (kind < 400) {
        world_.discard(side, volume, first, sectors);
    } else if (kind < 450) {
        world_.write_zeroes(side, volume, first, sectors);
    } else {
        world_.write(side, volume, first, sectors, choices_.percent(settings_.wide ? 1 : 15));
    }
}

void history::burst(unsigned side) {
    const volume_number volume = any_volume();
    const std::uint64_t end = up(side) ? at(side).device_size(volume) : 0;
    const auto count = choices_.between(20, 220);
    for (std::uint64_t index = 0; index < count && end >= 1024 && up(side); ++index) {
        world_.write(side, volume, choices_.below(end / 8) * 8, 8);
        if (choices_.percent(30)) {
            pause(millisecond);
        }
    }
}

void history::promote_someone() {
    // Two who are asked at the same time would both become Primary if the link breaks.
    const bool allowed = settings_.two_primaries ? !(seen_.is_primary(0) && seen_.is_primary(1))
                                                 : !(seen_.is_primary(0) || seen_.is_primary(1));
    if (!allowed || promoting_) {
        return;
    }
    const unsigned first = any_side();
    for (const unsigned side : {first, 1 - first}) {
        if (!up(side) || seen_.is_primary(side)) {
            continue;
        }
        // Where fencing freezes whoever loses its peer, it alone has to see to it that nobody is
        // promoted who lacks something. Else the observer does.
        // A promotion waits for a handshake or an attach, and may then get the disk of a stale
        // peer.
        const bool meets_old_data =
            !seen_.own_disks_good(side) && !seen_.has_all(1 - side) &&
            (at(side).state().connection == state::connection::wf_report_params ||
             (up(1 - side) && at(1 - side).state().disk == state::disk::negotiating));
        const bool safe =
            settings_.freezes() ||
            (seen_.has_all(side) && !seen_.would_use_old_data(side) && !meets_old_data) ||
            (seen_.reaches_good_data(side) && up(1 - side) && seen_.linked() &&
             seen_.has_all(1 - side));
        if (safe) {
            promote(side);
            return;
        }
    }
}

void history::promote(unsigned side) {
    promoting_ = side;
    world_.say(side, "IS TO BE PROMOTED");
    at(side).machine().primary(false, [this](const replica::outcome& ended) {
        promoting_.reset();
        result_.promotions += ended.ok ? 1 : 0;
    });
    pause(20 * millisecond);
}

// Whatever a promise rests on has to be stored when it is given, not a moment later.
void history::await_answer() {
    const unsigned first = any_side();
    const unsigned side = seen_.is_primary(first) ? first : 1 - first;
    const volume_number volume = any_volume();
    if (!seen_.is_primary(side) || at(side).device_size(volume) < 1024 ||
        at(side).awake_at() > world_.events.now()) {
        return;
    }
    if (choices_.percent(70)) {
        world_.write(side, volume, 8 * choices_.below(128), 8, true);
    } else {
        world_.flush(side, volume);
    }
    world_.run_until([&] { return at(side).requests_open() == 0; }, 300 * millisecond);
}

// Races are where one node has moved on and the other does not know yet: milliseconds that a step
// at any time seldom meets.
void history::await_edge() {
    const auto states = [this] {
        std::array<std::uint32_t, 2> both{};
        for (unsigned side = 0; side < 2; ++side) {
            both[side] = up(side) ? state::pack(at(side).state()) : 0;
        }
        return both;
    };
    for (auto edges = choices_.between(1, 8); edges > 0 && going_on(); --edges) {
        if (!world_.run_until([&, before = states()] { return states() != before; },
                              400 * millisecond)) {
            break;
        }
        client_step(any_side());
    }
    pause(choices_.percent(50) ? millisecond / 10 : 4 * millisecond);
}

// What is mended sets the pair in motion, and the next thing happens in the midst of that.
void history::strike_at_edges() {
    world_.net.faults.cut = false;
    world_.net.faults.cut_from = {};
    for (unsigned side = 0; side < 2; ++side) {
        mend_disks(side);
        up(side) ? connect(side) : start_node(side);
    }
    for (unsigned turn = 0; turn < 3 && going_on(); ++turn) {
        await_edge();
        const auto dice = choices_.below(10);
        if (dice < 2) {
            fault_step();
        } else if (dice < 4 && settings_.disk_errors) {
            disk_fault();
        } else if (dice < 6) {
            promote_someone();
        } else {
            command_step();
        }
    }
}

history::mix history::draw_mix() {
    const auto below = [this](unsigned limit) {
        return static_cast<unsigned>(choices_.below(limit));
    };
    if (given_.swarm) {
        return {given_.steps != 0 ? given_.steps : choices_.between(10, 80),
                below(35),
                below(35),
                below(25),
                below(30),
                below(100)};
    }
    // What needs several faults in a row comes with a power of how often they do.
    const unsigned more = given_.dense ? 1 : 0;
    return {given_.steps != 0 ? given_.steps : choices_.between(20, 120) + 100 * more,
            below(12) + 9 * more, below(8) + 6 * more};
}

void history::step(const mix& shares) {
    if (settings_.devices_grow && choices_.percent(shares.growths)) {
        grow_devices();
    }
    if (settings_.recovering && choices_.percent(4)) {
        replace_engine(any_side());
    }
    const auto dice = choices_.below(100);
    const unsigned side = any_side();
    if (given_.edges && choices_.percent(8)) {
        strike_at_edges();
    }
    if (dice < shares.faults) {
        if (shares.at_answer > 0 && choices_.percent(shares.at_answer)) {
            await_answer();
        }
        fault_step();
    } else if (dice < shares.faults + shares.commands) {
        command_step();
    } else if (seen_.is_primary(side) && settings_.wide && choices_.percent(4)) {
        burst(side);
    } else if (seen_.is_primary(side)) {
        client_step(side);
    } else if (settings_.two_primaries ? choices_.percent(20) : !seen_.is_primary(1 - side)) {
        promote_someone();
    } else {
        client_step(1 - side);
    }
    if (choices_.percent(60)) {
        pause(choices_.percent(shares.long_pauses) ? 200 * millisecond : 3 * millisecond);
    }
}

run_result history::run() {
    result_.settings = settings_.text();
    start_node(0);
    start_node(1);
    if (settings_.commands) {
        begin_from_scratch();
    }
    const auto rounds = choices_.between(1, 3);
    for (std::uint64_t round = 0; round < rounds && going_on(); ++round) {
        world_.run_until([this] { return world_.is_in_sync(); }, 5 * second);
        const mix shares = draw_mix();
        for (std::uint64_t count = 0; count < shares.steps && going_on(); ++count) {
            step(shares);
        }
        if ((choices_.percent(50) || !given_.story.empty()) && going_on()) {
            story();
        }
        finish();
    }
    result_.failure = world_.failure();
    if (!result_.failure.empty()) {
        result_.failure += world_.describe();
    }
    result_.requests = world_.requests_done;
    return result_;
}

run_result run_random(const run_options& options) {
    return history(options).run();
}

} // namespace lockstep::simulation
