#include "kernel/wire/integrity_payloads.hpp"

#include <fmt/format.h>

#include "kernel/wire/fields.hpp"
#include "kernel/wire/io_payloads.hpp"

namespace lockstep::wire {

namespace {

void put_fields(byte_writer& to, const auto&... fields) {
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

result<> check_scrub(const scrub_request& said) {
    if (said.op > scrub_op::overwrite_sender || said.sector >= sectors_max ||
        said.sector % 8 != 0 || said.bytes == 0 || said.bytes % 512 != 0 ||
        said.bytes > scrub_bytes_max) {
        return fail(fmt::format("SCRUB_REQUEST: operation {} on {} bytes at sector {} is not valid",
                                said.op, said.bytes, said.sector));
    }
    return {};
}

} // namespace

std::size_t encoded_bytes(const security_notice&, const protocol& rules) {
    return fixed_bytes(command::security_notice, rules);
}

void encode(byte_writer& to, const security_notice& value, const protocol&) {
    put_fields(to, value.uses_tls, value.salt, value.fingerprint);
}

template <>
result<security_notice> decode(command code, const_byte_span payload, const protocol& rules) {
    security_notice value;
    return take_each(code, payload, rules, value.uses_tls, value.salt, value.fingerprint)
        .map([&value] { return value; });
}

std::size_t encoded_bytes(const checkpoint&, const protocol& rules) {
    return fixed_bytes(command::checkpoint, rules);
}

void encode(byte_writer& to, const checkpoint& value, const protocol&) {
    put_fields(to, value.own, value.seen, value.wants_next, value.changed_blocks,
               value.changed_since);
}

template <>
result<checkpoint> decode(command code, const_byte_span payload, const protocol& rules) {
    checkpoint value;
    return take_each(code, payload, rules, value.own, value.seen, value.wants_next,
                     value.changed_blocks, value.changed_since)
        .map([&value] { return value; });
}

std::size_t encoded_bytes(const scrub_request&, const protocol& rules) {
    return fixed_bytes(command::scrub_request, rules);
}

void encode(byte_writer& to, const scrub_request& value, const protocol&) {
    put_fields(to, value.id, value.sector, value.bytes, value.op, value.node_id, value.differing);
}

template <>
result<scrub_request> decode(command code, const_byte_span payload, const protocol& rules) {
    scrub_request value;
    return take_each(code, payload, rules, value.id, value.sector, value.bytes, value.op,
                     value.node_id, value.differing)
        .and_then([&value] { return check_scrub(value); })
        .map([&value] { return value; });
}

std::size_t encoded_bytes(const scrub_reply&, const protocol& rules) {
    return fixed_bytes(command::scrub_reply, rules);
}

void encode(byte_writer& to, const scrub_reply& value, const protocol&) {
    put_fields(to, value.id, value.has_succeeded, value.has_marks, value.hashes);
}

template <>
result<scrub_reply> decode(command code, const_byte_span payload, const protocol& rules) {
    scrub_reply value;
    return take_each(code, payload, rules, value.id, value.has_succeeded, value.has_marks,
                     value.hashes)
        .map([&value] { return value; });
}

std::size_t encoded_bytes(const use_notice&, const protocol& rules) {
    return fixed_bytes(command::use_notice, rules);
}

void encode(byte_writer& to, const use_notice& value, const protocol&) {
    put_fields(to, value.query, value.answered, value.has_auto_promote, value.is_reading,
               value.is_promoting);
}

template <>
result<use_notice> decode(command code, const_byte_span payload, const protocol& rules) {
    use_notice value;
    return take_each(code, payload, rules, value.query, value.answered, value.has_auto_promote,
                     value.is_reading, value.is_promoting)
        .map([&value] { return value; });
}

std::size_t encoded_bytes(const rs_equal_blocks&, const protocol& rules) {
    return fixed_bytes(command::rs_equal_blocks, rules);
}

void encode(byte_writer& to, const rs_equal_blocks& value, const protocol&) {
    put_fields(to, value.sector, value.size_bytes, value.mask);
}

template <>
result<rs_equal_blocks> decode(command code, const_byte_span payload, const protocol& rules) {
    rs_equal_blocks value;
    return take_each(code, payload, rules, value.sector, value.size_bytes, value.mask)
        .and_then([&] { return check_sector(code, value.sector); })
        .and_then([&] { return check_size(code, value.size_bytes, 512, data_bytes_max); })
        .map([&value] { return value; });
}

std::size_t encoded_bytes(const remote_log_order&, const protocol& rules) {
    return fixed_bytes(command::remote_log_order, rules);
}

void encode(byte_writer& to, const remote_log_order& value, const protocol&) {
    put_fields(to, value.id, value.extents, value.number);
}

template <>
result<remote_log_order> decode(command code, const_byte_span payload, const protocol& rules) {
    remote_log_order value;
    return take_each(code, payload, rules, value.id, value.extents, value.number)
        .and_then([&value] {
            return value.extents <= remote_log_extents_max
                       ? result<>{}
                       : fail(fmt::format("REMOTE_LOG_ORDER: {} extents, expected at most {}",
                                          value.extents, remote_log_extents_max));
        })
        .map([&value] { return value; });
}

std::size_t encoded_bytes(const remote_log_receipt&, const protocol& rules) {
    return fixed_bytes(command::remote_log_receipt, rules);
}

void encode(byte_writer& to, const remote_log_receipt& value, const protocol&) {
    put_fields(to, value.number);
}

template <>
result<remote_log_receipt> decode(command code, const_byte_span payload, const protocol& rules) {
    remote_log_receipt value;
    return take_each(code, payload, rules, value.number).map([&value] { return value; });
}

std::size_t encoded_bytes(const lag_notice&, const protocol& rules) {
    return fixed_bytes(command::lag_notice, rules);
}

void encode(byte_writer& to, const lag_notice& value, const protocol&) {
    put_fields(to, value.bytes, value.milliseconds);
}

template <>
result<lag_notice> decode(command code, const_byte_span payload, const protocol& rules) {
    lag_notice value;
    return take_each(code, payload, rules, value.bytes, value.milliseconds).map([&value] {
        return value;
    });
}

std::size_t encoded_bytes(const copy_notice&, const protocol& rules) {
    return fixed_bytes(command::copy_notice, rules);
}

void encode(byte_writer& to, const copy_notice& value, const protocol&) {
    put_fields(to, value.state, value.since, value.awaited_discards);
}

template <>
result<copy_notice> decode(command code, const_byte_span payload, const protocol& rules) {
    copy_notice value;
    return take_each(code, payload, rules, value.state, value.since, value.awaited_discards)
        .map([&value] { return value; });
}

} // namespace lockstep::wire
