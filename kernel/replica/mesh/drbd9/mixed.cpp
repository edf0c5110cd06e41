#include "kernel/replica/mesh/drbd9/mixed.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/drbd9/meeting.hpp"
#include "kernel/replica/mesh/drbd9/primary.hpp"
#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/replica/mesh/drbd9/secondary.hpp"
#include "kernel/replica/mesh/drbd9/telling.hpp"
#include "kernel/replica/mesh/drbd9/transactions.hpp"
#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/reports.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/sizes.hpp"
#include "kernel/replica/mesh/verifies.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mixed {

namespace {

bool owes_generation(const volume& target) {
    return state_of(target).office.generations_owed > 0;
}

void drive_round(machinery& all) {
    resource_facts& own = facts_of(all);
    if (own.defers_outdating && is_primary(all) && !any_volume(all, owes_generation)) {
        own.owes_round = true;
        if (!is_stored(all) || !may_propose(all)) {
            return;
        }
        own.defers_outdating = false;
    }
    if (own.owes_round && may_propose(all)) {
        transaction made;
        made.ended = [&all](vote result) { facts_of(all).owes_round = result == vote::retry; };
        propose(all, nullptr, {}, std::move(made));
    }
}

bool is_lockstep_at_rest(const peer* other) {
    return !other->is_configured || (other->is_connected() && other->handshake.peer_is_lockstep() &&
                                     !other->any_volume([](const peer_volume& each) {
                                         return !each.is_client && !facts_of(each).is_even;
                                     }));
}

void judge_need(machinery& all) {
    const bool has_drbd_9 = std::ranges::any_of(all.peers, [](const peer* each) {
        return each->is_connected() && !each->handshake.peer_is_lockstep();
    });
    const bool are_all_here = std::ranges::any_of(all.peers, &peer::is_connected) &&
                              std::ranges::all_of(all.peers, is_lockstep_at_rest);
    bool& is_dispensable = facts_of(all).is_dispensable;
    is_dispensable = primaries_here(all) == 0 && !has_drbd_9 && (is_dispensable || are_all_here);
}

void look_at(volume& target) {
    judge_standing(target);
    if (!is_syncing(target)) {
        mesh::follow_size(target);
    }
    mesh::update_records(target);
    mesh::update_own_report(target);
    each_neighbour(target, [](peer_volume& there, const report&) { drive_resync(there); });
    lead(target);
    each_neighbour(target, [](peer_volume& there, const report&) {
        if (state::is_verify(there.state.connection) && !mesh::can_be_compared(there)) {
            connect_anew(there.peer, "the verify can't go on");
        } else {
            watch(there);
        }
    });
    mesh::judge_quorum(target);
}

} // namespace

outcome not_with_drbd_9(std::string_view what, std::string remedy) {
    return refused(mesh::code_invalid,
                   fmt::format("{} is not possible in a mesh with DRBD 9", what),
                   std::move(remedy));
}

outcome check_options(const options::net_options& net) {
    return net.protocol == options::protocol::c
               ? mesh::check_options(net, options::topology::mesh_with_drbd_9)
               : not_with_drbd_9("protocol A or B", "set protocol C");
}

outcome begin(machinery& all) {
    if (node_of(all).mixed) {
        return {};
    }
    if (node_of(all).leader != nullptr || is_primary(all)) {
        return refused(mesh::code_invalid,
                       "a mesh cannot switch to the DRBD 9 protocol while a node is Primary",
                       "demote the Primary for a moment");
    }
    for (const peer* each : all.peers) {
        if (outcome judged = each->has_net ? check_options(each->net) : outcome{}; !judged.ok) {
            return judged;
        }
    }
    for (peer* each : all.peers) {
        if (each->link.up) {
            mesh::drop_link(*each, connection::unconnected, {});
        }
    }
    all.log(log_level::notice, "this mesh uses the DRBD 9 protocol");
    node_of(all).claim = node_of(all).backed = 0; // a candidate asks again, in that language
    node_of(all).mixed.emplace();
    look_again(all);
    return {};
}

void look(machinery& all) {
    follow(all);
    judge_need(all);
    for (auto& [number, each] : all.volumes) {
        look_at(*each);
    }
    // What was concluded is looked at again before anything is said, or done for the application.
    const auto when_settled = [&all](auto step, auto& subject) {
        if (!node_of(all).is_due) {
            step(subject);
        }
    };
    when_settled(mesh::drive_fencing, all);
    for (peer* each : all.peers) {
        each->each_volume([&](peer_volume& there) { when_settled(tell, there); });
        when_settled(reconcile, *each);
    }
    when_settled(drive_transaction, all);
    when_settled(drive_round, all);
    for (peer* each : all.peers) {
        when_settled(drive_link, *each);
        when_settled(drive_meeting, *each);
    }
    when_settled(drive_candidacy, all);
    when_settled(mesh::drive_commands, all);
    when_settled(mesh::decide_service, all);
}

void link_ends(peer& other) {
    machinery& all = other.all;
    facts_of(all).owes_round |=
        other.is_connected() && (is_primary(all) || node_of(all).leader == &other);
    if (node_of(all).leader == &other) {
        lose_leader(all);
    }
    if (node_of(all).candidacy) {
        node_of(all).candidacy->has_lost_peer |= other.is_connected();
    }
    facts_of(other).stage = stage::none;
    leave_transaction(other);
}

void disk_attached(volume& target) {
    for (peer* each : target.owner->peers) {
        connect_anew(*each, "a disk was attached");
    }
    hasten_attempts(*target.owner);
}

void leave_peers(machinery& all) {
    const bool returns = all.resource_options.on_suspended_primary_outdated ==
                         options::on_outdated_primary::force_secondary;
    for (peer* each : all.peers) {
        returns ? connect_anew(*each, "this Primary has older data")
                : mesh::stand_alone(*each, mesh::primary_is_superseded, parting::superseded);
    }
}

void finish_demotion(machinery& all, on_outcome done) {
    for (auto& [number, each] : all.volumes) {
        state_of(*each).left_outdated = 0;
    }
    tell_of_demotion(all);
    hasten_attempts(all);
    facts_of(all).owes_round = true;
    node_of(all).commands.emplace_back(
        [&all, end = all.now() + seconds(2), done = std::move(done)] {
            if (facts_of(all).owes_round && !has_come(all, end)) {
                return false;
            }
            mesh::finish_when_stored(all, done);
            return true;
        });
}

} // namespace lockstep::replica::mixed
