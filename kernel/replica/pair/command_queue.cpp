#include "kernel/replica/pair/command_queue.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

using wire::command;

namespace {

constexpr unsigned tries_max = 20;

bool names_connection(const state_change& wanted) {
    const auto field = change_to(connection::standalone).mask;
    return (wanted.mask & field) != 0;
}

bool names_role(const state_change& wanted) {
    const auto fields = change_to(role::primary).with_peer(role::primary).mask;
    return (wanted.mask & fields) != 0;
}

bool resizes(const volume& target) {
    return target.resizing || notes(at_peer(target)).size_asked;
}

// Its source is still Connected while before-resync-source runs.
bool sync_of_new_part_is_due(const peer_volume& target) {
    return target.state.connection == connection::connected && target.run.helper_running;
}

// A verify or a full sync, of a disk whose comparison may begin a resync of its own.
bool disturbs_attach(const volume* target, const state_change& wanted) {
    return target != nullptr && target->state.disk == disk::negotiating &&
           names_connection(wanted) &&
           state::apply(at_peer(*target).whole_state(), wanted).connection > connection::connected;
}

// Not with DRBD 9, which compares a new disk only after the two have parted.
bool compares_disk(const machinery& all) {
    return !peer_of(all).link.rules.peer_is_drbd_9 &&
           any_volume(all, [](const volume& each) { return each.state.disk == disk::negotiating; });
}

// Our demotion is not on disk yet. If both lost power now, we would be a Primary that crashed as
// well, and could become the source. Only with protocol C do we have all that the other has
// flushed.
bool overtakes_demotion(const machinery& all, const state_change& wanted) {
    return names_role(wanted) && pair_of(all).unstored_demotions > 0 &&
           peer_of(all).net.protocol != options::protocol::c;
}

// A Primary would refuse that itself if it had heard already what has become of our disk.
bool peer_gives_up_last_disk(const state::volume_state& now, const state_change& wanted) {
    return now.peer_role == role::primary && now.disk < disk::up_to_date &&
           now.peer_disk == disk::up_to_date && state::apply(now, wanted).peer_disk == disk::failed;
}

bool starts_full_sync(const state_change& wanted) {
    return wanted == change_to(connection::starting_sync_s) ||
           wanted == change_to(connection::starting_sync_t);
}

// A volume leaves the connection: it is taken out of the resource.
bool is_removal(const state_change& wanted) {
    return wanted == change_to(connection::wf_report_params);
}

verdict verdict_of(vote given) {
    const verdict refusal =
        given == vote::no ? verdict::refused_by_peer : verdict::concurrent_change;
    return given == vote::yes ? verdict::success : refusal;
}

vote vote_of(verdict result) {
    if (result == verdict::concurrent_change || result == verdict::in_transient_state) {
        return vote::retry;
    }
    return result >= verdict::success ? vote::yes : vote::no;
}

} // namespace

command_queue::command_queue(machinery& all)
    : all_(all), retry_(all.clock, [this] {
          if (active_) {
              begin(jobs_.front());
          }
      }) {}

void command_queue::change_volume(volume& target, const state_change& wanted, on_outcome done) {
    jobs_.push_back({false, target.number, wanted, std::move(done), false, 0});
    next();
}

void command_queue::change_resource(const state_change& wanted, on_outcome done) {
    jobs_.push_back({true, 0, wanted, std::move(done), false, 0});
    next();
}

void command_queue::next() {
    if (active_ || jobs_.empty()) {
        return;
    }
    active_ = true;
    begin(jobs_.front());
}

bool command_queue::needs_peer(const job& current) const {
    if (!peer_of(all_).link.up || !peer_of(all_).is_connected() ||
        pair_of(all_).connecting.is_open()) {
        return false;
    }
    const auto changes_peer = [&current](const volume& each) {
        const state::volume_state now = at_peer(each).whole_state();
        return state::needs_cluster_wide(now, state::apply(now, current.wanted));
    };
    if (!current.whole_resource) {
        const volume* target = all_.find(current.number);
        return target != nullptr && changes_peer(*target);
    }
    if (all_.volumes.empty()) {
        return names_connection(current.wanted) &&
               state::disconnect_needs_peer(
                   connection::connected,
                   state::apply(pair_of(all_).common_state(), current.wanted).connection);
    }
    return any_volume(all_, changes_peer);
}

void command_queue::begin(job& current) {
    const volume* target = current.whole_resource ? nullptr : all_.find(current.number);
    if (!current.whole_resource && target == nullptr) {
        finish(verdict::unknown_error);
        return;
    }
    if (target != nullptr && is_removal(current.wanted) && !at_peer(*target).connected()) {
        finish(verdict::nothing_to_do); // there is nothing left to leave
        return;
    }
    // What we would refuse ourselves the peer is not bothered with.
    const verdict own = judge(current);
    if (own == verdict::in_transient_state && !std::exchange(current.waited, true)) {
        pair_of(all_).handshake.when_over([this] { all_.defer([this] { begin(jobs_.front()); }); });
        return;
    }
    if (own < verdict::success || own == verdict::nothing_to_do) {
        finish(own);
        return;
    }
    if (disturbs_resize(target, current.wanted) || disturbs_attach(target, current.wanted)) {
        try_later(current);
        return;
    }
    if (!needs_peer(current)) {
        finish(apply(current));
        return;
    }
    if (peer_of(all_).is_numbered()) {
        propose(current);
        return;
    }
    current.sent = true;
    const state_change asked =
        peer_of(all_).link.rules.peer_is_drbd_9 ? state::to_drbd_9(current.wanted) : current.wanted;
    const wire::state_request request{asked.mask, asked.value};
    if (!current.whole_resource) {
        peer_of(all_).link.send(channel::data, current.number, command::state_chg_req, request);
        return;
    }
    // Roles are asked for with the first volume, as the in-kernel DRBD does, that the peer has.
    const bool is_connection = names_connection(current.wanted);
    if (is_connection && peer_of(all_).link.rules.has_ack_flags()) {
        peer_of(all_).link.send(channel::data, 0, command::conn_st_chg_req, request);
    } else {
        const auto known = std::ranges::find_if(
            all_.volumes, [](const auto& entry) { return at_peer(*entry.second).connected(); });
        peer_of(all_).link.send(channel::data,
                                known == all_.volumes.end() ? volume_number{0} : known->first,
                                command::state_chg_req, request);
    }
}

verdict command_queue::judge(const job& current) const {
    if (current.whole_resource) {
        return pair_of(all_).states.try_change_all(current.wanted);
    }
    const volume* target = all_.find(current.number);
    return target == nullptr ? verdict::unknown_error
                             : pair_of(all_).states.try_change(*target, current.wanted);
}

void command_queue::propose(job& current) {
    pair_transactions& commits = pair_of(all_).commits;
    if (!commits.is_free()) {
        commits.when_free([this] { begin(jobs_.front()); });
        return;
    }
    current.sent = true;
    // DRBD 9 compares the volumes whose disks are declared good together with the role.
    const bool is_for_all =
        current.whole_resource || (names_role(current.wanted) && all_.common.role != role::primary);
    commits.prepare(is_for_all ? wire::whole_resource : current.number, current.wanted,
                    [this, &commits](vote given, const wire::twopc_reply&) {
                        const job& asked = jobs_.front();
                        const bool stands = given == vote::yes &&
                                            judge(asked) >= verdict::success &&
                                            !disturbs_attach(all_.find(asked.number), asked.wanted);
                        stands ? commits.commit() : commits.abort();
                        if (asked.sent) {
                            reply_received(static_cast<std::int32_t>(verdict_of(given)));
                        }
                    });
}

// A verify or a full sync: while both nodes are Connected for the sync of a new part to begin. And
// a change of roles, by which both decide who is its source.
bool command_queue::disturbs_resize(const volume* target, const state_change& wanted) const {
    if (names_role(wanted) && any_volume(all_, [](const volume& each) {
            return at_peer(each).connected() && resizes(each);
        })) {
        return true;
    }
    return target != nullptr && (resizes(*target) || sync_of_new_part_is_due(at_peer(*target))) &&
           names_connection(wanted) &&
           state::apply(at_peer(*target).whole_state(), wanted).connection > connection::connected;
}

verdict command_queue::apply(const job& current) {
    if (current.whole_resource) {
        return request_state(all_, current.wanted);
    }
    volume* target = all_.find(current.number);
    return target == nullptr ? verdict::unknown_error : request_state(*target, current.wanted);
}

bool command_queue::leaves_peer(const job& current) const {
    return current.whole_resource && names_connection(current.wanted) &&
           state::apply(pair_of(all_).common_state(), current.wanted).connection <
               connection::connected;
}

void command_queue::finish(verdict result) {
    job ended = std::move(jobs_.front());
    jobs_.pop_front();
    active_ = false;
    if (volume* target = all_.find(ended.number)) {
        target->retry_pump = true; // asks_to_detach() held it up
    }
    ended.done(outcome_of(result));
    next();
}

void command_queue::when_answered(std::function<void()> then) {
    if (is_asking()) {
        behind_answer_.push_back(std::move(then));
    } else {
        then();
    }
}

void command_queue::heard() {
    if (leaves_peer(jobs_.front())) {
        all_.writes.thawed(); // asks_to_part() held them up
    }
    for (auto& then : std::exchange(behind_answer_, {})) {
        all_.defer(std::move(then));
    }
}

void command_queue::try_later(job& current) {
    if (current.tries++ >= tries_max) {
        finish(verdict::concurrent_change);
        return;
    }
    retry_.arm(all_.now() + milliseconds(20 + all_.world.random_number() % 80));
}

bool command_queue::asks_about(const volume& target) const {
    return is_asking() && !jobs_.front().whole_resource && jobs_.front().number == target.number;
}

bool command_queue::asks_for_sync(const volume& target) const {
    return asks_about(target) && names_connection(jobs_.front().wanted);
}

bool command_queue::asks_for_role() const {
    return is_asking() && names_role(jobs_.front().wanted);
}

bool command_queue::asks_to_part() const {
    return is_asking() && leaves_peer(jobs_.front());
}

bool command_queue::asks_to_detach(const volume& target) const {
    return asks_about(target) &&
           state::apply(at_peer(target).whole_state(), jobs_.front().wanted).disk == disk::failed;
}

void command_queue::reply_received(std::int32_t code) {
    if (!is_asking()) {
        peer_of(all_).protocol_error("the peer sent an unexpected state change reply");
        return;
    }
    job& current = jobs_.front();
    current.sent = false;
    heard();
    const auto result = static_cast<verdict>(code);
    if (result == verdict::concurrent_change && current.tries < tries_max) {
        // The peer wants to change something itself, and goes first.
        try_later(current);
        return;
    }
    if (result < verdict::success && leaves_peer(current) && compares_disk(all_)) {
        // To be let go it has to store that it is behind, which it can't do yet.
        try_later(current);
        return;
    }
    if (result < verdict::success) {
        all_.log(log_level::notice,
                 fmt::format("refused by the peer: {} ({})", state::text(result), code));
        finish(verdict::refused_by_peer);
        return;
    }
    if (disturbs_attach(all_.find(current.number), current.wanted)) {
        marker("answer-meets-next-disk");
        // It was asked for the disk before this one. The peer ends it when it hears of that loss.
        finish(verdict::no_local_disk);
        return;
    }
    const verdict own = apply(current);
    if (own < verdict::success && leaves_peer(current)) {
        // The peer waits for the end of this connection: they meet anew.
        peer_of(all_).reconnect("the agreed disconnect is no longer possible");
    } else if (own == verdict::no_up_to_date_disk && starts_full_sync(current.wanted)) {
        peer_of(all_).reconnect(
            "the peer has agreed to a full sync, whose source has had an error since");
    } else if (peer_of(all_).is_numbered() && leaves_peer(current)) {
        current.is_committed = true;
        pair_of(all_).commits.await_close(
            [this] { peer_of(all_).disconnect_at_once({}, parting::by_command); });
        return;
    }
    finish(own);
}

void command_queue::link_lost() {
    if (active_ && std::exchange(jobs_.front().is_committed, false)) {
        all_.defer([this] { finish(verdict::success); });
    }
    if (!is_asking()) {
        return;
    }
    // Nobody answers any more: judged again, now that we are alone.
    jobs_.front().sent = false;
    heard();
    all_.defer([this] {
        if (active_ && !jobs_.front().sent) {
            begin(jobs_.front());
        }
    });
}

// Empty: the request has been refused.
std::optional<state_change> command_queue::wish_of_peer(volume_number number, bool is_connection,
                                                        const wire::state_request& request) {
    const replica::link& link = peer_of(all_).link;
    const state_change asked{request.mask, request.value};
    const auto wanted =
        state::to_peer_view(link.rules.peer_is_drbd_9 ? state::from_drbd_9(asked) : asked);
    if (const bool ours_goes_first = is_asking() && link.resolve_conflicts;
        ours_goes_first || !wanted) {
        answer(number, is_connection,
               ours_goes_first ? verdict::concurrent_change : verdict::not_supported);
        return std::nullopt;
    }
    return wanted;
}

void command_queue::answer(volume_number number, bool is_connection, verdict result) {
    // Whose wish goes first is settled by asking again: nobody has to know.
    if (result < verdict::success && result != verdict::concurrent_change) {
        all_.log(log_level::notice, fmt::format("the peer asked for a change of state, refused: {} "
                                                "({})",
                                                state::text(result), static_cast<int>(result)));
    }
    if (peer_of(all_).is_numbered()) {
        pair_of(all_).commits.answer(vote_of(result));
        return;
    }
    const bool is_for_all = is_connection && peer_of(all_).link.rules.has_ack_flags();
    peer_of(all_).link.send(channel::meta, is_for_all ? 0 : number,
                            is_for_all ? command::conn_st_chg_reply : command::state_chg_reply,
                            wire::state_reply{static_cast<std::int32_t>(result)});
}

// The peer writes alone as soon as it hears that we are Outdated: our disk says so before that.
void command_queue::answer_when_stored(volume_number number, bool is_connection, verdict result,
                                       bool after_demotion) {
    const bool falls_behind = any_volume(all_, [](const volume& each) {
        return each.disk != nullptr && each.state.disk == disk::outdated &&
               each.disk->superblock_dirty();
    });
    if (result < verdict::success || !(falls_behind || after_demotion)) {
        answer(number, is_connection, result);
        return;
    }
    pair_of(all_).generations.store_all(peer_of(all_).while_connected(
        [this, number, is_connection, result, after_demotion](bool stored) {
            if (!stored && peer_of(all_).common.connection == connection::tear_down) {
                // For a peer that is lost it asks fence-peer.
                peer_of(all_).sent.connect_again("our disk could not store that it is Outdated");
            } else if (!stored && after_demotion) {
                peer_of(all_).sent.connect_again(
                    "our disk was lost before the peer could be promoted");
            } else {
                answer(number, is_connection, result);
            }
        }));
}

void command_queue::request_received(volume& target, const wire::state_request& request) {
    const auto wanted = wish_of_peer(target.number, false, request);
    if (!wanted) {
        return;
    }
    if (disturbs_resize(&target, *wanted) || disturbs_attach(&target, *wanted)) {
        answer(target.number, false, verdict::concurrent_change);
        return;
    }
    if (peer_gives_up_last_disk(at_peer(target).whole_state(), *wanted)) {
        answer(target.number, false, verdict::no_up_to_date_disk);
        return;
    }
    if (peer_removes(target, *wanted)) {
        pair_of(all_).handshake.peer_removes(at_peer(target));
        answer(target.number, false, verdict::success);
        return;
    }
    // Below 100 the connection is asked for this way too.
    const auto after = state::apply(at_peer(target).whole_state(), *wanted);
    const bool leaves = after.connection < connection::connected && names_connection(*wanted);
    const bool after_demotion = overtakes_demotion(all_, *wanted);
    const verdict result = leaves ? request_state(all_, *wanted) : request_state(target, *wanted);
    answer_when_stored(target.number, false, result, after_demotion);
    if (target.disk != nullptr) {
        target.disk->store_superblock();
    }
}

// A fact rather than a question: the peer's disk is gone, and it takes its volume away whatever the
// answer is.
bool command_queue::peer_removes(const volume& target, const state_change& wanted) {
    return is_removal(wanted) && at_peer(target).connected() &&
           at_peer(target).state.peer_disk < disk::inconsistent;
}

// It was asked before the peer heard that the volume is gone. A disk there is no business of ours
// any more.
void command_queue::request_for_missing(volume_number number, const wire::state_request& request) {
    const auto disks = change_to(disk::up_to_date).mask;
    answer(number, false,
           (request.mask & ~disks) == 0 ? verdict::success : verdict::need_connection);
}

void command_queue::proposal_received(volume_number about, const state_change& asked) {
    const state_change on_wire = state::to_drbd_9(asked);
    const wire::state_request request{on_wire.mask, on_wire.value};
    if (volume* const target = all_.find(about)) {
        request_received(*target, request);
        return;
    }
    const auto wanted = state::to_peer_view(asked);
    if (about != wire::whole_resource || !wanted) {
        answer(about, false, verdict::not_supported);
    } else if (names_connection(asked)) {
        connection_request_received(request);
    } else if (disturbs_resize(nullptr, *wanted)) {
        answer(about, false, verdict::concurrent_change);
    } else {
        const bool after_demotion = overtakes_demotion(all_, *wanted);
        answer_when_stored(about, false, grant_role(*wanted), after_demotion);
        pair_of(all_).generations.store_all();
    }
}

// By force it says UpToDate of all its disks, and means those that need it.
verdict command_queue::grant_role(const state_change& wanted) {
    const auto needs_force = [](const volume& each) {
        const state::disk there = at_peer(each).state.peer_disk;
        return there >= disk::inconsistent && there < disk::up_to_date &&
               each.state.disk < disk::up_to_date;
    };
    volume* meant = nullptr;
    for (auto& [number, each] : all_.volumes) {
        if (at_peer(*each).connected() &&
            (meant == nullptr || (!needs_force(*meant) && needs_force(*each)))) {
            meant = each.get();
        }
    }
    return meant != nullptr ? request_state(*meant, wanted) : request_state(all_, wanted);
}

void command_queue::connection_request_received(const wire::state_request& request) {
    const auto wanted = wish_of_peer(0, true, request);
    if (!wanted) {
        return;
    }
    verdict result = request_state(all_, *wanted);
    if (all_.volumes.empty() && result >= verdict::success) {
        peer_of(all_).common.connection = connection::tear_down;
        result = verdict::success;
    }
    answer_when_stored(0, true, result, false);
}

} // namespace lockstep::replica
