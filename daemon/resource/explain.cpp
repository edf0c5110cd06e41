#include "daemon/resource/explain.hpp"

#include <array>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::daemon {

namespace {

using arbiter::node_id;
using reason = arbiter::pair_arbiter::reason;

struct line {
    std::string_view word;
    std::string_view why;
    std::string_view remedy;
};

constexpr std::array<line, causes> lines = {{
    {"no-engine", "the resource is not up on this node", "drbdadm up"},
    {"no-majority", "no majority of the voting nodes is online",
     "start corosync and lockstepd on the others"},
    {"other-primary", "another node is primary", "lockstep evict, or lockstep demote there"},
    {"link-shows-primary", "the peer is Primary, as the replication link shows",
     "start corosync and lockstepd there, or demote it there"},
    {"not-in-sync", "this node's data may lack acknowledged writes",
     "connect this node to an UpToDate node, and let it resync"},
    {"disk", "a disk of this node is not UpToDate", "drbdadm attach, and let it resync"},
    {"link", "the daemon waits for the replication link to close, or for the peer to answer", ""},
    {"commit", "the daemon waits for a majority to store a change of the record", ""},
    {"lease", "the read lease of the previous Primary has not expired yet", ""},
    {"promotion", "the engine is being promoted", ""},
    {"outdating", "writes wait until the peer has outdated its disk", ""},
    {"fencing", "the peer is being fenced first", ""},
    {"peer-data",
     "this node has restarted and may have lost unflushed writes that the peer still has",
     "start the peer, or repair the link to it; if the peer is lost for good: drbdadm primary "
     "--force, which discards the writes that only the peer has"},
    {"no-quorum", "the engine is connected to too few of the other hosts",
     "drbdadm status lists the missing hosts: start them, or repair their links and disks"},
    {"primary", "this node is primary", ""},
    {"not-wanted", "promotion is manual, and was not requested on this node",
     "lockstep promote; or promotion self in lockstep.conf"},
    {"pacemaker", "Pacemaker decides where it is promoted", "crm resource, pcs resource"},
    {"not-protected",
     "without protocol C and fencing resource-and-stonith acknowledged writes could be lost",
     "set both in drbd.conf, or quorum majority with more than two hosts; or run lockstep promote"},
    {"two-primaries", "allow-two-primaries turns automatic promotion off", "drbdadm primary"},
    {"held", "the resource is on hold, which turns automatic promotion off", "lockstep release"},
    {"trouble", "the resource could not run here",
     "correct the cause; the daemon retries automatically"},
    {"unknown-yet", "some daemons have not reported their state yet", ""},
    {"elsewhere", "another node was chosen as Primary", "lockstep evict --to moves it"},
    {"nobody-able", "no node can run the resource",
     "start the node that is in sync, or correct the problems of the other nodes; if its data is "
     "lost for good: lockstep remove, lockstep create --in-sync NODE, and drbdadm primary --force "
     "there"},
    {"no-replica", "this node has no replica of it", "lockstep explain on a node that has one"},
    {"split-brain", "split brain: both nodes wrote while disconnected",
     "lockstep divergence compares the sides; on the node whose changes you discard: drbdadm "
     "secondary, and drbdadm connect "
     "--discard-my-data; on the other: drbdadm connect"},
    {"no-record", "no record says whose data is current", "lockstep create, once, on one node"},
    {"nobody-in-sync", "no disk has been declared UpToDate yet",
     "drbdadm primary --force on the node that has it"},
    {"no-data", "this node is Primary without an UpToDate disk: reads and writes wait, or fail",
     "repair its disk, then drbdadm attach; or connect the node that the record lists as in sync"},
    {"suspended", "I/O is suspended by suspend-io", "drbdadm resume-io"},
    {"unanswered", "reads and writes wait for the answer of the fence-peer handler",
     "fence-peer \"lockstep fence-peer\" in drbd.conf; connect the peer, or, if that is off, "
     "drbdadm resume-io"},
    {"relation", "a relation in lockstep.conf keeps the resource from being promoted here now",
     "lockstep explain for the other resource; or change the relation"},
    {"awaits", "this node is primary, and the services wait for another resource",
     "lockstep explain for the other resource"},
    {"excluded", "lockstep.conf excludes this node for the resource",
     "remove the node from its exclude statement"},
    {"old-configuration", "this node has not loaded the applied configuration yet",
     "lockstep log says why; lockstep promote overrides it"},
    {"current-copy-lost",
     "the node with the only current copy has returned as a restored image or a replaced machine",
     "start the current machine in its place, or accept the loss; then lockstep create --in-sync "
     "NODE names the node with the newest data"},
}};

std::string names(const known_of_resource& known, const arbiter::node_set& nodes) {
    std::string all;
    for (const arbiter::node_id each : nodes) {
        all += (all.empty() ? "" : " ") + known.name_of(each);
    }
    return all.empty() ? "none" : all;
}

std::string votes(const known_of_resource& known) {
    std::uint64_t all = 0;
    std::uint64_t here = 0;
    if (known.cluster == nullptr || known.cluster->nodes.empty()) {
        return "no record of a cluster is known: lockstep init, once, on one node";
    }
    arbiter::node_set offline;
    for (const auto& [node, count] : known.cluster->nodes) {
        if (!known.members.contains(node)) {
            offline.insert(node);
        }
        all += count;
        here += known.members.contains(node) ? count : 0;
    }
    return fmt::format(
        "daemons online: {}, with {} of {} votes; offline: {}{}", names(known, known.members), here,
        all, names(known, offline),
        known.quorum_device.empty()
            ? ""
            : fmt::format(
                  "; the quorum device {} counts only for one of two nodes that has stayed "
                  "quorate and connected to it since both were online, or has gone on alone before",
                  known.quorum_device));
}

std::string record(const known_of_resource& known) {
    if (known.record == nullptr) {
        return "no committed record of it: lockstep create";
    }
    return fmt::format("record {}.{}: primary {}, in sync {}", known.record->at.view,
                       known.record->at.counter,
                       known.record->primary ? known.name_of(*known.record->primary) : "none",
                       names(known, known.record->in_sync));
}

std::string relation(const placement::decision& decided) {
    if (!decided.follows.empty()) {
        return fmt::format("its group moves as a whole, and {} has not left its node yet",
                           decided.follows);
    }
    return fmt::format(fmt::runtime(decided.chosen.because == placement::rule::apart
                                        ? "it must stay apart from {}, which leaves it no node"
                                        : "it must run with {}, and no node can run both now"),
                       decided.related);
}

std::string choice(const known_of_resource& known) {
    const std::string& related = known.decision.related;
    const auto place =
        known.decision.chosen.node ? known.name_of(*known.decision.chosen.node) : "none";
    switch (known.decision.chosen.because) {
    case placement::rule::moved:
        return fmt::format("it was moved to {} by hand{}", place,
                           related.empty() ? "" : ", with " + related);
    case placement::rule::with:
        return fmt::format("it runs with {}, and the node of that group is {}", related, place);
    case placement::rule::apart:
        return fmt::format("it must stay apart from {}, and can run on {}", related, place);
    case placement::rule::back:
        return fmt::format("{} is preferred, and can run it again", place);
    case placement::rule::failed:
        return fmt::format("the resource failed on its previous node, and can run on {}", place);
    case placement::rule::best:
        return fmt::format("{} is the best eligible node{}", place,
                           related.empty() ? "" : " apart from " + related);
    case placement::rule::stays:
    case placement::rule::by_hand:
    case placement::rule::held:
    case placement::rule::unknown_yet:
    case placement::rule::nobody:
        break;
    }
    const std::string& group = known.decision.group;
    return fmt::format("it runs on {}{}, and stays there", place,
                       group.empty() ? "" : " with the group of " + group);
}

std::string trouble_of(const known_of_resource& known, node_id node,
                       const arbiter::report::entry& said) {
    return said.trouble    ? said.trouble.text()
           : !said.running ? "no engine runs"
           : known.record != nullptr && !known.record->in_sync.contains(node)
               ? "its data lacks acknowledged writes"
           : !said.up_to_date ? "its disk is not UpToDate"
                              : "it is leaving, or its engine has no quorum";
}

std::string troubles(const known_of_resource& known) {
    std::vector<std::string> all;
    for (const auto& [node, said] : known.reports) {
        all.push_back(fmt::format("{}: {}", known.name_of(node), trouble_of(known, node, said)));
    }
    for (const node_id each :
         known.record != nullptr ? known.record->in_sync : arbiter::node_set{}) {
        if (!known.members.contains(each)) {
            all.push_back(fmt::format("{}: in sync, but offline", known.name_of(each)));
        }
    }
    return all.empty() ? "no node has it in its drbd.conf"
                       : fmt::format("{}", fmt::join(all, "; "));
}

std::string engine(const known_of_resource& known) {
    return fmt::format("its disk is {}, the peer is {}, suspended:{}; {}",
                       known.engine.up_to_date ? "UpToDate" : "not UpToDate",
                       !known.engine.connected        ? "not connected"
                       : known.engine.peer_up_to_date ? "UpToDate"
                                                      : "not UpToDate",
                       known.engine.suspended.empty() ? "no" : known.engine.suspended,
                       record(known));
}

std::string evidence(const known_of_resource& known, cause why) {
    switch (why) {
    case cause::no_majority:
        return known.members.empty() ? "this daemon is not in corosync's group" : votes(known);
    case cause::trouble:
        return known.trouble;
    case cause::elsewhere:
        return choice(known);
    case cause::relation:
        return relation(known.decision);
    case cause::awaits:
        return fmt::format("it starts after {}, which does not run yet", known.awaited);
    case cause::nobody_able:
        return troubles(known);
    case cause::no_record:
        return known.cluster == nullptr || known.cluster->nodes.empty() ? votes(known)
                                                                        : record(known);
    case cause::no_data:
    case cause::suspended:
    case cause::unanswered:
        return engine(known);
    default:
        return record(known);
    }
}

// Of a Primary whose I/O waits, though the arbiter waits for nothing.
cause cause_of_frozen(const known_of_resource& known) {
    return known.engine.suspended.find("user") != std::string::npos ? cause::suspended
                                                                    : cause::unanswered;
}

// It has started anew, and is in sync.
bool needs_peer(const known_of_resource& known) {
    return known.engine.consistent && !known.engine.connected && known.record != nullptr &&
           known.record->in_sync.contains(known.self);
}

bool has_data(const arbiter::engine_facts& engine) {
    return engine.up_to_date || (engine.connected && engine.peer_up_to_date);
}

cause cause_in(const placement::decision& decided, node_id self) {
    switch (decided.chosen.because) {
    case placement::rule::held:
        return cause::held;
    case placement::rule::nobody:
        return cause::nobody_able;
    case placement::rule::unknown_yet:
        return cause::unknown_yet;
    default:
        if (decided.chosen.node.value_or(self) != self) {
            return cause::elsewhere;
        }
        return decided.chosen.node && decided.follows.empty() ? cause::commit : cause::relation;
    }
}

} // namespace

cause cause_of(const known_of_resource& known) {
    // The arbiter's reasons but the first two have causes, in the same order.
    static_assert(static_cast<int>(reason::no_quorum) - static_cast<int>(reason::no_engine) ==
                  static_cast<int>(cause::no_quorum));
    if (known.engine.split_brain) {
        return cause::split_brain;
    }
    if (known.engine.primary && !has_data(known.engine)) {
        return cause::no_data;
    }
    if (known.record != nullptr && known.record->has_lost_current_copy()) {
        return cause::current_copy_lost;
    }
    if (known.waits_for == reason::no_majority && known.has_majority) {
        return known.is_recorded ? cause::commit : cause::no_record;
    }
    if (known.waits_for == reason::not_in_sync && known.record != nullptr &&
        known.record->in_sync.empty()) {
        return cause::nobody_in_sync;
    }
    if (known.waits_for > reason::not_wanted) {
        return static_cast<cause>(static_cast<int>(known.waits_for) -
                                  static_cast<int>(reason::no_engine));
    }
    if (!known.has_replica) {
        return known.is_recorded && !known.has_majority ? cause::no_majority : cause::no_replica;
    }
    if (needs_peer(known)) {
        return cause::peer_data;
    }
    if (known.engine.primary && !known.engine.suspended.empty()) {
        return cause_of_frozen(known);
    }
    if (known.is_primary && known.trouble.empty()) {
        return known.awaited.empty() ? cause::primary : cause::awaits;
    }
    if (known.is_excluded) {
        return cause::excluded;
    }
    if (!known.trouble.empty()) {
        return cause::trouble;
    }
    if (known.by != promotion::self && known.decision.chosen.node != std::nullopt) {
        return cause::elsewhere; // moved by hand
    }
    if (known.by != promotion::self) {
        if (known.record != nullptr && known.record->excludes(known.self)) {
            return cause::not_in_sync;
        }
        return known.by == promotion::manual ? cause::manual : cause::pacemaker;
    }
    if (known.two_primaries || !known.protects) {
        return known.two_primaries ? cause::two_primaries : cause::not_protected;
    }
    return known.is_behind ? cause::behind : cause_in(known.decision, known.self);
}

std::string why_promoting(const placement::decision& decided, bool was_asked) {
    if (was_asked || decided.chosen.because == placement::rule::moved) {
        return "promoting this node at the administrator's request";
    }
    switch (decided.chosen.because) {
    case placement::rule::failed:
        return "promoting this node, because the previous Primary cannot run the resource";
    case placement::rule::back:
        return "promoting this node, because it is preferred and eligible again";
    case placement::rule::best:
        return "promoting this node, because no online node is Primary and it is the best eligible "
               "one";
    case placement::rule::with:
        return "promoting this node, because the resource runs with " + decided.related;
    case placement::rule::apart:
        return "promoting this node, because the resource stays apart from " + decided.related;
    default:
        return "promoting this node, because the record names it as Primary";
    }
}

std::string obstacle_in(const placement::decision& decided) {
    if (decided.will_run) {
        return {};
    }
    switch (decided.chosen.because) {
    case placement::rule::held:
        return "it is on hold";
    case placement::rule::by_hand:
        return "lockstepd does not promote it by itself";
    case placement::rule::unknown_yet:
        return "some daemons have not reported their state yet";
    default:
        if (decided.chosen.node && !decided.awaits.empty()) {
            return fmt::format("it starts after {}, which could not run", decided.awaits);
        }
        return decided.related.empty() || decided.chosen.because == placement::rule::nobody
                   ? "no other node can run it"
                   : relation(decided);
    }
}

explanation explain(const known_of_resource& known) {
    const cause why = cause_of(known);
    const line& text = lines.at(static_cast<std::size_t>(why));
    // Without quorum no node is able, so the placement may find that before the arbiter is asked.
    if (!known.missing_votes.empty() && (why == cause::no_quorum || why == cause::nobody_able ||
                                         why == cause::unanswered || why == cause::no_data)) {
        return {std::string(text.word), std::string(text.why),
                evidence(known, why) + "; the engine on this node has no quorum",
                known.missing_votes};
    }
    if (why == cause::no_majority && !known.distrusted_vote.empty()) {
        return {std::string(text.word), std::string(text.why),
                votes(known) + "; " + known.distrusted_vote, known.remedy_for_vote};
    }
    const bool lacks_corosync = why == cause::no_majority && known.members.empty();
    return {std::string(text.word), std::string(text.why), evidence(known, why),
            std::string(lacks_corosync ? "start corosync on this node" : text.remedy)};
}

} // namespace lockstep::daemon
