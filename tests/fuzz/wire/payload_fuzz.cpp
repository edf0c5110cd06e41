// Any header and payload, for any command and version: refused, or decoded to something that
// encodes to the same bytes.
#include <algorithm>
#include <vector>

#include "kernel/wire/earlier_form.hpp"
#include "kernel/wire/mesh_payloads.hpp"
#include "kernel/wire/payloads.hpp"
#include "support/payload_types.hpp"

namespace {

using namespace lockstep;

// Reserved words that no decoder looks at and every encoder clears.
bool has_reserved_words(wire::command code) {
    return code == wire::command::connection_features;
}

template <class X>
void check(wire::command code, const_byte_span payload, const wire::protocol& rules) {
    if constexpr (requires(const X& x) { wire::encoded_bytes(x, rules); }) {
        const auto value = wire::decode<X>(code, payload, rules);
        if (!value) {
            LOCKSTEP_CHECK(value.error().what.starts_with(name(code)));
            return;
        }
        std::vector<std::byte> again(wire::encoded_bytes(*value, rules));
        byte_writer to(again);
        wire::encode(to, *value, rules);
        LOCKSTEP_CHECK(to.written() == again.size());
        LOCKSTEP_CHECK(has_reserved_words(code) || std::ranges::equal(again, payload));
    }
}

// As it is, and with its right length: no fuzzer would guess that of a report.
template <class X>
void check_of_mesh(wire::command code, const_byte_span payload) {
    wire::protocol rules;
    rules.version = 101;
    rules.is_mesh = true;
    rules.mesh_version = 1 + payload.size() / 8 % wire::mesh_version_max;
    check<X>(code, payload, rules);
    std::vector<std::byte> fitted(wire::encoded_bytes(X{}, rules));
    byte_writer to(fitted);
    wire::encode(to, X{}, rules);
    std::copy_n(payload.begin(), std::min(payload.size(), fitted.size()), fitted.rbegin());
    check<X>(code, fitted, rules);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    byte_reader from(std::as_bytes(std::span(data, size)));
    const wire::protocol rules{86U + from.take<std::uint8_t>() % 37U, from.take<std::uint8_t>()};
    const auto which = from.take<std::uint8_t>();
    const auto input = from.rest();
    if (const auto head = wire::decode_header(input, rules)) {
        std::array<std::byte, wire::header_bytes_max> again{};
        byte_writer to(again);
        wire::encode_header(to, *head);
        LOCKSTEP_CHECK(std::equal(again.begin(), again.begin() + to.written(), input.begin()));
        for (const auto socket : {wire::socket_kind::data, wire::socket_kind::meta}) {
            static_cast<void>(wire::check_packet(head->code, head->length, socket, rules));
        }
    }
    const auto code =
        rules.has_node_ids()
            ? support::numbered_commands[which % std::size(support::numbered_commands)]
            : support::all_commands[which % std::size(support::all_commands)];
    support::with_payload_type(
        code, [&](auto type) { check<typename decltype(type)::type>(code, input, rules); });
    if (wire::has_earlier_form(code, rules)) {
        const auto earlier = wire::to_earlier_form(code, input, rules);
        LOCKSTEP_CHECK(!earlier || wire::check_length(earlier->code, earlier->size, rules));
    }
    check_of_mesh<wire::node_report>(wire::command::node_report, input);
    check_of_mesh<wire::replica_report>(wire::command::replica_report, input);
    check_of_mesh<wire::roster>(wire::command::roster, input);
    check_of_mesh<wire::early_roster>(wire::command::early_roster, input);
    check_of_mesh<wire::in_step_notice>(wire::command::in_step_notice, input);
    check_of_mesh<wire::resize_request>(wire::command::resize_request, input);
    check_of_mesh<wire::resize_reply>(wire::command::resize_reply, input);
    check_of_mesh<wire::forward_grant>(wire::command::forward_grant, input);
    check_of_mesh<wire::forward_request>(wire::command::forward_request, input);
    check_of_mesh<wire::forward_reply>(wire::command::forward_reply, input);
    check_of_mesh<wire::use_notice>(wire::command::use_notice, input);
    check_of_mesh<wire::security_notice>(wire::command::security_notice, input);
    check_of_mesh<wire::rs_equal_blocks>(wire::command::rs_equal_blocks, input);
    check_of_mesh<wire::remote_log_order>(wire::command::remote_log_order, input);
    check_of_mesh<wire::remote_log_receipt>(wire::command::remote_log_receipt, input);
    check_of_mesh<wire::lag_notice>(wire::command::lag_notice, input);
    check_of_mesh<wire::copy_notice>(wire::command::copy_notice, input);
    check_of_mesh<wire::checkpoint>(wire::command::checkpoint, input);
    check_of_mesh<wire::scrub_request>(wire::command::scrub_request, input);
    check_of_mesh<wire::scrub_reply>(wire::command::scrub_reply, input);
    return 0;
}
