#include "kernel/replica/core/peer/offer.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

namespace {

constexpr std::uint64_t lockstep_mark = 0x4c4f434b53544550; // "LOCKSTEP"
constexpr std::size_t mark_offset = 16;
constexpr std::size_t incarnation_offset = 24;
constexpr std::size_t lease_offset = 32;
constexpr std::size_t rules_offset = 40;
// The mark once more, where no node id can take its place.
constexpr std::size_t second_mark_offset = 48;
constexpr std::size_t mesh_version_offset = 56;
constexpr std::size_t features_bytes = 72;

} // namespace

offer::offer(peer& to) : peer_(to), context_(to.context) {}

wire::connection_features offer::own() const {
    if (!peer_.node_ids || form_ == form::only_8_4) {
        return {};
    }
    return {wire::version_min, wire::numbered_version_max,
            wire::feature::numbered & ~withheld_features_, peer_.node_ids->own,
            peer_.node_ids->peer};
}

void offer::send(const lockstep_words& words) {
    const wire::connection_features versions = own();
    std::array<std::byte, features_bytes> features{};
    byte_writer to(features);
    wire::encode(to, versions, {});
    if (versions.version_max == wire::version_max) {
        store_big(features.data() + mark_offset, lockstep_mark);
    }
    store_big(features.data() + incarnation_offset, words.incarnation);
    store_big(features.data() + lease_offset, words.lease_ms);
    store_big(features.data() + rules_offset, words.rules);
    store_big(features.data() + second_mark_offset, lockstep_mark);
    store_big(features.data() + mesh_version_offset, wire::mesh_version_max);
    // Only for its header: nothing else is sent before the versions are agreed.
    if (form_ == form::long_header) {
        peer_.link.rules.version = wire::version_max;
    }
    peer_.link.send_bytes(channel::data, 0, wire::command::connection_features, features);
}

std::optional<offer::agreement> offer::received(wire::connection_features theirs,
                                                const_byte_span payload) {
    LOCKSTEP_CHECK(payload.size() == features_bytes);
    const auto word = [&](std::size_t at) { return load_big<std::uint64_t>(payload.data() + at); };
    const bool has_second_mark = word(second_mark_offset) == lockstep_mark;
    agreement made;
    if (has_second_mark || word(mark_offset) == lockstep_mark) {
        made.lockstep = {word(incarnation_offset), word(lease_offset), word(rules_offset)};
    }
    const std::uint64_t rules = made.lockstep ? made.lockstep->rules : 0;
    const std::uint64_t own_rules = context_.plane->links.offered_rules(peer_);
    const bool needs_drbd_9 = (own_rules & rule_is_mixed) != 0;
    if (made.lockstep && !needs_drbd_9 && (rules & rule_is_mixed) == 0) {
        theirs.version_max = std::min(theirs.version_max, wire::version_max);
        theirs.features &= wire::feature::all;
    }
    form needed = form::both_languages;
    if ((made.lockstep && !has_second_mark) || (theirs.version_max > wire::version_max &&
                                                theirs.version_max < wire::numbered_version_min)) {
        needed = form::only_8_4;
    } else if (peer_.link.input(channel::data).head().kind == wire::header_kind::h100) {
        needed = form::long_header;
    }
    const bool has_early_dagtag = theirs.version_max >= wire::numbered_version_min &&
                                  !wire::protocol{theirs.version_max}.has_resync_ids();
    const std::uint32_t withheld =
        has_early_dagtag ? theirs.features & wire::feature::resync_dagtag : 0;
    if (peer_.node_ids && (form_ != needed || withheld_features_ != withheld)) {
        form_ = needed;
        withheld_features_ = withheld;
        peer_.reconnect("this peer needs different protocol versions: reconnecting");
        return std::nullopt;
    }
    auto agreed = wire::agree(own(), theirs);
    if (!agreed) {
        peer_.disconnect_at_once(agreed.error().text());
        return std::nullopt;
    }
    const std::uint64_t needed_rule = needs_drbd_9 ? rule_knows_mixed : rule_knows_mesh;
    const bool lacks_language =
        (needs_drbd_9 || !made.lockstep) && !(agreed->has_node_ids() && agreed->has_twopc_v2());
    if ((own_rules & rule_is_mesh) != 0 &&
        (lacks_language || (made.lockstep && (rules & needed_rule) == 0))) {
        peer_.disconnect_at_once(
            made.lockstep
                ? "the peer's Lockstep is too old for this mesh, or has no node-id. Upgrade or "
                  "configure it, then here: drbdadm connect."
                : "the peer is an in-kernel DRBD before 9.1.15 or 9.2.5, with which Lockstep makes "
                  "only pairs without quorum. Upgrade it, or leave two hosts and set quorum off.");
        return std::nullopt;
    }
    agreed->peer_locks_areas = agreed->has_node_ids() && !made.lockstep &&
                               (theirs.features & wire::feature::resync_dagtag) == 0;
    agreed->is_mesh = (rules & rule_is_mesh) != 0 && !agreed->has_node_ids();
    agreed->checks_integrity =
        (rules & rule_checks_integrity) != 0 && agreed->version == wire::version_max;
    if (agreed->is_mesh) {
        const auto offered = load_big<std::uint32_t>(payload.data() + mesh_version_offset);
        agreed->mesh_version = std::clamp(offered, 1U, wire::mesh_version_max);
    }
    if ((agreed->has_node_ids() || (agreed->is_mesh && peer_.node_ids)) && !node_ids_fit(theirs)) {
        return std::nullopt;
    }
    made.rules = *agreed;
    return made;
}

bool offer::node_ids_fit(const wire::connection_features& theirs) {
    const pair_ids& ids = *peer_.node_ids;
    if (theirs.sender == ids.peer && theirs.receiver == ids.own) {
        return true;
    }
    peer_.disconnect_at_once(fmt::format(
        "the peer has node-id {} and expects {} for this node; here they are {} and {}. Use the "
        "same node-ids in both configurations; where one has changed: drbdadm down, drbdadm up.",
        theirs.sender, theirs.receiver, ids.peer, ids.own));
    return false;
}

} // namespace lockstep::replica
