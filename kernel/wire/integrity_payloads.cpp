#include "kernel/wire/integrity_payloads.hpp"

#include <fmt/format.h>

#include "kernel/wire/fields.hpp"

namespace lockstep::wire {

namespace {

void put_each(byte_writer& to, const auto&... fields) {
    (put_field(to, fields), ...);
}

result<> take_each(command code, const_byte_span payload, const protocol& rules, auto&... fields) {
    if (auto fits = check_length(code, payload.size(), rules); !fits) {
        return fits;
    }
    byte_reader from(payload);
    if (!(take_field(from, fields) && ...)) {
        return fail(fmt::format("{}: a flag is neither 0 nor 1", name(code)));
    }
    return {};
}

} // namespace

std::size_t encoded_bytes(const checkpoint&, const protocol& rules) {
    return fixed_bytes(command::checkpoint, rules);
}

void encode(byte_writer& to, const checkpoint& value, const protocol&) {
    put_each(to, value.own, value.seen, value.wants_next);
}

template <>
result<checkpoint> decode(command code, const_byte_span payload, const protocol& rules) {
    checkpoint value;
    return take_each(code, payload, rules, value.own, value.seen, value.wants_next).map([&value] {
        return value;
    });
}

} // namespace lockstep::wire
