#include "daemon/arbiter/mesh_arbiter.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include "kernel/base/check.hpp"
#include "kernel/base/marker.hpp"

namespace lockstep::arbiter {

constexpr instant mesh_command_again_after = 1'000'000'000;
constexpr instant tie_breakers_lead = 600'000'000;
constexpr instant isolation_time = 6'000'000'000;
constexpr instant isolate_again_after = 30'000'000'000;

// The loss of the quorum and the demotion may be heard of together. Every demotion leaves the disk
// Consistent for a moment.
static bool may_have_given_way(const engine_facts& before, const engine_facts& now) {
    return before.lacks_quorum || before.superseded || now.lacks_quorum ||
           (before.up_to_date && !now.up_to_date && !now.consistent);
}

mesh_arbiter::mesh_arbiter(resource_settings settings, resource_ports& ports)
    : settings_(std::move(settings)), ports_(ports), has_parted_(settings_.link_dropped),
      predecessors_until_(has_parted_ ? ports.now() + settings_.command_limit() : 0) {}

void mesh_arbiter::engine(const engine_facts& now) {
    role_.expire(ports_.now());
    const bool is_same = engine_ && now.running && engine_->started == now.started;
    if (!is_same || engine_->primary != now.primary) {
        // One without a quorum may have demoted itself; and the daemon before this one may have
        // told it to.
        const bool is_unexplained = is_same && !role_.is_commanded() &&
                                    !engine_->is_auto_promoted &&
                                    !may_have_given_way(*engine_, now) && !role_.is_demoting() &&
                                    !is_before(now.started + 2 * mesh_command_again_after);
        marker("primary-has-given-way", is_same && engine_->primary && !role_.is_commanded() &&
                                            may_have_given_way(*engine_, now));
        const bool was_asked = std::exchange(asked_to_step_down_, false);
        role_.set_demoted_by_hand(is_same && engine_->primary && settings_.automatic &&
                                  (was_asked || is_unexplained));
        role_.role_reported();
    }
    engine_ = now;
    look();
}

void mesh_arbiter::record_committed() {
    proposed_ = false;
    look();
}

void mesh_arbiter::view_moved() {
    proposed_ = false;
    look();
}

void mesh_arbiter::judged(bool accepted) {
    proposed_ = accepted;
    look();
}

void mesh_arbiter::promoted(bool done) {
    role_.promotion_ended(done && engine_ && !engine_->primary,
                          ports_.now() + settings_.outdate_limit);
    if (!done) {
        refused_until_ = ports_.now() + mesh_command_again_after;
    }
    look();
}

// The engines' quorum protects the data, so the takeover goes on if the device has failed.
void mesh_arbiter::fenced(node_id node, bool /*done*/) {
    if (fencing_ == node) {
        fencing_tried_ = std::exchange(fencing_, std::nullopt);
        look();
    }
}

void mesh_arbiter::timer() {
    look();
}

void mesh_arbiter::want_primary(bool wanted, bool by_hand) {
    role_.want(wanted, by_hand);
    look();
}

void mesh_arbiter::steps_down(bool begun) {
    asked_to_step_down_ = asked_to_step_down_ && begun;
    role_.set_demoting(begun);
    look();
}

void mesh_arbiter::demoted() {
    role_.demotion_ended(ports_.now() + settings_.outdate_limit);
    look();
}

void mesh_arbiter::link_dropped() {
    linking_until_ = ports_.now() + mesh_command_again_after;
    look();
}

void mesh_arbiter::abandon() {
    if (engine_ && engine_->primary && engine_->lacks_quorum) {
        demote_with_errors();
    }
}

void mesh_arbiter::part(bool wanted) {
    parting_ = wanted;
    look();
}

void mesh_arbiter::configure(const resource_settings& settings) {
    settings_ = settings;
    look();
}

void mesh_arbiter::check_invariants() const {
    // Links that this daemon is dropping are recorded, so that it or its successor restores them.
    LOCKSTEP_CHECK(linking_until_ != never || has_parted_);
    LOCKSTEP_CHECK(!role_.is_commanded() || engine_);
    LOCKSTEP_CHECK(!role_.is_demoted_by_hand() || (engine_ && !engine_->primary));
}

void mesh_arbiter::look() {
    check_invariants();
    role_.expire(ports_.now());
    waits_for_ = next_step();
    instant next = role_.next_deadline();
    for (const instant each :
         {linking_until_, refused_until_, joined_until_, predecessors_until_, isolate_at_}) {
        next = is_before(each) ? std::min(next, each) : next;
    }
    ports_.set_timer(next);
}

role_arbiter::reason mesh_arbiter::next_step() {
    if (!engine_) {
        return reason::no_engine;
    }
    keep_links();
    if (fencing_tried_ && ports_.members().contains(*fencing_tried_)) {
        fencing_tried_.reset();
    }
    const resource_record* const record = ports_.record();
    if (record == nullptr || proposed_) {
        return record == nullptr ? reason::no_majority : reason::commit;
    }
    const bool holds = record->primary == settings_.self;
    if (!record->removed && (engine_->superseded || (record->primary && !holds))) {
        abandon();
    }
    isolate_unreachable_primary();
    if (!fencing_ && !engine_->primary && obstacle(*record) == reason::fencing) {
        fencing_ = record->primary;
        ports_.fence(*fencing_);
    }
    for (const std::optional<change>& due : {change_of_set(*record), change_of_primary(*record)}) {
        if (due && changed(*record, *due, {settings_.self, ports_.members()})) {
            if (std::holds_alternative<join_by_quorum>(*due)) {
                joined_until_ = ports_.now() + mesh_command_again_after;
            }
            proposed_resignation_ = std::holds_alternative<resign>(*due);
            proposed_ = ports_.propose(*due);
            return reason::commit;
        }
    }
    if (engine_->primary) {
        if (engine_->lacks_quorum) {
            return reason::no_quorum;
        }
        return holds                                      ? reason::nothing
               : record->in_sync.contains(settings_.self) ? reason::other_primary
                                                          : reason::not_in_sync;
    }
    role_.set_demoted_by_hand(false); // the record has it by now
    if (const reason why = obstacle(*record); why != reason::nothing) {
        return why;
    }
    if (!role_.is_promoting() && !role_.is_commanded()) {
        role_.promotion_commanded();
        ports_.command(engine_command::promote);
    }
    return reason::promotion;
}

// Links that stand alone by the wish of a person, or by a split brain, stay so.
void mesh_arbiter::keep_links() {
    const bool is_demoted_first = engine_->primary && (parting_ || engine_->superseded);
    if (!engine_->running || is_demoted_first || role_.is_commanded() ||
        is_before(linking_until_)) {
        return;
    }
    const bool is_due =
        parting_ ? !engine_->stands_alone
                 : engine_->mesh.was_superseded ||
                       (has_parted_ && engine_->mesh.some_stand_alone && !engine_->split_brain);
    predecessors_until_ = engine_->stands_alone ? 0 : predecessors_until_;
    if (const bool is_ours = parting_ || is_due || is_before(predecessors_until_);
        std::exchange(has_parted_, is_ours) != is_ours) {
        ports_.keep_dropped(is_ours);
    }
    if (is_due) {
        linking_until_ = parting_ ? never : ports_.now() + mesh_command_again_after;
        ports_.command(parting_ ? engine_command::disconnect : engine_command::connect);
    }
}

// Tie-breakers go first: with their votes the Primary would continue, and outdate the other disks.
void mesh_arbiter::isolate_unreachable_primary() {
    const bool keeps_quorum =
        std::cmp_greater(2 * std::popcount(engine_->mesh.connected), settings_.mesh.size() + 1);
    if (!settings_.primary_is_unreachable) {
        isolate_at_ = never;
    } else if (isolate_at_ == never) {
        const bool is_first =
            !engine_->up_to_date || std::ranges::all_of(settings_.mesh, &mesh_host::has_disk);
        isolate_at_ = ports_.now() + (is_first ? 0 : tie_breakers_lead);
    }
    if (!is_before(isolate_at_) && engine_->peer_primary && keeps_quorum) {
        isolate_at_ = ports_.now() + isolate_again_after;
        linking_until_ = ports_.now() + isolation_time;
        has_parted_ = true;
        ports_.keep_dropped(true);
        ports_.command(engine_command::isolate_primary);
    }
}

// A former Primary whose engine is connected has only lost its daemon.
bool mesh_arbiter::must_fence_primary(const resource_record& record) const {
    return std::ranges::any_of(settings_.mesh, [&](const mesh_host& each) {
        return each.node == record.primary && each.node != fencing_tried_ &&
               settings_.fenceable.contains(each.node) && (engine_->mesh.connected & each.bit) == 0;
    });
}

// Only a node that is online can be recognized as restored. The engine of any other one may have
// forgotten writes, so a quorum with it proves nothing.
bool mesh_arbiter::has_unchecked_peer() const {
    return std::ranges::any_of(settings_.mesh, [this](const mesh_host& each) {
        return each.node != 0 && (engine_->mesh.connected & each.bit) != 0 &&
               !ports_.members().contains(each.node);
    });
}

void mesh_arbiter::demote_with_errors() {
    role_.expire(ports_.now());
    if (!role_.is_demoting()) {
        role_.set_demoting(true);
        ports_.command(engine_command::demote_with_errors);
    }
}

role_arbiter::reason mesh_arbiter::obstacle(const resource_record& record) const {
    if (!engine_->running) {
        return reason::no_engine;
    }
    if (engine_->lacks_quorum) {
        return reason::no_quorum;
    }
    if (!role_.is_wanted()) {
        return record.in_sync.empty() ? reason::not_in_sync : reason::not_wanted;
    }
    if (record.primary && record.primary != settings_.self &&
        ports_.members().contains(*record.primary)) {
        return reason::other_primary;
    }
    if (engine_->peer_primary) {
        return reason::link_shows_primary;
    }
    if (!record.in_sync.contains(settings_.self)) {
        return reason::not_in_sync;
    }
    if (!engine_->up_to_date) {
        return reason::disk;
    }
    if (must_fence_primary(record)) {
        return reason::fencing;
    }
    return is_before(refused_until_) ? reason::promotion : reason::nothing;
}

// Only a Primary that can write leaves anybody behind.
std::optional<change> mesh_arbiter::change_of_set(const resource_record& record) const {
    if (!engine_->running || engine_->lacks_quorum) {
        return std::nullopt;
    }
    if (record.in_sync.empty()) {
        return engine_->primary && engine_->up_to_date
                   ? std::optional<change>(found_set{settings_.self})
                   : std::nullopt;
    }
    node_set good;
    if (engine_->up_to_date) {
        good.insert(settings_.self);
    }
    for (const mesh_host& each : settings_.mesh) {
        if (each.node != 0 && (engine_->mesh.up_to_date & each.bit) != 0) {
            good.insert(each.node);
        }
    }
    for (const node_id each : good) {
        if (changed(record, join_set{each}, {settings_.self, ports_.members()})) {
            return join_set{each};
        }
    }
    // A Primary may have left this node out, and have lost its quorum before it wrote anything.
    if (engine_->up_to_date && !engine_->peer_primary && !record.in_sync.contains(settings_.self) &&
        !is_before(joined_until_) && !has_unchecked_peer()) {
        return join_by_quorum{};
    }
    const auto is_good = [&good](node_id node) { return good.contains(node); };
    const auto behind = std::ranges::find_if_not(record.in_sync, is_good);
    if (engine_->primary && record.primary == settings_.self && behind != record.in_sync.end() &&
        std::ranges::any_of(record.in_sync, is_good)) {
        return leave_set{*behind};
    }
    return std::nullopt;
}

std::optional<change> mesh_arbiter::change_of_primary(const resource_record& record) const {
    const bool holds = record.primary == settings_.self;
    const bool is_fit =
        engine_->primary ? holds || !engine_->lacks_quorum : obstacle(record) == reason::nothing;
    if (is_fit && !holds) {
        return claim{false, role_.is_by_hand()};
    }
    if (!is_fit && holds && !role_.is_commanded() && !role_.is_promoting()) {
        return resign{role_.is_demoted_by_hand()};
    }
    return std::nullopt;
}

} // namespace lockstep::arbiter
