#include "kernel/host/replica_link.hpp"

namespace lockstep::host {

using replica::channel;

replica_link::replica_link(event_loop& loop, peer_link::on_log log)
    : digests_(loop, *this, [this] { buffer_.want_send(); }),
      buffer_(
          loop, digests_,
          {[this] { wire_.want_send(channel::data); }, [this] { wire_.send_now(channel::data); }}),
      compression_(loop, buffer_,
                   {[log](const error& why) {
                        log(replica::log_level::error, "protocol error from the peer: " + why.what);
                    },
                    [this] { wire_.want_send(channel::data); }}),
      wire_(loop, compression_, std::move(log)) {}

void replica_link::disconnect() {
    peer_.reset();
    close_link();
}

void replica_link::open_link(const options::net_options& net) {
    close_link();
    wire_.open(net);
}

void replica_link::close_link() {
    // The replica is not told if this last send fails, because it is closing the link already.
    const std::optional<replica::peer_handle> peer = peer_;
    peer_.reset();
    buffer_.stop_collecting();
    if (peer) {
        peer_.emplace(*peer);
    }
    wire_.close();
    compression_.reset();
    buffer_.reset();
    digests_.reset();
}

void replica_link::want_send(channel which) {
    which == channel::data ? buffer_.want_send() : wire_.want_send(which);
}

void replica_link::link_established(bool resolve_conflicts) {
    if (peer_) {
        peer_->link_established(resolve_conflicts);
    }
}

void replica_link::link_lost(channel which, int error) {
    if (peer_) {
        peer_->link_lost(which, error);
    }
}

std::size_t replica_link::receive(channel which, const_byte_span bytes) {
    return peer_ ? peer_->receive(which, bytes) : bytes.size();
}

byte_span replica_link::receive_target(channel which) {
    return peer_ ? peer_->receive_target(which) : byte_span();
}

void replica_link::received_in_place(channel which, std::size_t count) {
    if (peer_) {
        peer_->received_in_place(which, count);
    }
}

std::size_t replica_link::gather(channel which, std::span<replica::output_segment> segments) {
    return peer_ ? peer_->gather(which, segments) : 0;
}

void replica_link::sent(channel which, std::size_t bytes) {
    if (peer_) {
        peer_->sent(which, bytes);
    }
}

} // namespace lockstep::host
