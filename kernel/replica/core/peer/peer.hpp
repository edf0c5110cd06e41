// The other node: the connection to it, and what the two have told each other over it. Its disks
// are looked at volume by volume.
//
// What belongs to one peer reaches the others of its kind through this structure, and what the
// peers share through `all`.
#pragma once

#include <cstdint>
#include <optional>

#include "kernel/options/options.hpp"
#include "kernel/replica/api/status.hpp"
#include "kernel/replica/core/peer/bitmap_exchange.hpp"
#include "kernel/replica/core/peer/congestion.hpp"
#include "kernel/replica/core/peer/copy_notices.hpp"
#include "kernel/replica/core/peer/handshake.hpp"
#include "kernel/replica/core/peer/keepalive.hpp"
#include "kernel/replica/core/peer/link.hpp"
#include "kernel/replica/core/peer/link_security.hpp"
#include "kernel/replica/core/peer/offer.hpp"
#include "kernel/replica/core/peer/online_verify.hpp"
#include "kernel/replica/core/peer/peer_epochs.hpp"
#include "kernel/replica/core/peer/peer_reads.hpp"
#include "kernel/replica/core/peer/peer_requests.hpp"
#include "kernel/replica/core/peer/peer_use.hpp"
#include "kernel/replica/core/peer/peer_volume.hpp"
#include "kernel/replica/core/peer/peer_writes.hpp"
#include "kernel/replica/core/peer/read_lease.hpp"
#include "kernel/replica/core/peer/receiver.hpp"
#include "kernel/replica/core/peer/resync.hpp"
#include "kernel/replica/core/peer/sent_writes.hpp"
#include "kernel/replica/core/peer/transfer_log.hpp"
#include "kernel/replica/core/peer/write_conflicts.hpp"
#include "kernel/replica/core/volume.hpp"

namespace lockstep::replica {

class peer {
public:
    peer(machinery& resource, peer_id which, std::uint32_t read_lease_ms);
    peer(const peer&) = delete;
    peer& operator=(const peer&) = delete;

    machinery& all; // an incomplete type in the data path
    resource_context& context;
    const peer_id id;
    link_ports& sockets;
    options::net_options net;
    std::optional<pair_ids> node_ids;
    std::string host_name;
    bool is_configured = false;           // with these ids; else it may still have a bitmap
    bool has_net = false;                 // from `connect` on, until it stands alone
    parting parted = parting::by_command; // the last time

    // What all volumes share of it: its role, and connections up to WFReportParams.
    state::peer_part common;
    bool is_connected() const { return common.connection >= state::connection::wf_report_params; }
    // Connected. A volume that it does not have keeps the others waiting for nothing.
    bool all_volumes_met() const;

    // In the order in which they may be constructed: each only stores the reference.
    replica::link link;
    replica::receiver receiver;
    replica::keepalive keepalive;
    read_lease lease;
    transfer_log transfers;
    sent_writes sent;
    peer_requests requests;
    peer_epochs epochs;
    peer_writes writes;
    peer_reads reads;
    write_conflicts conflicts;
    replica::handshake handshake;
    bitmap_exchange exchange;
    resync_runner resync;
    online_verify verify;
    replica::congestion congestion;
    replica::offer offer;
    link_security security{*this};
    copy_notices copies{*this};
    peer_use use;
    bool is_numbered() const { return link.up && link.rules.has_node_ids(); }

    // After each of these three the nodes connect again.
    void drop_link(state::connection why, std::string_view reason);
    void reconnect(std::string_view reason) { drop_link(connection::network_failure, reason); }
    void protocol_error(std::string_view reason) { drop_link(connection::protocol_error, reason); }
    void disconnect_at_once(std::string_view reason, parting how = parting::refused);
    // For messages of a mesh: the host name, or else the node ID.
    std::string label() const;
    void log(log_level level, std::string_view text) const;

    // The volume as this peer has it.
    peer_volume& of(const volume& own) const { return *own.at[static_cast<std::size_t>(id)]; }
    // The volume of this number as this peer has it; null if we have none.
    peer_volume* find(volume_number number) const;
    // Wraps a callback, which is dropped if the present connection has ended by then.
    template <class Then>
    auto while_connected(Then then) const {
        return [this, serial = link.serial, then](auto... results) {
            if (link.up && link.serial == serial) {
                then(results...);
            }
        };
    }

    template <class Use>
    void each_volume(Use visit) const;
    template <class Holds>
    bool any_volume(Holds holds) const;
};

inline bitmap& peer_volume::bits() const {
    return own.disk->bits_for(peer.id);
}

} // namespace lockstep::replica
