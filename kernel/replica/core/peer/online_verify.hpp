// Comparing the replicas block by block while they are in use.
//
// The node that was asked (VerifyS) leads: it keeps the application out of a block, has the peer
// send the digest of its own (OV_REQUEST, OV_REPLY), compares, and tells the result (OV_RESULT).
// Different blocks are marked out of sync on both nodes; the next connect resyncs them.
#pragma once

#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/core/request.hpp"
#include "kernel/state/types.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class online_verify {
public:
    online_verify(peer& with, helpers& handlers);

    void start(peer_volume& target, std::uint64_t start_sector, std::uint64_t stop_sector,
               const on_outcome& done);
    void at_change(peer_volume& target, const state::volume_state& before,
                   const state::volume_state& after);
    void tick(peer_volume& target);
    void requested(peer_volume& target, const wire::block_request& request);
    void reply_received(peer_volume& target, const wire::digest_request& reply);
    void result_received(peer_volume& target, const wire::block_ack& ack);
    // False: no block of a verify.
    bool refused(peer_volume& target, const wire::block_ack& ack, bool cancelled);
    void read_done(peer_request& request, int error);
    void finish(peer_volume& target);
    void link_lost(peer_volume& target);

private:
    void begun(peer_volume& target);
    void interrupted(peer_volume& target);
    bool ask_next(peer_volume& target);
    peer_request* find_asked(peer_volume& target, std::uint64_t sector) const;
    void answer(peer_request& request, int error);
    void conclude(peer_volume& target, std::uint64_t sector, std::uint32_t size, bool same);
    void compared(peer_volume& target, std::uint64_t sector, std::uint32_t size, bool same);
    void check_finished(peer_volume& target);
    void end(peer_volume& target);

    peer& peer_;
    resource_context& context_;
    helpers& helpers_;
};

} // namespace lockstep::replica
