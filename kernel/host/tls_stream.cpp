#include "kernel/host/tls_stream.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::host {

using replica::channel;

// The peer decrypts one batch while this node encrypts the next.
constexpr std::size_t batch_plaintext_max = 8 * tls::record_bytes_max;

tls_stream::tls_stream(event_loop& loop, channel which, std::unique_ptr<tls::session> session,
                       hooks calls)
    : which_(which), session_(std::move(session)), calls_(std::move(calls)),
      socket_(loop, *this, which) {}

void tls_stream::start(owned_fd socket) {
    descriptor_ = socket.get();
    socket_.start(std::move(socket), false);
    const_byte_span nothing;
    continue_handshake(nothing);
}

void tls_stream::serve(link_user& user) {
    user_ = &user;
    socket_.want_receive();
}

void tls_stream::stop() {
    descriptor_ = -1;
    user_ = nullptr;
    socket_.stop();
}

void tls_stream::give_up(const error& why) {
    // The alert tells the peer the cause. It must leave before the socket is shut down.
    if (const auto& alert = session_->output(); unsent_.empty()) {
        (void)::send(descriptor_, alert.data(), alert.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    }
    stop();
    calls_.failed(why);
}

void tls_stream::continue_handshake(const_byte_span& received) {
    if (const result<> done = session_->handshake(received); !done) {
        give_up(done.error());
        return;
    }
    socket_.want_send();
    if (session_->is_established()) {
        calls_.handshake_done();
    }
}

// False if the user takes no more for now.
bool tls_stream::deliver(const_byte_span& received) {
    while (descriptor_ >= 0) {
        if (!undelivered_.empty()) {
            undelivered_ =
                undelivered_.subspan(user_ != nullptr ? user_->receive(which_, undelivered_) : 0);
            if (!undelivered_.empty()) {
                return false;
            }
            continue;
        }
        const byte_span target = user_ != nullptr ? user_->receive_target(which_) : byte_span();
        const auto count =
            session_->decrypt(received, target.empty() ? byte_span(decrypted_) : target);
        if (!count) {
            give_up(count.error());
        } else if (*count == 0) {
            break;
        } else if (user_ == nullptr || target.empty()) {
            undelivered_ = const_byte_span(decrypted_).first(*count);
        } else {
            user_->received_in_place(which_, *count);
        }
    }
    return true;
}

std::size_t tls_stream::receive(channel /*which*/, const_byte_span bytes) {
    const_byte_span rest = bytes.subspan(std::exchange(withheld_, 0));
    if (!session_->is_established()) {
        continue_handshake(rest);
    }
    // A link_stream pauses only while it has untaken bytes. So the last byte counts as untaken
    // until the user has all plaintext, and is skipped when it is offered again.
    if (session_->is_established() && !deliver(rest) && rest.empty()) {
        withheld_ = 1;
    }
    return bytes.size() - rest.size() - withheld_;
}

// Short segments share a record. Whole records are encrypted without a copy.
result<> tls_stream::encrypt_batch(std::span<const replica::output_segment> segments) {
    std::size_t filled = 0;
    result<> done;
    for (const replica::output_segment& each : segments) {
        const_byte_span rest(
            each.bytes, std::min<std::size_t>(each.size, batch_plaintext_max - batch_plaintext_));
        batch_plaintext_ += rest.size();
        while (done && !rest.empty()) {
            const const_byte_span part =
                rest.first(std::min(rest.size(), gathered_.size() - filled));
            rest = rest.subspan(part.size());
            if (part.size() == gathered_.size()) {
                done = session_->encrypt(part);
                continue;
            }
            std::copy_n(part.data(), part.size(), gathered_.data() + filled);
            filled = (filled + part.size()) % gathered_.size();
            if (filled == 0) {
                done = session_->encrypt(gathered_);
            }
        }
    }
    return done ? session_->encrypt(const_byte_span(gathered_).first(filled)) : done;
}

std::size_t tls_stream::gather(channel /*which*/, std::span<replica::output_segment> segments) {
    if (unsent_.empty()) {
        const std::size_t count = user_ != nullptr ? user_->gather(which_, segments) : 0;
        if (const result<> done = encrypt_batch(segments.first(count)); !done) {
            give_up(done.error());
            return 0;
        }
        batch_.clear();
        batch_.swap(session_->output());
        unsent_ = batch_;
    }
    segments[0] = {unsent_.data(), unsent_.size()};
    return unsent_.empty() ? 0 : 1;
}

// Protocol A completes a write here, so a batch counts only when the socket has all of it.
void tls_stream::sent(channel /*which*/, std::size_t bytes) {
    unsent_ = unsent_.subspan(bytes);
    if (unsent_.empty() && batch_plaintext_ != 0) {
        user_->sent(which_, std::exchange(batch_plaintext_, 0));
    }
}

} // namespace lockstep::host
