// What the host and the administrator have to say to a resource about one of its peers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "kernel/base/bytes.hpp"
#include "kernel/options/options.hpp"
#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/api/ports.hpp"

namespace lockstep::replica {

class peer;

// Comes from resource::peer(), and is valid as long as that resource.
class peer_handle {
public:
    explicit peer_handle(peer& meant) : peer_(meant) {}

    // --- events of the link ---
    // Both connections stand. resolve_conflicts: this node accepted the meta connection.
    void link_established(bool resolve_conflicts);
    // One connection ended or failed, or could not be made for a reason that ends the attempt.
    void link_lost(channel which, int error);
    // Bytes that arrived. Returns how many were taken; if fewer than offered, the host keeps the
    // rest, stops reading, and offers it again after link_ports::want_receive().
    std::size_t receive(channel which, const_byte_span bytes);
    // Where the next payload bytes belong, if the host wants to read straight into place; empty
    // when the next bytes are a header. Bytes read there are reported with received_in_place().
    byte_span receive_target(channel which);
    void received_in_place(channel which, std::size_t count);
    // What is to be sent, in order; fills at most segments.size(). sent(): the first `bytes` of it
    // were taken by the socket.
    std::size_t gather(channel which, std::span<output_segment> segments);
    void sent(channel which, std::size_t bytes);

    // --- commands (drbdsetup's) ---
    outcome connect(const connect_arguments& arguments);
    void disconnect(bool force, on_outcome done);
    // Asks it for a sign of life now: without one within ping-timeout the link is lost, and with it
    // this fails.
    // `limit_ms` shortens ping-timeout, unless it is 0 or the peer is asynchronous and may be far
    // away.
    void check_peer(on_outcome done, std::uint32_t limit_ms = 0);
    // The peer's disk counts as Outdated, as if fence-peer had just said so: whoever calls this
    // knows it. Nothing while there is a connection, which knows better.
    void outdate_peer();
    // Like resource::invalidate, with this peer as the sync source.
    void invalidate_local(volume_number volume, on_outcome done, bool reset_bitmap = true);
    void invalidate_remote(volume_number volume, on_outcome done, bool reset_bitmap = true);
    void pause_sync(volume_number volume, on_outcome done);
    void resume_sync(volume_number volume, on_outcome done);
    // start_sector: or verify_from_where_it_stopped.
    void verify(volume_number volume, std::uint64_t start_sector, std::uint64_t stop_sector,
                on_outcome done);
    outcome change_net_options(const options::net_options& options);
    // Of `rates` those of a resync count. is_client: the peer has no disk, by design.
    outcome change_volume_options(volume_number volume, const options::disk_options& rates,
                                  bool is_client, bool breaks_ties = true,
                                  bool serves_reads = true);
    // It stands alone. What it lacks is counted on, until resource::forget_peer().
    void remove();

    // What changes most often of the status, without the rest.
    state::volume_state state_of(volume_number volume) const;

private:
    peer& peer_;
};

} // namespace lockstep::replica
