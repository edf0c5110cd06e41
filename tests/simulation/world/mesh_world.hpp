// A world of nodes that are configured with node IDs, as DRBD 9 has it. Three or more make a mesh.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "world.hpp"

namespace lockstep::simulation {

struct mesh_settings {
    unsigned disks = 3;   // the nodes with the lowest ids
    unsigned clients = 0; // the others
    node_settings each;
    options::fencing fencing = options::fencing::dont_care;
    // Of all connections of the last node with a disk.
    options::protocol distant_protocol = options::protocol::c;
    bool protocol_changes = false; // the checker then never counts on the distant node
    options::on_congestion distant_congestion = options::on_congestion::block;
    bool is_mixed = false; // all disks remember a peer with DRBD 9
    bool verbose = false;

    mesh_settings();
};

class mesh_world : public world {
public:
    // The metadata are just created, and no node runs.
    mesh_world(std::uint64_t seed, const mesh_settings& given);

    mesh_settings settings;
    std::uint64_t changes = 0;       // of any state
    std::set<unsigned> unconfigured; // nodes that adjust() leaves out
    bool has_new_host = false;       // which must not vote yet

    std::optional<replica::peer_id> find_peer(unsigned id, unsigned other) const override {
        return nodes[id]->machine().find_peer(other);
    }
    // A further Primary; is_primary() is true of the leader only.
    bool forwards(unsigned id) const {
        return settings.each.net.allow_two_primaries && nodes[id]->alive() && !is_primary(id) &&
               nodes[id]->status().role == state::role::primary;
    }
    bool may_serve(unsigned id, volume_number volume) const override;
    // All that run are connected and UpToDate, and nothing is marked among them.
    bool is_in_sync() const override;
    void settle() override;

    void start_engine(unsigned id) override {
        nodes[id]->start();
        add_peers(id, size());
    }
    // As `drbdadm adjust`, with the first `hosts` nodes in the configuration: 0 stands for all.
    void adjust(unsigned id, unsigned hosts = 0);
    replica::outcome connect(unsigned id, unsigned other) override {
        return connect(id, other, false);
    }
    replica::outcome connect(unsigned id, unsigned other, bool discard_my_data);
    // As `drbdadm secondary --force`, which lets waiting requests fail.
    void demote_by_force(unsigned id, const replica::on_outcome& done);
    bool replace_engine(unsigned id);
    // From its next attach on, a disk of this node may be taken that lacks what was not flushed.
    void note_lost_cache(unsigned id) { lost_caches_ |= 1U << id; }

private:
    void write_submitted(unsigned id, const client_request& write) override;
    bool is_durable(unsigned id, const client_request& write) const override {
        return write.io.fua || forwards(id);
    }
    void write_succeeded(unsigned id, const client_request& write) override;
    void write_lost(unsigned id, volume_number volume, model::write_id write) override;

    void add_peers(unsigned id, unsigned hosts);
    void note_promotion(unsigned id);
    void note_holders(unsigned writer, volume_number volume);
    void drop_lost_holders();
    void excuse_lost_caches();
    bool reaches_holder(unsigned id, volume_number volume);
    void check_others_cannot_go_on(unsigned writer, volume_number volume);

    std::optional<unsigned> promoted_last_;
    std::uint64_t completed_at_promotion_ = 0;
    // Writes of further Primaries. If one fails, a frozen leader may still carry it out.
    std::set<std::pair<volume_number, model::write_id>> forwarded_;
    unsigned primaries_ = 0;
    unsigned forced_to_demote_ = 0; // Primaries, until their role changes
    unsigned lost_caches_ = 0;
    std::set<volume_number> unserved_; // since a promotion that followed a crash
    // By volume, the nodes that got its last acknowledged write, and have kept engine and disk
    // since.
    std::map<volume_number, std::map<unsigned, std::uint64_t>> holders_; // with their incarnations
    bool unflushed_is_doubtful_ = false;
};

} // namespace lockstep::simulation
