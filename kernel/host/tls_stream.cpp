#include "kernel/host/tls_stream.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::host {

using replica::channel;

// The peer decrypts one batch while this node encrypts the next.
constexpr std::size_t batch_plaintext_max = 8 * tls::record_bytes_max;
// More than the largest request, so that no request pays for the handover unless others wait too.
constexpr std::size_t backlog_bytes_min = (std::size_t{1} << 20U) + tls::record_bytes_max;

tls_stream::tls_stream(event_loop& loop, channel which, std::unique_ptr<tls::session> session,
                       hooks calls)
    : which_(which), session_(std::move(session)), calls_(std::move(calls)),
      socket_(loop, *this, which), worker_(loop) {}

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
    worker_.cancel(); // it reads the user's memory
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
        if (worker_.is_busy()) {
            receiver_waits_ = true; // the user has started to send from inside its call
            return false;
        }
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
    receiver_waits_ = worker_.is_busy();
    if (receiver_waits_) {
        return 0;
    }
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

// Takes one batch off the front of the segments, and leaves it in `unsent_`. Short segments share a
// record. Whole records are encrypted without a copy.
result<> tls_stream::encrypt_batch(std::span<replica::output_segment> segments) {
    std::size_t filled = 0;
    std::size_t room = batch_plaintext_max;
    result<> done;
    for (replica::output_segment& each : segments) {
        const_byte_span rest(each.bytes, std::min<std::size_t>(each.size, room));
        each = {each.bytes + rest.size(), each.size - rest.size()};
        room -= rest.size();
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
    done = done ? session_->encrypt(const_byte_span(gathered_).first(filled)) : done;
    if (done) {
        batch_.clear();
        batch_.swap(session_->output());
        unsent_ = batch_;
    }
    return done;
}

bool tls_stream::start_backlog(std::span<const replica::output_segment> segments) {
    std::size_t bytes = 0;
    for (const replica::output_segment& each : segments) {
        bytes += each.size;
    }
    if (bytes < backlog_bytes_min || receiver_waits_) {
        return false;
    }
    std::fill(std::ranges::copy(segments, backlog_.begin()).out, backlog_.end(),
              replica::output_segment{});
    return worker_.run([this] { send_backlog(); }, [this] { backlog_sent(); });
}

// In the worker thread. What the socket does not take at once stays in `unsent_`, so the loop
// waits for room, or meets the error again.
void tls_stream::send_backlog() {
    while (unsent_.empty() && batch_plaintext_ < backlog_bytes_min) {
        backlog_result_ = encrypt_batch(backlog_);
        if (!backlog_result_) {
            return;
        }
        const ssize_t took =
            ::send(descriptor_, unsent_.data(), unsent_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
        unsent_ = unsent_.subspan(static_cast<std::size_t>(std::max<ssize_t>(took, 0)));
    }
}

void tls_stream::backlog_sent() {
    if (!backlog_result_) {
        give_up(backlog_result_.error());
        return;
    }
    socket_.want_receive();
    socket_.want_send();
    sent(which_, 0);
}

std::size_t tls_stream::gather(channel /*which*/, std::span<replica::output_segment> segments) {
    if (worker_.is_busy()) {
        return 0;
    }
    if (unsent_.empty()) {
        const std::size_t count = user_ != nullptr ? user_->gather(which_, segments) : 0;
        if (start_backlog(segments.first(count))) {
            return 0;
        }
        if (const result<> done = encrypt_batch(segments.first(count)); !done) {
            give_up(done.error());
            return 0;
        }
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
