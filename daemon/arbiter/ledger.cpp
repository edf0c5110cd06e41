#include "daemon/arbiter/ledger.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/arbiter/codec.hpp"
#include "daemon/arbiter/restored_state.hpp"

namespace lockstep::arbiter {

ledger::ledger(node_id self, const std::optional<ledger_state>& kept, std::uint64_t nonce,
               ledger_ports& ports)
    : self_(self), ports_(ports), state_(kept.value_or(ledger_state{})), exchange_(self, nonce),
      writer_(state_, [&ports](const ledger_state& state) { ports.store(state); }) {}

// --- a configuration becomes a view ---

void ledger::configured(const node_set& members) {
    exchange_.configured(members);
    right_wait_.group_changed(true, ports_.now());
    for (const node_id each : members) {
        who_.excused.erase(each);
    }
    leave_view(phase::gathering);
    start_over();
}

void ledger::alone() {
    exchange_.alone();
    right_wait_.group_changed(false, ports_.now());
    leave_view(phase::alone);
}

void ledger::start_over() {
    device_.view_begins();
    ports_.broadcast(exchange_.announce());
}

void ledger::leave_view(phase next) {
    const bool was_open = open();
    ++revision_;
    phase_ = next;
    exchange_.forget_states();
    view_ = 0;
    best_ = {};
    who_.voters.clear();
    who_.steady.clear();
    who_.sole.reset();
    restored_.clear();
    counted_.clear();
    promised_.clear();
    told_promise_ = false;
    told_vote_ = false;
    cluster_ = {};
    resources_.clear();
    if (was_open) {
        ports_.view_moved();
    }
}

void ledger::delivered(node_id from, const message& what) {
    if (!members().contains(from)) {
        return;
    }
    ++revision_;
    std::visit([&](const auto& each) { receive(from, each); }, what);
}

void ledger::receive(node_id from, const present& what) {
    if (!exchange_.take(from, what)) {
        return;
    }
    leave_view(phase::gathering);
    if (exchange_.have_all_announced()) {
        ports_.broadcast(hello{exchange_.nonces(), state_, who_.excused, steady_,
                               device_.is_offered(), device_.claims_fencing()});
    }
}

void ledger::receive(node_id from, const hello& what) {
    if (phase_ == phase::gathering && exchange_.take(from, what)) {
        weigh();
    }
}

// What all members have is known, to all of them alike.
void ledger::weigh() {
    who_.excused = exchange_.excused();
    if (members().size() > 1) {
        device_.common_view_weighed(exchange_.device_terms(), is_sole_voter());
    }
    count_device();
    next_view_ = exchange_.newest_view() + 1;
    phase_ = phase::minority;
    note_restored_members();
    judge();
}

// A restored node stores the finding, so that it does not vote beside nodes that lack it either.
void ledger::note_restored_members() {
    if (state_.cluster.incarnation == 0) {
        return;
    }
    const merged_states found = exchange_.merged(state_.cluster.incarnation);
    restored_ = found.restored;
    for (const node_id each : restored_) {
        ports_.problem(fmt::format(
            "{} has an older state than it had before, so it was restored from an image or is a "
            "replaced machine: its disks are not in sync, and it has no vote until a majority of "
            "the others has stored that",
            ports_.name_of(each)));
    }
    if (restored_.contains(self_) && state_.votes) {
        state_.position = position_of(state_);
        state_.votes = false;
        merge_positions(state_.seen, found.best.seen);
        writer_.save();
    }
}

// Whether the members can form a view, which all of them find alike.
void ledger::judge() {
    std::set<std::uint64_t> clusters = exchange_.clusters();
    if (clusters.size() > 1) {
        ports_.problem("nodes of different clusters are in one group");
    }
    std::erase_if(clusters, [&](std::uint64_t each) { return !can_form(each); });
    if (clusters.size() != 1 || !belongs(state_, *clusters.begin())) {
        return;
    }
    can_form(*clusters.begin());
    view_ = next_view_;
    phase_ = phase::promising;
    state_.promised = view_;
    renew_sole_voter();
    writer_.save();
}

// Finds what is best of that cluster; whether those who have it can decide.
bool ledger::can_form(std::uint64_t incarnation) {
    merged_states found = exchange_.merged(incarnation);
    for (const std::string& name : found.conflicts) {
        ports_.problem(fmt::format("two different records of {} have one version", name));
    }
    best_ = std::move(found.best);
    shrunk_.merge(found.shrunk);
    who_.voters = found.voters;
    who_.steady = found.steady;
    who_.sole = lone_half(best_.cluster, who_.voters);
    if (who_.sole && (format() < codec_format_of_two_nodes ||
                      right_waits_for() != stored_right_wait::obstacle::none ||
                      !may_decide_alone(exchange_.state_of(*who_.sole), *who_.sole))) {
        who_.sole.reset();
    }
    return decided_by(members());
}

// The holder stores the right together with its promise. The other members get it with the view.
void ledger::renew_sole_voter() {
    who_.sole = format() >= codec_format_of_two_nodes ? lone_half(best_.cluster, who_.voters)
                                                      : std::nullopt;
    if (who_.sole) {
        best_.resources[sole_voter_record] = right_to_decide_alone(*who_.sole, view_);
    }
    if (who_.sole == self_) {
        state_.resources[sole_voter_record] = best_.resources[sole_voter_record];
    }
}

// The other node has got its vote back or was removed, so a new view must end the right.
void ledger::end_sole_view() {
    if (who_.sole == self_ && cluster_.committed && state_.cluster.before.empty() &&
        !lone_half(state_.cluster, who_.voters) && !is_restarting()) {
        start_over();
    }
}

bool ledger::decided_by(const node_set& nodes) const {
    return decisive(open() ? state_.cluster : best_.cluster, nodes, who_);
}

void ledger::receive(node_id from, const promised& what) {
    if (what.view != view_ || phase_ != phase::promising) {
        return;
    }
    promised_.insert(from);
    if (decided_by(promised_)) {
        open_view();
    }
}

void ledger::open_view() {
    phase_ = phase::open;
    right_wait_.end();
    steady_ = who_.sole.value_or(self_) == self_; // no other node can win beside a sole voter
    if (members().size() > 1 && !who_.sole) {
        device_.common_view_opened(exchange_.device_terms(),
                                   !exchange_.is_own_announcement_pending());
        count_device();
    }
    state_.cluster = best_.cluster;
    state_.resources = std::move(best_.resources);
    state_.cluster.at.view = view_;
    for (auto& [name, record] : state_.resources) {
        record.at.view = view_;
    }
    merge_positions(state_.seen, best_.seen);
    save();
    ports_.view_moved();
}

// In an open view.
void ledger::save() {
    if (state_.votes && members().size() > 1) {
        state_.position = position_of_records(state_);
    }
    writer_.save();
}

// --- the stored right to decide alone ---

stored_right_wait::obstacle ledger::right_waits_for() const {
    return phase_ == phase::minority && members().size() == 1 && state_.votes && is_sole_voter()
               ? right_wait_.waits_for()
               : stored_right_wait::obstacle::none;
}

instant ledger::wakes_at() const {
    const bool waits = right_waits_for() != stored_right_wait::obstacle::none;
    return std::min(device_.waits_until(), waits ? right_wait_.ends_at() : never);
}

void ledger::network_changed(bool has_link, instant join_time) {
    right_wait_.network_changed(has_link, join_time, ports_.now());
}

void ledger::trust_stored_right() {
    const bool has_waited = right_waits_for() != stored_right_wait::obstacle::none;
    right_wait_.end();
    if (has_waited) {
        ++revision_;
        judge();
    }
}

void ledger::timer() {
    follow_device(false);
    if (right_wait_.ends_at() <= ports_.now()) {
        trust_stored_right();
    }
}

// --- the quorum device ---

void ledger::claim_fencing(bool is_claimed) {
    follow_device(device_.claim_fencing(is_claimed));
}

void ledger::was_in_contact(instant when) {
    if (open() && members().size() == 2) {
        device_.was_in_contact(when);
    }
}

void ledger::device_connected(std::uint64_t connection) {
    right_wait_.device_connected(connection != 0, ports_.now());
    follow_device(device_.connected(connection));
}

void ledger::corosync_counted(bool is_quorate, bool is_alone) {
    right_wait_.corosync_counted(is_quorate, ports_.now());
    follow_device(device_.counted(is_quorate, is_alone));
}

void ledger::follow_device(bool needs_common_view) {
    const bool had_vote = device_.has_vote();
    count_device();
    if (needs_common_view && members().size() == 2) {
        start_over();
    } else if (device_.has_vote() && !had_vote && phase_ == phase::minority) {
        judge();
    }
}

void ledger::count_device() {
    if (members().size() == 1) {
        device_.take_vote(ports_.now());
    } else {
        device_.is_not_alone();
    }
    who_.has_device_vote = device_.has_vote();
    who_.allows_fencing = device_.allows_fencing();
}

// --- the disk ---

void ledger::stored() {
    writer_.stored();
    if (std::exchange(founded_, false) && phase_ != phase::alone) {
        start_over();
    }
    tell_what_is_stored();
    writer_.catch_up();
}

void ledger::store_failed() {
    writer_.failed();
    ports_.problem("the record could not be written: this node does not vote until it can");
}

void ledger::tell_what_is_stored() {
    if (view_ == 0 || writer_.written().promised != view_) {
        return;
    }
    if (phase_ == phase::promising && !std::exchange(told_promise_, true)) {
        ports_.broadcast(promised{view_});
    }
    if (open()) {
        tell_records();
        if (writer_.written().votes && !who_.voters.contains(self_) &&
            !std::exchange(told_vote_, true)) {
            ports_.broadcast(votes_again{view_});
        }
    }
}

void ledger::tell_records() {
    acknowledged all{view_, {}};
    const auto add = [&](const std::string& name, const record_head& record, progress& known) {
        if (record.at.view == view_ && known.told != record.at.counter) {
            known.told = record.at.counter;
            all.records.push_back({name.empty(), name, record.at.counter, record.lineage});
        }
    };
    add("", writer_.written().cluster, cluster_);
    for (const auto& [name, record] : writer_.written().resources) {
        add(name, record, resources_[name]);
    }
    if (!all.records.empty()) {
        ports_.broadcast(all);
    }
}

// --- commits ---

void ledger::receive(node_id from, const acknowledged& what) {
    if (what.view != view_ || !open()) {
        return;
    }
    std::uint64_t counted = 0;
    for (const acknowledged::entry& each : what.records) {
        const auto found = state_.resources.find(each.resource);
        if (!each.cluster && found == state_.resources.end()) {
            continue;
        }
        const record_head& record =
            each.cluster ? static_cast<const record_head&>(state_.cluster) : found->second;
        if (each.counter == record.at.counter && each.lineage != record.lineage) {
            ports_.problem(fmt::format("{} has a different record of {} under the same version, so "
                                       "its vote is ignored. If its state file was restored or "
                                       "copied, delete that file and restart its lockstepd",
                                       ports_.name_of(from),
                                       each.cluster ? "the cluster" : each.resource));
            continue;
        }
        progress& known = each.cluster ? cluster_ : resources_[each.resource];
        counted += each.counter - std::exchange(known.acknowledged[from], each.counter);
        check(each.resource, record, known);
    }
    note_position(from, counted);
    regain_vote();
    end_sole_view();
}

// An older daemon stores no position of its own.
void ledger::note_position(node_id of, std::uint64_t counted) {
    const version reached{view_, counted_[of] += counted};
    if (of != self_ && format() >= codec_format_of_positions && state_.seen[of] < reached) {
        state_.seen[of] = reached;
        writer_.save();
    }
}

void ledger::check_all() {
    check("", state_.cluster, cluster_);
    for (const auto& [name, record] : state_.resources) {
        check(name, record, resources_[name]);
    }
    regain_vote();
}

void ledger::check(std::string_view name, const record_head& record, progress& known) {
    if (known.committed) {
        return;
    }
    node_set have;
    for (const auto& [node, counter] : known.acknowledged) {
        if (counter >= record.at.counter) {
            have.insert(node);
        }
    }
    if (!decided_by(have)) {
        return;
    }
    known.committed = true;
    if (&known != &cluster_) {
        ports_.committed(name);
        return;
    }
    ports_.cluster_committed();
    finish_change_of_voters();
}

void ledger::finish_change_of_voters() {
    if (!state_.cluster.before.empty() && self_ == *members().begin()) {
        propose_cluster(finish_nodes{});
    }
}

// What a majority has committed in this view is all that this node could have known.
void ledger::regain_vote() {
    if (state_.votes || !cluster_.committed) {
        return;
    }
    for (const auto& [name, record] : state_.resources) {
        const auto known = resources_.find(name);
        if (known == resources_.end() || !known->second.committed) {
            return;
        }
    }
    state_.votes = true;
    save();
}

void ledger::receive(node_id from, const votes_again& what) {
    if (what.view == view_ && open()) {
        who_.voters.insert(from);
        check_all();
        end_sole_view();
    }
}

void ledger::receive(node_id /*from*/, const excuse& what) {
    if (!knows_all() || members().contains(what.node)) {
        return; // said in an earlier configuration
    }
    who_.excused.insert(what.node);
    if (members().size() == 1 && state_.cluster.nodes.contains(what.node)) {
        device_.other_is_off(ports_.now());
        count_device();
    }
    if (phase_ == phase::minority) {
        judge();
    } else if (open()) {
        check_all();
    }
}

// --- changes ---

void ledger::receive(node_id from, const proposal& what) {
    if (!open()) {
        return;
    }
    const node_id first = *members().begin();
    if (what.is == proposal::stage::asked) {
        if (self_ == first) {
            order(from, what);
        }
    } else if (from == first) {
        const bool accepted = what.is == proposal::stage::ordered && judge(what);
        if (!what.cluster && what.proposer == self_) {
            ports_.judged(what.resource, accepted);
        }
        if (accepted) {
            save();
        } else if (what.cluster && what.is == proposal::stage::ordered) {
            finish_change_of_voters(); // this void proposal may have taken the place of that one
        }
    }
}

// Once a proposal upon a version is on its way, no other one is ordered. If it turns out to be void
// it is so for everybody, and the next one may come.
void ledger::order(node_id from, proposal what) {
    progress& known = what.cluster ? cluster_ : resources_[what.resource];
    const bool is_next = what.base == present_version(what) && known.ordered != what.base;
    what.is = is_next ? proposal::stage::ordered : proposal::stage::refused;
    what.proposer = from;
    if (is_next) {
        known.ordered = what.base;
    }
    ports_.broadcast(what);
}

version ledger::present_version(const proposal& of) const {
    const auto found = state_.resources.find(of.resource);
    return of.cluster                        ? state_.cluster.at
           : found != state_.resources.end() ? found->second.at
                                             : version{};
}

bool ledger::judge(const proposal& what) {
    const circumstances now{what.proposer, members()};
    progress& known = what.cluster ? cluster_ : resources_[what.resource];
    const auto found = state_.resources.find(what.resource);
    const resource_record present =
        found != state_.resources.end() ? found->second : resource_record{};
    auto next_cluster = what.cluster ? changed(state_.cluster, what.what, now) : std::nullopt;
    auto next = what.cluster ? std::nullopt : changed(present, what.what, now);
    if (what.base != present_version(what) || !(next || next_cluster)) {
        known.ordered.reset();
        return false;
    }
    if (next_cluster) {
        state_.cluster = *std::move(next_cluster);
    } else {
        next->at.view = view_;
        if (next->epoch != present.epoch || next->in_sync.size() > present.in_sync.size()) {
            shrunk_.erase(what.resource);
        }
        state_.resources[what.resource] = *std::move(next);
    }
    known.committed = false;
    return true;
}

bool ledger::propose(const std::string& resource, const change& what) {
    // A restored engine and a stale one may have a quorum without the one that has the data.
    if ((std::holds_alternative<join_by_quorum>(what) &&
         (format() < codec_format_of_mesh || shrunk_.contains(resource))) ||
        (std::holds_alternative<set_configuration>(what) && format() < codec_format_of_relations)) {
        return false;
    }
    const auto found = state_.resources.find(resource);
    const bool is_new = found == state_.resources.end();
    if (!open() || (!is_new && committed_resource(resource) == nullptr)) {
        return false;
    }
    ports_.broadcast(proposal{is_new ? version{} : found->second.at, false, resource, what});
    return true;
}

bool ledger::propose_cluster(const change& what) {
    if (committed_cluster() == nullptr) {
        return false;
    }
    ports_.broadcast(proposal{state_.cluster.at, true, {}, what});
    return true;
}

bool ledger::found_cluster(std::uint64_t incarnation, std::uint32_t votes) {
    if (state_.cluster.incarnation != 0 || !exchange_.clusters().empty() || incarnation == 0 ||
        votes == 0) {
        return false;
    }
    state_.votes = true;
    state_.cluster.incarnation = incarnation;
    state_.cluster.nodes = {{self_, votes}};
    founded_ = true;
    writer_.save();
    return true;
}

bool ledger::force_majority() {
    // If old voters return after all, this view outranks those that they formed meanwhile.
    constexpr std::uint64_t views_skipped = 1 << 20;
    if (phase_ != phase::minority || state_.cluster.incarnation == 0) {
        return false;
    }
    can_form(state_.cluster.incarnation);
    state_ = best_;
    ++revision_;
    state_.promised = next_view_ + views_skipped;
    state_.votes = true;
    state_.position = version{state_.promised, 0};
    state_.cluster.before.clear();
    state_.cluster.nodes.erase_if(
        [this](const auto& each) { return !who_.voters.contains(each.first); });
    state_.cluster.nodes[self_] = std::max(state_.cluster.nodes[self_], 1U);
    state_.cluster.at = {state_.promised, state_.cluster.at.counter + 1};
    for (auto& [name, record] : state_.resources) {
        record.held = !record.removed;
        record.at = {state_.promised, record.at.counter + 1};
    }
    founded_ = true;
    writer_.save();
    return true;
}

void ledger::say_off(node_id node) {
    if (phase_ != phase::alone && !members().contains(node)) {
        ports_.broadcast(excuse{node});
    }
}

node_set ledger::off_to_decide() const {
    if (phase_ != phase::minority) {
        return {};
    }
    node_set absent;
    for (const vote_list* list : {&best_.cluster.nodes, &best_.cluster.before}) {
        for (const auto& [node, votes] : *list) {
            if (!members().contains(node)) {
                absent.insert(node);
            }
        }
    }
    electorate without = who_;
    without.excused.insert(absent.begin(), absent.end());
    without.has_device_vote = device_.would_win_by_fencing(ports_.now());
    return decisive(best_.cluster, members(), without) ? absent : node_set{};
}

bool ledger::would_decide_without(node_id lost, bool is_fenced) const {
    node_set others = members();
    others.erase(lost);
    electorate then = who_;
    then.steady = others;
    then.has_device_vote |= device_.may_take_vote();
    if (is_fenced) {
        then.excused.insert(lost);
    }
    return open() && decisive(state_.cluster, others, then);
}

bool ledger::would_decide_with(const vote_list& nodes) const {
    cluster_record then;
    then.nodes = nodes;
    return open() && decisive(then, members(), who_);
}

node_set ledger::members_without_record() const {
    node_set found;
    for (const auto& [node, votes] : best_.cluster.nodes) {
        if (phase_ == phase::minority && members().contains(node) && !who_.voters.contains(node) &&
            !restored_.contains(node)) {
            found.insert(node);
        }
    }
    return found;
}

bool ledger::is_stuck_adding(node_id node) const {
    const cluster_record& list = best_.cluster;
    return members_without_record() == node_set{node} && list.nodes.size() == 2 &&
           list.before.size() == 1 && list.before.contains(self_);
}

const resource_record* ledger::committed_resource(const std::string& name) const {
    const auto known = resources_.find(name);
    return open() && known != resources_.end() && known->second.committed
               ? &state_.resources.at(name)
               : nullptr;
}

bool ledger::settled(const std::string& resource) const {
    if (!open()) {
        return phase_ == phase::alone || (phase_ == phase::minority && !is_restarting());
    }
    return cluster_.committed &&
           (!state_.resources.contains(resource) || committed_resource(resource) != nullptr);
}

const cluster_record* ledger::committed_cluster() const {
    return open() && cluster_.committed ? &state_.cluster : nullptr;
}

} // namespace lockstep::arbiter
