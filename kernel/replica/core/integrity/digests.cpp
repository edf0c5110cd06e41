#include "kernel/replica/core/integrity/digests.hpp"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <string>

#include "kernel/base/crc32c.hpp"
#include "kernel/base/crc_t10dif.hpp"
#include "kernel/options/digests.hpp"

namespace lockstep::replica {
namespace {

// DRBD's configuration names algorithms as the Linux crypto layer does.
const EVP_MD* algorithm_called(std::string_view name) {
    std::string plain(name);
    if (plain.starts_with("hmac(") && plain.ends_with(")")) {
        plain = plain.substr(5, plain.size() - 6);
    }
    return EVP_get_digestbyname(std::string(options::without_driver(plain)).c_str());
}

} // namespace

result<std::uint32_t> digest_size(std::string_view algorithm) {
    if (algorithm.empty()) {
        return 0U;
    }
    // libcrypto also knows names of algorithms that it refuses to carry out.
    const auto bytes = options::digest_bytes(algorithm);
    if (!bytes || (!options::is_checksum(algorithm) && algorithm_called(algorithm) == nullptr)) {
        return fail("digest algorithm '" + std::string(algorithm) + "' is not known", {},
                    "use one of " + options::usual_digests());
    }
    return *bytes;
}

wire::digest digest_of(std::string_view algorithm, const_byte_span data) {
    wire::digest digest;
    if (algorithm.empty()) {
        return digest;
    }
    const std::string_view name = options::without_driver(algorithm);
    if (name == "crc32c") {
        digest.size = 4;
        store_little(digest.bytes.data(), crc32c(data));
        return digest;
    }
    if (name == "crct10dif") {
        digest.size = 2;
        store_little(digest.bytes.data(), crc_t10dif(data));
        return digest;
    }
    unsigned size = 0;
    const int ok =
        EVP_Digest(data.data(), data.size(), reinterpret_cast<unsigned char*>(digest.bytes.data()),
                   &size, algorithm_called(algorithm), nullptr);
    LOCKSTEP_CHECK(ok == 1);
    digest.size = static_cast<std::uint8_t>(size);
    return digest;
}

wire::digest range_digest_of(const_byte_span data) {
    const XXH128_hash_t hash = XXH3_128bits(data.data(), data.size());
    wire::digest digest;
    digest.size = 16;
    store_big<std::uint64_t>(digest.bytes.data(), hash.high64);
    store_big<std::uint64_t>(digest.bytes.data() + 8, hash.low64);
    return digest;
}

wire::digest hmac_of(std::string_view algorithm, std::string_view secret, const_byte_span message) {
    wire::digest digest;
    unsigned size = 0;
    const unsigned char* made =
        HMAC(algorithm_called(algorithm), secret.data(), static_cast<int>(secret.size()),
             reinterpret_cast<const unsigned char*>(message.data()), message.size(),
             reinterpret_cast<unsigned char*>(digest.bytes.data()), &size);
    LOCKSTEP_CHECK(made != nullptr);
    digest.size = static_cast<std::uint8_t>(size);
    return digest;
}

} // namespace lockstep::replica
