// The algorithms of verify-alg and its kind: what is offered can be carried out.
#include <array>
#include <cstring>
#include <string>

#include "kernel/options/digests.hpp"
#include "kernel/replica/core/integrity/digests.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;

constexpr std::string_view check = "123456789";

std::string hex_of(std::string_view algorithm) {
    const wire::digest made = replica::digest_of(algorithm, std::as_bytes(std::span(check)));
    std::string text;
    for (std::size_t at = 0; at < made.size; ++at) {
        constexpr std::string_view digits = "0123456789abcdef";
        const auto value = static_cast<unsigned>(made.bytes[at]);
        text += digits[value >> 4U];
        text += digits[value & 15U];
    }
    return text;
}

void every_known_algorithm_gives_a_digest_of_its_size(void**) {
    for (const char* name :
         {"crc32c",     "crct10dif", "md5",        "sha1",       "sha224",    "sha256",
          "sha384",     "sha512",    "sha512-224", "sha512-256", "sha3-224",  "sha3-256",
          "sha3-384",   "sha3-512",  "sm3",        "rmd160",     "ripemd160", "blake2b512",
          "blake2s256", "SHA256",    "hmac(sha1)"}) {
        const auto size = replica::digest_size(name);
        if (!size || *size == 0 || hex_of(name).size() != *size * 2) {
            fail_msg("%s: %s", name, size ? hex_of(name).c_str() : size.error().text().c_str());
        }
    }
}

void digests_are_those_of_the_linux_crypto_layer(void**) {
    assert_string_equal(hex_of("crct10dif").c_str(), "dbd0");
    assert_string_equal(hex_of("crc32c").c_str(), "839206e3");
    assert_string_equal(hex_of("md5").c_str(), "25f9e794323b453885f5181f1b624d0b");
}

// A peer may name any; libcrypto knows the names of some that it refuses to carry out.
void what_can_not_be_carried_out_is_not_known(void**) {
    for (const char* name : {"md4", "whirlpool", "crc32", "CRC32C", "hmac(crc32c)", "sha", "x"}) {
        const auto size = replica::digest_size(name);
        assert_false(size.has_value());
        assert_non_null(std::strstr(size.error().text().c_str(), "crc32c, md5, sha1"));
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(every_known_algorithm_gives_a_digest_of_its_size),
        cmocka_unit_test(digests_are_those_of_the_linux_crypto_layer),
        cmocka_unit_test(what_can_not_be_carried_out_is_not_known),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
