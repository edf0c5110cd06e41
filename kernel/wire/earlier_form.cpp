#include "kernel/wire/earlier_form.hpp"

#include <fmt/format.h>

namespace lockstep::wire {

static command earlier_code(command code) {
    switch (code) {
    case command::rs_dagtag_req:
        return command::rs_data_request;
    case command::rs_csum_dagtag_req:
        return command::csum_rs_request;
    case command::rs_thin_dagtag_req:
        return command::rs_thin_req;
    case command::ov_dagtag_req:
        return command::ov_request;
    case command::ov_dagtag_reply:
        return command::ov_reply;
    case command::rs_neg_ack:
        return command::neg_ack;
    case command::ov_result_id:
        return command::ov_result;
    case command::rs_deallocated_id:
        return command::rs_deallocated;
    default:
        return command::rs_write_ack;
    }
}

result<earlier_form> to_earlier_form(command code, const_byte_span payload, const protocol& rules) {
    if (const auto fits = check_length(code, payload.size(), rules); !fits) {
        return tl::unexpected(fits.error());
    }
    byte_reader from(payload);
    const auto sector = from.take<std::uint64_t>();
    const auto id = from.take<std::uint64_t>();
    const auto size = from.take<std::uint32_t>();
    const auto sequence_or_node = from.take<std::uint32_t>();

    earlier_form made;
    made.code = earlier_code(code);
    byte_writer to(made.bytes);
    switch (code) {
    case command::write_ack_in_sync:
        encode(to, block_ack{sector, id, size, sequence_or_node}, rules);
        break;
    case command::rs_write_ack:
    case command::rs_neg_ack:
        encode(to, block_ack{sector, block_id_resync, size, sequence_or_node}, rules);
        break;
    case command::ov_result_id: {
        constexpr std::array results{block_id_skipped, block_id_in_sync, block_id_out_of_sync};
        const auto found = from.take<std::uint32_t>();
        if (found >= results.size()) {
            return fail(fmt::format("{}: result {}, expected 0 to 2", name(code), found));
        }
        encode(to, block_ack{sector, results.at(found), size, sequence_or_node}, rules);
        break;
    }
    case command::rs_deallocated_id:
        encode(to, block_range{sector, size, 0}, rules);
        break;
    default:
        made.after = {from.take<std::uint64_t>(), sequence_or_node};
        encode(to, block_request{sector, id, size, 0}, rules);
        to.put_bytes(from.rest());
    }
    made.size = to.written();
    return made;
}

} // namespace lockstep::wire
