#include "kernel/replica/core/scrub/scrub.hpp"

#include <bit>

#include "kernel/replica/core/scrub/disk_access.hpp"
#include "kernel/replica/core/scrub/runner.hpp"

namespace lockstep::replica::scrub {

namespace {

constexpr int code_not_possible = 162;

outcome may_start(const volume& target) {
    const participants found = participants_of(target);
    if (target.context.scrubs.running) {
        return refused(code_not_possible, "another scrub or repair is running",
                       "wait until it has ended");
    }
    if (has_other_primary(target)) {
        return refused(code_not_possible, "another node is Primary",
                       "run the command on the only Primary");
    }
    if (std::popcount(found.peers) + (found.has_own_disk ? 1 : 0) >= 2) {
        return {};
    }
    const bool has_other_peer = std::ranges::any_of(target.at, [](const peer_volume* each) {
        return each->connected() && !each->peer.link.rules.checks_integrity;
    });
    return has_other_peer
               ? refused(code_not_possible, "a host runs DRBD or an earlier Lockstep",
                         "use drbdadm verify to compare, and disconnect before invalidate "
                         "--reset-bitmap=no")
               : refused(code_not_possible,
                         "fewer than two disks are connected and in sync, or I/O is suspended",
                         "check drbdadm status");
}

} // namespace

void overwrite_marked_blocks(volume& target, task::side loser) {
    start(target, {.loser = loser}, [&context = target.context](const outcome& end, const totals&) {
        if (!end.ok) {
            context.log(log_level::error,
                        "invalidate --reset-bitmap=no failed: " + end.text + "; " + end.remedy);
        }
    });
}

void start(volume& target, const task& what, on_scrubbed done) {
    if (const outcome judged = may_start(target); !judged.ok) {
        done(judged, {});
        return;
    }
    target.context.scrubs.running = std::make_unique<job>(target, what, std::move(done));
}

outcome overwrite_own_marked_blocks(peer_volume& from) {
    if (has_other_primary(from.own) && may_lead(from)) {
        if (!from.peer.link.rules.checks_integrity) {
            return refused(code_not_possible, "the peer runs DRBD or an earlier Lockstep",
                           "disconnect, repeat the command, and connect");
        }
        from.peer.link.send(channel::data, from.number, wire::command::scrub_request,
                            wire::scrub_request{.op = wire::scrub_op::overwrite_sender});
        return {};
    }
    outcome judged = may_start(from.own);
    if (judged.ok) {
        overwrite_marked_blocks(from.own, task::side::own);
    }
    return judged;
}

void request_received(peer_volume& from, const wire::scrub_request& asked) {
    if (asked.op != wire::scrub_op::overwrite_sender) {
        serve(from, peer_request::kind::scrub, asked);
    }
}

void reply_received(peer_volume& from, const wire::scrub_reply& reply) {
    if (const auto& running = from.peer.context.scrubs.running) {
        running->answered(&from, reply, {});
    }
}

void data_received(peer_volume& from, const wire::data_header& head, buffer_ref block) {
    if ((head.flags & wire::data_flag::fua) != 0) {
        repair(from, peer_request::kind::scrub, head, std::move(block));
    } else if (const auto& running = from.peer.context.scrubs.running) {
        running->answered(&from, {head.block_id, true}, std::move(block));
    }
}

} // namespace lockstep::replica::scrub
