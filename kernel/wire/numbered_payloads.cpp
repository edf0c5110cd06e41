#include "kernel/wire/numbered_payloads.hpp"

#include <bit>
#include <utility>

#include <fmt/format.h>

namespace lockstep::wire {

namespace {

constexpr std::size_t uuids110_fixed_bytes = 40;

template <class... Field>
void put_each(byte_writer& to, Field... fields) {
    (to.put(fields), ...);
}

template <class... Field>
void take_each(byte_reader& from, Field&... fields) {
    ((fields = from.take<Field>()), ...);
}

// For a payload of numbers, each of which may have any value.
template <class X, class... Field>
result<X> decode_numbers(command code, const_byte_span payload, const protocol& rules,
                         Field X::*... fields) {
    return check_length(code, payload.size(), rules).map([&] {
        byte_reader from(payload);
        X out;
        take_each(from, out.*fields...);
        LOCKSTEP_CHECK(from.ok());
        return out;
    });
}

} // namespace

std::size_t encoded_bytes(const twopc_request&, const protocol&) {
    return 36;
}

void encode(byte_writer& to, const twopc_request& value, const protocol& rules) {
    to.put(value.transaction);
    if (rules.has_twopc_v2()) {
        put_each(to, value.flags, value.pad, static_cast<std::uint8_t>(value.initiator),
                 static_cast<std::uint8_t>(value.target));
    } else {
        put_each(to, value.initiator, static_cast<std::uint32_t>(value.target));
    }
    put_each(to, value.to_reach, value.first, value.second);
}

template <>
result<twopc_request> decode(command code, const_byte_span payload, const protocol& rules) {
    if (auto good = check_length(code, payload.size(), rules); !good) {
        return tl::unexpected(std::move(good.error()));
    }
    byte_reader from(payload);
    twopc_request out;
    take_each(from, out.transaction);
    if (rules.has_twopc_v2()) {
        take_each(from, out.flags, out.pad);
        out.initiator = from.take<std::uint8_t>();
        const auto target = from.take<std::uint8_t>();
        out.target = target == UINT8_MAX ? all_nodes : target;
    } else {
        take_each(from, out.initiator);
        out.target = static_cast<std::int32_t>(from.take<std::uint32_t>());
    }
    take_each(from, out.to_reach, out.first, out.second);
    LOCKSTEP_CHECK(from.ok());
    if (out.initiator >= nodes_max || out.target < all_nodes ||
        std::cmp_greater_equal(out.target, nodes_max)) {
        return fail(fmt::format("{}: from node {} to node {}, expected ids below {}", name(code),
                                out.initiator, out.target, nodes_max));
    }
    return out;
}

std::size_t encoded_bytes(const uuids110& value, const protocol&) {
    return uuids110_fixed_bytes +
           8 * (static_cast<std::size_t>(std::popcount(value.records)) + value.history_count);
}

void encode(byte_writer& to, const uuids110& value, const protocol&) {
    put_each(to, value.current, value.bits_set, value.flags, value.nodes, value.records);
    for (std::uint32_t id = 0; id < nodes_max; ++id) {
        if ((value.records & mask_of(id)) != 0) {
            to.put(value.bitmaps.at(id));
        }
    }
    for (std::uint32_t at = 0; at < value.history_count; ++at) {
        to.put(value.history.at(at));
    }
}

template <>
result<uuids110> decode(command code, const_byte_span payload, const protocol& rules) {
    if (auto good = check_length(code, payload.size(), rules); !good) {
        return tl::unexpected(std::move(good.error()));
    }
    byte_reader from(payload);
    uuids110 out;
    take_each(from, out.current, out.bits_set, out.flags, out.nodes, out.records);
    const std::size_t before_history = encoded_bytes(out, rules);
    if (out.records >= mask_of(nodes_max) || payload.size() % 8 != 0 ||
        payload.size() < before_history || payload.size() > before_history + sizeof out.history) {
        return fail(fmt::format("{}: length {} does not fit the records {:#x}", name(code),
                                payload.size(), out.records));
    }
    for (std::uint32_t id = 0; id < nodes_max; ++id) {
        if ((out.records & mask_of(id)) != 0) {
            take_each(from, out.bitmaps.at(id));
        }
    }
    out.history_count = static_cast<std::uint32_t>((payload.size() - before_history) / 8);
    for (std::uint32_t at = 0; at < out.history_count; ++at) {
        take_each(from, out.history.at(at));
    }
    LOCKSTEP_CHECK(from.ok());
    return out;
}

std::size_t encoded_bytes(const twopc_reply&, const protocol&) {
    return 32;
}

void encode(byte_writer& to, const twopc_reply& value, const protocol&) {
    put_each(to, value.transaction, value.initiator, value.reachable, value.primaries, value.third);
}

template <>
result<twopc_reply> decode(command code, const_byte_span payload, const protocol& rules) {
    return decode_numbers(code, payload, rules, &twopc_reply::transaction, &twopc_reply::initiator,
                          &twopc_reply::reachable, &twopc_reply::primaries, &twopc_reply::third);
}

std::size_t encoded_bytes(const current_uuid&, const protocol&) {
    return 16;
}

void encode(byte_writer& to, const current_uuid& value, const protocol&) {
    put_each(to, value.value, value.weak);
}

template <>
result<current_uuid> decode(command code, const_byte_span payload, const protocol& rules) {
    return decode_numbers(code, payload, rules, &current_uuid::value, &current_uuid::weak);
}

std::size_t encoded_bytes(const dagtag&, const protocol&) {
    return 8;
}

void encode(byte_writer& to, const dagtag& value, const protocol&) {
    put_each(to, value.position);
}

template <>
result<dagtag> decode(command code, const_byte_span payload, const protocol& rules) {
    return decode_numbers(code, payload, rules, &dagtag::position);
}

std::size_t encoded_bytes(const peer_dagtag&, const protocol&) {
    return 12;
}

void encode(byte_writer& to, const peer_dagtag& value, const protocol&) {
    put_each(to, value.position, value.node_id);
}

template <>
result<peer_dagtag> decode(command code, const_byte_span payload, const protocol& rules) {
    return decode_numbers(code, payload, rules, &peer_dagtag::position, &peer_dagtag::node_id);
}

std::size_t encoded_bytes(const peer_ack&, const protocol&) {
    return 16;
}

void encode(byte_writer& to, const peer_ack& value, const protocol&) {
    put_each(to, value.nodes, value.position);
}

template <>
result<peer_ack> decode(command code, const_byte_span payload, const protocol& rules) {
    return decode_numbers(code, payload, rules, &peer_ack::nodes, &peer_ack::position);
}

std::size_t encoded_bytes(const peers_in_sync&, const protocol&) {
    return 24;
}

void encode(byte_writer& to, const peers_in_sync& value, const protocol&) {
    put_each(to, value.sector, value.nodes, value.size_bytes, value.pad);
}

template <>
result<peers_in_sync> decode(command code, const_byte_span payload, const protocol& rules) {
    return decode_numbers(code, payload, rules, &peers_in_sync::sector, &peers_in_sync::nodes,
                          &peers_in_sync::size_bytes, &peers_in_sync::pad);
}

std::size_t encoded_bytes(const confirm_stable&, const protocol&) {
    return 24;
}

void encode(byte_writer& to, const confirm_stable& value, const protocol&) {
    put_each(to, value.oldest_block_id, value.youngest_block_id, value.count, value.pad);
}

template <>
result<confirm_stable> decode(command code, const_byte_span payload, const protocol& rules) {
    return decode_numbers(code, payload, rules, &confirm_stable::oldest_block_id,
                          &confirm_stable::youngest_block_id, &confirm_stable::count,
                          &confirm_stable::pad);
}

} // namespace lockstep::wire
