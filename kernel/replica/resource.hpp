// A replicated resource: all its volumes, and its peers. Sans I/O: the host feeds
// events in through these methods, one at a time; what is to be done comes out through `ports`.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "kernel/options/options.hpp"
#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/io_request.hpp"
#include "kernel/replica/api/memory_pools.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/api/scrub_totals.hpp"
#include "kernel/replica/api/status.hpp"
#include "kernel/replica/peer_handle.hpp"

namespace lockstep::replica {

class assembly;

class resource {
public:
    // read_lease_ms: up to read_lease_ms_max; 0: reads are not bounded by a lease.
    resource(std::string name, ports& ports, memory_pools memory,
             const options::resource_options& options, std::uint32_t read_lease_ms);
    ~resource();
    resource(const resource&) = delete;
    resource& operator=(const resource&) = delete;

    peer_handle peer(peer_id id);

    // --- nodes with numbers. With a second peer, or a quorum, they are a mesh ---
    outcome set_node_id(std::uint32_t own);
    // Makes the resource a mesh whatever its number of peers.
    outcome become_mesh();
    // A mesh shows DRBD 9's sequences of states from now on.
    void report_as_drbd_9();
    void rename(std::string name); // for the log and the status
    outcome add_peer(std::uint32_t node_id, std::string host_name = {});
    std::optional<peer_id> find_peer(std::uint32_t node_id) const;
    // Of a node that is no peer any more: its bitmaps are free, and it has no vote.
    void forget_peer(std::uint32_t node_id, on_outcome done);

    // --- events of the outside world ---
    void disk_done(disk_request& request, int error);
    void rollback_failed(volume_number number);
    void helper_done(std::uint64_t id, int exit_code);
    // Ends the pause before a fence handler that has failed is called again.
    void repeat_failed_fencing();
    // When expire() wants to be called next; `never` if not at all. Changes with every event.
    instant next_deadline() const;
    void expire();
    // The buffers for the peers, or the pages of the object pools, have grown.
    void memory_has_grown();

    // --- front ends ---
    // See io_request. Refused requests (not Primary, out of range) end through io_done() as well.
    void submit(io_request& request);
    // For auto-promote: see access/auto_promote.hpp.
    void device_probed(volume_number volume, bool is_closed, std::uint64_t bytes_read);
    void writer_searched(volume_number volume, bool has_writer);
    void device_removed(volume_number volume);
    void check_openers(std::function<void()> done, bool asks_peers = false);

    // --- commands (drbdsetup's) ---
    // is_client: it is to have no disk.
    outcome add_volume(volume_number volume, std::uint32_t minor, bool is_client = false);
    // Diskless and Secondary it may leave; the connection goes on.
    void remove_volume(volume_number volume, on_outcome done);
    // What remove_volume() would say now: whoever has to clear up before it asks first.
    outcome may_remove_volume(volume_number volume) const;
    // Reads the metadata and goes on to the disk state that it says.
    void attach(volume_number volume, const disk_properties& properties,
                const options::disk_options& options, on_outcome done);
    void detach(volume_number volume, bool force, on_outcome done);
    // Without a disk now, it is to stay so.
    void become_client(volume_number volume);
    void primary(bool force, on_outcome done);
    void secondary(on_outcome done);
    // The same, and what waits to hear of the peer does not hold it up: it gets I/O errors.
    void secondary_with_errors(on_outcome done);
    void outdate(volume_number volume, on_outcome done);
    // Without reset_bitmap only the blocks that are marked already are overwritten.
    void invalidate(volume_number volume, on_outcome done, bool reset_bitmap = true);
    // Compares the range on all disks, and repairs what a majority agrees on.
    void scrub(volume_number volume, std::uint64_t start_sector, std::uint64_t stop_sector,
               const scrub::on_scrubbed& done);
    void suspend_io(on_outcome done);
    void resume_io(on_outcome done);
    // After this, the connected peers recognize any earlier snapshot; see checkpoints.hpp.
    void checkpoint(std::function<void()> done);
    void new_current_uuid(volume_number volume, bool clear_bitmap, on_outcome done);
    void force_resync(volume_number volume, const on_outcome& done);
    // The disk may have grown: its devices as the host sees them now.
    void resize(volume_number volume, const disk_properties& properties,
                const resize_arguments& arguments, on_outcome done);
    // All but size, and those of the activity log while the disk is attached: see below.
    outcome change_disk_options(volume_number volume, const options::disk_options& options);
    // al-extents and al-updates. New requests wait meanwhile, as they do for a resize.
    void change_activity_log(volume_number volume, const options::disk_options& options,
                             on_outcome done);
    outcome change_resource_options(const options::resource_options& options);

    // --- an engine that dies under the users of its devices; see recovery.hpp ---
    // Why no other one could go on in the place of this one now; empty: it could. The host has to
    // know that at each ports::changed(), before it completes another request.
    std::string_view recovery_obstacle() const;
    // See restart_preparation.hpp.
    void prepare_restart(std::function<void()> done);
    // Of that other one, when all disks are attached, and before it connects.
    outcome recover_primary(const per_peer<recovery_facts>& before);

    resource_status status() const;
    // The same as status().copy, but cheap.
    state::copy_status copy() const;
    // The first rule that the state breaks, or null. The simulator asks after each event.
    const char* broken_invariant() const;
    // resize() ends when the peer is asked. Its answer may change the size once more.
    bool awaits_peer_size(std::uint32_t minor) const;

private:
    std::unique_ptr<assembly> parts_;
};

} // namespace lockstep::replica
