// What the inviting node and the joining node send each other inside TLS: a kind of one byte, a
// length of four bytes, big-endian, and the payload. No I/O.
//
//   inviting node            joining node
//   offer                    accept
//   task                     outcome        any number of these
//   plan                     accept         this uses the invitation up
//   grant                    accept
//
// Either side may send a refusal instead, which ends the conversation.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep::invitation {

struct message {
    enum class kind : std::uint8_t { refusal, accept, offer, task, outcome, plan, grant };

    kind what = kind::refusal;
    std::string payload{};
};

constexpr std::size_t header_bytes = 5;
constexpr std::size_t payload_bytes_max = std::size_t{4} << 20U;

struct header {
    message::kind what;
    std::size_t payload_bytes;
};

std::string encode(const message& what);
result<header> decode_header(std::string_view bytes);

} // namespace lockstep::invitation
