#include "daemon/resource/local_resource.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/resource/explain.hpp"
#include "daemon/resource/unreachable_primary.hpp"
#include "kernel/base/check.hpp"

namespace lockstep::daemon {

namespace {

using arbiter::instant;
using arbiter::never;
using services::chain_state;
using std::chrono::nanoseconds;
using trouble_kind = arbiter::trouble::kind;

constexpr instant second = 1'000'000'000;
// The survivors of a Primary compare its last writes. For so long the best place stays the best.
constexpr instant reconciled_within = 3 * second;
constexpr instant preferred_starts_within = 10 * second;
constexpr unsigned promotions_tried = 3;

} // namespace

local_resource::local_resource(node_situation& node, resource_terms terms)
    : node_(node), terms_(std::move(terms)),
      driver_(node.arbiter, node.out, name(), [this](const auto& how) { promotion_ended(how); }),
      services_(node.out, name(), terms_.policy.services),
      escalation_(node, driver_, state_, name(),
                  {[this](auto how) { forced_demotion_begins(how); },
                   [this] { forced_demotion_ended(); }}) {
    node_.arbiter.serve(terms_.arbitration);
    node_.plan.set_own_rules(name(), terms_.rules());
    node_.relations.enter(*this);
}

local_resource::~local_resource() {
    node_.relations.remove(name());
    node_.plan.forget(name());
}

void local_resource::configure(resource_terms terms) {
    const bool was_mesh = is_mesh();
    terms_ = std::move(terms);
    // A reload must not start another attempt of a standby or of move-back.
    if (leaving() == departure::none && chosen().because != placement::rule::back) {
        move_.reset();
    }
    node_.arbiter.serve(terms_.arbitration);
    if (was_mesh != is_mesh() && engine_) {
        if (state_.goal() == resource_goal::promote) {
            take(resource_event::idle); // its arbiter is a new one
        }
        node_.arbiter.engine(name(), *engine_);
    }
    services_.configure(terms_.policy.services);
    node_.plan.set_own_rules(name(), terms_.rules());
    node_.relations.enter(*this);
    end_pause();
    look();
}

void local_resource::configure_devices(const node_set& fenceable) {
    if (std::exchange(terms_.arbitration.fenceable, fenceable) != fenceable) {
        terms_.arbitration.fencing_device = fenceable.contains(terms_.arbitration.peer);
        node_.arbiter.serve(terms_.arbitration);
    }
}

const arbiter::resource_record* local_resource::record() const {
    return node_.arbiter.book().committed_resource(name());
}

// The engine says so before its device is there.
bool local_resource::is_promoted() const {
    const auto* const resource = node_.arbiter.resource(name());
    return engine_ && engine_->primary && !(resource != nullptr && resource->is_promoting());
}

bool local_resource::is_primary() const {
    const auto* const recorded = record();
    return is_promoted() && recorded != nullptr && recorded->primary == node_.self;
}

arbiter::trouble local_resource::trouble() const {
    return probed_.obstacle.empty()
               ? pause_.cause()
               : arbiter::trouble{trouble_kind::other, {}, probed_.obstacle, pause_.cause().forced};
}

arbiter::trouble local_resource::doubt() const {
    const auto found = node_.doubts.find(name());
    return found != node_.doubts.end() &&
                   std::ranges::count(terms_.policy.services, found->second.step,
                                      &services::service_step::name) != 0
               ? found->second.as_trouble()
               : arbiter::trouble{};
}

// A shutdown ends what is left of a failed stop, so the node neither waits nor asks to be fenced.
bool local_resource::is_free() const {
    const chain_state services = services_.facts().state;
    return !is_serving() && (services == chain_state::stopped || services == chain_state::unknown ||
                             (node_.is_shutting_down && services_.has_failed_stop()));
}

bool local_resource::has_left() const {
    return is_free() && !(engine_ && engine_->connected);
}

// Pacemaker alone moves its resources, also away from a node that leaves.
departure local_resource::leaving() const {
    const bool takes_nothing = is_excluded() || (node_.is_shutting_down && !is_to_serve());
    return is_pacemakers()                                     ? departure::none
           : node_.leaving == departure::none && takes_nothing ? departure::standby
                                                               : node_.leaving;
}

// A Primary without a disk of its own is able: it works through the peer's.
bool local_resource::is_able() const {
    const auto* const resource = node_.arbiter.resource(name());
    const bool has_data =
        engine_ && (engine_->primary || engine_->up_to_date || reconciled_by_ != never ||
                    (resource != nullptr && resource->may_follow_peer()));
    return has_data && engine_->running && !engine_->lacks_quorum && !trouble() &&
           (leaving() == departure::none || is_kept()) &&
           (engine_->primary ||
            !(node_.is_behind() || terms_.is_distant || engine_->may_lack_writes));
}

// --- events ---

void local_resource::engine(const arbiter::engine_facts& reported) {
    const arbiter::engine_facts now = terms_.without_incomplete_data(reported);
    node_.arbiter.engine(name(), now);
    if (is_mesh() && engine_ && engine_->up_to_date && !now.up_to_date) {
        reconciled_by_ = node_.out.now() + reconciled_within;
    }
    if (now.primary && !is_serving()) {
        promoted_at_ = node_.out.now();
    }
    if (!now.primary) {
        take(resource_event::secondary);
    }
    has_seen_primary_ |= now.primary || now.peer_primary;
    engine_ = now;
    if (is_mesh()) {
        // Any peer will do.
        engine_->connected = now.mesh.connected != 0;
        engine_->peer_up_to_date = now.mesh.up_to_date != 0;
    }
    driver_.engine_changed(*engine_);
    look();
}

void local_resource::probed(const probed_facts& now) {
    if (now.maintenance != probed_.maintenance) {
        services_.repeat();
    }
    driver_.set_disk_hangs(now.disk_hangs);
    if (std::exchange(probed_, now) != now) {
        look();
    }
}

void local_resource::promotion_ended(const arbiter::command_end& how) {
    if (how.good()) {
        failed_promotions_ = 0;
        look();
    } else if (++failed_promotions_ % promotions_tried == 0 && is_automatic()) {
        pause_.forget_failures(); // a retry disturbs nobody, and this may be the only eligible node
        pause_for({trouble_kind::promotion_failed, {}, how.complaint});
    }
}

// The second list has the times that look() merely compares with the clock.
instant local_resource::wakes() const {
    instant next = std::min({pause_.until(), state_.time_limit(), driver_.wakes(), reconciled_by_});
    for (const instant each :
         {goal_waits_until_, departure_.deadline(),
          node_.majority_lost ? *node_.majority_lost + majority_patience : 0}) {
        next = each > changed_at_ ? std::min(next, each) : next;
    }
    return next;
}

void local_resource::timer() {
    const instant now = node_.out.now();
    driver_.timer();
    if (pause_.until() <= now && is_giving_up()) {
        pause_.extend(now);
    } else if (pause_.until() <= now) {
        pause_.end();
        take(resource_event::retry);
        services_.repeat();
    }
    if (state_.time_limit() <= now) {
        take(resource_event::due);
    }
    take_if_due(reconciled_by_, now);
    look();
}

// --- the state ---

void local_resource::take(resource_event event) {
    const auto next = state_.after(event, node_.out.now());
    LOCKSTEP_CHECK(next.has_value());
    state_ = next.value_or(state_);
}

void local_resource::check_invariants() const {
    LOCKSTEP_CHECK(!state_.is<resource_states::unknown>());
    LOCKSTEP_CHECK(is_serving() || !(is_to_serve() || must_step_down()));
    LOCKSTEP_CHECK(!wants_services() || state_.is<resource_states::serving>());
    LOCKSTEP_CHECK(!waits_for_dependents() || is_to_serve() || must_step_down());
    LOCKSTEP_CHECK(!services_.was_told_to_run() || services_goal_ != services_goal::stop);
    LOCKSTEP_CHECK(!state_.is<resource_states::blocked>() || pause_.is_on());
    LOCKSTEP_CHECK(escalated() == escalation::none || !(is_to_serve() || is_free()));
}

placement::local_situation local_resource::situation() const {
    const auto* const recorded = record();
    const auto lost = node_.majority_lost;
    placement::local_situation now;
    now.self = node_.self;
    const bool stays = is_kept() && is_serving();
    now.chosen = stays ? placement::choice{node_.self, placement::rule::stays} : chosen();
    now.is_barred = !stays && decision().is_barred;
    now.must_wait = !decision().follows.empty() || node_.is_behind();
    now.majority = !lost || node_.out.now() < *lost + majority_patience;
    now.decided = recorded != nullptr;
    now.holds = now.decided && recorded->primary == now.self;
    now.recorded = node_.last_record(name()) != nullptr;
    now.engine_primary = is_promoted();
    now.engine_connected = engine_ && (is_mesh() ? !engine_->lacks_quorum : engine_->connected);
    now.asked_to_promote = !promoting_.empty();
    now.asked_to_demote = !demoting_.empty() || (leaving() != departure::none && !is_kept());
    now.leaves = leaving() == departure::leaves;
    const auto* const role = node_.arbiter.resource(name());
    now.resigns = role != nullptr && role->is_resigning() && (now.holds || !now.decided);
    now.was_wanted = state_.goal() == resource_goal::promote;
    now.was_served = is_to_serve();
    return now;
}

void local_resource::note_unreachable_primary() {
    const auto* const recorded = node_.last_record(name());
    const bool is_unreachable =
        recorded != nullptr &&
        is_primary_unreachable(recorded->primary, chosen(), probed_.unreachable,
                               terms_.arbitration.mesh, engine_->mesh);
    if (std::exchange(terms_.arbitration.primary_is_unreachable, is_unreachable) !=
        is_unreachable) {
        node_.arbiter.serve(terms_.arbitration);
    }
}

// Two decisions must hold for a while before this node acts on them. Nodes lose and regain the
// quorum at slightly different times, and after a total outage they do not all start together.
resource_goal local_resource::with_patience(resource_goal due,
                                            const placement::local_situation& now) {
    // Once the quorum is back, the choice lags until this node's own report has been delivered.
    const bool has_regained_it = goal_waits_until_ != never && is_able();
    const bool may_regain_quorum =
        now.engine_primary && (engine_->lacks_quorum || has_regained_it) && !now.asked_to_demote &&
        now.chosen.because == placement::rule::failed;
    const bool awaits_preferred =
        due == resource_goal::promote && !has_seen_primary_ && !now.asked_to_promote &&
        now.chosen.because != placement::rule::moved && node_.last_record(name()) != nullptr &&
        node_.may_await_better_node(terms_, *node_.last_record(name()));
    if (!may_regain_quorum && !awaits_preferred) {
        goal_waits_until_ = never;
        return due;
    }
    if (goal_waits_until_ == never) {
        goal_waits_until_ =
            node_.out.now() + (awaits_preferred ? preferred_starts_within : majority_patience);
    }
    const resource_goal meanwhile = is_to_serve() ? resource_goal::serve : resource_goal::idle;
    return node_.out.now() < goal_waits_until_ ? meanwhile : due;
}

void local_resource::follow_goal(resource_goal next, bool was_asked) {
    const bool wants_role = next == resource_goal::promote;
    if (wants_role != (state_.goal() == resource_goal::promote)) {
        node_.out.note(fmt::format("resource {}: {}", name(),
                                   wants_role     ? why_promoting(decision(), was_asked)
                                   : is_primary() ? "this node is primary"
                                                  : "the promotion of this node is cancelled"));
        node_.arbiter.want_primary(name(), wants_role, was_asked);
    }
    const bool was_blocked = state_.is<resource_states::blocked>();
    take(static_cast<resource_event>(next));
    if (was_blocked && !must_step_down() &&
        pause_.cause().forced == arbiter::trouble::force::none) {
        pause_.end(); // it may stay what it is
    }
}

void local_resource::look() {
    changed_at_ = node_.out.now();
    if (!engine_ || gives_up_stop()) {
        return;
    }
    note_unreachable_primary();
    follow_planned_move();
    const placement::local_situation now = situation();
    follow_goal(with_patience(goal_of(placement::duty_of(now)), now), now.asked_to_promote);
    serve();
    if (is_to_serve() || is_free()) {
        escalation_.settled(is_to_serve());
    }
    const bool is_frozen =
        engine_->lacks_quorum || (!now.majority && !is_mesh() && !engine_->suspended.empty());
    if (must_step_down() && is_frozen) {
        node_.arbiter.abandon(name()); // services that wait for the device would never stop
    } else if (state_.is<resource_states::stopping>() && !waits_for_dependents() &&
               is_free_of_services()) {
        step_down();
    }
    if (!now.majority && !now.engine_connected && now.engine_primary &&
        (terms_.policy.fail_without_quorum || (engine_->superseded && is_automatic()))) {
        node_.arbiter.abandon(name());
    }
    if (leaving() == departure::leaves && is_free() &&
        departure_.is_due(node_.self, chosen(), node_.reports.of(name()), changed_at_)) {
        node_.arbiter.part(name(), true);
    }
    check_invariants();
    node_.out.wake_resources_at(wakes());
    node_.out.changed();
    node_.relations.follow(*this);
}

// --- services ---

// Until a new daemon has heard of the engine, the services may still run.
bool local_resource::holds_services() const {
    return !engine_ || waits_for_dependents() || services_.was_told_to_run() ||
           (is_serving() && !services_.is_free());
}

bool local_resource::is_to_stop() const {
    return !wants_services() || !placement::duty_of(situation()).serve;
}

bool local_resource::runs() const {
    return wants_services() && (probed_.maintenance || services().state == chain_state::running);
}

// A node that may no longer serve stops at once, because another node counts on the stop-limits.
void local_resource::serve() {
    const bool is_restarting = services_.is_down_for_restart();
    const bool is_to_run = state_.is<resource_states::serving>() && !is_restarting &&
                           node_.relations.missing_parent(*this).empty();
    const local_resource* const dependent =
        !is_to_run && (is_to_serve() || must_step_down()) && holds_services()
            ? node_.relations.stops_first(*this)
            : nullptr;
    services_goal_ = is_to_run ? services_goal::run
                     : dependent != nullptr && !dependent->stop_failure()
                         ? services_goal::stop_after_dependents
                         : services_goal::stop;
    if (stop_failure_ && (is_to_run || !is_to_serve())) {
        stop_failure_.reset();
        services_.repeat();
    }
    if (!is_to_serve()) {
        services_.end_restart("the resource is leaving this node");
    }
    if (is_to_run) {
        const instant address_at =
            address_is_free_at({terms_.arbitration, *engine_, node_.reports.of(name()),
                                node_.arbiter.fenced_nodes(), probed_.leased_addresses,
                                promoted_at_, static_cast<instant>(settling_time().count())});
        services_.run(address_at, node_.is_shutting_down || !awaited().empty(),
                      probed_.maintenance);
    } else if (!waits_for_dependents()) {
        services_.stop();
    }
}

// A planned stop is given up if a resource that has to stop first cannot.
bool local_resource::gives_up_stop() {
    const local_resource* const dependent =
        waits_for_dependents() ? node_.relations.stops_first(*this) : nullptr;
    if (dependent == nullptr || !dependent->stop_failure()) {
        return false;
    }
    const std::string because = dependent->stop_failure().value_or("");
    services_goal_ = services_goal::stop;
    if (can_cancel_move()) {
        cancel_move(because);
        return true;
    }
    stop_failure_ = is_to_serve() ? std::optional(because) : std::nullopt;
    services_.end_restart(because);
    return false;
}

// Corosync there notices that it is cut off; then the services that others reach it by are stopped.
std::chrono::nanoseconds local_resource::settling_time() const {
    return node_.cluster.detection + nanoseconds(majority_patience) +
           services::reachable_after_stop(terms_.policy.services);
}

void local_resource::services_reported(const services::chain_facts& now, bool has_ended) {
    const bool has_changed = services_.reported(now);
    if (has_ended && now.failure) {
        services_failed(*now.failure);
        return;
    }
    if (has_ended && now.state == chain_state::running) {
        node_.doubts.erase(name());
        pause_.services_started(node_.out.now());
        if (runs()) {
            services_.end_restart();
        }
    } else if (has_ended && now.state == chain_state::stopped) {
        services_.stop_ended(true);
    }
    if (has_changed || has_ended) {
        look();
    }
}

void local_resource::services_failed(const services::chain_failure& how) {
    const bool was_to_run = is_to_serve();
    const arbiter::trouble cause{how.during == services::verb::start ? trouble_kind::start_failed
                                 : how.during == services::verb::stop
                                     ? trouble_kind::stop_failed
                                     : trouble_kind::monitor_failed,
                                 how.step, how.reason};
    const std::string because = cause.text();
    const std::string for_group = fmt::format("in resource {}, {}", name(), because);
    if (how.during == services::verb::stop) {
        services_.stop_ended(false);
    }
    if (how.during == services::verb::stop && can_cancel_move()) {
        cancel_move(decision().group.empty() ? because : for_group);
        return;
    }
    const bool was_planned = was_to_run && (services_.is_restarting() || !wants_services());
    services_.end_restart(because);
    if (how.during == services::verb::stop && was_planned) {
        node_.out.problem(fmt::format("resource {}: {}", name(), because));
        stop_failure_ = for_group;
        look();
        return;
    }
    if (how.during != services::verb::stop) {
        node_.doubts[name()] = {how.step, how.during == services::verb::start};
    }
    pause_for(cause);
    if (how.during == services::verb::stop && !was_to_run) {
        escalate();
    }
}

void local_resource::pause_for(arbiter::trouble cause) {
    const instant now = node_.out.now();
    if (node_.is_shutting_down) {
        pause_.forget_failures();
    }
    pause_.begin(std::move(cause), now);
    node_.out.problem(
        fmt::format("resource {}: {}; tried again in {} s", name(), pause_.cause().text_of_cause(),
                    (pause_.until() - std::min(pause_.until(), now) + second - 1) / second));
    node_.out.wake_resources_at(pause_.until());
    look();
}

// --- planned moves, the demotion, and its escalation ---

bool local_resource::is_healthy() const {
    return engine_->running && !engine_->lacks_quorum && !trouble();
}

// A group stays as a whole if one of its resources has cancelled a move.
bool local_resource::is_kept() const {
    return move_.is_cancelled() ||
           (node_.relations.cancelled_partner(*this) != nullptr && engine_ && is_healthy());
}

const planned_move* local_resource::cancelled_move() const {
    if (move_.is_cancelled()) {
        return &move_;
    }
    return is_kept() && is_serving() ? &node_.relations.cancelled_partner(*this)->move_ : nullptr;
}

// Without services, whoever has the device open is its rightful user, and the move waits for them.
bool local_resource::is_planned_move() const {
    const placement::rule because = chosen().because;
    return must_step_down() && is_serving() && is_healthy() && !terms_.policy.services.empty() &&
           (because == placement::rule::moved || because == placement::rule::back ||
            because == placement::rule::with || because == placement::rule::apart ||
            leaving() != departure::none || !demoting_.empty());
}

void local_resource::follow_planned_move() {
    if (!is_serving() || !is_healthy() ||
        (move_.is_cancelled() && node_.relations.has_failed_parent(*this))) {
        move_.reset();
    }
    const std::string moving = decision().moving.empty() ? name() : decision().moving;
    if (const auto* const recorded = node_.arbiter.book().committed_resource(moving);
        recorded != nullptr && move_.follow(*recorded) && recorded->primary == node_.self) {
        node_.arbiter.book().propose(moving, arbiter::claim{false, false});
    }
}

void local_resource::cancel_move(const std::string& because) {
    if (demoting_.empty()) {
        move_.cancel(because);
        node_.out.problem(fmt::format("resource {}: {}", name(), move_.cancellation()));
    }
    for (const client_number who : std::exchange(demoting_, {})) {
        node_.out.refuse(who, because);
    }
    services_.repeat();
    look();
}

// A node that became eligible now would start its services again, and never reach their stop-limit.
bool local_resource::is_giving_up() const {
    const chain_state services = services_.facts().state;
    const bool group_is_leaving = !decision().follows.empty() && chosen().node != node_.self;
    return group_is_leaving ||
           (must_step_down() &&
            (waits_for_dependents() || services == chain_state::looking ||
             services == chain_state::stopping || state_.is<resource_states::demoting>() ||
             escalated() == escalation::forced_demotion));
}

void local_resource::step_down() {
    take(resource_event::stopped);
    if (demoting_.empty()) {
        node_.arbiter.steps_down(name(), true);
    } else {
        node_.arbiter.steps_down_by_hand(name());
    }
    driver_.run(arbiter::engine_command::demote,
                [this](const arbiter::command_end& how) { stepped_down(how); });
}

void local_resource::stepped_down(const arbiter::command_end& how) {
    if (how.good()) {
        take(resource_event::succeeded);
        if (!is_serving()) {
            take(resource_event::secondary);
        }
        node_.arbiter.demoted(name()); // the engine says so itself, unless it is Primary again
        node_.out.wake_resources_at(wakes());
        if (is_to_serve()) {
            look();
        }
        return;
    }
    node_.arbiter.steps_down(name(), false);
    const bool was_asked = !demoting_.empty();
    const arbiter::trouble cause{trouble_kind::demotion_failed, {}, printable_line(how.complaint)};
    if (!was_asked && is_planned_move() && !how.too_late && move_.note_refused_demotion()) {
        take(resource_event::refused);
        node_.out.wake_resources_at(wakes());
        return;
    }
    if (!was_asked && can_cancel_move()) {
        take(resource_event::refused);
        cancel_move(cause.text());
        return;
    }
    for (const client_number who : std::exchange(demoting_, {})) {
        node_.out.refuse(who, how.complaint);
    }
    // A promotion or a start that was called for meanwhile is called for again by look().
    if (state_.goal() == resource_goal::promote) {
        follow_goal(resource_goal::idle, false);
    }
    take(resource_event::failed);
    pause_for(cause);
    // Without services, whoever has the device open is its rightful user.
    if (!was_asked && !terms_.policy.services.empty()) {
        escalate();
    }
}

void local_resource::escalate() {
    if (is_automatic() && !is_to_serve() && demoting_.empty() && !probed_.maintenance &&
        std::ranges::all_of(terms_.policy.services, &services::service_step::kill_users)) {
        escalation_.escalate(is_serving());
    }
}

void local_resource::forced_demotion_begins(arbiter::trouble::force how) {
    pause_.note_force(how, node_.out.now());
    node_.out.wake_resources_at(wakes());
    node_.out.changed();
}

void local_resource::forced_demotion_ended() {
    services_.repeat(); // a stop that waited for the device can succeed now
    look();
}

// --- requests ---

void local_resource::promote(client_number who) {
    promoting_.insert(who);
    look();
}

void local_resource::demote(client_number who) {
    demoting_.insert(who);
    take(resource_event::retry); // whoever asks may have closed the device
    look();
}

void local_resource::forget(client_number who) {
    if (promoting_.erase(who) + demoting_.erase(who) != 0) {
        look();
    }
}

void local_resource::restart(std::optional<std::size_t> step) {
    services_.begin_restart(step);
    look();
}

void local_resource::renew_services() {
    if (!probed_.maintenance) {
        services_.renew();
        end_pause(); // the engine has been adjusted since the reload
        look();
    }
}

void local_resource::end_pause() {
    if (!pause_.is_on()) {
        return;
    }
    if (services().state == chain_state::failed && !probed_.maintenance) {
        services_.renew(); // the attempt must not repeat the steps that were corrected
    }
    pause_.forget_failures();
    pause_.cut_short(node_.out.now());
    timer();
}

// --- the node leaves ---

void local_resource::depart() {
    move_.reset();
    departure_ = {};
}

void local_resource::stay() {
    move_.reset();
    departure_ = {};
    node_.arbiter.part(name(), false);
}

} // namespace lockstep::daemon
