#include "kernel/replica/mesh/drbd9/busy_source.hpp"

#include "kernel/replica/mesh/drbd9/protocol.hpp"

namespace lockstep::replica::mesh::drbd9 {

static bool read_instead(peer_volume& source, const wire::block_ack& cancelled) {
    peer& from = source.peer;
    peer_request* const asked =
        peer_requests::find_asked(source, cancelled.sector, peer_request::kind::resync_request);
    const bool knows_open_writes = leader_of(from.all) == &from &&
                                   facts_of(from).settled_through > facts_of(from).unlisted_through;
    if (asked == nullptr || from.link.rules.has_resync_dagtag() || !knows_open_writes ||
        node_of(source).open_writes.overlaps(source.own, asked->sector, asked->sectors())) {
        return false;
    }
    asked->block_id = block_id_of_read;
    from.link.send(channel::data, source.number, command::data_request,
                   wire::block_request{asked->sector, block_id_of_read, asked->size, 0});
    return true;
}

static void tell_in_sync(const peer_request& written) {
    const peer_volume& source = *written.target;
    if (source.peer.requests.current(written)) {
        source.peer.link.send(channel::meta, source.number, command::peers_in_sync,
                              wire::peers_in_sync{written.sector,
                                                  own_bit(source.own) | bit_of(source),
                                                  written.size});
    }
}

bool cancel_received(const arrival& packet) {
    peer_volume* const source = packet.from.find(packet.head.volume);
    const auto ack =
        wire::decode<wire::block_ack>(packet.head.code, packet.payload, packet.from.link.rules);
    if (source == nullptr || !ack || !read_instead(*source, *ack)) {
        return false;
    }
    packet.from.keepalive.meta_received();
    return true;
}

// False: the packet is no answer to such a read.
bool drbd9_protocol::data_received(peer_volume& source, command code, const wire::data_header& head,
                                   buffer_ref& data) {
    if (code != command::data_reply || head.block_id != block_id_of_read) {
        return false;
    }
    const std::uint32_t size = data.size();
    source.peer.resync.reply_received(source, head, size, std::move(data), tell_in_sync);
    return true;
}

void spoil_substitute_reads(const peer_request& write) {
    for (peer_request* each : write.target->own.peer_requests) {
        each->failed |= each->what != peer_request::kind::write && overlap(*each, write) &&
                        each->block_id == block_id_of_read;
    }
}

void note_unlisted_writes(peer& primary) {
    facts_of(primary).unlisted_through = primary.writes.stream_position;
}

} // namespace lockstep::replica::mesh::drbd9
