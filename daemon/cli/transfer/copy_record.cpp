#include "daemon/cli/transfer/copy_record.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

namespace lockstep::transfer {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(copy_record, originals, copies, is_initializing)

std::string encode(const copy_record& record) {
    return nlohmann::json(record).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

result<copy_record> decode_copy_record(std::string_view text) {
    if (text.size() > copy_record_bytes_max) {
        return fail("the record of a copy has at most 1 MiB");
    }
    try {
        return nlohmann::json::parse(text).get<copy_record>();
    } catch (const nlohmann::json::exception& wrong) {
        return fail(wrong.what());
    }
}

// All links are judged together, because a database and its log must be of the same moment.
copy_action action_for(const copy_record& record, const fingerprints& originals,
                       const fingerprints& copies) {
    if (std::ranges::includes(record.copies, copies)) {
        return copy_action::copy;
    }
    const bool is_whole = std::ranges::all_of(
        originals, [&](const auto& each) { return copies.contains(each.first); });
    return record.is_initializing && is_whole && record.originals == originals
               ? copy_action::resume
               : copy_action::refuse;
}

} // namespace lockstep::transfer
