// The engines of the world: their link, their writes, and what the daemons have them do.
#include <fmt/format.h>

#include "unit/arbiter/world.hpp"
#include <cstdlib>

namespace lockstep::arbiter::test {

void world::start_engine(node_id node) {
    engine& its = of(node);
    its.running = true;
    its.started = now_;
    its.separated = now_;
    ++its.connection;
    its.unsaid = true;
}

void world::stop_engine(node_id node) {
    engine& its = of(node);
    engine next;
    next.data = its.data;
    next.generation = its.generation;
    next.up_to_date = its.up_to_date;
    next.dropped = its.dropped;
    next.connection = its.connection;
    next.refusals = its.refusals;
    next.wanted = its.wanted;
    next.commands = its.commands; // the daemon's, which fail
    next.unsaid = true;
    its = next;
}

void world::crash(node_id node) {
    if (daemon_up(node)) {
        nodes_.crash(node);
    }
    timers_.at(node) = never;
    if (node <= 2) {
        stop_engine(node);
        of(node).wanted = false;
    }
}

void world::lose_link(node_id node) {
    engine& its = of(node);
    its.connected = false;
    its.resyncing = false;
    its.separated = now_;
    ++its.connection;
    its.unsaid = true;
    if (its.primary && !its.free) {
        its.request = ++last_request_;
        its.asked = false;
    }
}

void world::connect() {
    engine& one = of(1);
    engine& two = of(2);
    if (!link_ || !one.running || !two.running || one.connected || two.connected || one.barred ||
        two.barred || one.promoting || two.promoting) {
        return;
    }
    for (engine* each : {&one, &two}) {
        each->unsaid = each->unsaid || each->leaving;
        each->leaving = false;
    }
    if (one.primary && two.primary) {
        give_up(); // each is frozen, or one of them is about to be demoted
        return;
    }
    if (one.generation == two.generation) {
        if (one.data == two.data && one.up_to_date == two.up_to_date) {
            join(1, 2);
        } else if (one.primary || two.primary) {
            join(one.primary ? 1 : 2, one.primary ? 2 : 1);
        } else {
            // Else the one that crashed as primary, which has what the other may lack.
            const bool first = one.up_to_date != two.up_to_date
                                   ? one.up_to_date
                                   : one.data.size() >= two.data.size();
            join(first ? 1 : 2, first ? 2 : 1);
        }
    } else if (older(one.generation, two.generation)) {
        join(2, 1);
    } else if (older(two.generation, one.generation)) {
        join(1, 2);
    } else {
        wrong("split brain");
    }
}

// Two that do not fit each other try no more.
void world::give_up() {
    for (engine* each : {&of(1), &of(2)}) {
        each->barred = true;
        ++each->refusals;
        each->unsaid = true;
    }
}

// Who must become sync target leaves the set first. A Primary never is one.
void world::join(node_id source, node_id target) {
    engine& from = of(source);
    engine& to = of(target);
    const bool same = from.data == to.data && from.generation == to.generation;
    if (!same && to.primary) {
        give_up();
        return;
    }
    if (!from.up_to_date) {
        return; // nobody has good data: for a person to decide
    }
    if (!same || !to.up_to_date) {
        to.unsaid = to.unsaid || !to.leaving;
        to.leaving = true;
        if (in_set(target)) {
            return;
        }
        to.up_to_date = false;
        to.resyncing = true;
    }
    for (engine* each : {&from, &to}) {
        each->connected = true;
        each->leaving = false;
        each->free = false;
        each->request.reset();
        each->asked = false;
        each->lease_from = now_;
        each->unsaid = true;
    }
}

void world::write_something(node_id node) {
    engine& its = of(node);
    if (its.pending || !(its.connected || its.free)) {
        return; // frozen
    }
    const write what = ++last_write_;
    its.data.insert(what);
    its.pending = what;
    if (its.free) {
        acknowledge(node, what);
        its.pending.reset();
    }
}

void world::replicate(node_id node) {
    engine& its = of(node);
    engine& peer = of(other(node));
    if (!its.pending || !really_connected()) {
        return;
    }
    if (peer.up_to_date) {
        peer.data.insert(*its.pending);
        its.lease_from = now_;
    }
    acknowledge(node, *std::exchange(its.pending, std::nullopt));
}

void world::acknowledge(node_id node, write what) {
    acknowledged_.push_back(what);
    check_has_everything(node, "acknowledges a write");
}

// Of an engine that completes reads now.
void world::read(node_id node) {
    const engine& its = of(node);
    if (its.free || now_ < its.lease_from + lease) {
        check_has_everything(node, "reads");
    }
}

void world::check_has_everything(node_id node, const char* doing) {
    const auto& data = of(node).data;
    for (const write each : acknowledged_) {
        if (!data.contains(each)) {
            wrong(fmt::format("node {} {} without write {}, which was acknowledged", node, doing,
                              each));
            return;
        }
    }
}

void world::obey(node_id node) {
    engine& its = of(node);
    const engine_command what = its.commands.front();
    its.commands.pop_front();
    switch (what) {
    case engine_command::isolate_primary:
    case engine_command::demote:
    case engine_command::adjust:
        std::abort(); // the arbiter of a pair gives none of these
    case engine_command::drop_link:
        its.barred = its.running;
        its.unsaid = true;
        if (its.connected) {
            lose_link(node);
        }
        say(node);
        nodes_.at(node).mind->link_dropped(name);
        break;
    case engine_command::connect:
        its.barred = false;
        its.unsaid = true;
        break;
    case engine_command::outdate: {
        const bool done = its.running && !its.primary && !its.connected && !its.promoting;
        its.up_to_date = its.up_to_date && !done;
        say(node);
        nodes_.at(node).mind->outdated(name, done);
        break;
    }
    case engine_command::disconnect:
        break; // nobody leaves here
    case engine_command::check_peer:
        nodes_.at(node).mind->peer_checked(name, its.connected && really_connected());
        break;
    case engine_command::outdate_peer:
        nodes_.at(node).mind->peer_noted(name);
        break;
    case engine_command::promote:
        promote(node);
        break;
    case engine_command::promote_alone:
        promote(node);
        if (its.promoting) {
            answer(node, *its.request, fence_answer::outdated);
        }
        break;
    case engine_command::demote_with_errors:
        replicate(node); // with a peer nothing is frozen: what is under way gets there
        its.primary = false;
        end_promotion(node);
        its.free = false;
        its.pending.reset();
        its.request.reset();
        its.unsaid = true;
        break;
    }
}

void world::promote(node_id node) {
    engine& its = of(node);
    const bool can = its.running && its.up_to_date && !(its.connected && of(other(node)).primary);
    if (can && its.connected) {
        its.primary = true;
        its.promoted = true;
        ++promotions_;
        check_has_everything(node, "is promoted");
    } else if (can) {
        its.promoting = true; // and connects to nobody meanwhile
        its.leaving = false;
        its.request = ++last_request_;
        its.asked = false;
    }
    its.unsaid = true;
    if (!can) {
        its.promoted = false;
    }
}

} // namespace lockstep::arbiter::test
