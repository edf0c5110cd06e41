#include "daemon/arbiter/arbiter.hpp"
#include "daemon/arbiter/mesh_arbiter.hpp"

#include <algorithm>

namespace lockstep::arbiter {

// One resource's way to the rest of the arbiter.
struct arbiter::seat final : resource_ports {
    seat(arbiter& in, const resource_settings& settings)
        : of(in), name(settings.name), device(settings.fencing_device) {
        if (!settings.is_mesh()) {
            resource = &pair.emplace(settings, *this);
        } else {
            resource = &mesh.emplace(settings, *this);
        }
    }

    ~seat() override { move_deadline(never); }
    seat(const seat&) = delete;
    seat& operator=(const seat&) = delete;

    void move_deadline(instant when) {
        if (wakes != never) {
            of.deadlines_.erase(of.deadlines_.find(wakes));
        }
        if (when != never) {
            of.deadlines_.insert(when);
        }
        wakes = when;
    }

    const resource_record* record() const override { return of.book_.committed_resource(name); }
    const node_set& members() const override { return of.book_.members(); }
    bool propose(const change& what) override { return of.book_.propose(name, what); }
    void tell(const outdate_request& what) override { of.ports_.broadcast(what); }
    void tell(const outdate_answer& what) override { of.ports_.broadcast(what); }
    void command(engine_command what) override { of.ports_.command(name, what); }
    void answer(std::uint64_t request, fence_answer with) override {
        of.ports_.answer(name, request, with);
    }
    void fence(node_id node) override { of.ask_to_fence(node); }
    void keep_dropped(bool dropped) override { of.ports_.keep_dropped(name, dropped); }
    void set_timer(instant when) override { move_deadline(when); }
    instant now() const override { return of.ports_.now(); }

    arbiter& of;
    const std::string name;
    bool device;
    instant wakes = never;
    std::optional<pair_arbiter> pair;
    std::optional<mesh_arbiter> mesh;
    role_arbiter* resource = nullptr; // the one of these that there is
};

arbiter::arbiter(node_id self, const std::optional<ledger_state>& kept, std::uint64_t nonce,
                 arbiter_ports& ports)
    : ports_(ports), book_(self, kept, nonce, *this) {}

arbiter::~arbiter() = default;

void arbiter::serve(const resource_settings& settings) {
    auto& place = seats_[settings.name];
    if (place && place->pair.has_value() != settings.is_mesh()) {
        place->device = settings.fencing_device;
        place->resource->configure(settings);
        take_up();
    } else {
        const auto kept = book_.state().resources.find(settings.name);
        resource_settings known = settings;
        known.may_be_replaced =
            kept == book_.state().resources.end() || kept->second.primary == settings.self;
        place = std::make_unique<seat>(*this, known);
    }
}

void arbiter::serve_no_more(const std::string& resource) {
    seats_.erase(resource);
    take_up();
}

// Whatever is told to one of them, it may be the first after a standstill.
role_arbiter* arbiter::find(const std::string& name) {
    look_at_clock();
    const auto found = seats_.find(name);
    return found != seats_.end() ? found->second->resource : nullptr;
}

pair_arbiter* arbiter::find_pair(const std::string& name) {
    look_at_clock();
    const auto found = seats_.find(name);
    return found != seats_.end() && found->second->pair ? &*found->second->pair : nullptr;
}

const role_arbiter* arbiter::resource(const std::string& name) const {
    const auto found = seats_.find(name);
    return found != seats_.end() ? found->second->resource : nullptr;
}

// --- the group and the disk ---

void arbiter::configured(const node_set& members) {
    // Whoever joins may have seen a node on again that was off. What is known of the others is told
    // to the new group.
    if (!std::includes(known_members_.begin(), known_members_.end(), members.begin(),
                       members.end())) {
        off_.clear();
    }
    known_members_ = members;
    book_.configured(members);
    for (const node_id each : off_) {
        book_.say_off(each);
    }
    take_up();
}

void arbiter::alone() {
    off_.clear();
    known_members_.clear();
    book_.alone();
    take_up();
}

void arbiter::delivered(node_id from, const message& what) {
    if (const auto* asked = std::get_if<outdate_request>(&what)) {
        if (pair_arbiter* const resource = find_pair(asked->resource)) {
            resource->told(from, *asked);
        }
    } else if (const auto* done = std::get_if<outdate_answer>(&what)) {
        if (pair_arbiter* const resource = find_pair(done->resource)) {
            resource->told(from, *done);
        }
    } else {
        book_.delivered(from, what);
    }
    take_up();
}

void arbiter::stored() {
    book_.stored();
    take_up();
}

void arbiter::store_failed() {
    book_.store_failed();
    take_up();
}

void arbiter::device_connected(std::uint64_t connection) {
    book_.device_connected(connection);
    take_up();
}

void arbiter::corosync_counted(bool is_quorate, bool is_alone) {
    book_.corosync_counted(is_quorate, is_alone);
    take_up();
}

void arbiter::claim_fencing(bool is_claimed) {
    book_.claim_fencing(is_claimed);
    take_up();
}

void arbiter::network_changed(bool has_link, instant join_time) {
    book_.network_changed(has_link, join_time);
    take_up();
}

void arbiter::retry() {
    book_.retry();
    take_up();
}

void arbiter::committed(std::string_view resource) {
    ports_.committed(*committed_.emplace(resource).first);
}

void arbiter::judged(std::string_view resource, bool accepted) {
    judged_.emplace_back(resource, accepted);
}

// What the ledger has said meanwhile reaches the resources, and what they ask for goes on.
void arbiter::take_up() {
    look_at_clock();
    if (std::exchange(moved_, false)) {
        for (auto& [name, each] : seats_) {
            each->resource->view_moved();
        }
    }
    for (const auto& [name, accepted] : std::exchange(judged_, {})) {
        if (role_arbiter* const resource = find(name)) {
            resource->judged(accepted);
        }
    }
    for (const std::string& name : std::exchange(committed_, {})) {
        if (role_arbiter* const resource = find(name)) {
            resource->record_committed();
        }
    }
    while (!known_off_.empty()) {
        for (const node_id node : std::exchange(known_off_, {})) {
            tell_fenced(node, true);
        }
    }
    fence_to_decide();
    set_timers();
}

// --- fencing ---

void arbiter::ask_to_fence(node_id node) {
    if (off_.contains(node)) {
        known_off_.insert(node);
    } else if (fencing_.insert(node).second) {
        ports_.fence(node);
    }
}

// Where half of the votes are here, the others decide by being off: asked for only when something
// cannot go on without.
void arbiter::fence_to_decide() {
    const node_set absent = book_.off_to_decide();
    const bool wanted =
        !absent.empty() && std::any_of(seats_.begin(), seats_.end(), [](const auto& each) {
            return each.second->device && each.second->pair && each.second->pair->wants_majority();
        });
    if (!wanted) {
        return;
    }
    for (const node_id each : absent) {
        if (!off_.contains(each)) {
            ask_to_fence(each);
        }
    }
}

void arbiter::fenced(node_id node, bool done) {
    fencing_.erase(node);
    if (done && !book_.members().contains(node)) {
        off_.insert(node);
        book_.say_off(node);
    }
    tell_fenced(node, done);
    take_up();
}

void arbiter::tell_fenced(node_id node, bool done) {
    for (auto& [name, each] : seats_) {
        each->resource->fenced(node, done);
    }
}

// --- time ---

void arbiter::set_timers() {
    wakes_ = std::min(deadlines_.empty() ? never : *deadlines_.begin(), book_.wakes_at());
    ports_.set_timer(wakes_);
}

// A timer that is so late means that this daemon, or its machine, stood still. Limits that have
// ended since are over only when there was time to hear what they wait for.
void arbiter::look_at_clock() {
    constexpr instant second = 1'000'000'000;
    const instant now = ports_.now();
    if (wakes_ == never || now < wakes_ + second) {
        return;
    }
    const standstill missed{wakes_, now - wakes_ + second};
    wakes_ = never;
    for (auto& [name, each] : seats_) {
        if (each->pair) {
            each->pair->stood_still(missed);
        }
        each->move_deadline(std::max(each->wakes, now));
    }
}

void arbiter::timer() {
    look_at_clock();
    book_.timer();
    for (auto& [name, each] : seats_) {
        if (each->wakes <= ports_.now()) {
            each->resource->timer();
        }
    }
    take_up();
}

void arbiter::abandon(const std::string& resource) {
    if (role_arbiter* const found = find(resource)) {
        found->abandon();
    }
    take_up();
}

void arbiter::part(const std::string& resource, bool wanted) {
    if (role_arbiter* const found = find(resource)) {
        found->part(wanted);
    }
    take_up();
}

// --- one resource's events ---

void arbiter::engine(const std::string& resource, const engine_facts& now) {
    if (now.running && now.primary) {
        book_.trust_stored_right();
    }
    if (role_arbiter* const found = find(resource)) {
        found->engine(now);
    }
    take_up();
}

void arbiter::fence_asked(const std::string& resource, std::uint64_t request, fence_cause cause,
                          fence_call call) {
    if (pair_arbiter* const found = find_pair(resource)) {
        found->fence_asked(request, cause, call);
    } else if (seats_.contains(resource)) {
        ports_.answer(resource, request, fence_answer::void_now);
    }
    take_up();
}

void arbiter::fence_given_up(const std::string& resource, std::uint64_t request) {
    if (pair_arbiter* const found = find_pair(resource)) {
        found->fence_given_up(request);
    }
    take_up();
}

void arbiter::outdated(const std::string& resource, bool done) {
    if (pair_arbiter* const found = find_pair(resource)) {
        found->outdated(done);
    }
    take_up();
}

void arbiter::promoted(const std::string& resource, bool done) {
    if (role_arbiter* const found = find(resource)) {
        found->promoted(done);
    }
    take_up();
}

void arbiter::peer_noted(const std::string& resource) {
    if (pair_arbiter* const found = find_pair(resource)) {
        found->peer_noted();
    }
    take_up();
}

void arbiter::peer_checked(const std::string& resource, bool answered) {
    if (pair_arbiter* const found = find_pair(resource)) {
        found->peer_checked(answered);
    }
    take_up();
}

void arbiter::want_primary(const std::string& resource, bool wanted, bool by_hand) {
    if (role_arbiter* const found = find(resource)) {
        found->want_primary(wanted, by_hand);
    }
    take_up();
}

void arbiter::steps_down_by_hand(const std::string& resource) {
    if (role_arbiter* const found = find(resource)) {
        found->steps_down_by_hand();
    }
}

void arbiter::steps_down(const std::string& resource, bool begun) {
    if (role_arbiter* const found = find(resource)) {
        found->steps_down(begun);
    }
    take_up();
}

void arbiter::link_dropped(const std::string& resource) {
    if (role_arbiter* const found = find(resource)) {
        found->link_dropped();
    }
    take_up();
}

void arbiter::connect_failed(const std::string& resource) {
    if (pair_arbiter* const found = find_pair(resource)) {
        found->connect_failed();
    }
    take_up();
}

void arbiter::demoted(const std::string& resource) {
    if (role_arbiter* const found = find(resource)) {
        found->demoted();
    }
    take_up();
}

} // namespace lockstep::arbiter
