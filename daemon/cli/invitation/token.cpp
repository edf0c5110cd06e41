#include "daemon/cli/invitation/token.hpp"

#include <arpa/inet.h>
#include <openssl/sha.h>

#include <charconv>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::invitation {

template <class Number>
static bool read_number(std::string_view digits, int base, Number& into) {
    const auto [end, code] = std::from_chars(digits.begin(), digits.end(), into, base);
    return code == std::errc() && end == digits.end();
}

std::string token::identity() const {
    std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
    SHA256(secret.data(), secret.size(), digest.data());
    return fmt::format("{:02x}", fmt::join(std::span(digest).first(8), ""));
}

std::string token::text() const {
    return fmt::format("{}/{}/{:02x}{:08x}", address, port, fmt::join(secret, ""), expires);
}

result<token> parse_token(std::string_view text) {
    token made;
    const std::size_t first = text.find('/');
    const std::size_t last = text.rfind('/');
    const std::string_view hex = text.substr(last + 1);
    const std::size_t secret_digits = 2 * made.secret.size();
    bool is_valid = text.size() <= token_bytes_max && first != last &&
                    hex.size() == secret_digits + 2 * sizeof made.expires &&
                    read_number(text.substr(first + 1, last - first - 1), 10, made.port) &&
                    read_number(hex.substr(secret_digits), 16, made.expires);
    for (std::size_t at = 0; is_valid && at < made.secret.size(); ++at) {
        is_valid = read_number(hex.substr(2 * at, 2), 16, made.secret.at(at));
    }
    made.address = is_valid ? text.substr(0, first) : "";
    in6_addr binary{};
    if (made.address.find('\0') != std::string::npos ||
        (::inet_pton(AF_INET, made.address.c_str(), &binary) != 1 &&
         ::inet_pton(AF_INET6, made.address.c_str(), &binary) != 1)) {
        return fail("this is not a whole invitation", {},
                    "paste the line that lockstep setup or lockstep invite has printed");
    }
    return made;
}

} // namespace lockstep::invitation
