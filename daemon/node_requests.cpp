// What programs ask the daemon for.
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "daemon/log.hpp"
#include "daemon/node_daemon.hpp"
#include "daemon/random.hpp"
#include "daemon/status.hpp"

namespace lockstep::daemon {

namespace {

constexpr int code_refused = 1;
constexpr const char* not_open =
    "no majority of the voting nodes is online, or the cluster has no record yet: see lockstep "
    "status; on the first node of a new cluster run lockstep init";

// It is refused, or takes its effect, by what the record says.
bool is_of_record(verb what) {
    switch (what) {
    case verb::add_node:
    case verb::remove_node:
    case verb::create:
    case verb::remove:
    case verb::evict:
    case verb::hold:
    case verb::release:
    case verb::maintenance:
    case verb::force_majority:
    case verb::may_force:
        return true;
    default:
        return false;
    }
}

} // namespace

void node_daemon::asked(client_number who, const request& what) {
    if (is_of_record(what.what) && !arbiter_->book().settled(what.resource)) {
        early_.emplace_back(who, what); // whether it can be done is known in a moment
        return;
    }
    const auto node = cluster_.named(what.node);
    // One that is gone from corosync's list may be in the record still.
    const bool is_removed = what.what == verb::remove_node;
    if (!what.node.empty() && !node && !is_removed) {
        std::string known;
        for (const corosync::cluster_node& each : cluster_.nodes) {
            known += " " + cluster_.name_of(each.id);
        }
        refuse(who, fmt::format("{} is not in corosync's nodelist, which has{}", what.node, known));
        return;
    }
    switch (what.what) {
    case verb::status:
        server_->reply(
            who,
            {0, status_text({cluster_, *resources_, corosync_->now(), fencer_->facts(),
                             [this](const std::string& name) { return known_of(name); },
                             reports_on(events_->lost_disks()), *supervisor_, notes_.history})});
        return;
    case verb::history:
        server_->reply(who, {0, history_text(notes_.history)});
        return;
    case verb::maintenance:
        begin_maintenance(who, what.resource);
        return;
    case verb::node_standby:
    case verb::node_online:
        order_standby(who, *node, what.what == verb::node_standby);
        return;
    case verb::log:
        server_->reply(who, {0, log_text()});
        return;
    case verb::reload:
        if (const auto done = reload(); !done) {
            refuse(who, done.error().text());
        } else {
            server_->reply(who, {});
        }
        return;
    case verb::init:
    case verb::force_majority:
    case verb::add_node:
    case verb::remove_node:
        change_cluster(who, what, node);
        return;
    case verb::fence:
        if (!what.resource.empty() && !(corosync_->now() && corosync_->now()->quorate)) {
            refuse(who, "this node is without quorum, and fences nobody");
            return;
        }
        fence_node(who, *node);
        return;
    case verb::standby:
    case verb::online:
    case verb::leave:
    case verb::rejoin:
        set_leaving(who, what.what);
        return;
    default:
        ask_resource(who, what, node);
    }
}

void node_daemon::ask_resource(client_number who, const request& what,
                               std::optional<node_id> node) {
    // Their records are any node's matter.
    if (what.what == verb::create) {
        create(who, what.resource, node);
        return;
    }
    if (what.what == verb::remove) {
        remove(who, what.resource);
        return;
    }
    if (what.what == verb::hold || what.what == verb::release) {
        set_held(who, what.resource, what.what == verb::hold);
        return;
    }
    if (what.what == verb::current) {
        const auto* const record = arbiter_->book().committed_resource(what.resource);
        // A new record has no members: nobody knows yet who has everything.
        const bool lacks = record != nullptr && !record->removed && !record->in_sync.empty() &&
                           !record->in_sync.contains(cluster_.self);
        server_->reply(who, {lacks ? code_not_current : 0, {}});
        return;
    }
    if (what.what == verb::evict) {
        evict(who, what.resource, node);
        return;
    }
    if (what.what == verb::explain && known_of(what.resource).is_recorded) {
        explain_to(who, what.resource);
        return;
    }
    local_resource* const resource = resources_->find(what.resource);
    if (resource == nullptr) {
        refuse(who, fmt::format("resource {} is not one of this node, or its other host is no node "
                                "of corosync's nodelist",
                                what.resource));
        return;
    }
    switch (what.what) {
    case verb::promote:
        wait_for(who, [this, name = what.resource] {
            const local_resource* const now_is = resources_->find(name);
            return now_is != nullptr && now_is->is_primary();
        });
        resource->promote(who);
        return;
    case verb::demote:
        wait_for(who, [this, name = what.resource] {
            const local_resource* const now_is = resources_->find(name);
            return now_is == nullptr || now_is->is_free();
        });
        resource->demote(who);
        return;
    case verb::explain:
        explain_to(who, what.resource);
        return;
    case verb::may_force:
        judge_force(who, *resource);
        return;
    case verb::look:
        // What its engine says of itself counts, not who asks.
        if (resource->engine()) {
            arbiter_->engine(what.resource, *resource->engine());
        }
        server_->reply(who, {0, {}});
        return;
    default:
        fence_asked(who, what);
    }
}

void node_daemon::left(client_number who) {
    std::erase_if(waiting_, [who](const waiting_change& each) { return each.who == who; });
    std::erase_if(early_, [who](const auto& each) { return each.first == who; });
    resources_->forget(who);
    if (const auto found = fencing_.find(who); found != fencing_.end()) {
        const std::string resource = found->second;
        fencing_.erase(found);
        arbiter_->fence_given_up(resource, who);
    }
}

void node_daemon::refuse(asker who, const std::string& why) {
    server_->reply(who, {code_refused, why});
}

// --- the record ---

void node_daemon::change_cluster(client_number who, const request& what,
                                 std::optional<node_id> node) {
    arbiter::ledger& book = arbiter_->book();
    if (what.what == verb::force_majority) {
        if (!book.force_majority()) {
            refuse(who, "this command needs a running corosync, and a cluster that has lost its "
                        "majority: with a majority, run lockstep remove-node");
            return;
        }
        log_error(
            "the administrator has removed the absent voters by force; all resources are on hold");
        wait_for(who, [this] { return arbiter_->book().committed_cluster() != nullptr; });
        return;
    }
    if (what.what == verb::init) {
        if (!book.found_cluster(random_identity(), what.votes)) {
            refuse(who, "there is a record already on this or another online node: run lockstep "
                        "add-node on a voting node");
            return;
        }
        wait_for(who, [this] { return arbiter_->book().committed_cluster() != nullptr; });
        return;
    }
    const auto wanted = [what, node](arbiter::vote_list nodes) {
        if (what.what == verb::add_node) {
            nodes[*node] = what.votes;
        } else {
            nodes.erase_if([&](const auto& each) {
                return each.first == node || std::to_string(each.first) == what.node;
            });
        }
        return nodes;
    };
    const auto* const record = book.committed_cluster();
    if (record != nullptr && wanted(record->nodes) == record->nodes) {
        refuse(who, fmt::format("nothing to change: lockstep status lists the voting nodes"));
        return;
    }
    const auto done = [this, wanted] {
        const auto* const now_is = arbiter_->book().committed_cluster();
        return now_is != nullptr && wanted(now_is->nodes) == now_is->nodes &&
               now_is->before.empty();
    };
    change_record(who, {}, done, [this, wanted] {
        arbiter::ledger& now_is = arbiter_->book();
        now_is.propose_cluster(arbiter::set_nodes{wanted(now_is.state().cluster.nodes)});
    });
}

void node_daemon::create(client_number who, const std::string& resource,
                         std::optional<node_id> member) {
    const auto* const record = arbiter_->book().committed_resource(resource);
    if (record != nullptr && !record->removed && (!member || !record->in_sync.empty())) {
        refuse(who, fmt::format("resource {} has a record already", resource));
        return;
    }
    const auto is_there = [this, resource] {
        const auto* const now_is = arbiter_->book().committed_resource(resource);
        return now_is != nullptr && !now_is->removed ? now_is : nullptr;
    };
    const auto done = [is_there, member] {
        const auto* const now_is = is_there();
        return now_is != nullptr && (!member || now_is->in_sync.contains(*member));
    };
    // In two steps, if a first member is named.
    change_record(who, resource, done, [this, resource, is_there, member] {
        arbiter_->book().propose(
            resource, is_there() != nullptr
                          ? arbiter::change(arbiter::found_set{*member})
                          : arbiter::change(arbiter::create_resource{random_identity()}));
    });
}

void node_daemon::remove(client_number who, const std::string& resource) {
    const auto* const present = arbiter_->book().committed_resource(resource);
    if (present != nullptr && present->primary &&
        arbiter_->book().members().contains(*present->primary)) {
        refuse(who, fmt::format("resource {} is primary on {}: lockstep demote there", resource,
                                cluster_.name_of(*present->primary)));
        return;
    }
    const auto done = [this, resource] {
        const arbiter::ledger& book = arbiter_->book();
        const auto* const record = book.committed_resource(resource);
        return record != nullptr ? record->removed
                                 : book.committed_cluster() != nullptr &&
                                       !book.state().resources.contains(resource);
    };
    change_record(who, resource, done, [this, resource] {
        arbiter_->book().propose(resource, arbiter::remove_resource{});
    });
}

// --- where it is primary ---

const arbiter::resource_record* node_daemon::record_for(client_number who,
                                                        const std::string& resource) {
    const auto* const record = arbiter_->book().committed_resource(resource);
    if (record != nullptr && !record->removed) {
        return record;
    }
    refuse(who, !arbiter_->book().open()
                    ? std::string(not_open)
                    : fmt::format("resource {} has no record: lockstep create", resource));
    return nullptr;
}

void node_daemon::set_held(client_number who, const std::string& resource, bool held) {
    if (record_for(who, resource) == nullptr) {
        return;
    }
    const auto done = [this, resource, held] {
        const auto* const now_is = arbiter_->book().committed_resource(resource);
        return now_is != nullptr && now_is->held == held;
    };
    change_record(who, resource, done, [this, resource, held] {
        arbiter_->book().propose(resource, arbiter::set_held{held});
    });
}

void node_daemon::evict(client_number who, const std::string& resource, std::optional<node_id> to) {
    const auto* const record = record_for(who, resource);
    if (record == nullptr) {
        return;
    }
    std::string others;
    for (const auto& [node, said] : resources_->node().reports.of(resource)) {
        const bool is_meant = to ? node == *to : node != record->primary;
        if (is_meant && node != record->primary && said.able && record->in_sync.contains(node)) {
            move(who, resource, node);
            return;
        }
        others += fmt::format("; {}: {}", cluster_.name_of(node),
                              node == record->primary           ? "is primary"
                              : !record->in_sync.contains(node) ? "not in sync"
                              : said.able            ? "eligible, but not the requested node"
                              : said.trouble.empty() ? "not eligible, or about to leave"
                                                     : said.trouble);
    }
    refuse(who, fmt::format("no node can take resource {}{}", resource, others));
}

void node_daemon::move(client_number who, const std::string& resource, node_id to) {
    const auto done = [this, resource, to] {
        const auto* const record = arbiter_->book().committed_resource(resource);
        const auto& said_of = resources_->node().reports.of(resource);
        const auto place = said_of.find(to);
        return record != nullptr && record->primary == to && place != said_of.end() &&
               place->second.primary;
    };
    // Once it is in the record somebody else may want it elsewhere: they don't fight for it.
    auto propose = [this, resource, to, accepted = false]() mutable {
        const auto* const record = arbiter_->book().committed_resource(resource);
        accepted = accepted || (record != nullptr && record->preferred == to && record->moving);
        if (!accepted) {
            arbiter_->book().propose(resource, arbiter::move_to{to});
        }
    };
    const auto from = arbiter_->book().committed_resource(resource)->primary;
    change_record(who, resource, done, std::move(propose),
                  from ? cancelled_moves_on(*from, resource) : nullptr);
}

// Its resources go to others, or end; then the peers are left in good order: who outdates itself is
// neither missed nor fenced. Standby is a person's wish, and outlives this daemon; a node that
// leaves is about to be switched off, and is what it was before when it is back.
result<> node_daemon::set_leaving(verb how) {
    if (how == verb::standby || how == verb::online) {
        if (auto kept = store_.keep_standby(how == verb::standby); !kept) {
            return kept;
        }
    }
    if (how == verb::rejoin) {
        how = store_.standby().value_or(true) ? verb::standby : verb::online;
    }
    log_notice(how == verb::online ? "this node runs resources again"
                                   : "this node runs no resources from now on");
    resources_->leave(how == verb::online    ? departure::none
                      : how == verb::standby ? departure::standby
                                             : departure::leaves);
    supervisor_->publish();
    return {};
}

void node_daemon::set_leaving(client_number who, verb how) {
    if (const auto set = set_leaving(how); !set) {
        refuse(who, set.error().text());
        return;
    }
    if (how == verb::online || how == verb::rejoin) {
        server_->reply(who, {});
        return;
    }
    wait_for(
        who,
        [this, how] { return how == verb::leave ? resources_->has_left() : resources_->is_free(); },
        [this] { return resources_->cancelled_moves(); });
}

// The arbiter would demote the node again, and its new generation would be a split brain.
void node_daemon::judge_force(client_number who, const local_resource& resource) {
    const auto* const record = resource.record();
    std::string refusal;
    if (record == nullptr || record->in_sync.empty() || resource.is_serving() ||
        resource.terms().two_primaries) {
        server_->reply(who, {});
        return;
    }
    if (record->primary && record->primary != cluster_.self &&
        arbiter_->book().members().contains(*record->primary)) {
        refusal = fmt::format("{0} is Primary of {1}, so lockstepd would demote this node again. "
                              "To move the resource, run lockstep evict {1}",
                              cluster_.name_of(*record->primary), resource.name());
    } else if (resource.is_mesh() ? record->primary && record->primary != cluster_.self &&
                                        resource.engine() && resource.engine()->lacks_quorum
                                  : !record->in_sync.contains(cluster_.self)) {
        refusal = fmt::format(
            "this node may lack acknowledged writes, so lockstepd would demote it again. To give "
            "them up, first run lockstep remove {0} and lockstep create {0} --in-sync {1}",
            resource.name(), cluster_.name_of(cluster_.self));
    }
    server_->reply(who, {refusal.empty() ? 0 : code_not_current, refusal});
}

known_of_resource node_daemon::known_of(const std::string& resource) const {
    return resources_->known_of(resource, [this](node_id node) { return cluster_.name_of(node); });
}

void node_daemon::explain_to(client_number who, const std::string& resource) {
    const explanation explained = explain(known_of(resource));
    const nlohmann::json text = {{"reason", explained.word},
                                 {"why", explained.why},
                                 {"evidence", explained.evidence},
                                 {"remedy", explained.remedy}};
    server_->reply(who, {0, text.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)});
}

// --- fencing ---

void node_daemon::fence_asked(client_number who, const request& what) {
    // Left over from when it was a pair. The engine asks only with a majority, which is all it
    // takes.
    if (const local_resource* const served = resources_->find(what.resource);
        served != nullptr && served->is_mesh() && served->terms().protects) {
        answer(what.resource, who, arbiter::fence_answer::outdated);
        return;
    }
    fencing_[who] = what.resource;
    using asked_for = arbiter::fence_cause;
    arbiter_->fence_asked(what.resource, who,
                          what.reason == fence_reason::own_disk    ? asked_for::own_disk
                          : what.reason == fence_reason::peer_disk ? asked_for::disk
                          : what.reason == fence_reason::unconfirmed_disk
                              ? asked_for::unconfirmed_disk
                              : asked_for::link,
                          what.link);
}

void node_daemon::fence_node(client_number who, node_id node) {
    if (node == cluster_.self) {
        refuse(who, "this node does not fence itself: lockstep leave, then switch it off");
        return;
    }
    fencing_nodes_[node].push_back(who);
    fence(node);
}

// --- who waits for a change ---

void node_daemon::wait_for(client_number who, std::function<bool()> done,
                           std::function<std::string()> refusal) {
    waiting_.push_back({who, std::move(done), {}, {}, {}, std::move(refusal)});
    changed();
}

void node_daemon::change_record(client_number who, const std::string& resource,
                                std::function<bool()> done, std::function<void()> propose,
                                std::function<std::string()> refusal) {
    waiting_.push_back(
        {who, std::move(done), resource, std::move(propose), {}, std::move(refusal)});
    changed();
}

// A proposal is void if another change came first, and may be lost with the view in which it was
// made: a command that was given in such a moment is to take its effect all the same.
void node_daemon::propose_again(waiting_change& change) {
    const arbiter::ledger& book = arbiter_->book();
    if (!book.settled(change.resource)) {
        return; // soon
    }
    const auto* const record = book.committed_resource(change.resource);
    const arbiter::version at = change.resource.empty() ? book.state().cluster.at
                                : record != nullptr     ? record->at
                                                        : arbiter::version{book.view(), 0};
    if (change.upon != at) {
        change.upon = at;
        change.propose();
    }
}

void node_daemon::look_at_waiting() {
    std::vector<std::pair<client_number, daemon::answer>> answered;
    std::erase_if(waiting_, [&](waiting_change& each) {
        if (each.done()) {
            answered.push_back({each.who, {}});
            return true;
        }
        if (const std::string why = each.refusal ? each.refusal() : ""; !why.empty()) {
            answered.push_back({each.who, {code_refused, why}});
            return true;
        }
        if (!each.propose) {
            return false;
        }
        if (arbiter_->book().settled(each.resource) && !arbiter_->book().open()) {
            answered.push_back({each.who, {code_refused, not_open}});
            return true;
        }
        propose_again(each);
        return false;
    });
    // A reply may end its client, which leaves.
    for (const auto& [who, said] : answered) {
        server_->reply(who, said);
    }
    for (const auto& [who, what] : std::exchange(early_, {})) {
        asked(who, what);
    }
}

} // namespace lockstep::daemon
