// OpenSSL objects that are read from PEM files.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <string>
#include <vector>

#include "kernel/tls/files.hpp"

namespace lockstep::tls {

struct release {
    void operator()(BIO* object) const;
    void operator()(EVP_PKEY* object) const;
    void operator()(SSL* object) const;
    void operator()(SSL_CTX* object) const;
    void operator()(X509* object) const;
    void operator()(X509_CRL* object) const;
    void operator()(X509_STORE_CTX* object) const;
};
template <class Object>
using owned = std::unique_ptr<Object, release>;

// Never empty.
result<std::vector<owned<X509>>> certificates_in(const file& from);
result<std::vector<owned<X509_CRL>>> revocations_in(const file& from);
result<owned<EVP_PKEY>> key_in(const file& from);

// The reason for the oldest error in OpenSSL's queue. The queue is empty afterwards.
std::string take_error();

} // namespace lockstep::tls
