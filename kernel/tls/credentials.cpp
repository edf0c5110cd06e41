#include "kernel/tls/credentials.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <limits>
#include <span>
#include <sstream>

#include <fmt/format.h>

namespace lockstep::tls {

namespace {

// The ciphers of kTLS, the fastest first.
constexpr const char* cipher_suites = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
                                      "TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_CCM_SHA256";

result<> use_certificates(SSL_CTX* context, const file& from) {
    return certificates_in(from).and_then([&](const auto& chain) -> result<> {
        bool is_used = SSL_CTX_use_certificate(context, chain.front().get()) == 1;
        for (const auto& each : std::span(chain).subspan(1)) {
            is_used = is_used && SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, each.get()) == 1;
        }
        return is_used ? result<>() : fail(take_error(), from.path, "replace the certificate");
    });
}

result<> use_key(SSL_CTX* context, const role_files& from) {
    return key_in(from.key).and_then([&](const auto& key) -> result<> {
        if (SSL_CTX_use_PrivateKey(context, key.get()) != 1 ||
            SSL_CTX_check_private_key(context) != 1) {
            ERR_clear_error();
            return fail("it is not the key of " + from.certificate.path, from.key.path,
                        "replace both files together");
        }
        return {};
    });
}

// A revocation list of a CA above the issuer is optional, as for tlshd.
int tolerate_missing_upper_lists(int is_valid, X509_STORE_CTX* check) {
    if (is_valid == 0 && X509_STORE_CTX_get_error(check) == X509_V_ERR_UNABLE_TO_GET_CRL &&
        X509_STORE_CTX_get_error_depth(check) > 0) {
        X509_STORE_CTX_set_error(check, X509_V_OK);
        return 1;
    }
    return is_valid;
}

using revocation_lists = std::vector<owned<X509_CRL>>;

result<> use_truststore(X509_STORE* store, const file& from, const revocation_lists& lists) {
    // Any certificate here ends a chain, also an intermediate CA's. So a revoked one must stay out.
    X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    return certificates_in(from).map([&](const auto& trusted) {
        for (const auto& each : trusted) {
            if (std::ranges::none_of(lists, [&](const auto& list) {
                    X509_REVOKED* entry = nullptr;
                    return X509_CRL_get0_by_cert(list.get(), &entry, each.get()) == 1;
                })) {
                X509_STORE_add_cert(store, each.get());
            }
        }
    });
}

result<> use_authorities(SSL_CTX* context, const role_files& from) {
    X509_STORE* const store = SSL_CTX_get_cert_store(context);
    if (from.revocations.path.empty()) {
        return use_truststore(store, from.truststore, {});
    }
    return revocations_in(from.revocations).and_then([&](const auto& lists) {
        for (const auto& each : lists) {
            X509_STORE_add_crl(store, each.get());
        }
        X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
        X509_STORE_set_verify_cb(store, tolerate_missing_upper_lists);
        return use_truststore(store, from.truststore, lists);
    });
}

// The server's side of the announcement in session.hpp. A session opts in by its application data.
int accept_key_updates(SSL* session, const unsigned char** chosen, unsigned char* chosen_size,
                       const unsigned char* offered, unsigned offered_size, void* /*unused*/) {
    if (SSL_get_app_data(session) == nullptr ||
        std::string_view(reinterpret_cast<const char*>(offered), offered_size)
                .find(key_update_protocol) != 0) {
        return SSL_TLSEXT_ERR_NOACK;
    }
    *chosen = offered + 1;
    *chosen_size = offered[0];
    return SSL_TLSEXT_ERR_OK;
}

// The context has no private key yet.
result<owned<SSL_CTX>> public_context(const role_files& from) {
    owned<SSL_CTX> made(SSL_CTX_new(TLS_method()));
    SSL_CTX* const context = made.get();
    if (context == nullptr || SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1 ||
        SSL_CTX_set_ciphersuites(context, cipher_suites) != 1) {
        return fail("TLS 1.3 is not available: " + take_error(), "OpenSSL", "check openssl.cnf");
    }
    // The in-kernel DRBD can't receive any record but data after the handshake.
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_alpn_select_cb(context, accept_key_updates, nullptr);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    return use_certificates(context, from.certificate)
        .and_then([&] { return use_authorities(context, from); })
        .map([&] { return std::move(made); });
}

result<> load_role(owned<SSL_CTX>& into, const role_files& from) {
    return public_context(from).and_then([&](owned<SSL_CTX> made) {
        into = std::move(made);
        return use_key(into.get(), from);
    });
}

owned<X509_STORE_CTX> check_of_own_chain(SSL_CTX* context) {
    STACK_OF(X509)* intermediates = nullptr;
    SSL_CTX_get0_chain_certs(context, &intermediates);
    owned<X509_STORE_CTX> check(X509_STORE_CTX_new());
    X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context),
                        SSL_CTX_get0_certificate(context), intermediates);
    return check;
}

result<> check_role(const role_files& own, int purpose, const std::string& names) {
    owned<SSL_CTX> context;
    return load_role(context, own).and_then([&]() -> result<> {
        const auto check = check_of_own_chain(context.get());
        X509_STORE_CTX_set_purpose(check.get(), purpose);
        if (require_names(X509_STORE_CTX_get0_param(check.get()), names) &&
            X509_verify_cert(check.get()) == 1) {
            return {};
        }
        return fail(
            fmt::format("the peers would refuse it for {}: {}", names,
                        X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()))),
            own.certificate.path, "lockstep certificates creates a new one");
    });
}

std::int64_t seconds_since_1970(const ASN1_TIME* time) {
    std::tm parts = {};
    return time != nullptr && ASN1_TIME_to_tm(time, &parts) == 1
               ? ::timegm(&parts)
               : std::numeric_limits<std::int64_t>::max();
}

std::int64_t expiry_of(const owned<SSL_CTX>& context) {
    const auto check = check_of_own_chain(context.get());
    X509_verify_cert(check.get()); // builds the chain, also if that is not valid
    const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(check.get());
    std::int64_t first = std::numeric_limits<std::int64_t>::max();
    for (int at = 0; at < sk_X509_num(chain); ++at) {
        first = std::min(first, seconds_since_1970(X509_get0_notAfter(sk_X509_value(chain, at))));
    }
    const auto* const stored = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context.get()));
    for (int at = 0; at < sk_X509_OBJECT_num(stored); ++at) {
        if (const X509_CRL* list = X509_OBJECT_get0_X509_CRL(sk_X509_OBJECT_value(stored, at))) {
            first = std::min(first, seconds_since_1970(X509_CRL_get0_nextUpdate(list)));
        }
    }
    return first;
}

result<std::int64_t> read_expiry_of(role_files role) {
    return read_into(role.certificate)
        .and_then([&] { return read_into(role.truststore); })
        .and_then([&] {
            return role.revocations.path.empty() ? result<>() : read_into(role.revocations);
        })
        .and_then([&] { return public_context(role); })
        .map(expiry_of);
}

} // namespace

result<credentials> load_credentials(const node_files& from) {
    credentials made;
    return load_role(made.client, from.client)
        .and_then([&] { return load_role(made.server, from.server); })
        .map([&] { return std::move(made); });
}

bool require_names(X509_VERIFY_PARAM* checks, const std::string& names) {
    if (X509_VERIFY_PARAM_set1_ip_asc(checks, names.c_str()) == 1) {
        return true;
    }
    X509_VERIFY_PARAM_set_hostflags(checks, X509_CHECK_FLAG_NO_WILDCARDS);
    std::istringstream list(names);
    for (std::string each; std::getline(list, each, ',');) {
        // OpenSSL would check nothing for an empty name, and accept a whole domain after a dot.
        if (each.empty() || each.starts_with('.') ||
            X509_VERIFY_PARAM_add1_host(checks, each.c_str(), each.size()) != 1) {
            return false;
        }
    }
    return !names.empty();
}

result<> check_identity(const node_files& own, const std::string& names) {
    return check_role(own.client, X509_PURPOSE_SSL_CLIENT, names).and_then([&] {
        return check_role(own.server, X509_PURPOSE_SSL_SERVER, names);
    });
}

result<std::int64_t> read_expiry() {
    return find_files().and_then([](const node_files& found) {
        return read_expiry_of(found.client).and_then([&](std::int64_t client) {
            return read_expiry_of(found.server).map([client](std::int64_t server) {
                return std::min(client, server);
            });
        });
    });
}

} // namespace lockstep::tls
