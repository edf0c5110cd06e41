// TLS on one socket, without I/O: the caller passes in received bytes and sends the output.
#pragma once

#include <vector>

#include "kernel/base/bytes.hpp"
#include "kernel/tls/credentials.hpp"

namespace lockstep::tls {

inline constexpr std::size_t record_bytes_max = 16384; // of plaintext
// Below the limits of RFC 8446 and RFC 9147 for AES-GCM and AES-CCM; at most 64 GiB.
inline constexpr std::uint32_t records_per_key_max = 1U << 22U;

// Whether the first bytes from a socket start a TLS handshake or an alert.
bool looks_like_tls(const_byte_span first);

class session {
public:
    // `peer_names`: see require_names(). Each direction gets a new key after `records_per_key`, but
    // only if both sides announce that: the in-kernel DRBD can receive no KeyUpdate. 0 announces
    // nothing.
    session(const credentials& own, bool is_client, std::string peer_names,
            std::uint32_t records_per_key = records_per_key_max);
    session(const session&) = delete;
    session& operator=(const session&) = delete;

    bool is_established() const { return is_established_; }
    // These two advance `received` past the bytes that they have used. After an error the output
    // may hold an alert for the peer.
    result<> handshake(const_byte_span& received);
    // Returns 0 if it needs more bytes. An error with the code EPIPE is an orderly close.
    result<std::size_t> decrypt(const_byte_span& received, byte_span into);
    result<> encrypt(const_byte_span plaintext);

    std::vector<std::byte>& output() { return output_; }
    std::string cipher() const;

private:
    static BIO* new_transport(session& of);
    void start_call(const_byte_span received);
    result<> finish_call(int returned, const_byte_span& received);
    bool update_key_if_due();
    error failure() const;

    const std::string peer_names_;
    const std::uint32_t records_per_key_;
    std::uint64_t records_with_key_ = 0;
    owned<SSL> ssl_;
    const_byte_span input_; // during a call
    std::vector<std::byte> output_;
    bool has_received_ = false;
    bool is_established_ = false;
};

} // namespace lockstep::tls
