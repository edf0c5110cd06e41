#include "unit/arbiter/group.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/arbiter/codec.hpp"

namespace lockstep::arbiter::test {

// --- a member ---

void member::broadcast(const message& what) {
    in_.is_idle_ = false;
    outbox.emplace_back(std::in_place_index<0>, what);
}

void member::broadcast_other(std::any what) {
    in_.is_idle_ = false;
    outbox.emplace_back(std::in_place_index<1>, std::move(what));
}

void member::check_commits() {
    const ledger& its = *running_ledger();
    const auto is_new = [this](const std::string& name, const record_head* record) {
        return record != nullptr && std::exchange(checked_[name], record->at) != record->at;
    };
    if (is_new("", its.committed_cluster())) {
        cluster_committed();
    }
    for (const auto& [name, record] : its.state().resources) {
        if (is_new(name, its.committed_resource(name))) {
            committed(name);
        }
    }
}

void member::store(const ledger_state& state) {
    in_.is_idle_ = false;
    if (storing) {
        in_.problem(*this, "two stores at once");
    }
    storing = state;
}

void member::committed(const std::string& resource) {
    const resource_record& record = *running_ledger()->committed_resource(resource);
    in_.committed(*this, resource, record);
    if (around != nullptr) {
        around->committed(id_, record);
    }
}

void member::cluster_committed() {
    in_.committed(*this, "", *running_ledger()->committed_cluster());
}

void member::command(const std::string& /*resource*/, engine_command what) {
    around->command(id_, what);
}

void member::answer(const std::string& /*resource*/, std::uint64_t request, fence_answer with) {
    around->answer(id_, request, with);
}

void member::keep_dropped(const std::string& /*resource*/, bool dropped) {
    around->keep_dropped(id_, dropped);
}

void member::fence(node_id node) {
    around->fence(id_, node);
}

void member::set_timer(instant when) {
    if (around != nullptr) {
        around->set_timer(id_, when);
    }
}

instant member::now() const {
    return around != nullptr ? around->now() : 0;
}

void member::problem(const std::string& what) {
    in_.problem(*this, what);
}

void member::start() {
    if (daemon != nullptr) {
        daemon->start(in_.random_());
        return;
    }
    mind = std::make_unique<arbiter>(id_, disk, in_.random_(), *this);
    book = &mind->book();
}

void member::stop(bool last_store_arrives) {
    if (storing && last_store_arrives) {
        disk = storing;
    }
    storing.reset();
    if (daemon != nullptr) {
        daemon->stop();
    }
    mind.reset();
    book = nullptr;
    outbox.clear();
    in_ring = false;
}

// --- the group ---

group::group(std::uint64_t seed, node_id nodes) : random_(seed) {
    rings_.emplace_back();
    for (node_id id = 1; id <= nodes; ++id) {
        members_.push_back(std::make_unique<member>(*this, id));
        members_.back()->start();
    }
    reconfigure();
}

void group::split(const std::map<node_id, unsigned>& parts) {
    for (const auto& each : members_) {
        const auto found = parts.find(each->id());
        each->part = found == parts.end() ? 0 : found->second;
    }
    reconfigure();
}

void group::unaware(const node_set& nodes) {
    unaware_ = nodes;
    reconfigure();
}

void group::pause(node_id node, bool paused) {
    is_idle_ = false;
    at(node).paused = paused;
}

void group::crash(node_id node, bool with_state) {
    at(node).stop(one_in(2));
    if (!with_state) {
        at(node).disk.reset();
    }
    reconfigure();
}

void group::start(node_id node) {
    at(node).start();
    reconfigure();
}

void group::run_daemons(const std::vector<whole_daemon*>& all) {
    for (const auto& each : members_) {
        each->stop(true);
        each->daemon = all.at(each->id() - 1);
        each->start();
    }
    reconfigure();
    settle();
}

// New rings wherever the members of a ring are not those who hear each other.
void group::reconfigure() {
    is_idle_ = false;
    std::map<unsigned, node_set> heard;
    for (const auto& each : members_) {
        if (each->up() && !unaware_.contains(each->id())) {
            heard[each->part].insert(each->id());
        }
    }
    for (const auto& part : heard) {
        const node_set& nodes = part.second;
        const bool same = std::all_of(nodes.begin(), nodes.end(), [&](node_id node) {
            return at(node).in_ring && rings_[at(node).ring].members == nodes &&
                   at(node).ring == at(*nodes.begin()).ring;
        });
        if (same) {
            continue;
        }
        std::map<std::size_t, std::vector<member*>> from;
        for (const node_id node : nodes) {
            if (at(node).in_ring) {
                from[at(node).ring].push_back(&at(node));
            }
        }
        const std::size_t next = rings_.size();
        rings_.push_back({nodes, {}});
        rings_.back().order.reserve(8 * nodes.size()); // what it takes to agree on a view
        for (const auto& [old, some] : from) {
            go_together(some);
        }
        for (const node_id node : nodes) {
            at(node).ring = next;
            at(node).position = 0;
            at(node).in_ring = true;
            at(node).daemon != nullptr ? at(node).daemon->configured(nodes)
                                       : at(node).mind->configured(nodes);
        }
    }
}

// Those who leave a ring together have delivered the same of it: at least all that one of them has
// delivered or sent. What others have sent last may be lost to them, with something later
// delivered.
void group::go_together(const std::vector<member*>& some) {
    const ring& old = rings_[some.front()->ring];
    std::size_t least = 0;
    std::size_t delivered = 0; // by one of them
    node_set together;
    for (const member* each : some) {
        together.insert(each->id());
        delivered = std::max(delivered, each->position);
        least = std::max(least, each->position);
        for (std::size_t i = 0; i < old.order.size(); ++i) {
            if (old.order[i].from == each->id()) {
                least = std::max(least, i + 1);
            }
        }
    }
    const std::size_t end = least + pick(old.order.size() - least + 1);
    std::set<std::size_t> lost;
    for (std::size_t i = delivered; i < end; ++i) {
        if (!together.contains(old.order[i].from) && one_in(2)) {
            lost.insert(i);
        }
    }
    for (member* each : some) {
        while (each->position < end) {
            if (lost.contains(each->position)) {
                ++each->position;
            } else {
                deliver(*each);
            }
        }
    }
}

void group::deliver(member& to) {
    const sent& what = rings_[to.ring].order[to.position++];
    if (what.what == nullptr) {
        if (to.daemon != nullptr) {
            to.daemon->delivered(what.from, what.other);
        }
        return;
    }
    note_heads(to.running_ledger()->state());
    to.daemon != nullptr ? to.daemon->delivered(what.from, *what.what)
                         : to.mind->delivered(what.from, *what.what);
    note_change({}, to.running_ledger()->state().cluster);
    for (const auto& [name, record] : to.running_ledger()->state().resources) {
        note_change(name, record);
    }
}

void group::note_heads(const ledger_state& before) {
    heads_before_.resize(1 + before.resources.size());
    auto head = heads_before_.begin();
    head->second = before.cluster;
    for (const auto& [name, record] : before.resources) {
        (++head)->first = name;
        head->second = record;
    }
}

void group::order(member& from) {
    if (auto* const other = std::get_if<std::any>(&from.outbox.front())) {
        rings_[from.ring].order.push_back({from.id(), nullptr, std::move(*other)});
        from.outbox.pop_front();
        return;
    }
    const message& next = std::get<message>(from.outbox.front());
    // Members often say the same, one after the other: that is decoded once.
    std::vector<std::byte> bytes = encode(next);
    if (on_bytes) {
        on_bytes(from.id(), bytes);
    }
    auto& [last_bytes, last] = last_decoded_.at(next.index());
    if (bytes != last_bytes) {
        auto read = decode_message(bytes);
        if (!read) {
            problem(from, read.error().text());
            return;
        }
        last_bytes = std::move(bytes);
        last = &decoded_.emplace_back(std::move(*read));
    }
    rings_[from.ring].order.push_back({from.id(), last});
    from.outbox.pop_front();
}

// All that it was made of are still in it, and hear each other.
bool group::is_whole(std::size_t number) const {
    const node_set& nodes = rings_[number].members;
    const unsigned part = members_[*nodes.begin() - 1]->part;
    // Only its members are ever in a ring.
    const auto there = std::ranges::count_if(members_, [&](const auto& each) {
        return each->in_ring && each->ring == number && each->part == part;
    });
    return std::cmp_equal(there, nodes.size());
}

bool group::has_work() {
    is_idle_ =
        is_idle_ || std::ranges::none_of(members_, [this](const auto& each) {
            return each->up() && !each->paused &&
                   ((each->storing && !each->disk_hangs) || can_deliver(*each) || can_order(*each));
        });
    return !is_idle_;
}

bool group::can_order(const member& from) const {
    return !from.outbox.empty() && from.in_ring && is_whole(from.ring);
}

bool group::can_deliver(const member& to) const {
    return to.in_ring && to.position < rings_[to.ring].order.size();
}

std::vector<group::action>& group::possible() {
    std::vector<action>& all = possible_;
    all.clear();
    for (const auto& each : members_) {
        if (!each->up() || each->paused) {
            continue;
        }
        if (can_order(*each)) {
            all.push_back({kind::order, each.get()});
        }
        if (can_deliver(*each)) {
            all.push_back({kind::deliver, each.get()});
        }
        if (each->storing && !each->disk_hangs) {
            all.push_back({kind::store, each.get()});
        }
    }
    return all;
}

void group::action::run(group& in) const {
    switch (what) {
    case kind::order:
        in.order(*by);
        return;
    case kind::deliver:
        in.deliver(*by);
        return;
    case kind::store:
        in.finish_store(by->id());
        return;
    }
}

bool group::step() {
    const auto& all = possible();
    if (all.empty() || !fault_.empty()) {
        return false;
    }
    all[pick(all.size())].run(*this);
    return true;
}

void group::deliver_everything() {
    for (;;) {
        auto& all = possible();
        std::erase_if(all, [](const action& each) { return each.what == kind::store; });
        if (all.empty()) {
            return;
        }
        all[pick(all.size())].run(*this);
    }
}

void group::finish_store(node_id node) {
    ledger_state& written = *at(node).storing;
    if (written != last_read_back_) {
        if (on_bytes) {
            on_bytes(node, encode(written));
        }
        auto kept = decode_state(encode(written));
        if (!kept || *kept != written) {
            problem(at(node), "what is read from the disk is not what was written");
            return;
        }
        last_read_back_ = std::move(*kept);
    }
    at(node).disk = std::move(written);
    at(node).storing.reset();
    at(node).daemon != nullptr ? at(node).daemon->stored() : at(node).mind->stored();
}

void group::run(std::size_t steps) {
    std::set<std::pair<kind, node_id>> held;
    for (const auto& each : members_) {
        for (const kind what : {kind::order, kind::deliver, kind::store}) {
            if (one_in(4)) {
                held.emplace(what, each->id());
            }
        }
    }
    for (std::size_t i = 0; i < steps && fault_.empty(); ++i) {
        auto& all = possible();
        std::erase_if(all, [&](const action& each) {
            return held.contains({each.what, each.by->id()});
        });
        if (all.empty()) {
            return;
        }
        all[pick(all.size())].run(*this);
    }
}

void group::settle() {
    while (step()) {
    }
}

void group::note_change(const std::string& name, const record_head& is) {
    const auto found = std::ranges::find(heads_before_, name, &heads::value_type::first);
    const record_head was = found == heads_before_.end() ? record_head{} : found->second;
    if (is.at.counter == was.at.counter + 1) {
        made_from_[name].try_emplace(is.lineage, was.lineage);
    }
}

bool group::grew_from(const std::string& name, std::uint64_t lineage, std::uint64_t ancestor,
                      std::uint64_t steps) const {
    const auto of = made_from_.find(name);
    for (; steps > 0; --steps) {
        if (of == made_from_.end() || !of->second.contains(lineage)) {
            return false;
        }
        lineage = of->second.at(lineage);
    }
    return lineage == ancestor;
}

void group::committed(member& by, const std::string& name, const record_head& record) {
    ++commits_;
    auto& known = committed_[name];
    for (const auto& [counter, lineage] : known) {
        const bool later = record.at.counter >= counter;
        const bool one =
            later ? grew_from(name, record.lineage, lineage, record.at.counter - counter)
                  : grew_from(name, lineage, record.lineage, counter - record.at.counter);
        if (!one) {
            problem(by, fmt::format("\"{}\" at {} and at {} are two histories", name,
                                    record.at.counter, counter));
        }
    }
    // The last one stands for those before it.
    if (known.empty() || known.begin()->first < record.at.counter) {
        known = {{record.at.counter, record.lineage}};
    }
}

void group::problem(member& by, const std::string& what) {
    if (fault_.empty()) {
        fault_ = fmt::format("node {}: {}", by.id(), what);
    }
}

} // namespace lockstep::arbiter::test
