// Any number of nodes that run the shipped kernel/replica, a network between any two, and clients
// whose every answer is checked against a model. Events run one at a time, in virtual time.
//
// Faults (faults.hpp) and checks (checks.hpp, error_checker.hpp) work on this class, so they reach
// every topology. pair_world and mesh_world add how the nodes are configured, and what their
// topology promises about a write.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "event_queue.hpp"
#include "model.hpp"
#include "network.hpp"
#include "node.hpp"
#include "random.hpp"
#include "write_back_checker.hpp"

namespace lockstep::simulation {

constexpr instant millisecond = 1'000'000;
constexpr instant second = 1'000'000'000;

// A real engine may see a timer before or after the I/O that ends at the same time.
enum class timer_order : std::uint8_t { before_other_events, after_other_events };

class world {
public:
    using operation = replica::io_request::operation;

    virtual ~world();
    world(const world&) = delete;
    world& operator=(const world&) = delete;

    random_source random;
    event_queue events;
    std::vector<std::unique_ptr<node>> nodes; // by node number, those with a disk first
    std::vector<model> models;                // by volume
    timer_order timers;
    bool verbose = false;
    // Called after each event.
    std::function<void()> on_event;
    // A client has heard that its write succeeded.
    std::function<void(unsigned id, const client_request&)> on_acknowledged;
    // A client has got EIO.
    std::function<void(unsigned id, const replica::io_request&, instant submitted)> on_failed;

    // --- nodes ---
    unsigned size() const { return static_cast<unsigned>(nodes.size()); }
    volume_number volumes() const { return static_cast<volume_number>(models.size()); }
    bool has_disk(unsigned id) const { return !nodes[id]->settings().is_client; }
    network& between(unsigned one, unsigned other) {
        return *networks_.at(std::minmax(one, other));
    }
    // Cuts or restores all links of a node.
    void cut_off(unsigned id, bool is_cut);
    replica::resource& engine(unsigned id) { return nodes[id]->machine(); }
    // What a running node calls the other one. Empty: its configuration lacks that node.
    virtual std::optional<replica::peer_id> find_peer(unsigned id, unsigned other) const = 0;
    replica::peer_handle peer(unsigned id, unsigned other) const {
        return nodes[id]->peer(find_peer(id, other).value());
    }
    // As a running node reports it; StandAlone if its configuration lacks the other one.
    state::connection link_state(unsigned id, unsigned other, volume_number volume) const {
        return find_peer(id, other) ? peer(id, other).state_of(volume).connection
                                    : state::connection::standalone;
    }
    // Of several Primaries in a mesh, this is true only for the leader.
    bool is_primary(unsigned id) const {
        return nodes[id]->alive() && nodes[id]->state().role == state::role::primary;
    }
    // Apart from the disks, nothing allows this Primary to fail a request.
    virtual bool may_serve(unsigned id, volume_number volume) const = 0;
    // Node `id` reports that it is connected to the other node, and that their disks are UpToDate.
    bool sees_in_sync(unsigned id, unsigned other, volume_number volume) const;
    virtual bool is_in_sync() const = 0;
    bool wait_in_sync(instant limit = 120 * second);

    // --- time ---
    // Returns false if the time runs out first, or if a check fails.
    bool run_until(const std::function<bool()>& condition, instant limit = 120 * second);
    void run_for(instant time);

    // --- commands ---
    // Runs until the command has ended.
    replica::outcome await(const std::function<void(replica::on_outcome)>& command);
    // The callback for a command that nobody awaits. It has to end, unless its engine does.
    replica::on_outcome tracked(unsigned id);
    bool has_open_commands() const;
    // Starts an engine that knows its peers. It has attached and connected nothing yet.
    virtual void start_engine(unsigned id) = 0;
    // As `drbdadm connect` for one peer.
    virtual replica::outcome connect(unsigned id, unsigned other) = 0;

    // --- clients ---
    void submit(unsigned id, volume_number volume, operation op, std::uint64_t first,
                std::uint64_t sectors, bool fua = false);
    void write(unsigned id, volume_number volume, std::uint64_t first, std::uint64_t sectors,
               bool fua = false) {
        submit(id, volume, operation::write, first, sectors, fua);
    }
    void discard(unsigned id, volume_number volume, std::uint64_t first, std::uint64_t sectors) {
        submit(id, volume, operation::discard, first, sectors);
    }
    void write_zeroes(unsigned id, volume_number volume, std::uint64_t first,
                      std::uint64_t sectors) {
        submit(id, volume, operation::write_zeroes, first, sectors);
    }
    void read(unsigned id, volume_number volume, std::uint64_t first, std::uint64_t sectors) {
        submit(id, volume, operation::read, first, sectors);
    }
    void flush(unsigned id, volume_number volume) { submit(id, volume, operation::flush, 0, 0); }
    // No request of a client is open.
    bool quiet() const;
    std::uint64_t requests_done = 0; // with or without an error
    std::uint64_t writes_failed = 0;
    std::uint64_t flushes_failed = 0;
    std::uint64_t reads_failed = 0;
    std::uint64_t errors() const { return writes_failed + flushes_failed + reads_failed; }
    std::uint64_t completed() const { return requests_done - errors(); }

    // --- results ---
    // With all nodes in sync, checks their disks. The clients may then expect only that content.
    virtual void settle() = 0;
    // The first broken promise; empty if there is none.
    const std::string& failure() const { return failure_; }
    void fail_with(const std::string& what);
    std::string describe() const;
    void say(std::string_view text) const;
    void say(unsigned id, std::string_view text) const;

protected:
    // Makes the networks between that many nodes. The derived class then adds the nodes.
    world(std::uint64_t seed, unsigned node_count, volume_number volumes, timer_order order);
    node& add_node(std::unique_ptr<node> made);

    // --- what the topology promises ---
    virtual void write_submitted(unsigned /*id*/, const client_request& /*write*/) {}
    // The write survives the loss of all caches once it is acknowledged.
    virtual bool is_durable(unsigned /*id*/, const client_request& write) const {
        return write.io.fua;
    }
    // It may have been reported before the peers had it.
    bool may_be_early(unsigned id, const client_request& write) const {
        return nodes[id]->settings().net.write_back && !write.io.fua &&
               write.io.op == operation::write;
    }
    virtual void write_succeeded(unsigned /*id*/, const client_request& /*write*/) {}
    // The write has failed or its node has crashed. The model must hear when it can no longer land.
    virtual void write_lost(unsigned id, volume_number volume, model::write_id write) = 0;
    // A flush on this node also covers what other nodes have written.
    virtual bool flushes_all_writers(unsigned /*id*/, volume_number /*volume*/) const {
        return false;
    }

private:
    bool run_next(instant end);
    void after_event();
    void write_ended(unsigned id, const client_request& write, int error);
    void check_read(unsigned id, const client_request& read, model::moment issued);
    std::string describe(const node& running) const;

    std::map<std::pair<unsigned, unsigned>, std::unique_ptr<network>> networks_;
    std::map<std::pair<unsigned, std::uint64_t>, unsigned> open_commands_; // by node, incarnation
    std::string failure_;
    write_back_checker write_back_{*this};
};

} // namespace lockstep::simulation
