// One node with its arbiter of one resource; all that is around it is the test's.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "daemon/arbiter/pair_arbiter.hpp"
#include "unit/cmocka.hpp"

namespace lockstep::lone_node {

using namespace lockstep::arbiter;

constexpr node_id self = 1;
constexpr node_id peer = 2;
constexpr node_id third = 3;
constexpr instant lease = 3'000;
constexpr instant outdate_limit = 5'000;

// The group, the engine and the handlers of one node. What is proposed becomes the record when the
// test says so, by the rules of the record itself.
struct node final : resource_ports {
    explicit node(bool device = false)
        : arbiter({"data", self, peer, lease, outdate_limit, device}, *this) {
        kept.at = {4, 10};
        kept.incarnation = 7;
        kept.epoch = 1;
        kept.in_sync = {self, peer};
    }

    const resource_record* record() const override { return open ? &kept : nullptr; }
    const node_set& members() const override { return present; }
    bool propose(const change& what) override {
        assert_false(proposed.has_value());
        proposed = what;
        return true;
    }
    void tell(const outdate_request& what) override { asked.push_back(what); }
    void tell(const outdate_answer& what) override { confirmed.push_back(what); }
    void command(engine_command what) override {
        // It goes beside whatever else is due.
        auto& its = what == engine_command::outdate_peer ? notes : commands;
        if (what == engine_command::check_peer) {
            is_checking = true;
        } else {
            its.push_back(what);
        }
    }
    void answer(std::uint64_t /*request*/, fence_answer with) override { answers.push_back(with); }
    void fence(node_id which) override { fenced.push_back(which); }
    void keep_dropped(bool is) override { dropped = is; }
    void set_timer(instant when) override { wakes = when; }
    instant now() const override { return clock; }

    // A majority has what was proposed, once the peer has answered the engine if that was asked
    // for. Text of it; empty: nothing was.
    std::string commit() {
        if (std::exchange(is_checking, false)) {
            arbiter.peer_checked(facts.connected);
        }
        if (!proposed) {
            return {};
        }
        const change what = *std::exchange(proposed, std::nullopt);
        auto next = changed(kept, what, {self, present});
        assert_true(next.has_value());
        kept = *next;
        arbiter.judged(true);
        arbiter.record_committed();
        return text(what);
    }
    // The members of the group are others now; what was under way is lost.
    void regroup(const node_set& members, bool majority = true) {
        present = members;
        proposed.reset();
        open = false;
        arbiter.view_moved();
        if (majority) {
            open = true;
            ++kept.at.view;
            arbiter.view_moved();
            arbiter.record_committed();
        }
    }
    void wake_at(instant when) {
        assert_int_equal(wakes, when);
        clock = when;
        arbiter.timer();
    }
    void engine(void (*change)(engine_facts&)) {
        change(facts);
        arbiter.engine(facts);
    }
    void is_primary() {
        kept.primary = self;
        engine([](engine_facts& its) {
            its.running = its.primary = its.up_to_date = its.connected = its.peer_up_to_date = true;
        });
    }
    void is_secondary_of_the_peer() {
        kept.primary = peer;
        engine([](engine_facts& its) {
            its.running = its.up_to_date = its.connected = its.peer_up_to_date = its.peer_primary =
                true;
        });
    }
    void loses_the_link() {
        facts.separated = clock;
        engine([](engine_facts& its) {
            its.connected = its.peer_up_to_date = its.peer_primary = false;
            its.suspended = its.primary ? "fencing" : "";
            ++its.connection;
        });
    }
    // Nothing is claimed while the engine waits for the peer; then it does not any more.
    void stops_waiting_for_the_peer() {
        assert_false(proposed.has_value());
        assert_true(!commands.empty() && commands.back() == engine_command::drop_link);
        commands.pop_back();
        arbiter.link_dropped();
        engine([](engine_facts& its) { its.stands_alone = true; });
    }

    bool open = true;
    node_set present = {self, peer, third};
    resource_record kept;
    instant clock = 100'000;
    instant wakes = never;
    bool dropped = false;
    bool is_checking = false; // whether the peer answers
    engine_facts facts;
    std::optional<change> proposed;
    std::vector<outdate_request> asked;
    std::vector<outdate_answer> confirmed;
    std::vector<engine_command> commands;
    std::vector<engine_command> notes; // that the peer is out
    std::vector<fence_answer> answers;
    std::vector<node_id> fenced;
    pair_arbiter arbiter;
};

using answer_list = std::vector<fence_answer>;
using command_list = std::vector<engine_command>;

} // namespace lockstep::lone_node
