#include "link.hpp"

#include <sys/socket.h>

#include <cstring>
#include <stdexcept>

#include "ring.hpp"

namespace lockstep::bench {

static void send_all(int socket, std::vector<iovec>& parts) {
    for (std::span left(parts); !left.empty();) {
        msghdr message = {};
        message.msg_iov = left.data();
        message.msg_iovlen = left.size();
        auto sent =
            static_cast<std::size_t>(succeeded(sendmsg(socket, &message, MSG_NOSIGNAL), "sendmsg"));
        for (; !left.empty() && sent >= left.front().iov_len; left = left.subspan(1)) {
            sent -= left.front().iov_len;
        }
        if (!left.empty()) {
            left.front() = {static_cast<std::byte*>(left.front().iov_base) + sent,
                            left.front().iov_len - sent};
        }
    }
    parts.clear();
}

static unsigned public_key(SSL* /*ssl*/, const char* /*identity*/, unsigned char* key,
                           unsigned /*room*/) {
    std::memset(key, 1, 32);
    return 32;
}

void peer_link::start_tls(bool is_client) {
    const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_method()), SSL_CTX_free);
    ssl_.reset(SSL_new(context.get()), SSL_free);
    SSL* const ssl = ssl_.get();
    SSL_set_ciphersuites(ssl, "TLS_AES_128_GCM_SHA256");
    SSL_set_num_tickets(ssl, 0);
    SSL_set_psk_server_callback(ssl, public_key);
    SSL_set_psk_client_callback(ssl, [](SSL* own, const char*, char* identity, unsigned,
                                        unsigned char* key, unsigned room) {
        std::memcpy(identity, "x", 2);
        return public_key(own, identity, key, room);
    });
    SSL_set_fd(ssl, socket.get());
    if ((is_client ? SSL_connect(ssl) : SSL_accept(ssl)) != 1 ||
        SSL_version(ssl) != TLS1_3_VERSION) {
        throw std::runtime_error("the TLS handshake has failed");
    }
    SSL_set0_rbio(ssl, BIO_new(BIO_s_mem()));
}

void peer_link::send(std::vector<iovec>& parts) {
    if (!ssl_ || parts.empty()) {
        send_all(socket.get(), parts);
        return;
    }
    gathered_.clear();
    for (const iovec& each : parts) {
        const auto* const first = static_cast<const std::byte*>(each.iov_base);
        gathered_.insert(gathered_.end(), first, first + each.iov_len);
    }
    parts.clear();
    succeeded(SSL_write(ssl_.get(), gathered_.data(), static_cast<int>(gathered_.size())),
              "SSL_write");
}

std::size_t peer_link::decrypt(byte_span buffer, std::size_t received) {
    if (!ssl_ || received == 0) {
        return received;
    }
    constexpr std::size_t record_overhead = 22;
    std::size_t size = 0;
    BIO_write(SSL_get_rbio(ssl_.get()), buffer.data(), static_cast<int>(received));
    if (SSL_read_ex(ssl_.get(), buffer.data(), buffer.size(), &size) != 1 ||
        size + record_overhead != received) {
        throw std::runtime_error("with TLS it takes only one small write at a time");
    }
    return size;
}

} // namespace lockstep::bench
