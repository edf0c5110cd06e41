// Several nodes of the shipped kernel/replica, a network between any two, and clients whose every
// answer is checked against the model that a pair has.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "model.hpp"
#include "node.hpp"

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

class mesh_world {
public:
    using operation = replica::io_request::operation;

    // The metadata are just created, and no node runs.
    mesh_world(std::uint64_t seed, const mesh_settings& given);
    ~mesh_world();
    mesh_world(const mesh_world&) = delete;
    mesh_world& operator=(const mesh_world&) = delete;

    mesh_settings settings;
    event_queue events;
    random_source random;
    std::vector<model> models;                // by volume
    std::vector<std::unique_ptr<node>> nodes; // by node id
    std::uint64_t completed = 0;              // requests
    std::uint64_t errors = 0;
    std::uint64_t changes = 0;                   // of any state
    std::function<void(unsigned id)> on_written; // a write is acknowledged
    std::set<unsigned> unconfigured;             // nodes that adjust() leaves out
    bool has_new_host = false;                   // which must not vote yet

    unsigned size() const { return settings.disks + settings.clients; }
    network& between(unsigned one, unsigned other) {
        return *networks_.at(std::minmax(one, other));
    }
    replica::resource& engine(unsigned id) { return nodes[id]->machine(); }
    replica::peer_handle peer(unsigned id, unsigned other) {
        return nodes[id]->peer(*engine(id).find_peer(other));
    }
    bool is_primary(unsigned id) const {
        return nodes[id]->alive() && nodes[id]->state().role == state::role::primary;
    }

    // A further Primary; is_primary() is true of the leader only.
    bool forwards(unsigned id) const {
        return settings.each.net.allow_two_primaries && nodes[id]->alive() && !is_primary(id) &&
               nodes[id]->status().role == state::role::primary;
    }

    // --- time ---
    bool run_until(const std::function<bool()>& condition, instant limit);
    void run_for(instant time) {
        run_until([] { return false; }, time);
    }
    // Runs until the command has ended.
    replica::outcome await(const std::function<void(replica::on_outcome)>& command);

    // --- the administrator, and fate ---
    // As `drbdadm adjust`, with the first `hosts` nodes in the configuration: 0 stands for all.
    void adjust(unsigned id, unsigned hosts = 0);
    replica::outcome connect(unsigned id, unsigned other, bool discard_my_data = false);

    void cut_off(unsigned id, bool is_cut);
    bool replace_engine(unsigned id);
    // From its next attach on, a disk of this node may be taken that lacks what was not flushed.
    void note_lost_cache(unsigned id) { lost_caches_ |= 1U << id; }

    // --- clients ---
    void submit(unsigned id, volume_number volume, operation op, std::uint64_t first,
                std::uint64_t sectors, bool fua = false);

    // --- what is promised ---
    // All that run are connected and UpToDate, and nothing is marked among them.
    bool is_in_sync();
    // Any two that are connected and call themselves UpToDate. No request may be under way.
    void compare_good_disks();
    // When all are in sync: they hold what the clients may expect, and from now on just that.
    void settle();
    void fail(const std::string& what);
    const std::string& failure() const { return failure_; }
    std::string describe();
    void say(const std::string& what) const;

private:
    void add_peers(unsigned id, unsigned hosts);
    void ended(unsigned id, const client_request& request, model::moment issued, int error);
    void abandon(const client_request& write);
    void note_promotion(unsigned id);
    void note_holders(unsigned writer, volume_number volume);
    void drop_lost_holders();
    void excuse_lost_caches();
    bool reaches_holder(unsigned id, volume_number volume);
    void check_others_cannot_go_on(unsigned writer, volume_number volume);
    std::vector<std::byte> content(unsigned id, volume_number volume, std::uint64_t block);
    std::vector<std::uint64_t> touched_blocks(volume_number volume) const;

    std::map<std::pair<unsigned, unsigned>, std::unique_ptr<network>> networks_;
    std::string failure_;
    std::optional<unsigned> promoted_last_;
    std::uint64_t completed_at_promotion_ = 0;
    // Writes of further Primaries. If one fails, a frozen leader may still carry it out.
    std::set<std::pair<volume_number, model::write_id>> forwarded_;
    unsigned primaries_ = 0;
    unsigned lost_caches_ = 0;
    std::set<volume_number> unserved_; // since a promotion that followed a crash
    // By volume, the nodes that got its last acknowledged write, and have kept engine and disk
    // since.
    std::map<volume_number, std::map<unsigned, std::uint64_t>> holders_; // with their incarnations
    bool unflushed_is_doubtful_ = false;
};

} // namespace lockstep::simulation
