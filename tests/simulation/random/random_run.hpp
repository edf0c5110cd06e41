// One random history: clients, faults and commands drawn from a seed, then peace, and the question
// whether everything that was promised still holds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace lockstep::simulation {

struct run_options {
    std::uint64_t seed = 1;
    std::uint32_t steps = 0; // 0: drawn from the seed
    bool verbose = false;
    bool mesh = false;
    bool varied = false;    // of a mesh
    bool pass_on = false;   // of a mesh
    bool indirect = false;  // of a mesh: a stale node reaches only a Secondary
    bool protocols = false; // of a mesh: the protocol of the distant node changes online
    bool primaries = false; // of a mesh: allow-two-primaries
    bool maintenance = false;
    bool distant = false; // the last node is asynchronous, and takes over in the end
    bool partial = false;
    bool mixed = false; // likewise
    // Not left to chance: a device that the activity log covers a tenth of; devices that grow;
    // sequences of commands; engines that are replaced under their clients; how each round ends.
    bool wide = false;
    bool large = false;      // write-intent marks come and go all the time
    bool commits = false;    // clients often flush after a single write
    bool caches = false;     // some disks have no cache, or say so
    bool write_back = false; // only flushes and FUA wait for the peers
    bool growing = false;
    bool commands = false;
    bool recovering = false;
    bool edges = false; // faults and commands come just after a state has changed
    bool dense = false; // more faults and commands, on small devices
    bool swarm = false; // few kinds of them in each history, and these often
    bool quorum_device = false;
    bool congested = false;    // protocol A, and a Primary that does not wait for a slow link
    bool numbered = false;     // each node takes the other for DRBD 9, and speaks its language
    bool foreign = false;      // each node takes the other for the in-kernel DRBD
    bool v09 = false;          // the metadata are of DRBD 9
    bool all_faults = false;   // every fault of faults.hpp, and either order of timers
    std::string story;         // "resync", "demote", ..., "lie"; empty: any or none
    bool ignore_flush = false; // sabotage of every disk: flushes do nothing
    bool ignore_fua = false;
    // Of A, where the nodes have numbers; B has the next one. None: drawn from the seed.
    std::optional<std::uint32_t> node_id;
};

struct run_result {
    std::string failure; // empty: every promise was kept
    std::string settings;
    std::uint64_t requests = 0;
    std::uint64_t crashes = 0;
    std::uint64_t reconnects = 0;
    std::uint64_t promotions = 0; // of a cluster
};

run_result run_random(const run_options& options);
// A pair in a cluster, with its daemons.
run_result run_cluster(const run_options& options);
// Three to five replicas, without and with the daemons.
run_result run_mesh(const run_options& options);
run_result run_mesh_cluster(const run_options& options);
// Only the seed, `mesh`, `steps` and `verbose` have a meaning there.
run_result run_maintenance(const run_options& options);
run_result run_distant(const run_options& options);
// Only the seed, `mesh` and `verbose` have a meaning there.
run_result run_partial_failures(const run_options& options);

} // namespace lockstep::simulation
