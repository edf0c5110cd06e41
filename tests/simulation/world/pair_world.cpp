#include "pair_world.hpp"

#include "checks.hpp"

namespace lockstep::simulation {

pair_world::pair_world(std::uint64_t seed, const node_settings& settings)
    : world(seed, 2, settings.volumes, timer_order::before_other_events), net(between(0, 1)),
      allows_two_primaries_(settings.net.allow_two_primaries) {
    for (unsigned id = 0; id < 2; ++id) {
        add_node(std::make_unique<node>(events, random, net, id, settings));
    }
}

// What a Primary had sent may land on its peer until that node notices the loss. A second Primary
// that writes the same blocks before then does so at its own risk.
void pair_world::write_lost(unsigned id, volume_number volume, model::write_id write) {
    const node& other = *nodes[1 - id];
    if (allows_two_primaries_ && other.alive() &&
        other.state(volume).connection >= state::connection::connected) {
        events.after(10 * millisecond,
                     [this, id, volume, write] { write_lost(id, volume, write); });
        return;
    }
    models[volume].abandon(write);
}

// Beside another Primary, real or assumed, a flush covers only the writes of its own node.
bool pair_world::flushes_all_writers(unsigned id, volume_number volume) const {
    const node& other = *nodes[1 - id];
    return (!other.alive() || other.state(volume).role != state::role::primary) &&
           nodes[id]->state(volume).peer_role != state::role::primary && !is_replaced.at(id);
}

bool pair_world::is_in_sync() const {
    bool is_so = nodes[0]->alive() && nodes[1]->alive();
    for (volume_number volume = 0; volume < volumes() && is_so; ++volume) {
        is_so = sees_in_sync(0, 1, volume) && sees_in_sync(1, 0, volume);
    }
    return is_so;
}

void pair_world::settle() {
    run_for(second); // acknowledgements of the last writes may still be on their way
    check_converged(*this);
}

bool pair_world::attach(unsigned id) {
    bool good = true;
    for (volume_number volume = 0; volume < volumes(); ++volume) {
        good &= await([&](const auto& done) { nodes[id]->attach(volume, done); }).ok;
    }
    return good;
}

bool pair_world::primary(unsigned id, bool force) {
    return await([&](const auto& done) { engine(id).primary(force, done); }).ok;
}

bool pair_world::secondary(unsigned id) {
    return await([&](const auto& done) { engine(id).secondary(done); }).ok;
}

void pair_world::disconnect(unsigned id) {
    await([&](const auto& done) { nodes[id]->peer().disconnect(false, done); });
}

void pair_world::connect_both() {
    for (auto& each : nodes) {
        if (each->alive() &&
            each->status().peers[only_peer].connection == state::connection::standalone) {
            each->connect();
        }
    }
}

} // namespace lockstep::simulation
