// A node with one resource among three daemons: what it has its engine and its services do. The
// engine does as the test says.
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "daemon/resource/local_resources.hpp"
#include "unit/arbiter/group.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using arbiter::instant;
using arbiter::node_id;
using daemon::departure;
using engines::command;
using services::chain_state;

constexpr instant second = 1'000'000'000;
constexpr const char* name = "data";

struct resource_services final : daemon::service_set {
    void start(instant not_before) override {
        address_at = not_before;
        state = not_before == arbiter::never ? chain_state::waiting : chain_state::starting;
    }
    void stop() override { state = chain_state::stopping; }
    void pause() override { state = chain_state::unknown; }
    void hold_starts(bool /*is_held*/) override {}
    void restart(std::size_t /*step*/) override { state = chain_state::starting; }
    void sync() override { ++syncs; }
    services::chain_facts facts() const override {
        services::chain_facts all;
        all.state = state;
        all.steps.resize(1);
        return all;
    }
    chain_state state = chain_state::unknown;
    instant address_at = 0;
    unsigned syncs = 0;
};

// Node 1 of three; node 2 has the other replica.
struct node final : daemon::node_ports, arbiter::test::surroundings {
    explicit node(bool is_automatic = false) : daemons(1, 3) {
        daemons.settle();
        arbiter::ledger& book = *daemons.at(1).book;
        book.found_cluster(7, 1);
        daemons.settle();
        book.propose_cluster(arbiter::set_nodes{{{1, 1}, {2, 1}, {3, 1}}});
        daemons.settle();
        for (const arbiter::change& each :
             {arbiter::change(arbiter::create_resource{7}), arbiter::change(arbiter::found_set{1}),
              arbiter::change(arbiter::join_set{2})}) {
            book.propose(name, each);
            daemons.settle();
        }
        daemons.at(1).around = this;
        daemon::node_ports& needs = *this;
        here = std::make_unique<daemon::local_resources>(*daemons.at(1).mind, needs, 1, "alpha",
                                                         std::chrono::seconds(1));
        daemon::resource_terms terms;
        terms.arbitration = {name, 1, 2, second / 2, 5 * second};
        terms.policy.services.resize(1);
        terms.protects = true;
        if (is_automatic) {
            terms.policy.by = daemon::promotion::self;
            terms.arbitration.automatic = true;
        }
        here->serve(terms);
        here->configured({1, 2, 3});
        here->received(2, {true, {}});
        here->received(3, {true, {}});
        engine.running = engine.up_to_date = engine.connected = engine.peer_up_to_date = true;
        say();
    }

    // node_ports
    void run(const std::string& /*resource*/, engines::command what,
             engines::engine_commands::on_end ended) override {
        orders.emplace_back(what, std::move(ended));
    }
    std::unique_ptr<daemon::service_set>
    make_services(const std::string& /*resource*/,
                  const std::vector<services::service_step>& steps) override {
        steps_of_chain = steps;
        auto made = std::make_unique<resource_services>();
        chain = made.get();
        return made;
    }
    void wake_resources_at(instant when) override { wakes = std::min(wakes, when); }
    instant now() const override { return clock; }
    void changed() override {}
    void refuse(daemon::asker /*who*/, const std::string& why) override { refusal = why; }
    void note(const std::string& /*line*/) override {}
    void problem(const std::string& line) override { last_problem = line; }

    // surroundings
    void command(node_id /*at*/, arbiter::engine_command what) override { due.push_back(what); }
    void answer(node_id /*at*/, std::uint64_t /*request*/, arbiter::fence_answer) override {}
    void keep_dropped(node_id /*at*/, bool is) override { dropped = is; }
    void fence(node_id /*at*/, node_id /*which*/) override {}
    void set_timer(node_id /*at*/, instant /*when*/) override {}

    void say() { here->engine(name, engine); }
    // All that can happen without the engine and the clock.
    void settle() {
        do {
            daemons.settle();
            here->committed(name);
            for (const auto what : std::exchange(due, {})) {
                here->obey(name, what);
            }
        } while (daemons.has_work());
    }
    // The engine has done what it was told last, or could not.
    void ends(engines::command what, bool good = true) {
        settle();
        assert_false(orders.empty());
        const auto [told, ended] = std::move(orders.front());
        orders.pop_front();
        assert_int_equal(told, what);
        ended({good ? 0 : 1, false, "its reason"});
        settle();
    }
    void after(instant time) {
        clock += time;
        if (std::exchange(wakes, arbiter::never) <= clock) {
            here->timer();
        }
        settle();
    }
    void is_promoted() {
        here->find(name)->promote(1);
        ends(command::promote);
        engine.primary = true;
        say();
        settle();
        assert_true(here->find(name)->is_primary());
        here->forget(1);
    }
    void services_end(chain_state in) {
        chain->state = in;
        if (in == chain_state::running) {
            here->find(name)->services_run();
        } else {
            here->find(name)->services_stopped();
        }
        settle();
    }

    void services_fail(services::verb during) {
        chain->state = chain_state::failed;
        here->find(name)->services_failed({"step", during, "its reason"});
        settle();
    }
    void report_to_itself() {
        here->received(1, {false, {here->find(name)->report()}});
        settle();
    }

    arbiter::test::group daemons;
    instant clock = 100 * second;
    instant wakes = arbiter::never;
    bool dropped = false;
    std::string refusal;
    std::string last_problem;
    arbiter::engine_facts engine;
    resource_services* chain = nullptr;
    daemon::service_steps steps_of_chain;
    std::deque<std::pair<engines::command, engines::engine_commands::on_end>> orders;
    std::vector<arbiter::engine_command> due;
    std::unique_ptr<daemon::local_resources> here;
};

void services_run_where_it_is_primary_and_stop_before_it_is_demoted(void**) {
    node at;
    at.is_promoted();
    assert_int_equal(at.chain->state, chain_state::starting);
    at.services_end(chain_state::running);
    at.here->find(name)->demote(2);
    at.settle();
    assert_int_equal(at.chain->state, chain_state::stopping);
    assert_true(at.orders.empty());
    at.services_end(chain_state::stopped);
    at.ends(command::demote);
    at.engine.primary = false;
    at.say();
    assert_true(at.here->is_free());
}

void a_demotion_by_hand_holds_while_the_record_is_being_changed(void**) {
    node at(true);
    at.is_promoted();
    at.services_end(chain_state::running);
    at.here->received(1, at.here->news().value());
    at.daemons.crash(3);
    at.daemons.at(2).book->propose(name, arbiter::set_held{false});
    while (at.daemons.at(1).book->committed_resource(name) != nullptr) {
        assert_true(at.daemons.has_work());
        at.daemons.step();
    }
    at.engine.primary = false;
    at.say();
    at.settle();
    const auto& record = *at.daemons.at(1).book->committed_resource(name);
    assert_true(record.held);
    assert_false(record.primary.has_value());
    assert_true(at.orders.empty());
}

void a_promotion_that_failed_is_tried_again_after_a_while(void**) {
    node at;
    at.here->find(name)->promote(1);
    at.ends(command::promote, false);
    assert_true(at.orders.empty());
    at.after(second);
    at.ends(command::promote);
}

// Whoever wants that hears it; and it is not tried again at once.
void a_demotion_that_failed_is_somebody_s_trouble(void**) {
    node at;
    at.is_promoted();
    at.here->find(name)->demote(2);
    at.services_end(chain_state::stopped);
    at.ends(command::demote, false);
    assert_string_equal(at.refusal.c_str(), "its reason");
    assert_string_equal(at.here->find(name)->trouble().c_str(), ""); // it may stay primary
    assert_int_equal(at.chain->state, chain_state::starting);
}

arbiter::report word_of_the_peer(bool primary) {
    arbiter::report::entry its;
    its.resource = name;
    its.running = its.up_to_date = its.connected = its.able = true;
    its.primary = primary;
    return {false, {its}};
}

void serve_beside_an_able_peer(node& at) {
    at.is_promoted();
    at.services_end(chain_state::running);
    at.here->received(1, {true, {at.here->find(name)->report()}});
    at.here->received(2, word_of_the_peer(false));
}

void a_move_whose_stop_fails_is_cancelled_and_can_be_repeated(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    for (int round = 0; round < 2; ++round) {
        at.daemons.at(2).book->propose(name, arbiter::move_to{2});
        at.settle();
        assert_int_equal(at.chain->state, chain_state::stopping);
        at.services_fail(services::verb::stop);
        assert_int_equal(at.chain->state, chain_state::starting);
        assert_false(at.here->find(name)->record()->moving);
        assert_true(at.here->find(name)->cancelled_move().ends_with("stopped: its reason"));
        at.services_end(chain_state::running);
        at.after(1000 * second);
        assert_int_equal(at.chain->state, chain_state::running);
    }
    assert_true(at.orders.empty());
    assert_int_equal(at.chain->syncs, 0);
}

void a_move_goes_on_if_the_engine_is_promoted_again_during_its_demotion(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    at.daemons.at(2).book->propose(name, arbiter::move_to{2});
    at.settle();
    at.services_end(chain_state::stopped);
    at.ends(command::demote); // the engine's state is the same as before
    assert_true(at.orders.empty());
    at.after(second);
    at.ends(command::demote);
}

void a_standby_whose_demotion_is_refused_keeps_the_services(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    at.here->leave(departure::standby);
    at.report_to_itself();
    at.services_end(chain_state::stopped);
    for (int attempt = 0; attempt < 4; ++attempt) {
        at.ends(command::demote, false);
        assert_true(at.orders.empty());
        at.after(second);
    }
    assert_int_equal(at.chain->state, chain_state::starting);
    assert_true(at.here->reasons_to_stay().ends_with("the engine was not demoted: its reason"));
    at.services_end(chain_state::running);
    at.report_to_itself();
    at.after(1000 * second);
    assert_true(at.orders.empty());
    at.here->leave(departure::standby);
    at.services_end(chain_state::stopped);
    at.ends(command::demote);
}

void a_failed_service_is_synced_before_it_is_demoted_by_force(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    at.services_fail(services::verb::look);
    at.report_to_itself();
    at.after(100 * second); // a slow stop outlasts the pause after the failure
    at.report_to_itself();
    assert_int_equal(at.chain->state, chain_state::stopping);
    at.services_fail(services::verb::stop);
    assert_int_equal(at.chain->syncs, 1);
    assert_true(at.orders.empty());
    at.here->find(name)->services_synced({});
    at.ends(command::demote_with_errors);
    assert_true(at.here->find(name)->report().trouble.starts_with("demoted by force after a sync"));
}

void failures_in_a_row_do_not_lengthen_the_pause(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    at.services_fail(services::verb::look);
    at.report_to_itself();
    at.services_fail(services::verb::stop);
    at.here->find(name)->services_synced(tl::unexpected(error{"too many open files", {}, {}, 0}));
    at.ends(command::demote_with_errors, false);
    for (int again = 0; again < 7; ++again) {
        at.services_fail(services::verb::stop);
        assert_true(at.last_problem.ends_with("tried again in 10 s"));
    }
    assert_true(at.orders.empty());
    assert_int_equal(at.chain->syncs, 1);
}

void a_node_that_leaves_waits_for_its_successor_and_not_for_ever(void**) {
    for (const bool comes : {true, false}) {
        node at;
        at.is_promoted();
        at.services_end(chain_state::running);
        at.here->received(2, word_of_the_peer(false));
        at.daemons.at(2).book->propose(name, arbiter::move_to{2});
        at.settle();
        at.here->leave(departure::leaves);
        at.services_end(chain_state::stopped);
        at.engine.primary = false;
        at.say();
        at.ends(command::demote);
        assert_true(at.orders.empty()); // node 2 is to be primary, and is not yet
        assert_false(at.here->has_left());
        if (comes) {
            at.here->received(2, word_of_the_peer(true));
        } else {
            at.after(10 * second);
        }
        at.ends(command::check_peer);
        at.ends(command::disconnect);
        assert_true(at.dropped);
        at.engine.connected = at.engine.peer_up_to_date = at.engine.up_to_date = false;
        at.engine.stands_alone = true;
        at.say();
        assert_true(at.here->has_left());
        at.here->leave(departure::none);
        at.ends(command::connect);
    }
}

void shut_down(node& at) {
    at.here->begin_shutdown();
    at.here->leave(departure::leaves);
    at.report_to_itself();
}

void lose_majority(node& at) {
    at.daemons.crash(2);
    at.daemons.crash(3);
    at.settle();
    at.here->configured({1});
    at.here->majority_may_differ();
    at.after(10 * second);
}

void the_last_node_stops_its_services_and_is_demoted(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    lose_majority(at);
    assert_true(at.here->find(name)->wants_services());
    shut_down(at);
    assert_int_equal(at.chain->state, chain_state::stopping);
    at.services_end(chain_state::stopped);
    at.ends(command::demote);
}

void a_shutdown_without_a_majority_fails_frozen_writes(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    at.engine.connected = false;
    at.engine.suspended = "fencing";
    lose_majority(at);
    at.say();
    assert_true(at.orders.empty());
    shut_down(at);
    at.ends(command::demote_with_errors);
}

void a_node_that_shuts_down_takes_nothing_over_but_keeps_what_runs(void**) {
    node standby(true);
    standby.here->begin_shutdown();
    standby.report_to_itself();
    assert_false(standby.here->find(name)->report().able);
    assert_true(standby.orders.empty());
    node primary(true);
    serve_beside_an_able_peer(primary);
    primary.here->begin_shutdown();
    primary.report_to_itself();
    assert_true(primary.here->find(name)->wants_services());
}

void a_failed_stop_during_a_shutdown_ends_in_a_demotion_without_fencing(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    shut_down(at);
    at.services_fail(services::verb::stop);
    assert_int_equal(at.chain->state, chain_state::failed);
    assert_string_equal(at.here->reasons_to_stay().c_str(), "");
    at.here->find(name)->services_synced({});
    at.engine.primary = false;
    at.say();
    at.ends(command::demote_with_errors);
    assert_true(at.here->is_free());
    at.services_fail(services::verb::stop);
    assert_int_equal(at.here->find(name)->escalated(), daemon::escalation::none);
}

void a_shutdown_does_not_wait_for_a_stop_that_it_may_not_force(void**) {
    node at;
    at.is_promoted();
    at.services_end(chain_state::running);
    shut_down(at);
    at.services_fail(services::verb::stop);
    assert_int_equal(at.chain->state, chain_state::failed);
    assert_string_equal(at.here->reasons_to_stay().c_str(),
                        "resource data: step could not be stopped: its reason");
}

void a_replica_that_is_given_up_leaves_the_reports(void**) {
    node at(true);
    at.here->received(1, at.here->news().value());
    assert_true(at.here->node().reports.of(name).contains(1));
    at.here->serve_only({});
    at.here->received(1, at.here->news().value());
    assert_false(at.here->node().reports.of(name).contains(1));
}

void a_reload_ends_the_pause_and_starts_the_corrected_steps(void**) {
    node at(true);
    at.is_promoted();
    for (int failures = 0; failures < 5; ++failures) {
        at.after(1000 * second);
        at.services_fail(services::verb::start);
    }
    assert_true(at.last_problem.ends_with("tried again in 160 s"));
    daemon::resource_terms terms = at.here->find(name)->terms();
    terms.policy.services[0].name = "corrected";
    at.here->serve(terms);
    assert_true(at.here->find(name)->report().able);
    at.services_end(chain_state::stopped);
    assert_int_equal(at.chain->state, chain_state::starting);
    assert_string_equal(at.steps_of_chain.at(0).name.c_str(), "corrected");
    at.services_fail(services::verb::start);
    assert_true(at.last_problem.ends_with("tried again in 10 s"));
}

void a_failing_stop_is_repeated_at_once_with_a_new_limit(void**) {
    node at;
    at.services_fail(services::verb::stop);
    daemon::resource_terms terms = at.here->find(name)->terms();
    const auto started = terms.policy.services[0].what;
    terms.policy.services[0].stop_limit = std::chrono::seconds(120);
    terms.policy.services[0].what = services::unit_step{"another.service"};
    at.here->serve(terms);
    assert_int_equal(at.chain->state, chain_state::stopping);
    assert_int_equal(at.steps_of_chain.at(0).stop_limit.count(), 120);
    assert_true(at.steps_of_chain.at(0).what == started);
}

void the_address_waits_for_the_report_of_a_node_that_has_rejoined(void**) {
    node at;
    at.engine.separated = at.clock;
    at.is_promoted();
    assert_true(at.chain->address_at > at.clock);
    arbiter::report::entry stopped;
    stopped.resource = name;
    stopped.services = arbiter::report::service_state::stopped;
    at.here->received(2, {true, {stopped}});
    assert_int_equal(at.chain->address_at, 0);
}

void an_engine_that_still_sees_its_peer_pings_it_before_it_outdates(void**) {
    node at;
    at.here->obey(name, arbiter::engine_command::outdate);
    at.ends(command::check_peer, false);
    at.ends(command::outdate);
}

void a_hung_engine_is_not_outdated_after_the_primary_has_given_up(void**) {
    node at;
    at.here->obey(name, arbiter::engine_command::outdate);
    at.after(2 * second);
    at.ends(command::check_peer, false);
    assert_true(at.orders.empty());
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(services_run_where_it_is_primary_and_stop_before_it_is_demoted),
        cmocka_unit_test(a_demotion_by_hand_holds_while_the_record_is_being_changed),
        cmocka_unit_test(a_promotion_that_failed_is_tried_again_after_a_while),
        cmocka_unit_test(a_demotion_that_failed_is_somebody_s_trouble),
        cmocka_unit_test(a_move_whose_stop_fails_is_cancelled_and_can_be_repeated),
        cmocka_unit_test(a_move_goes_on_if_the_engine_is_promoted_again_during_its_demotion),
        cmocka_unit_test(a_standby_whose_demotion_is_refused_keeps_the_services),
        cmocka_unit_test(a_failed_service_is_synced_before_it_is_demoted_by_force),
        cmocka_unit_test(failures_in_a_row_do_not_lengthen_the_pause),
        cmocka_unit_test(a_node_that_leaves_waits_for_its_successor_and_not_for_ever),
        cmocka_unit_test(the_address_waits_for_the_report_of_a_node_that_has_rejoined),
        cmocka_unit_test(an_engine_that_still_sees_its_peer_pings_it_before_it_outdates),
        cmocka_unit_test(a_hung_engine_is_not_outdated_after_the_primary_has_given_up),
        cmocka_unit_test(the_last_node_stops_its_services_and_is_demoted),
        cmocka_unit_test(a_shutdown_without_a_majority_fails_frozen_writes),
        cmocka_unit_test(a_node_that_shuts_down_takes_nothing_over_but_keeps_what_runs),
        cmocka_unit_test(a_failed_stop_during_a_shutdown_ends_in_a_demotion_without_fencing),
        cmocka_unit_test(a_shutdown_does_not_wait_for_a_stop_that_it_may_not_force),
        cmocka_unit_test(a_replica_that_is_given_up_leaves_the_reports),
        cmocka_unit_test(a_reload_ends_the_pause_and_starts_the_corrected_steps),
        cmocka_unit_test(a_failing_stop_is_repeated_at_once_with_a_new_limit),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
