// Reads of the peer: its disk is gone, or was never good. They wait for its earlier writes to the
// same blocks, and for a buffer.
#pragma once

#include "kernel/replica/core/request.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class peer_reads {
public:
    peer_reads(peer& of, disk_management& disks);

    void requested(peer_volume& target, const wire::block_request& request);
    // For a volume that has been removed, before the peer heard of it.
    void refuse(volume_number number, const wire::block_request& request);
    void begin(peer_request& read);
    // A read that arrived now comes behind a write that overlaps: at the disk, or waiting.
    bool write_on_its_way(const peer_request& read) const;
    // Buffers may be free again.
    static void serve_waiting(const resource_context& context);

private:
    void done(peer_request& read, int error);

    peer& peer_;
    resource_context& context_;
    disk_management& disks_;
};

} // namespace lockstep::replica
