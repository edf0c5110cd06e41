// A node's certificates and keys, ready for handshakes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kernel/tls/pem.hpp"

namespace lockstep::tls {

// The name, after its length, by which both sides announce in ALPN that they accept KeyUpdate.
inline constexpr std::string_view key_update_protocol = "\x08lockstep";

struct credentials {
    owned<SSL_CTX> client;
    owned<SSL_CTX> server;
};

result<credentials> load_credentials(const node_files& from);

// `names` are host names with commas between them, or one IP address. Any of them may match.
bool require_names(X509_VERIFY_PARAM* checks, const std::string& names);

// Whether a peer with the same truststore would accept this node under one of these names.
result<> check_identity(const node_files& own, const std::string& names);

// When the first certificate in this node's chains or a revocation list expires, in seconds since
// 1970. This reads the files, except for the private keys.
result<std::int64_t> read_expiry();

} // namespace lockstep::tls
