#include "kernel/wire/mesh_payloads.hpp"

#include <bit>
#include <tuple>

#include <fmt/format.h>

#include "kernel/wire/fields.hpp"
#include "kernel/wire/io_payloads.hpp"

namespace lockstep::wire {

namespace {

constexpr std::uint8_t disk_max = 8;
constexpr std::uint8_t replication_max = 23;

auto fields_of(node_report& of) {
    return std::tie(of.claim, of.backed, of.is_primary, of.discards, of.parts, of.leaves_outdated);
}

auto fields_of(replica_report& of) {
    pair_report& pair = of.to_you;
    return std::tie(of.lineage, of.bases, of.position, of.roster, of.size_sectors,
                    of.capacity_sectors, of.marked, of.source, of.block_bytes, of.disk,
                    of.is_witness, of.is_gone, pair.roster_seen, pair.run, pair.end_position,
                    pair.replication, pair.is_ready, pair.pauses, pair.is_equal, pair.is_left_out,
                    pair.skips_sync);
}

auto fields_of(roster& of) {
    return std::tie(of.id, of.lineage, of.position, of.recipients, of.in_step, of.witnesses);
}

auto fields_of(early_roster& of) {
    return std::tuple_cat(std::tie(of.follows), fields_of(of.set),
                          std::tie(of.set.voters.current, of.set.voters.next));
}

auto fields_of(in_step_notice& of) {
    return std::tie(of.roster);
}

auto fields_of(resize_request& of) {
    return std::tie(of.id, of.size_sectors, of.is_order, of.assume_clean);
}

auto fields_of(resize_reply& of) {
    return std::tie(of.id, of.capacity_sectors, of.has_succeeded);
}

auto fields_of(forward_grant& of) {
    return std::tie(of.claim, of.served, of.lineage);
}

auto fields_of(forward_request& of) {
    return std::tie(of.id, of.sector, of.bytes, of.op, of.may_unmap);
}

auto fields_of(forward_reply& of) {
    return std::tie(of.id, of.has_succeeded);
}

template <class X>
auto fields_of_version_3(X& of) {
    if constexpr (requires { of.forwards; }) {
        return std::tie(of.forwards);
    } else if constexpr (requires { of.to_you; }) {
        return std::tie(of.to_you.keeps_bitmap);
    } else {
        return std::tie();
    }
}

// The fields that version 2 appends.
template <class X>
auto added_fields_of(X& of) {
    if constexpr (requires { of.to_you; }) {
        return std::tie(of.voters.current, of.voters.next, of.to_you.has_no_vote, of.defers_resync,
                        of.to_you.invalidates, of.to_you.is_indirect);
    } else if constexpr (requires { of.voters; }) {
        return std::tie(of.voters.current, of.voters.next);
    } else if constexpr (requires { of.primary_path; }) {
        return std::tie(of.primary_path);
    } else {
        return std::tie();
    }
}

template <class X>
void put_fields(byte_writer& to, X value, const protocol& rules) {
    const auto put = [&to](const auto&... each) { (put_field(to, each), ...); };
    std::apply(put, fields_of(value));
    if (rules.mesh_version >= 2) {
        std::apply(put, added_fields_of(value));
    }
    if (rules.mesh_version >= 3) {
        std::apply(put, fields_of_version_3(value));
    }
}

bool makes_sense(const node_report& said) {
    return said.claim == 0 || said.backed == said.claim;
}

bool makes_sense(const replica_report& said) {
    return said.disk <= disk_max && said.to_you.replication <= replication_max &&
           said.size_sectors < sectors_max && said.capacity_sectors < sectors_max &&
           std::has_single_bit(said.block_bytes) && said.block_bytes >= 512 &&
           said.block_bytes <= 4096;
}

bool makes_sense(const roster& said) {
    return said.id != 0 && said.members() >> nodes_max == 0 &&
           (said.in_step & ~said.recipients) == 0;
}

bool makes_sense(const early_roster& said) {
    return said.follows != 0 && makes_sense(said.set);
}

bool makes_sense(const in_step_notice& said) {
    return said.roster != 0;
}

bool makes_sense(const resize_request& said) {
    return said.size_sectors < sectors_max;
}

bool makes_sense(const forward_grant& said) {
    return said.claim != 0;
}

bool makes_sense(const forward_request& said) {
    const bool size_fits = said.op == 2
                               ? said.bytes == 0
                               : said.bytes != 0 && (said.op != 0 || said.bytes <= data_bytes_max);
    return said.op <= 4 && said.op != 1 && size_fits && said.bytes % 512 == 0 &&
           said.sector < sectors_max;
}

bool makes_sense(const forward_reply& said) {
    return said.id != 0;
}

bool makes_sense(const resize_reply& said) {
    return said.capacity_sectors < sectors_max;
}

template <class X>
result<X> take_fields(command code, const_byte_span payload, const protocol& rules) {
    if (const auto fits = check_length(code, payload.size(), rules); !fits) {
        return tl::unexpected(fits.error());
    }
    X value;
    byte_reader from(payload);
    const auto take = [&from](auto&... each) { return (take_field(from, each) && ...); };
    if (!std::apply(take, fields_of(value)) ||
        (rules.mesh_version >= 2 && !std::apply(take, added_fields_of(value))) ||
        (rules.mesh_version >= 3 && !std::apply(take, fields_of_version_3(value))) ||
        !makes_sense(value)) {
        return fail(fmt::format("{}: a field has a value that it can't have", name(code)));
    }
    return value;
}

} // namespace

std::size_t encoded_bytes(const node_report&, const protocol& rules) {
    return fixed_bytes(command::node_report, rules);
}

void encode(byte_writer& to, const node_report& value, const protocol& rules) {
    put_fields(to, value, rules);
}

template <>
result<node_report> decode(command code, const_byte_span payload, const protocol& rules) {
    return take_fields<node_report>(code, payload, rules);
}

std::size_t encoded_bytes(const replica_report&, const protocol& rules) {
    return fixed_bytes(command::replica_report, rules);
}

void encode(byte_writer& to, const replica_report& value, const protocol& rules) {
    put_fields(to, value, rules);
}

template <>
result<replica_report> decode(command code, const_byte_span payload, const protocol& rules) {
    return take_fields<replica_report>(code, payload, rules);
}

std::size_t encoded_bytes(const roster&, const protocol& rules) {
    return fixed_bytes(command::roster, rules);
}

void encode(byte_writer& to, const roster& value, const protocol& rules) {
    put_fields(to, value, rules);
}

template <>
result<roster> decode(command code, const_byte_span payload, const protocol& rules) {
    return take_fields<roster>(code, payload, rules);
}

std::size_t encoded_bytes(const early_roster&, const protocol& rules) {
    return fixed_bytes(command::early_roster, rules);
}

void encode(byte_writer& to, const early_roster& value, const protocol& rules) {
    put_fields(to, value, rules);
}

template <>
result<early_roster> decode(command code, const_byte_span payload, const protocol& rules) {
    return take_fields<early_roster>(code, payload, rules);
}

std::size_t encoded_bytes(const in_step_notice&, const protocol& rules) {
    return fixed_bytes(command::in_step_notice, rules);
}

void encode(byte_writer& to, const in_step_notice& value, const protocol& rules) {
    put_fields(to, value, rules);
}

template <>
result<in_step_notice> decode(command code, const_byte_span payload, const protocol& rules) {
    return take_fields<in_step_notice>(code, payload, rules);
}

std::size_t encoded_bytes(const resize_request&, const protocol& rules) {
    return fixed_bytes(command::resize_request, rules);
}

void encode(byte_writer& to, const resize_request& value, const protocol& rules) {
    put_fields(to, value, rules);
}

template <>
result<resize_request> decode(command code, const_byte_span payload, const protocol& rules) {
    return take_fields<resize_request>(code, payload, rules);
}

std::size_t encoded_bytes(const resize_reply&, const protocol& rules) {
    return fixed_bytes(command::resize_reply, rules);
}

void encode(byte_writer& to, const resize_reply& value, const protocol& rules) {
    put_fields(to, value, rules);
}

template <>
result<resize_reply> decode(command code, const_byte_span payload, const protocol& rules) {
    return take_fields<resize_reply>(code, payload, rules);
}

std::size_t encoded_bytes(const forward_grant&, const protocol& rules) {
    return fixed_bytes(command::forward_grant, rules);
}

void encode(byte_writer& to, const forward_grant& value, const protocol& rules) {
    put_fields(to, value, rules);
}

template <>
result<forward_grant> decode(command code, const_byte_span payload, const protocol& rules) {
    return take_fields<forward_grant>(code, payload, rules);
}

std::size_t encoded_bytes(const forward_request&, const protocol& rules) {
    return fixed_bytes(command::forward_request, rules);
}

void encode(byte_writer& to, const forward_request& value, const protocol& rules) {
    put_fields(to, value, rules);
}

template <>
result<forward_request> decode(command code, const_byte_span payload, const protocol& rules) {
    return take_fields<forward_request>(code, payload, rules);
}

std::size_t encoded_bytes(const forward_reply&, const protocol& rules) {
    return fixed_bytes(command::forward_reply, rules);
}

void encode(byte_writer& to, const forward_reply& value, const protocol& rules) {
    put_fields(to, value, rules);
}

template <>
result<forward_reply> decode(command code, const_byte_span payload, const protocol& rules) {
    return take_fields<forward_reply>(code, payload, rules);
}

} // namespace lockstep::wire
