#include "kernel/replica/commands/option_checks.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include <fmt/format.h>

#include "kernel/options/digests.hpp"
#include "kernel/replica/assembly.hpp"
#include "kernel/replica/core/integrity/digests.hpp"
#include "kernel/replica/mesh/plane.hpp"

namespace lockstep::replica {

namespace {

outcome refuse_stonith() {
    return refused(154, "fencing resource-and-stonith is not possible with protocol A",
                   "set protocol C, or another fencing policy");
}

struct named_algorithm {
    std::string_view option;
    const std::string& name;
    int unknown_code;
};

outcome check_algorithms(const options::net_options& net) {
    if (options::is_checksum(net.cram_hmac_alg)) {
        return refused(
            121, fmt::format("cram-hmac-alg {}: a checksum can't authenticate", net.cram_hmac_alg),
            "use sha1 or sha256");
    }
    const std::array all{named_algorithm{"cram-hmac-alg", net.cram_hmac_alg, 120},
                         named_algorithm{"data-integrity-alg", net.data_integrity_alg, 141},
                         named_algorithm{"csums-alg", net.csums_alg, 144},
                         named_algorithm{"verify-alg", net.verify_alg, 146}};
    for (const named_algorithm& each : all) {
        if (const auto known = digest_size(each.name); !known) {
            return refused(each.unknown_code,
                           fmt::format("{}: {}", each.option, known.error().what),
                           known.error().remedy);
        }
    }
    return {};
}

bool any_volume(const peer& with, connection from, connection to) {
    return with.any_volume([&](const peer_volume& each) {
        const connection now = each.state.connection;
        return now >= from && now <= to;
    });
}

bool resync_runs(const peer& with) {
    return any_volume(with, connection::sync_source, connection::sync_target) ||
           any_volume(with, connection::paused_sync_s, connection::paused_sync_t);
}

} // namespace

outcome check_disk_options(const assembly& all, const volume& target,
                           const options::disk_options& wanted) {
    if (auto judged =
            all.mesh() != nullptr ? all.mesh()->protocol->check_options(wanted) : outcome{};
        !judged.ok) {
        return judged;
    }
    if (wanted.fencing == options::fencing::resource_and_stonith &&
        std::ranges::any_of(all.peers, [](const peer* each) {
            return each->has_net && each->net.protocol == options::protocol::a;
        })) {
        return refuse_stonith();
    }
    if (const auto possible = all.order.check(target, wanted.resync_after); !possible) {
        return refused(possible.error().code, "resync-after: " + possible.error().what,
                       possible.error().remedy);
    }
    return {};
}

outcome check_net_options(const assembly& all, const options::net_options& wanted) {
    if (auto judged =
            all.mesh() != nullptr ? all.mesh()->protocol->check_options(wanted) : outcome{};
        !judged.ok) {
        return judged;
    }
    if (auto refused = check_algorithms(wanted); !refused.ok) {
        return refused;
    }
    if (wanted.allow_two_primaries && wanted.protocol != options::protocol::c) {
        return refused(139, "allow-two-primaries needs protocol C",
                       "set protocol C, or leave allow-two-primaries out");
    }
    for (const auto& [number, each] : all.volumes) {
        if (wanted.protocol == options::protocol::a && each->disk != nullptr &&
            each->options.fencing == options::fencing::resource_and_stonith) {
            return refuse_stonith();
        }
    }
    if (wanted.on_congestion != options::on_congestion::block &&
        wanted.protocol != options::protocol::a) {
        return refused(155, "on-congestion pull-ahead and disconnect need protocol A",
                       "set protocol A, or leave on-congestion at block");
    }
    return {};
}

outcome check_net_change(const peer& with, const options::net_options& wanted) {
    const bool talks = with.link.up && !with.handshake.before_parameters();
    if (talks && !with.link.rules.has_ack_flags() &&
        (wanted.protocol != with.net.protocol ||
         wanted.allow_two_primaries != with.net.allow_two_primaries ||
         wanted.data_integrity_alg != with.net.data_integrity_alg)) {
        return refused(163,
                       "protocol, allow-two-primaries and data-integrity-alg can't change while "
                       "connected with this peer",
                       "disconnect, and connect with the new options");
    }
    if (with.link.up && assembly_of(with).mesh() != nullptr &&
        wanted.protocol != with.net.protocol && !(talks && with.link.rules.checks_integrity)) {
        return refused(163,
                       "the protocol can't change while this peer is connecting, or runs an older "
                       "release",
                       "disconnect this peer, then on both nodes: drbdadm adjust");
    }
    if (talks && assembly_of(with).mesh() != nullptr && wanted.allow_two_primaries &&
        with.link.rules.mesh_version < 3) {
        return refused(163, "this peer does not support allow-two-primaries in a mesh",
                       "upgrade it first");
    }
    if (!wanted.allow_two_primaries && with.all.acts_as_primary() &&
        with.common.peer_role == role::primary) {
        return refused(164, "allow-two-primaries can't be taken away while both are Primary",
                       "demote one of the nodes first");
    }
    if (wanted.csums_alg != with.net.csums_alg && resync_runs(with)) {
        return refused(148, "csums-alg can't change while a resync runs",
                       "wait until the resync is finished");
    }
    if (wanted.verify_alg != with.net.verify_alg &&
        any_volume(with, connection::verify_s, connection::verify_t)) {
        return refused(149, "verify-alg can't change while a verify runs",
                       "wait until the verify is finished");
    }
    return {};
}

} // namespace lockstep::replica
