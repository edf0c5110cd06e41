#include "daemon/cli/invitation/message.hpp"

#include <span>

#include "kernel/base/bytes.hpp"

namespace lockstep::invitation {

std::string encode(const message& what) {
    std::string bytes(header_bytes, static_cast<char>(what.what));
    store_big(reinterpret_cast<std::byte*>(bytes.data() + 1),
              static_cast<std::uint32_t>(what.payload.size()));
    return bytes + what.payload;
}

result<header> decode_header(std::string_view bytes) {
    byte_reader from(std::as_bytes(std::span(bytes)));
    const header made{static_cast<message::kind>(from.take<std::uint8_t>()),
                      from.take<std::uint32_t>()};
    if (!from.ok() || made.what > message::kind::grant || made.payload_bytes > payload_bytes_max) {
        return fail("the other node has sent an unknown message, or one of more than 4 MiB", {},
                    "install the same version of Lockstep on both");
    }
    return made;
}

} // namespace lockstep::invitation
