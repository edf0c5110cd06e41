// A Primary that lives, does not know that it is replaced, and goes on reading: what the daemon of
// the survivor does, and what that of the old one does when it hears of it. Every read is compared
// with what either of them has acknowledged.
#include "history.hpp"

namespace lockstep::simulation {

void history::replace_primary() {
    const unsigned old = seen_.is_primary(0) ? 0 : 1;
    const unsigned next = 1 - old;
    world_.run_until([this] { return world_.is_in_sync(); }, 5 * second);
    if (!seen_.is_primary(old) || seen_.is_primary(next) || !world_.is_in_sync() || promoting_) {
        return;
    }
    replacing_ = true;
    const auto dice = choices_.below(4);
    world_.net.faults.cut = dice == 0;
    world_.net.faults.cut_from[old] = dice == 1;
    world_.net.faults.cut_from[next] = dice == 2;
    if (dice == 3) {
        stop_for_a_while(old);
    }
    use(old, choices_.below(80));
    if (take_over(next)) {
        use(old, 60);
        demote_replaced(old);
    }
    replaced_.reset();
    replacing_ = false;
}

// With a question under way: its answer waits until the node wakes, and is old by then.
void history::stop_for_a_while(unsigned side) {
    world_.run_for(600 * millisecond);
    world_.read(side, 0, 0, 8);
    pause(2 * millisecond);
    const bool is_asleep = choices_.percent(50);
    at(side).stand_still(choices_.between(2 * second, 4 * second), is_asleep);
    world_.run_for(100 * millisecond);
    world_.net.faults.cut = true;
}

void history::use(unsigned side, std::uint64_t requests) {
    for (std::uint64_t count = 0; count < requests && going_on(); ++count) {
        client_step(side);
        if (replaced_) {
            client_step(1 - side);
        }
        pause(30 * millisecond);
    }
}

// From here on the record says that the other one is out, if it was not the first to ask.
bool history::take_over(unsigned side) {
    if (seen_.fenced(side) || !seen_.has_all(side) ||
        at(side).state().disk != state::disk::up_to_date) {
        return false;
    }
    replaced_ = 1 - side;
    seen_.now_fenced(1 - side);
    // Without asking the other one.
    world_.await(
        [&](replica::on_outcome done) { at(side).peer().disconnect(true, std::move(done)); });
    pause(choices_.percent(50) ? 0 : second);
    return world_.primary(side);
}

// Its fence-peer handler hears that it is out, or had no answer before that was known; then its
// daemon demotes it, and what is frozen fails.
void history::demote_replaced(unsigned side) {
    const auto has_heard = [this, side] {
        const auto status = at(side).status();
        return status.suspended_fencing && !status.volumes[0].waiting_for.starts_with("waiting");
    };
    world_.run_until(has_heard, 60 * second);
    const auto demoted = world_.await([&](replica::on_outcome done) {
        at(side).machine().secondary_with_errors(std::move(done));
    });
    if (!demoted.ok) {
        world_.fail_with("a Primary that was replaced is not demoted: " + demoted.text);
    }
}

} // namespace lockstep::simulation
