#include "kernel/options/digests.hpp"

#include <algorithm>
#include <array>

namespace lockstep::options {

namespace {

struct digest_row {
    std::string_view name;
    std::uint32_t bytes;
    bool usual = false;
};

constexpr std::array all_digests{
    digest_row{"crc32c", 4, true}, digest_row{"crct10dif", 2},     digest_row{"md5", 16, true},
    digest_row{"sha1", 20, true},  digest_row{"sha224", 28},       digest_row{"sha256", 32, true},
    digest_row{"sha384", 48},      digest_row{"sha512", 64, true}, digest_row{"sha512-224", 28},
    digest_row{"sha512-256", 32},  digest_row{"sha3-224", 28},     digest_row{"sha3-256", 32},
    digest_row{"sha3-384", 48},    digest_row{"sha3-512", 64},     digest_row{"sm3", 32},
    digest_row{"rmd160", 20},      digest_row{"ripemd160", 20},    digest_row{"blake2b512", 64},
    digest_row{"blake2s256", 32},
};

char lower(char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

const digest_row* find_digest(std::string_view name) {
    const bool keyed = name.starts_with("hmac(") && name.ends_with(")");
    if (keyed) {
        name = name.substr(5, name.size() - 6);
    }
    name = without_driver(name);
    const auto* const found =
        std::find_if(all_digests.begin(), all_digests.end(), [&](const digest_row& each) {
            if (is_checksum(each.name)) {
                return !keyed && name == each.name;
            }
            return std::equal(name.begin(), name.end(), each.name.begin(), each.name.end(),
                              [](char a, char b) { return lower(a) == b; });
        });
    return found == all_digests.end() ? nullptr : found;
}

} // namespace

std::optional<std::uint32_t> digest_bytes(std::string_view algorithm) {
    const digest_row* const found = find_digest(algorithm);
    return found == nullptr ? std::nullopt : std::optional(found->bytes);
}

bool is_checksum(std::string_view algorithm) {
    return algorithm.starts_with("crc");
}

std::string usual_digests() {
    std::string all;
    for (const digest_row& each : all_digests) {
        if (each.usual) {
            all += all.empty() ? "" : ", ";
            all += each.name;
        }
    }
    return all;
}

std::string_view without_driver(std::string_view algorithm) {
    constexpr std::array<std::string_view, 14> drivers{
        "arm64", "arm64-ce", "arm64-neon", "avx",    "avx2",  "ce",     "generic",
        "intel", "lib",      "ni",         "pclmul", "ssse3", "vpmsum", "x86"};
    for (std::size_t dash = algorithm.find('-'); dash != std::string_view::npos;
         dash = algorithm.find('-', dash + 1)) {
        if (std::ranges::count(drivers, algorithm.substr(dash + 1)) != 0) {
            return algorithm.substr(0, dash);
        }
    }
    return algorithm;
}

} // namespace lockstep::options
