// Decides what becomes of a copy that an earlier `lockstep add` has left on the replicated file
// system. Either side may have newer data: the old server may have run on the originals since,
// and the replicated service on the copy. The record lies beside the copy, and tells which side
// has changed. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep::transfer {

constexpr std::size_t copy_record_bytes_max = std::size_t{1} << 20U;

using fingerprints = std::map<std::string, std::uint64_t>; // by link; a missing path has none

struct copy_record {
    fingerprints originals; // when they were copied
    fingerprints copies;    // as `add` has left them
    // The copy is complete and on the disk, but `add` has not noted what its initializers changed.
    bool is_initializing = false;
};

std::string encode(const copy_record& record);
result<copy_record> decode_copy_record(std::string_view text);

enum class copy_action : std::uint8_t {
    copy,   // there is no copy, or nothing but `add` has written to it
    resume, // the originals have nothing that the copy lacks
    refuse,
};

// Without a record, pass an empty one.
copy_action action_for(const copy_record& record, const fingerprints& originals,
                       const fingerprints& copies);

} // namespace lockstep::transfer
