#include "daemon/core/record_commands.hpp"

#include <fmt/format.h>

namespace lockstep::daemon {

static arbiter::vote_list voters_after(const request& what, std::optional<node_id> node,
                                       arbiter::vote_list nodes) {
    if (what.what == verb::add_node) {
        nodes[*node] = what.votes;
    } else {
        nodes.erase_if([&](const auto& each) {
            return each.first == node || std::to_string(each.first) == what.node;
        });
    }
    return nodes;
}

bool record_commands::prepare(const request& what, std::optional<node_id> node) {
    arbiter::ledger& book = node_.arbiter.book();
    if (what.what != verb::add_node) {
        return true;
    }
    if (book.is_stuck_adding(*node) && book.force_majority()) {
        node_.out.problem(
            fmt::format("the unfinished addition of {} is withdrawn and repeated; all "
                        "resources are on hold",
                        what.node));
        return false;
    }
    const auto* const record = book.committed_cluster();
    return record == nullptr || record->nodes.contains(*node) ||
           book.would_decide_with(voters_after(what, node, record->nodes));
}

bool record_commands::is_recorded(const request& what, std::optional<node_id> node) const {
    const arbiter::ledger& book = node_.arbiter.book();
    if (what.what == verb::create) {
        const auto* const record = book.committed_resource(what.resource);
        return record != nullptr && !record->removed && (!node || record->in_sync.contains(*node));
    }
    const auto* const record = book.committed_cluster();
    if (record == nullptr || (what.what != verb::init && what.what != verb::add_node)) {
        return false;
    }
    const auto voter = record->nodes.find(node.value_or(node_.self));
    return voter != record->nodes.end() && voter->second == what.votes;
}

void record_commands::change_cluster(client_number who, const request& what,
                                     std::optional<node_id> node) {
    arbiter::ledger& book = node_.arbiter.book();
    if (what.what == verb::force_majority) {
        if (!book.force_majority()) {
            node_.out.refuse(
                who, "this command needs a running corosync, and a cluster that has lost its "
                     "majority: with a majority, run lockstep remove-node");
            return;
        }
        node_.out.problem(
            "the administrator has removed the absent nodes by force; all resources are on hold");
        pending_.wait_for(who,
                          [this] { return node_.arbiter.book().committed_cluster() != nullptr; });
        return;
    }
    if (what.what == verb::init) {
        if (!book.found_cluster(node_.new_identity(), what.votes)) {
            node_.out.refuse(
                who, "there is a record already on this or another online node: run lockstep "
                     "add-node on a voting node");
            return;
        }
        pending_.wait_for(who,
                          [this] { return node_.arbiter.book().committed_cluster() != nullptr; });
        return;
    }
    change_voters(who, what, node);
}

void record_commands::change_voters(client_number who, const request& what,
                                    std::optional<node_id> node) {
    arbiter::ledger& book = node_.arbiter.book();
    const auto wanted = [what, node](const arbiter::vote_list& nodes) {
        return voters_after(what, node, nodes);
    };
    const auto* const record = book.committed_cluster();
    if (record != nullptr && wanted(record->nodes) == record->nodes) {
        node_.out.refuse(who,
                         fmt::format("nothing to change: lockstep status lists the voting nodes"));
        return;
    }
    const auto done = [this, wanted] {
        const auto* const now_is = node_.arbiter.book().committed_cluster();
        return now_is != nullptr && wanted(now_is->nodes) == now_is->nodes &&
               now_is->before.empty();
    };
    const auto refusal = [this, wanted] {
        const auto* const now_is = node_.arbiter.book().committed_cluster();
        return now_is == nullptr || node_.arbiter.book().would_decide_with(wanted(now_is->nodes))
                   ? ""
                   : "the online nodes would have no majority after this change: first start or "
                     "remove the voting nodes that lockstep status lists as offline";
    };
    const auto propose = [this, wanted] {
        arbiter::ledger& now_is = node_.arbiter.book();
        now_is.propose_cluster(arbiter::set_nodes{wanted(now_is.state().cluster.nodes)});
    };
    pending_.change_record(who, {}, done, propose, refusal);
}

void record_commands::create(client_number who, const std::string& resource,
                             std::optional<node_id> member) {
    const auto* const record = node_.arbiter.book().committed_resource(resource);
    if (record != nullptr && !record->removed && (!member || !record->in_sync.empty())) {
        node_.out.refuse(who, fmt::format("resource {} has a record already", resource));
        return;
    }
    const auto is_there = [this, resource] {
        const auto* const now_is = node_.arbiter.book().committed_resource(resource);
        return now_is != nullptr && !now_is->removed ? now_is : nullptr;
    };
    const bool is_new = is_there() == nullptr;
    const auto done = [is_there, is_new, member] {
        const auto* const now_is = is_there();
        return now_is != nullptr && !(is_new && now_is->held) &&
               (!member || now_is->in_sync.contains(*member));
    };
    pending_.change_record(who, resource, done, [this, resource, is_there, is_new, member] {
        const auto* const now_is = is_there();
        if (now_is == nullptr) {
            node_.arbiter.book().propose(resource,
                                         arbiter::create_resource{node_.new_identity(), true});
        } else if (is_new && now_is->held) {
            // Beside an older daemon it has inherited the hold of a removed resource.
            node_.arbiter.book().propose(resource, arbiter::set_held{false});
        } else if (member) {
            node_.arbiter.book().propose(resource, arbiter::found_set{*member});
        }
    });
}

void record_commands::remove(client_number who, const std::string& resource) {
    const auto* const present = node_.arbiter.book().committed_resource(resource);
    if (present != nullptr && present->primary &&
        node_.arbiter.book().members().contains(*present->primary)) {
        node_.out.refuse(who, fmt::format("resource {} is primary on {}: lockstep demote there",
                                          resource, node_.cluster.name_of(*present->primary)));
        return;
    }
    const auto done = [this, resource] {
        const arbiter::ledger& book = node_.arbiter.book();
        const auto* const record = book.committed_resource(resource);
        return record != nullptr ? record->removed
                                 : book.committed_cluster() != nullptr &&
                                       !book.state().resources.contains(resource);
    };
    pending_.change_record(who, resource, done, [this, resource] {
        node_.arbiter.book().propose(resource, arbiter::remove_resource{});
    });
}

void record_commands::set_held(client_number who, const std::string& resource, bool held) {
    if (pending_.record_for(who, resource) == nullptr) {
        return;
    }
    const auto done = [this, resource, held] {
        const auto* const now_is = node_.arbiter.book().committed_resource(resource);
        return now_is != nullptr && now_is->held == held;
    };
    pending_.change_record(who, resource, done, [this, resource, held] {
        node_.arbiter.book().propose(resource, arbiter::set_held{held});
    });
}

} // namespace lockstep::daemon
