// Reads of the application: from our disk where it is good, else from the peer.
#pragma once

#include "kernel/replica/core/request.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class read_path {
public:
    read_path(resource_context& context, write_path& writes)
        : context_(context), write_path_(writes) {}

    void start(app_request& read);
    // Our disk has answered (or failed).
    void local_done(app_request& read);
    // The disk is dropped while it has this read.
    void disk_given_up(app_request& read);
    // A disk is here again: what the one before it has failed may be read from this one.
    static void disk_attached(volume& target);
    // DATA_REPLY, or NEG_DREPLY.
    void reply_received(peer_volume& there, const wire::data_header& head, std::uint32_t size,
                        const buffer_ref& data);
    void refused(peer_volume& there, const wire::block_ack& ack);
    // The connection or the peer's volume is gone: unanswered reads begin again.
    void peer_lost(peer_volume& there);
    bool good_here(const volume& target, const app_request& read) const;
    void from_disk(app_request& read);
    void finish(app_request& read, int error);
    static void begin_again(app_request& read);

private:
    bool prefer_peer(volume& target, const app_request& read);
    void from_good_peer(app_request& read, bool own_disk_has_failed);
    bool leave_memory_to_disk(app_request& read);
    void from_peer(app_request& read, peer_volume& there);
    void start_directly(app_request& read);

    resource_context& context_;
    write_path& write_path_;
    bool round_robin_ = false;
};

} // namespace lockstep::replica
