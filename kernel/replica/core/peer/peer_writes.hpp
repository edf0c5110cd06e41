// The peer's writes: from their arrival, through their epoch, to our disk and the answer. With them
// our disk is as current as the peer's; the generation and the activity log wait for them where the
// peer, a Primary without a disk, counts on that.
#pragma once

#include <cstdint>
#include <functional>

#include "kernel/replica/containers/intrusive_list.hpp"
#include "kernel/replica/core/request.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class peer_writes {
public:
    peer_writes(peer& of, disk_management& disks);

    void write_received(peer_volume& target, const wire::data_header& head, std::uint32_t size,
                        buffer_ref data);
    void discard_received(peer_volume& target, wire::command code, const wire::discard& discard);
    void out_of_sync_received(peer_volume& target, const wire::block_range& range);
    static void log_hint_received(peer_volume& target, const wire::block_range& range);
    // For a volume that has been removed, before the peer heard of it: a write counts in its epoch.
    void refuse(volume_number number, std::uint64_t sector, std::uint32_t size,
                std::uint64_t block_id);
    // No epoch holds it back, or no other write, any more.
    void admit(peer_request& write);
    // It has been answered.
    void left_epoch(peer_request& write);

    // Or the superblock has been stored.
    static void log_committed(volume& target);
    static void retry_overlaps(volume& target);
    // Ends what waits, except the writes that were promised: they go on to the disk.
    void link_lost();
    // The disk fails: who waits for its activity log goes without.
    static void disk_given_up(volume& target);

    // Calls `then`, perhaps at once, when no write is under way any more that the peer has sent
    // till now: the disk has it, or has failed it.
    static void when_written(volume& target, std::function<void()> then);
    static void end_waits(volume& target);
    // Those that wait for the metadata try again at the end of the event.
    static void retry_log(volume& target);

    // The sectors of all writes that the peer has sent in this connection. DAGTAG sets the count.
    std::uint64_t stream_position = 0;
    // A write that came at that arrival or before has not ended.
    static bool writes_until(const volume& target, std::uint64_t arrival);

private:
    void received(peer_request& write);
    static void spoil_comparisons(volume& target, const peer_request& write,
                                  peer_request::kind compared);
    static void wait_for_metadata(peer_request& write);
    void submit_behind_mark(peer_request& write);
    void enter_log(peer_request& write);
    void take_extents(peer_request& write);
    void begin_flush(peer_request& flush);
    void submit(peer_request& write);
    void done(peer_request& write, int error);
    static void wait_until(volume& target, std::uint64_t arrival, std::function<void()> then);
    bool was_promised(const peer_request& request) const;
    void drop_waiting(intrusive_list<peer_request, in_waiting>& waiting);
    static void give_up_disk(volume& target);

    peer& peer_;
    resource_context& context_;
    disk_management& disks_;
};

} // namespace lockstep::replica
