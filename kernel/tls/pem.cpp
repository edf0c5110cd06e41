#include "kernel/tls/pem.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

namespace lockstep::tls {

void release::operator()(BIO* object) const {
    BIO_free(object);
}

void release::operator()(EVP_PKEY* object) const {
    EVP_PKEY_free(object);
}

void release::operator()(SSL* object) const {
    SSL_free(object);
}

void release::operator()(SSL_CTX* object) const {
    SSL_CTX_free(object);
}

void release::operator()(X509* object) const {
    X509_free(object);
}

void release::operator()(X509_CRL* object) const {
    X509_CRL_free(object);
}

void release::operator()(X509_STORE_CTX* object) const {
    X509_STORE_CTX_free(object);
}

namespace {

// OpenSSL would otherwise ask on the terminal.
int no_password(char* /*buffer*/, int /*size*/, int /*writes*/, void* /*context*/) {
    return -1;
}

template <class Object>
result<std::vector<owned<Object>>>
objects_in(const file& from, Object* (*read)(BIO*, Object**, pem_password_cb*, void*),
           const std::string& kind) {
    const owned<BIO> text(BIO_new_mem_buf(from.text.data(), static_cast<int>(from.text.size())));
    std::vector<owned<Object>> all;
    while (Object* const next = read(text.get(), nullptr, no_password, nullptr)) {
        all.emplace_back(next);
    }
    ERR_clear_error();
    if (all.empty()) {
        return fail("it holds no " + kind + " in PEM format", from.path, "replace the file");
    }
    return all;
}

} // namespace

result<std::vector<owned<X509>>> certificates_in(const file& from) {
    return objects_in(from, PEM_read_bio_X509, "certificate");
}

result<std::vector<owned<X509_CRL>>> revocations_in(const file& from) {
    return objects_in(from, PEM_read_bio_X509_CRL, "revocation list");
}

result<owned<EVP_PKEY>> key_in(const file& from) {
    return objects_in(from, PEM_read_bio_PrivateKey, "unencrypted private key")
        .map([](std::vector<owned<EVP_PKEY>> all) { return std::move(all.front()); });
}

std::string take_error() {
    const char* const reason = ERR_reason_error_string(ERR_peek_error());
    ERR_clear_error();
    return reason != nullptr ? reason : "unknown error";
}

} // namespace lockstep::tls
