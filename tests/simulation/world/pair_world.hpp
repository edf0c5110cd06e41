// A world of two nodes that are configured as a pair, without node IDs.
#pragma once

#include <array>

#include "world.hpp"

namespace lockstep::simulation {

class pair_world : public world {
public:
    // The disks have no metadata, and no node runs.
    pair_world(std::uint64_t seed, const node_settings& settings);

    network& net;
    // The other node was promoted since.
    std::array<bool, 2> is_replaced{};

    std::optional<replica::peer_id> find_peer(unsigned /*id*/, unsigned /*other*/) const override {
        return only_peer;
    }
    bool may_serve(unsigned id, volume_number /*volume*/) const override {
        return !is_replaced.at(id) &&
               !(nodes[id]->settings().net.write_back && nodes[id]->status().fails_io);
    }
    // Both nodes run, and report so.
    bool is_in_sync() const override;
    void start_engine(unsigned id) override { nodes[id]->start(); }
    replica::outcome connect(unsigned id, unsigned /*other*/) override {
        return nodes[id]->connect();
    }
    void settle() override;

    // --- commands, run to their end ---
    bool attach(unsigned id);
    bool primary(unsigned id, bool force = false);
    bool secondary(unsigned id);
    void disconnect(unsigned id);
    void connect_both();

private:
    void write_lost(unsigned id, volume_number volume, model::write_id write) override;
    bool flushes_all_writers(unsigned id, volume_number volume) const override;

    bool allows_two_primaries_;
};

} // namespace lockstep::simulation
