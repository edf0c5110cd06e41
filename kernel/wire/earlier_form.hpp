// Version 122 has new forms of the packets of resync and verify: with a position in the Primary's
// writes, and with block ids that are unique. They are read as the packets that they stand for.
//
// We send the earlier forms, which DRBD 9 still takes, and block_id_resync, which there fits any
// id. Our requests need no position: they follow our writes on the same connection.
#pragma once

#include <array>
#include <optional>

#include "kernel/wire/io_payloads.hpp"
#include "kernel/wire/numbered_payloads.hpp"
#include "kernel/wire/packet.hpp"

namespace lockstep::wire {

struct earlier_form {
    command code{};
    // Of a request: it is not to be served before that node's writes have come up to there.
    std::optional<peer_dagtag> after;
    std::array<std::byte, 24 + digest_bytes_max> bytes{};
    std::size_t size = 0;

    const_byte_span payload() const { return const_byte_span(bytes).first(size); }
};

inline bool has_earlier_form(command code, const protocol& rules) {
    return rules.has_resync_ids() &&
           (code == command::rs_write_ack ||
            (code >= command::rs_dagtag_req && code <= command::rs_deallocated_id));
}

// The ranges are left to the decoder of that form.
result<earlier_form> to_earlier_form(command code, const_byte_span payload, const protocol& rules);

} // namespace lockstep::wire
