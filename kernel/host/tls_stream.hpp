// One socket with TLS. It stands between a link_stream and its user, so a link without TLS runs
// none of this code.
#pragma once

#include <array>
#include <functional>
#include <vector>

#include "kernel/host/link_stream.hpp"
#include "kernel/host/worker_thread.hpp"
#include "kernel/tls/session.hpp"

namespace lockstep::host {

class tls_stream final : private link_user {
public:
    struct hooks {
        std::function<void()> handshake_done;
        std::function<void(const error&)> failed; // TLS itself
        std::function<void(int)> lost;            // the socket, as in link_user::link_lost()
    };

    tls_stream(event_loop& loop, replica::channel which, std::unique_ptr<tls::session> session,
               hooks calls);

    void start(owned_fd socket);
    // The user's data pass from now on. The handshake must be done.
    void serve(link_user& user);
    void stop();
    link_stream& socket() { return socket_; }
    const tls::session& session() const { return *session_; }

private:
    void link_established(bool /*resolve_conflicts*/) override {}
    void link_lost(replica::channel /*which*/, int error) override { calls_.lost(error); }
    std::size_t receive(replica::channel which, const_byte_span bytes) override;
    byte_span receive_target(replica::channel /*which*/) override { return {}; }
    void received_in_place(replica::channel /*which*/, std::size_t /*count*/) override {}
    std::size_t gather(replica::channel which,
                       std::span<replica::output_segment> segments) override;
    void sent(replica::channel which, std::size_t bytes) override;

    void continue_handshake(const_byte_span& received);
    bool deliver(const_byte_span& received);
    result<> encrypt_batch(std::span<replica::output_segment> segments);
    bool start_backlog(std::span<const replica::output_segment> segments);
    void send_backlog();
    void backlog_sent();
    void give_up(const error& why);

    const replica::channel which_;
    const std::unique_ptr<tls::session> session_;
    const hooks calls_;
    link_user* user_ = nullptr;
    int descriptor_ = -1; // -1 after stop()

    std::array<std::byte, tls::record_bytes_max> decrypted_{};
    const_byte_span undelivered_;
    std::size_t withheld_ = 0; // see receive()

    std::array<std::byte, tls::record_bytes_max> gathered_{};
    std::vector<std::byte> batch_; // the kernel may read it until sent() reports it
    const_byte_span unsent_;
    std::size_t batch_plaintext_ = 0; // encrypted, and not reported to the user yet

    std::array<replica::output_segment, link_stream::segments_max> backlog_{};
    result<> backlog_result_;
    bool receiver_waits_ = false; // for the session; the next backlog lets it go first

    link_stream socket_;
    // While it is busy, it alone uses the session and the members for sending.
    worker_thread worker_;
};

} // namespace lockstep::host
