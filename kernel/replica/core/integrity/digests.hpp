// Digests of data (integrity, checksum based resync, verify) and the HMAC of the authentication.
#pragma once

#include <string_view>

#include "kernel/base/error.hpp"
#include "kernel/wire/payload.hpp"

namespace lockstep::replica {

// The size of the algorithm's digest; see kernel/options/digests.hpp for their names. An unknown
// name is an error; the empty name has size 0.
result<std::uint32_t> digest_size(std::string_view algorithm);

// The algorithm must be known. DRBD's digests by checksum are little-endian.
wire::digest digest_of(std::string_view algorithm, const_byte_span data);

// XXH3 with 128 bits, which Lockstep nodes use where no csums-alg is configured.
wire::digest range_digest_of(const_byte_span data);

wire::digest hmac_of(std::string_view algorithm, std::string_view secret, const_byte_span message);

} // namespace lockstep::replica
