#include "daemon/resource/local_resource.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "daemon/resource/address_wait.hpp"
#include "daemon/resource/explain.hpp"
#include "daemon/resource/unreachable_primary.hpp"

namespace lockstep::daemon {

namespace {

using arbiter::instant;
using arbiter::never;
using arbiter::report;
using services::chain_state;
using std::chrono::nanoseconds;

constexpr instant second = 1'000'000'000;
// The survivors of a Primary compare its last writes. For so long the best place stays the best.
constexpr instant reconciled_within = 3 * second;
constexpr instant preferred_starts_within = 10 * second;
constexpr unsigned promotions_tried = 3;

} // namespace

local_resource::local_resource(node_situation& node, resource_terms terms)
    : node_(node), terms_(std::move(terms)),
      driver_(node.arbiter, node.ports, name(), [this](const auto& how) { promotion_ended(how); }),
      services_(node.ports, name(), terms_.policy.services) {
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
        duty_.want_primary = false; // its arbiter is a new one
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

// --- what is known ---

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

bool local_resource::has_all_hosts() const {
    return engine_ && (engine_->up_to_date || !terms_.has_disk) &&
           std::ranges::all_of(terms_.arbitration.mesh, [this](const arbiter::mesh_host& each) {
               return ((each.has_disk && !each.is_distant ? engine_->mesh.up_to_date
                                                          : engine_->mesh.connected) &
                       each.bit) != 0;
           });
}

std::string local_resource::doubt() const {
    const auto found = node_.doubts.find(name());
    return found != node_.doubts.end() &&
                   std::ranges::count(terms_.policy.services, found->second.step,
                                      &services::service_step::name) != 0
               ? found->second.text()
               : "";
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

// The node that is to be primary instead of this one is it, or there is none. If all nodes shut
// down together, the Primary needs its peers until its services have stopped.
bool local_resource::is_taken_over() const {
    const auto& all = node_.reports.of(name());
    if (std::ranges::any_of(all, [this](const auto& each) {
            return each.first != node_.self && each.second.primary && !each.second.able;
        })) {
        return false;
    }
    const auto successor = chosen().node;
    if (!successor || *successor == node_.self) {
        return true;
    }
    const auto reported = all.find(*successor);
    return reported == all.end() || reported->second.primary;
}

// Pacemaker alone moves its resources, also away from a node that leaves.
departure local_resource::leaving() const {
    const bool takes_nothing = is_excluded() || (node_.is_shutting_down && !duty_.serve);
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
    return has_data && engine_->running && !engine_->lacks_quorum && trouble().empty() &&
           (leaving() == departure::none || is_kept()) &&
           (engine_->primary ||
            !(node_.is_behind() || terms_.is_distant || engine_->may_lack_writes));
}

report::entry local_resource::report() const {
    report::entry entry;
    entry.resource = name();
    if (engine_) {
        entry.running = engine_->running;
        entry.primary = is_promoted();
        entry.up_to_date = engine_->up_to_date;
        entry.connected = engine_->connected;
    }
    entry.able = is_able();
    entry.rank = terms_.policy.rank_of(node_.name);
    entry.rules = terms_.rules();
    entry.is_pinned = move_.is_cancelled() && !decision().group.empty();
    entry.pause = again_at_ != never ? backoff_.pauses() : 0;
    entry.services = services_.reported_state();
    if (probed_.maintenance && duty_.serve && entry.services != report::service_state::none) {
        entry.services = report::service_state::running; // for all that other nodes may assume
    }
    entry.trouble = entry.able ? doubt() : forced_ + trouble();
    if (entry.able && engine_->has_differences) {
        entry.trouble = "some blocks differ from a peer's; run lockstep scrub on the Primary";
    }
    if (!entry.able && entry.trouble.empty()) {
        entry.trouble = is_excluded()       ? excluded_words
                        : node_.is_behind() ? behind_words
                                            : terms_.data_obstacle(engine_);
    } else if (const std::string other = duty_.serve && !runs() ? awaited() : "";
               entry.able && !other.empty()) {
        entry.trouble = "it waits for resource " + other;
    }
    return entry;
}

// --- what happens ---

void local_resource::engine(const arbiter::engine_facts& reported) {
    const arbiter::engine_facts now = terms_.without_incomplete_data(reported);
    node_.arbiter.engine(name(), now);
    driver_.disk_changed(now.up_to_date);
    if (is_mesh() && engine_ && engine_->up_to_date && !now.up_to_date) {
        wake_at(reconciled_by_, node_.ports.now() + reconciled_within);
    }
    if (now.primary && !is_serving()) {
        promoted_at_ = node_.ports.now();
    }
    demotion_shows_by_ = now.primary ? demotion_shows_by_ : 0;
    has_seen_primary_ |= now.primary || now.peer_primary;
    engine_ = now;
    if (is_mesh()) {
        // Any peer will do.
        engine_->connected = now.mesh.connected != 0;
        engine_->peer_up_to_date = now.mesh.up_to_date != 0;
    }
    look();
}

void local_resource::probed(const probed_facts& now) {
    if (now.maintenance != probed_.maintenance) {
        services_.repeat();
    }
    if (std::exchange(probed_, now) != now) {
        look();
    }
}

void local_resource::obey(arbiter::engine_command what) {
    // drbdadm would write to the detached disk, and all later commands would wait behind it.
    if (what == arbiter::engine_command::outdate && probed_.disk_hangs && engine_ &&
        !engine_->up_to_date && !engine_->maybe_up_to_date) {
        node_.arbiter.outdated(name(), false);
        return;
    }
    if (what == arbiter::engine_command::outdate && engine_ && engine_->connected) {
        driver_.ping_and_outdate();
        return;
    }
    driver_.obey(what);
}

void local_resource::promotion_ended(const engines::command_end& how) {
    if (how.good()) {
        failed_promotions_ = 0;
        look();
    } else if (++failed_promotions_ % promotions_tried == 0 && is_automatic()) {
        backoff_.reset(); // a retry disturbs nobody, and this may be the only eligible node
        try_again_later(fmt::format("the engine was not promoted: {}", how.complaint));
    }
}

void local_resource::wake_at(instant& alarm, instant when) {
    alarm = when;
    node_.ports.wake_resources_at(when);
}

instant local_resource::wakes() const {
    return std::min({again_at_, patient_until_, departure_.wakes(), driver_.wakes(), reconciled_by_,
                     hesitation_alarm_, demote_again_at_});
}

void local_resource::timer() {
    const auto is_due = [now = node_.ports.now()](instant& alarm) {
        return take_if_due(alarm, now);
    };
    driver_.timer();
    if (is_due(again_at_)) {
        if (is_giving_up()) {
            wake_at(again_at_, node_.ports.now() + failure_backoff::first_pause);
        } else {
            could_not_step_down_ = false;
            trouble_.clear();
            forced_.clear();
            services_.repeat();
        }
    }
    is_due(demote_again_at_);
    departure_.timer(node_.ports.now());
    is_due(patient_until_);
    is_due(reconciled_by_);
    is_due(hesitation_alarm_);
    look();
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
    now.majority = !lost || node_.ports.now() < *lost + majority_patience;
    now.decided = recorded != nullptr;
    now.holds = now.decided && recorded->primary == now.self;
    now.recorded = node_.last_record(name()) != nullptr;
    now.engine_primary = is_promoted();
    now.engine_connected = engine_ && (is_mesh() ? !engine_->lacks_quorum : engine_->connected);
    now.asked_to_promote = !promoting_.empty();
    now.asked_to_demote = !demoting_.empty() || (leaving() != departure::none && !is_kept());
    now.leaves = leaving() == departure::leaves;
    const auto* const role = node_.arbiter.resource(name());
    now.resigns = role != nullptr && role->resigns_by_hand() && (now.holds || !now.decided);
    now.was_wanted = duty_.want_primary;
    now.was_served = duty_.serve;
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
placement::duty local_resource::with_patience(placement::duty due,
                                              const placement::local_situation& now) {
    // Once the quorum is back, the choice lags until this node's own report has been delivered.
    const bool has_regained_it = hesitant_until_ != never && is_able();
    const bool may_regain_quorum =
        now.engine_primary && (engine_->lacks_quorum || has_regained_it) && !now.asked_to_demote &&
        now.chosen.because == placement::rule::failed;
    const bool awaits_preferred = due.want_primary && !has_seen_primary_ && !now.asked_to_promote &&
                                  now.chosen.because != placement::rule::moved &&
                                  node_.last_record(name()) != nullptr &&
                                  node_.may_await_better_node(terms_, *node_.last_record(name()));
    if (!may_regain_quorum && !awaits_preferred) {
        hesitant_until_ = never;
        return due;
    }
    if (hesitant_until_ == never) {
        hesitant_until_ =
            node_.ports.now() + (awaits_preferred ? preferred_starts_within : majority_patience);
        wake_at(hesitation_alarm_, hesitant_until_);
    }
    return node_.ports.now() < hesitant_until_ ? placement::duty{.serve = duty_.serve} : due;
}

void local_resource::look() {
    changed_at_ = node_.ports.now();
    if (!engine_) {
        return; // nothing was heard of it yet
    }
    if (gives_up_stop()) {
        return;
    }
    note_unreachable_primary();
    follow_planned_move();
    const placement::local_situation now = situation();
    const placement::duty next = with_patience(placement::duty_of(now), now);
    if (next.want_primary != duty_.want_primary) {
        node_.ports.note(fmt::format("resource {}: {}", name(),
                                     next.want_primary
                                         ? why_promoting(decision(), now.asked_to_promote)
                                     : is_primary() ? "this node is primary"
                                                    : "the promotion of this node is cancelled"));
        node_.arbiter.want_primary(name(), next.want_primary, now.asked_to_promote);
    }
    duty_ = next;
    serve();
    if (next.serve || is_free()) {
        has_served_ = next.serve;
        escalated_ = escalation::none;
    }
    if (!next.demote && std::exchange(could_not_step_down_, false) && forced_.empty()) {
        trouble_.clear(); // it may stay what it is
        again_at_ = never;
    }
    const bool is_frozen =
        engine_->lacks_quorum || (!now.majority && !is_mesh() && !engine_->suspended.empty());
    if (next.demote && is_frozen) {
        node_.arbiter.abandon(name()); // services that wait for the device would never stop
    } else if (next.demote && !could_not_step_down_ && demote_again_at_ == never &&
               !waits_for_dependents_ && is_free_of_services()) {
        step_down();
    }
    if (node_.majority_lost && now.majority) {
        wake_at(patient_until_, *node_.majority_lost + majority_patience);
    } else if (!now.majority && !now.engine_connected && now.engine_primary &&
               (terms_.policy.fail_without_quorum || (engine_->superseded && is_automatic()))) {
        node_.arbiter.abandon(name());
    }
    if (leaving() == departure::leaves && is_free() &&
        departure_.is_due(is_taken_over(), node_.ports)) {
        node_.arbiter.part(name(), true);
    }
    node_.ports.changed();
    node_.relations.follow(*this);
}

// --- services ---

// Until a new daemon has heard of the engine, the services may still run.
bool local_resource::holds_services() const {
    return !engine_ || waits_for_dependents_ || services_.was_told_to_run() ||
           (is_serving() && !services_.is_free());
}

bool local_resource::is_to_stop() const {
    return !wants_services_ || !placement::duty_of(situation()).serve;
}

bool local_resource::runs() const {
    return wants_services_ && (probed_.maintenance || services().state == chain_state::running);
}

// A node that may no longer serve stops at once, because another node counts on the stop-limits.
void local_resource::serve() {
    const bool is_restarting = services_.is_down_for_restart();
    wants_services_ = duty_.serve && !is_restarting && !awaits_demotion() &&
                      node_.relations.missing_parent(*this).empty();
    const local_resource* const dependent =
        !wants_services_ && (duty_.serve || duty_.demote) && holds_services()
            ? node_.relations.stops_first(*this)
            : nullptr;
    waits_for_dependents_ = dependent != nullptr && dependent->stop_failure().empty();
    if (!stop_failure_.empty() && (wants_services_ || !duty_.serve)) {
        stop_failure_.clear();
        services_.repeat();
    }
    if (!duty_.serve) {
        services_.end_restart("the resource is leaving this node");
    }
    if (wants_services_) {
        services_.run(settled_at(), node_.is_shutting_down || !awaited().empty(),
                      probed_.maintenance);
    } else if (!waits_for_dependents_) {
        services_.stop();
    }
}

// A planned stop is given up if a resource that has to stop first cannot.
bool local_resource::gives_up_stop() {
    const local_resource* const dependent =
        waits_for_dependents_ ? node_.relations.stops_first(*this) : nullptr;
    if (dependent == nullptr || dependent->stop_failure().empty()) {
        return false;
    }
    waits_for_dependents_ = false;
    if (can_cancel_move()) {
        cancel_move(std::string(dependent->stop_failure()));
        return true;
    }
    stop_failure_ = duty_.serve ? dependent->stop_failure() : "";
    services_.end_restart(dependent->stop_failure());
    return false;
}

// Corosync there notices that it is cut off; then the services that others reach it by are stopped.
std::chrono::nanoseconds local_resource::settling_time() const {
    return node_.detection + nanoseconds(majority_patience) +
           services::reachable_after_stop(terms_.policy.services);
}

arbiter::instant local_resource::settled_at() const {
    return address_is_free_at({terms_.arbitration, *engine_, node_.reports.of(name()),
                               node_.arbiter.fenced_nodes(), probed_.leased_addresses, promoted_at_,
                               static_cast<instant>(settling_time().count())});
}

void local_resource::services_run() {
    node_.doubts.erase(name());
    backoff_.services_started(node_.ports.now());
    if (runs()) {
        services_.end_restart();
    }
    look();
}

void local_resource::services_stopped() {
    services_.stop_ended(true);
    look();
}

void local_resource::services_failed(const services::chain_failure& how) {
    const bool was_to_run = duty_.serve;
    const char* const what = how.during == services::verb::start  ? "could not be started"
                             : how.during == services::verb::stop ? "could not be stopped"
                                                                  : "has failed";
    const std::string because = fmt::format("{} {}: {}", how.step, what, how.reason);
    const std::string for_group = fmt::format("in resource {}, {}", name(), because);
    if (how.during == services::verb::stop) {
        services_.stop_ended(false);
    }
    if (how.during == services::verb::stop && can_cancel_move()) {
        cancel_move(decision().group.empty() ? because : for_group);
        return;
    }
    const bool was_planned = was_to_run && (services_.is_restarting() || !wants_services_);
    services_.end_restart(because);
    if (how.during == services::verb::stop && was_planned) {
        node_.ports.problem(fmt::format("resource {}: {}", name(), because));
        stop_failure_ = for_group;
        look();
        return;
    }
    if (how.during != services::verb::stop) {
        node_.doubts[name()] = {how.step, how.during == services::verb::start};
    }
    try_again_later(because);
    if (how.during == services::verb::stop && !was_to_run) {
        escalate();
    }
}

void local_resource::try_again_later(const std::string& because) {
    const instant now = node_.ports.now();
    backoff_.failed(now);
    if (node_.is_shutting_down) {
        backoff_.reset();
    }
    // Further failures during one pause are consequences of the first, and do not lengthen it.
    if (again_at_ == never) {
        wake_at(again_at_, now + backoff_.next_pause());
    }
    node_.ports.problem(fmt::format("resource {}: {}; tried again in {} s", name(), because,
                                    (again_at_ - std::min(again_at_, now) + second - 1) / second));
    trouble_ = because;
    look();
}

// --- what people want ---

void local_resource::promote(asker who) {
    promoting_.insert(who);
    look();
}

void local_resource::demote(asker who) {
    demoting_.insert(who);
    could_not_step_down_ = false; // whoever asks may have closed the device
    look();
}

void local_resource::forget(asker who) {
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
    if (again_at_ == never) {
        return;
    }
    if (services().state == chain_state::failed && !probed_.maintenance) {
        services_.renew(); // the attempt must not repeat the steps that were corrected
    }
    backoff_.reset();
    again_at_ = node_.ports.now();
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
