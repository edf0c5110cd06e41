#include "kernel/tls/authority.hpp"

#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstdint>

#include <fmt/format.h>

#include "kernel/tls/pem.hpp"

namespace lockstep::tls {

namespace {

constexpr std::string_view authority_prefix = "Lockstep CA ";

struct draft {
    owned<X509> certificate{X509_new()};
    owned<EVP_PKEY> key{EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")};
};

std::uint64_t random_serial() {
    std::uint64_t number = 0;
    RAND_bytes(reinterpret_cast<unsigned char*>(&number), sizeof number);
    return number | 1U;
}

// It is valid from yesterday, for nodes whose clocks are behind.
bool describe(const draft& made, const std::string& name, int days) {
    X509* const it = made.certificate.get();
    return it != nullptr && made.key && X509_set_version(it, X509_VERSION_3) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(it), random_serial()) == 1 &&
           X509_time_adj_ex(X509_getm_notBefore(it), -1, 0, nullptr) != nullptr &&
           X509_time_adj_ex(X509_getm_notAfter(it), days, 0, nullptr) != nullptr &&
           X509_NAME_add_entry_by_NID(X509_get_subject_name(it), NID_commonName, MBSTRING_UTF8,
                                      reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1,
                                      0) == 1 &&
           X509_set_pubkey(it, made.key.get()) == 1;
}

using extension_list = std::vector<std::pair<int, std::string>>;

bool sign(const draft& made, extension_list extensions, X509* issuer, EVP_PKEY* issuer_key) {
    X509* const it = made.certificate.get();
    X509V3_CTX context = {};
    X509V3_set_ctx(&context, issuer, it, nullptr, nullptr, 0);
    extensions.emplace_back(NID_subject_key_identifier, "hash");
    for (const auto& [id, value] : extensions) {
        const std::unique_ptr<X509_EXTENSION, void (*)(X509_EXTENSION*)> added(
            X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str()), X509_EXTENSION_free);
        if (!added || X509_add_ext(it, added.get(), -1) != 1) {
            return false;
        }
    }
    return X509_set_issuer_name(it, X509_get_subject_name(issuer)) == 1 &&
           X509_sign(it, issuer_key, EVP_sha256()) > 0;
}

std::string content_of(const owned<BIO>& memory) {
    std::string text(BIO_ctrl_pending(memory.get()), '\0');
    BIO_read(memory.get(), text.data(), static_cast<int>(text.size()));
    return text;
}

result<identity> exported(const draft& made, bool is_complete) {
    const owned<BIO> certificate(BIO_new(BIO_s_mem()));
    const owned<BIO> key(BIO_new(BIO_s_mem()));
    if (!is_complete || PEM_write_bio_X509(certificate.get(), made.certificate.get()) != 1 ||
        PEM_write_bio_PrivateKey(key.get(), made.key.get(), nullptr, nullptr, 0, nullptr,
                                 nullptr) != 1) {
        return fail("OpenSSL can't create the certificate: " + take_error());
    }
    return identity{content_of(certificate), content_of(key)};
}

bool is_address(const std::string& name) {
    return std::unique_ptr<ASN1_OCTET_STRING, void (*)(ASN1_OCTET_STRING*)>(
               a2i_IPADDRESS(name.c_str()), ASN1_OCTET_STRING_free) != nullptr;
}

} // namespace

result<identity> create_authority() {
    const draft made;
    // The name is unique, so that a truststore can hold an old and a new authority.
    const std::string name = fmt::format("{}{:016x}", authority_prefix, random_serial());
    const extension_list extensions{{NID_basic_constraints, "critical,CA:TRUE"},
                                    {NID_key_usage, "critical,keyCertSign,cRLSign"}};
    return exported(made, describe(made, name, authority_days) &&
                              sign(made, extensions, made.certificate.get(), made.key.get()));
}

bool has_only_own_authorities(const file& truststore) {
    const auto all = certificates_in(truststore);
    return all && std::ranges::all_of(*all, [](const owned<X509>& each) {
               std::array<char, 64> name{};
               X509_NAME_get_text_by_NID(X509_get_subject_name(each.get()), NID_commonName,
                                         name.data(), name.size());
               return std::string_view(name.data()).starts_with(authority_prefix);
           });
}

result<identity> issue(const file& authority_certificate, const file& authority_key,
                       const std::string& name, int days) {
    const auto chain = certificates_in(authority_certificate);
    const auto key = key_in(authority_key);
    if (!chain || !key) {
        return tl::unexpected(!chain ? chain.error() : key.error());
    }
    if (X509_check_private_key(chain->front().get(), key->get()) != 1) {
        return fail("it is not the key of " + authority_certificate.path, authority_key.path,
                    "restore both files, or name another directory");
    }
    const draft made;
    const extension_list extensions{
        {NID_basic_constraints, "critical,CA:FALSE"},
        {NID_key_usage, "critical,digitalSignature"},
        {NID_ext_key_usage, "serverAuth,clientAuth"},
        {NID_authority_key_identifier, "keyid"},
        {NID_subject_alt_name, (is_address(name) ? "IP:" : "DNS:") + name}};
    return exported(made, describe(made, name, days) &&
                              sign(made, extensions, chain->front().get(), key->get()));
}

} // namespace lockstep::tls
