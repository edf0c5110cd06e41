// The algorithms that verify-alg and its kind may name: drbdadm refuses others where the file is
// read, and the engine where they come from elsewhere.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::options {

// How many bytes the digest has; nothing if the engine has no such algorithm. Names are those of
// Linux' crypto layer; "SHA1" and "hmac(sha1)" are sha1.
std::optional<std::uint32_t> digest_bytes(std::string_view algorithm);

// A checksum says that data changed by accident, not who sent it.
bool is_checksum(std::string_view algorithm);

// Some of them, for messages.
std::string usual_digests();

// Linux also accepts the name of a driver: "crc32c-intel" is "crc32c". Other names are unchanged.
std::string_view without_driver(std::string_view algorithm);

} // namespace lockstep::options
