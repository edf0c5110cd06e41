// Joins one peer of the replica with the sockets to it.
#pragma once

#include <optional>
#include <utility>

#include "kernel/host/link_compression.hpp"
#include "kernel/host/link_digests.hpp"
#include "kernel/host/link_stream.hpp"
#include "kernel/host/peer_link.hpp"
#include "kernel/host/send_buffer.hpp"
#include "kernel/replica/peer_handle.hpp"

namespace lockstep::host {

class replica_link final : public replica::link_ports, private link_user {
public:
    replica_link(event_loop& loop, peer_link::on_log log);

    // From now on its events are delivered.
    void connect_to(replica::peer_handle peer) {
        if (!peer_) {
            peer_.emplace(peer);
        }
    }
    // No more of them: the link is closed.
    void disconnect();
    peer_link& wire() { return wire_; }

    void open_link(const options::net_options& net) override;
    void close_link() override;
    void want_send(replica::channel which) override;
    void set_send_buffer(std::uint64_t bytes) override { buffer_.set_limit(bytes); }
    std::uint64_t buffered_bytes() const override { return buffer_.buffered_bytes(); }
    void send_frames_from(std::uint64_t offset) override { compression_.send_frames_from(offset); }
    void set_compression(bool is_on) override { compression_.set_compression(is_on); }
    void receive_frames() override { compression_.receive_frames(); }
    bool digest_later(std::string_view algorithm, const_byte_span data, byte_span place) override {
        return digests_.add(algorithm, data, place);
    }
    void want_receive(replica::channel which) override { wire_.want_receive(which); }

private:
    void link_established(bool resolve_conflicts) override;
    void link_lost(replica::channel which, int error) override;
    std::size_t receive(replica::channel which, const_byte_span bytes) override;
    byte_span receive_target(replica::channel which) override;
    void received_in_place(replica::channel which, std::size_t count) override;
    std::size_t gather(replica::channel which,
                       std::span<replica::output_segment> segments) override;
    void sent(replica::channel which, std::size_t bytes) override;

    std::optional<replica::peer_handle> peer_;
    // The bytes pass these in order on their way to the peer.
    link_digests digests_;
    send_buffer buffer_;
    link_compression compression_;
    peer_link wire_;
};

} // namespace lockstep::host
