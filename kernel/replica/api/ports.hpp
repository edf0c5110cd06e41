// The border of the sans-I/O core. Everything that the replica wants done in the outside world it
// asks of `ports`; everything that happens out there comes in through the methods of `resource`.
// An implementation of `ports` never calls back into the resource from inside one of these calls:
// completions are delivered later, from the event loop (or from the simulation's).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kernel/base/bytes.hpp"
#include "kernel/options/options.hpp"
#include "kernel/replica/api/peer_id.hpp"
#include "kernel/replica/containers/intrusive_list.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::replica {

// Nanoseconds of a clock that only goes forward.
using instant = std::uint64_t;
constexpr instant nanoseconds_per_second = 1'000'000'000;
constexpr instant never = ~instant{0};

using volume_number = std::uint16_t;

enum class backing : std::uint8_t { data, metadata };

class bitmap;
class local_disk;
// What a disk has under way, oldest first.
struct on_disk {};

// One operation on a backing device. Owned by the replica; the host keeps a pointer until it
// reports the end with resource::disk_done(), exactly once. Offsets, sizes and memory are aligned
// to the device's logical block; metadata is always in units of 4096 bytes except the superblock
// (one logical block).
struct disk_request : list_hook<on_disk> {
    enum class operation : std::uint8_t { read, write, flush, discard, write_zeroes };

    operation op = operation::read;
    backing device = backing::data;
    volume_number volume = 0;
    bool fua = false;         // durable once done
    bool may_unmap = false;   // write_zeroes may deallocate
    bool resync = false;      // of a resync or a verify, not of an application
    std::uint64_t offset = 0; // bytes from the start of the device
    std::uint32_t size = 0;   // bytes
    std::byte* memory = nullptr;

    // Submitted, and its end not reported yet: the device may still read or write the memory.
    bool under_way() const { return linked(); }

    // The replica's own business: what to do at the end. `error` is 0 or an errno value.
    void (*finished)(disk_request& self, int error) = nullptr;
    void* owner = nullptr;
    local_disk* disk = nullptr;
    instant submitted = 0;
    disk_request* next = nullptr; // free for lists of whoever holds the request
};

// The backing devices that the host has opened for a volume.
struct disk_properties {
    std::uint64_t data_sectors = 0;     // of 512 bytes
    std::uint64_t metadata_sectors = 0; // the same device's for internal metadata
    std::uint32_t logical_block_bytes = 512;
    bool can_discard = false;
    // Bytes that it frees at a time, if that is all it does: it can't write zeros by itself, and
    // promises nothing about what discarded blocks read as. 0: such a disk it is not.
    std::uint32_t discard_unit = 0;
    // A block that reads as zeroes may be unallocated, and then changes when its neighbour is
    // written: so on a thin pool that does not zero new chunks.
    bool zeroes_may_change = false;
    // False: the kernel reports no volatile cache, so FUA costs nothing. It may be out of date, so
    // no write's durability depends on it.
    bool has_write_cache = true;
    bool internal_metadata = true;
    // Index word: internal, flexible external, or the number of a 128 MiB slot.
    enum class placement : std::uint8_t { internal, flexible, indexed } where = placement::internal;
    std::uint32_t index = 0;
    // Whose disk it has to be, where the configuration gives numbers: metadata of v09 keep them.
    std::optional<std::uint32_t> node_id;
    std::optional<std::uint32_t> peer_node_id;
};

// The two TCP connections of a pair.
enum class channel : std::uint8_t { data = 0, meta = 1 };

enum class log_level : std::uint8_t { error, warning, notice, info, debug };

struct io_request;

// A call of a user's program by way of `drbdadm NAME TARGET`.
struct helper_call {
    std::uint64_t id = 0;
    std::string name;            // "fence-peer"
    bool for_volume = false;     // target is minor-N, else the resource's name
    volume_number volume = 0;    // if for_volume
    std::string reason;          // ours: why fence-peer is called; DRBD_FENCE_REASON
    std::uint64_t link = 0;      // ours: the connection that it is about; LOCKSTEP_LINK
    std::optional<peer_id> peer; // that it is about; in a pair that goes without saying
    bool unlimited = false;      // until limit_helper()
    std::optional<std::uint64_t> up_to_date_nodes; // of a mesh, as a mask of node ids
};

// The link to one peer.
class link_ports {
public:
    virtual ~link_ports() = default;

    // Makes both connections (peer_handle::link_established() tells), again and again until
    // close_link(). After link_lost() the host opens nothing by itself.
    virtual void open_link(const options::net_options& net) = 0;
    // Closes both, and forgets what was queued; nothing of this link is delivered afterwards.
    virtual void close_link() = 0;
    // There is something to fetch with peer_handle::gather().
    virtual void want_send(channel which) = 0;
    // peer_handle::receive() took less than it was offered and can take more now.
    virtual void want_receive(channel which) = 0;
    // Until the link is closed, the data connection may take so many bytes beyond the socket's.
    virtual void set_send_buffer(std::uint64_t /*bytes*/) {}
    // So many of them wait there now.
    virtual std::uint64_t buffered_bytes() const { return 0; }
    // What the data connection sends travels in frames, from that byte of its stream on.
    virtual void send_frames_from(std::uint64_t /*offset*/) {}
    virtual void set_compression(bool /*is_on*/) {}
    // Called from inside peer_handle::receive(), which takes no further byte: frames follow.
    virtual void receive_frames() {}
    // True: the host stores the digest of `data` in `place` before it sends those bytes. Both
    // belong to the packet that is queued next. False: the caller must compute the digest.
    virtual bool digest_later(std::string_view /*algorithm*/, const_byte_span /*data*/,
                              byte_span /*place*/) {
        return false;
    }
};

class ports {
public:
    virtual ~ports() = default;

    virtual instant now() const = 0;
    // Read from the clock at this moment, where now() may be the time at which the event came; and
    // of one that goes on while the machine is suspended. Not comparable with now().
    virtual instant lease_time() const = 0;
    // Seconds since 1970. This clock may jump, so no decision depends on it.
    virtual std::uint64_t unix_time() const = 0;
    virtual std::uint64_t random_number() = 0;

    // Disks. submit() may complete in any order; a flush covers all writes whose completion was
    // reported before the flush was submitted.
    virtual void submit(disk_request& request) = 0;
    // The replica no longer uses the disk of this volume. Requests still outstanding are reported
    // when they end, however late.
    virtual void release_disk(volume_number volume) = 0;
    // A split-brain repair is about to overwrite this volume. `changed` marks the blocks that only
    // this side wrote, and is valid during the call.
    virtual void save_before_overwriting(volume_number volume, std::uint64_t sectors,
                                         const bitmap& changed) = 0;

    // From now on no block of the volume is overwritten before it is saved under that id, in a new
    // file or an earlier one. A new file precedes the next metadata. If the host cannot save a
    // block, it calls resource::rollback_failed(), and holds the writes until stop_saving().
    // Returns how many blocks it can save; 0: it saves none.
    virtual std::uint64_t save_for_rollback(volume_number /*volume*/, std::uint64_t /*id*/,
                                            std::uint64_t /*sectors*/, bool /*is_new*/) {
        return 0;
    }
    virtual void stop_saving(volume_number /*volume*/) {}

    // The devices of an attached disk as they are now: they may have grown. Nothing if they can't
    // be looked at.
    virtual std::optional<disk_properties> measure_disk(volume_number volume) = 0;

    // It stays the same for the life of the resource.
    virtual link_ports& link_to(peer_id peer) = 0;

    // The superblock of internal metadata has a new place, at the end of a disk that has grown.
    virtual void metadata_moved(volume_number /*volume*/) {}

    // Front ends.
    virtual void io_done(io_request& request, int error) = 0;
    // Does somebody use the volume's block device (mounted, opened, an NBD client)?
    virtual bool in_use(volume_number volume) = 0;
    // Under auto-promote. Ends in resource::device_probed(), and may read the page at that offset.
    virtual void probe_device(volume_number volume, std::uint64_t offset) = 0;
    // Ends in resource::writer_searched(). A mount, and a device on top, count as writers.
    virtual void search_writer(volume_number volume) = 0;
    virtual void drop_cache(volume_number volume) = 0;
    virtual void size_changed(volume_number volume, std::uint64_t sectors) = 0;
    virtual void role_changed(state::role role) = 0;
    // Takes the devices from their users, and demotes: on-suspended-primary-outdated.
    virtual void demote_by_force() = 0;

    // resync-after between resources. Whether another engine of this node shows that its minor
    // syncs, and the same of ours.
    virtual bool minor_is_busy(std::uint32_t minor) = 0;
    virtual void show_minor_busy(std::uint32_t minor, bool busy) = 0;
    // Only a few resyncs write to one disk of this node at a time; long and short ones count apart.
    // True: this one may. The turn is lost unless this is called again within a few seconds.
    virtual bool take_resync_turn(volume_number volume, bool is_long) = 0;
    virtual void end_resync_turn(volume_number volume) = 0;

    // A text that the next engine of this resource finds, however this one ends, unless the machine
    // was started anew. Empty: there is none.
    virtual void keep_note(const std::string& text) = 0;
    virtual std::string kept_note() = 0;

    // Programs. Ends in resource::helper_done().
    virtual void run_helper(const helper_call& call) = 0;
    // From now on the time limit of handlers holds for this one, too.
    virtual void limit_helper(std::uint64_t id) = 0;

    // Something that status shows has changed; called once for each change, synchronously, so that
    // an observer who looks at resource::status() sees every state that was passed through.
    virtual void changed() = 0;
    virtual void log(log_level level, std::string_view text) = 0;
};

} // namespace lockstep::replica
