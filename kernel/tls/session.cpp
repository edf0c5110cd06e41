#include "kernel/tls/session.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include <fmt/format.h>

namespace lockstep::tls {

namespace {

constexpr std::byte alert_record{21};
constexpr std::byte handshake_record{22};
// A fatal protocol_version alert, from which a peer without TLS learns the cause.
constexpr std::array<std::uint8_t, 7> refusal_of_clear_text{21, 3, 3, 0, 2, 2, 70};

error refusal_of_peer(long verdict, const std::string& names) {
    switch (verdict) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        return {"the peer's certificate is not for the name " + names, "TLS",
                "give the peer a certificate for its name in drbd.conf"};
    case X509_V_ERR_CERT_HAS_EXPIRED:
        return {"the peer's certificate or its CA has expired", "TLS",
                "renew it with lockstep certificates"};
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return {"the peer's certificate is not valid yet", "TLS", "check this node's clock"};
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
        return {"the peer's certificate is from a CA that this node does not trust", "TLS",
                "use certificates of one CA on all nodes"};
    default:
        return {fmt::format("the peer's certificate is refused: {}",
                            X509_verify_cert_error_string(verdict)),
                "TLS", "run lockstep doctor on both nodes"};
    }
}

bool is_about_own_certificate(int alert) {
    return (alert >= SSL_AD_BAD_CERTIFICATE && alert <= SSL_AD_CERTIFICATE_UNKNOWN) ||
           alert == SSL_AD_UNKNOWN_CA;
}

} // namespace

bool looks_like_tls(const_byte_span first) {
    return !first.empty() && (first[0] == handshake_record || first[0] == alert_record) &&
           (first.size() == 1 || first[1] == std::byte{3});
}

BIO* session::new_transport(session& of) {
    static BIO_METHOD* const method = [] {
        BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "link");
        BIO_meth_set_read_ex(made, [](BIO* self, char* into, std::size_t size, std::size_t* count) {
            const_byte_span& input = static_cast<session*>(BIO_get_data(self))->input_;
            *count = std::min(size, input.size());
            std::copy_n(input.data(), *count, reinterpret_cast<std::byte*>(into));
            input = input.subspan(*count);
            *count == 0 ? BIO_set_retry_read(self) : BIO_clear_retry_flags(self);
            return *count == 0 ? 0 : 1;
        });
        BIO_meth_set_write_ex(
            made, [](BIO* self, const char* from, std::size_t size, std::size_t* count) {
                std::vector<std::byte>& output = static_cast<session*>(BIO_get_data(self))->output_;
                const auto bytes = std::as_bytes(std::span(from, size));
                output.insert(output.end(), bytes.data(), bytes.data() + size);
                *count = size;
                return 1;
            });
        BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) {
            return command == BIO_CTRL_FLUSH ? 1L : 0L;
        });
        return made;
    }();
    BIO* const made = BIO_new(method);
    if (made != nullptr) {
        BIO_set_data(made, &of);
        BIO_set_init(made, 1);
    }
    return made;
}

session::session(const credentials& own, bool is_client, std::string peer_names,
                 std::uint32_t records_per_key)
    : peer_names_(std::move(peer_names)), records_per_key_(records_per_key),
      ssl_(SSL_new((is_client ? own.client : own.server).get())) {
    if (!ssl_ || !require_names(SSL_get0_param(ssl_.get()), peer_names_)) {
        ssl_.reset();
        return;
    }
    BIO* const transport = new_transport(*this);
    SSL_set_bio(ssl_.get(), transport, transport);
    is_client ? SSL_set_connect_state(ssl_.get()) : SSL_set_accept_state(ssl_.get());
    if (records_per_key_ != 0) {
        SSL_set_app_data(ssl_.get(), this);
        SSL_set_alpn_protos(ssl_.get(),
                            reinterpret_cast<const unsigned char*>(key_update_protocol.data()),
                            key_update_protocol.size());
    }
    if (char* const name = X509_VERIFY_PARAM_get0_host(SSL_get0_param(ssl_.get()), 0);
        is_client && name != nullptr) {
        SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name);
    }
}

result<> session::handshake(const_byte_span& received) {
    if (!ssl_) {
        return fail(fmt::format("no session can be made for the name '{}'", peer_names_), "TLS",
                    "correct the peer's name in drbd.conf");
    }
    if (!received.empty() && !std::exchange(has_received_, true) && !looks_like_tls(received)) {
        const auto alert = std::as_bytes(std::span(refusal_of_clear_text));
        output_.insert(output_.end(), alert.begin(), alert.end());
        return fail("this node has 'tls yes', and the peer does not use TLS", "TLS",
                    "set the same on both nodes, and run drbdadm adjust");
    }
    start_call(received);
    const int returned = SSL_do_handshake(ssl_.get());
    is_established_ = returned == 1;
    return finish_call(returned, received);
}

result<std::size_t> session::decrypt(const_byte_span& received, byte_span into) {
    std::size_t count = 0;
    if (received.empty() && SSL_pending(ssl_.get()) == 0) {
        return count;
    }
    start_call(received);
    const int returned = SSL_read_ex(ssl_.get(), into.data(), into.size(), &count);
    return finish_call(returned, received).map([count] { return count; });
}

// The next write sends the KeyUpdate.
bool session::update_key_if_due() {
    if (records_with_key_ < records_per_key_) {
        return true;
    }
    records_with_key_ = 0;
    const unsigned char* agreed = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(ssl_.get(), &agreed, &size);
    return size == 0 || SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED) == 1;
}

result<> session::encrypt(const_byte_span plaintext) {
    std::size_t count = 0;
    if (!plaintext.empty() &&
        (!update_key_if_due() ||
         SSL_write_ex(ssl_.get(), plaintext.data(), plaintext.size(), &count) != 1)) {
        return tl::unexpected(failure());
    }
    records_with_key_ += (plaintext.size() + record_bytes_max - 1) / record_bytes_max;
    return {};
}

std::string session::cipher() const {
    return SSL_get_cipher_name(ssl_.get());
}

// SSL_get_error() would blame this session for any old entry in the error queue.
void session::start_call(const_byte_span received) {
    if (ERR_peek_error() != 0) {
        ERR_clear_error();
    }
    input_ = received;
}

result<> session::finish_call(int returned, const_byte_span& received) {
    received = std::exchange(input_, {});
    if (returned == 1 || SSL_get_error(ssl_.get(), returned) == SSL_ERROR_WANT_READ) {
        return {};
    }
    return tl::unexpected(failure());
}

error session::failure() const {
    const int code = ERR_GET_REASON(ERR_peek_error());
    const std::string reason = take_error();
    if (const long verdict = SSL_get_verify_result(ssl_.get()); verdict != X509_V_OK) {
        return refusal_of_peer(verdict, peer_names_);
    }
    if (code == 0) {
        return {"the peer closed the connection", "TLS", "see its log", EPIPE};
    }
    if (const int alert = code - SSL_AD_REASON_OFFSET; is_about_own_certificate(alert)) {
        return {fmt::format("the peer refuses this node's certificate ({})",
                            SSL_alert_desc_string_long(alert)),
                "TLS", "run lockstep doctor here, and drbdsetup status --verbose on the peer"};
    }
    return {reason, "TLS",
            is_established_ ? "check the network for corruption"
                            : "check the peer's TLS configuration"};
}

} // namespace lockstep::tls
