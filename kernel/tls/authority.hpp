// A certificate authority for the nodes of one cluster.
#pragma once

#include <string>

#include "kernel/tls/files.hpp"

namespace lockstep::tls {

// Both in PEM format.
struct identity {
    std::string certificate;
    std::string key;
};

inline constexpr int authority_days = 7300;

result<identity> create_authority();
// Whether create_authority() has made all certificates of this truststore.
bool has_only_own_authorities(const file& truststore);
// `name` is a host name or an IP address.
result<identity> issue(const file& authority_certificate, const file& authority_key,
                       const std::string& name, int days);

} // namespace lockstep::tls
