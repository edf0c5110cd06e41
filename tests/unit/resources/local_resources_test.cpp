// A node with one resource among three daemons: what it has its engine and its services do. The
// engine does as the test says.
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "daemon/resource/resource_report.hpp"
#include "simulation/cluster/core_host.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using arbiter::instant;
using arbiter::node_id;
using command = arbiter::engine_command;
using services::chain_state;

constexpr instant second = 1'000'000'000;
constexpr const char* name = "data";

namespace effects = daemon::effects;
namespace events = daemon::events;
using daemon::verb;

// The daemon of node 1 of three; node 2 has the other replica. The others run only their arbiters.
struct node final : simulation::core_host {
    explicit node(bool is_automatic = false, std::unique_ptr<arbiter::test::group> all = founded())
        : core_host(all->at(1), simulation::cluster_of(1, 3)), daemons(std::move(all)) {
        terms.arbitration = {name, 1, 2, second / 2, 5 * second};
        terms.policy.services.resize(1);
        terms.protects = true;
        if (is_automatic) {
            terms.policy.by = daemon::promotion::self;
            terms.arbitration.automatic = true;
        }
        daemons->run_daemons({this, nullptr, nullptr});
        hear(2, {true, {}});
        hear(3, {true, {}});
        engine.running = engine.up_to_date = engine.connected = engine.peer_up_to_date = true;
        say();
    }
    static std::unique_ptr<arbiter::test::group> founded() {
        auto all = std::make_unique<arbiter::test::group>(1, 3);
        all->settle();
        arbiter::ledger& book = *all->at(1).book;
        book.found_cluster(7, 1);
        all->settle();
        book.propose_cluster(arbiter::set_nodes{{{1, 1}, {2, 1}, {3, 1}}});
        all->settle();
        for (const arbiter::change& each :
             {arbiter::change(arbiter::create_resource{7}), arbiter::change(arbiter::found_set{1}),
              arbiter::change(arbiter::join_set{2})}) {
            book.propose(name, each);
            all->settle();
        }
        return all;
    }

    instant now() const override { return clock; }
    void call_at(instant when, std::function<void()> what) override {
        timer = {when, std::move(what)};
    }
    void started() override { post(events::configured{{terms}}); }
    using core_host::carry_out;
    void carry_out(const effects::run_command& order) override { orders.push_back(order); }
    void carry_out(const effects::log& order) override {
        last_problem = order.is_error ? order.line : last_problem;
    }
    void carry_out(const effects::run_task& order) override {
        order.what == effects::run_task::kind::sync_services ? syncs.push_back(order.number)
                                                             : core_host::carry_out(order);
    }
    void carry_out(const effects::order_services& order) override {
        using kind = effects::order_services::kind;
        if (order.what == kind::replace) {
            steps_of_chain = order.steps;
            chain = chain_state::unknown;
        } else if (order.what == kind::start) {
            address_at = order.not_before;
            chain = address_at == arbiter::never ? chain_state::waiting : chain_state::starting;
        } else if (order.what == kind::stop) {
            chain = chain_state::stopping;
        }
    }

    const daemon::local_resource& data() const { return *resource(name); }
    arbiter::report::entry report() const { return daemon::report_of(data(), core()->node()); }
    void say() { post(events::engine_reported{name, engine}); }
    void hear(node_id from, const arbiter::report& what) {
        post(events::message_received{from, arbiter::message(what)});
    }
    void type(verb what, const char* resource = "") {
        ask({what, resource, {}}, [this](const daemon::answer& said) { refusal = said.text; });
        settle();
    }
    // All that can happen without the engine and the clock.
    void settle() {
        for (daemons->settle(); timer.first <= clock; daemons->settle()) {
            std::exchange(timer, {arbiter::never, {}}).second();
        }
    }
    // The engine has done what it was told last, or could not.
    void ends(command what, bool good = true) {
        settle();
        assert_false(orders.empty());
        const effects::run_command told = orders.front();
        orders.pop_front();
        assert_int_equal(told.what, what);
        post(events::command_ended{told.number, {good ? 0 : 1, false, "its reason"}});
        settle();
    }
    void after(instant time) {
        clock += time;
        settle();
    }
    void is_promoted() {
        type(verb::promote, name);
        ends(command::promote);
        engine.primary = true;
        say();
        settle();
        assert_true(data().is_primary());
    }
    void services_end(chain_state in, const std::optional<services::chain_failure>& failure = {}) {
        chain = in;
        post(events::services_reported{name, {in, {}, failure, {}}, true});
        settle();
    }
    void services_fail(services::verb during) {
        services_end(chain_state::failed, {{"step", during, "its reason"}});
    }
    void sync_ends(const result<std::string>& how = {}) {
        post(events::task_ended{syncs.back(), how});
    }

    std::unique_ptr<arbiter::test::group> daemons;
    daemon::resource_terms terms;
    instant clock = 100 * second;
    std::pair<instant, std::function<void()>> timer{arbiter::never, {}};
    std::string refusal;
    std::string last_problem;
    arbiter::engine_facts engine;
    chain_state chain = chain_state::unknown;
    instant address_at = 0;
    daemon::service_steps steps_of_chain;
    std::vector<daemon::ticket> syncs;
    std::deque<effects::run_command> orders;
    using core_host::has_dropped_link;
};

void services_run_where_it_is_primary_and_stop_before_it_is_demoted(void**) {
    node at;
    at.is_promoted();
    assert_int_equal(at.chain, chain_state::starting);
    at.services_end(chain_state::running);
    at.type(verb::demote, name);
    at.settle();
    assert_int_equal(at.chain, chain_state::stopping);
    assert_true(at.orders.empty());
    at.services_end(chain_state::stopped);
    at.ends(command::demote);
    at.engine.primary = false;
    at.say();
    assert_true(at.core()->resources().is_free());
}

void a_demotion_by_hand_holds_while_the_record_is_being_changed(void**) {
    node at(true);
    at.is_promoted();
    at.services_end(chain_state::running);
    at.settle();
    at.daemons->crash(3);
    at.daemons->at(2).book->propose(name, arbiter::set_held{false});
    while (at.book()->committed_resource(name) != nullptr) {
        assert_true(at.daemons->has_work());
        at.daemons->step();
    }
    at.engine.primary = false;
    at.say();
    at.settle();
    const auto& record = *at.book()->committed_resource(name);
    assert_true(record.held);
    assert_false(record.primary.has_value());
    assert_true(at.orders.empty());
}

void a_promotion_that_failed_is_tried_again_after_a_while(void**) {
    node at;
    at.type(verb::promote, name);
    at.ends(command::promote, false);
    assert_true(at.orders.empty());
    at.after(second);
    at.ends(command::promote);
}

// Whoever wants that hears it; and it is not tried again at once.
void a_demotion_that_failed_is_somebody_s_trouble(void**) {
    node at;
    at.is_promoted();
    at.type(verb::demote, name);
    at.services_end(chain_state::stopped);
    at.ends(command::demote, false);
    assert_string_equal(at.refusal.c_str(), "its reason");
    assert_string_equal(at.data().trouble().text().c_str(), ""); // it may stay primary
    assert_int_equal(at.chain, chain_state::starting);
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
    at.settle();
    at.hear(2, word_of_the_peer(false));
}

void a_move_whose_stop_fails_is_cancelled_and_can_be_repeated(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    for (int round = 0; round < 2; ++round) {
        at.daemons->at(2).book->propose(name, arbiter::move_to{2});
        at.settle();
        assert_int_equal(at.chain, chain_state::stopping);
        at.services_fail(services::verb::stop);
        assert_int_equal(at.chain, chain_state::starting);
        assert_false(at.data().record()->moving);
        assert_true(at.data().cancelled_move()->cancellation().ends_with("stopped: its reason"));
        at.services_end(chain_state::running);
        at.after(1000 * second);
        assert_int_equal(at.chain, chain_state::running);
    }
    assert_true(at.orders.empty());
    assert_int_equal(at.syncs.size(), 0);
}

void a_move_goes_on_if_the_engine_is_promoted_again_during_its_demotion(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    at.daemons->at(2).book->propose(name, arbiter::move_to{2});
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
    at.type(verb::standby);
    at.services_end(chain_state::stopped);
    for (int attempt = 0; attempt < 4; ++attempt) {
        at.ends(command::demote, false);
        assert_true(at.orders.empty());
        at.after(second);
    }
    assert_int_equal(at.chain, chain_state::starting);
    assert_true(at.core()->resources().reasons_to_stay().ends_with(
        "the engine was not demoted: its reason"));
    at.services_end(chain_state::running);
    at.after(1000 * second);
    assert_true(at.orders.empty());
    at.type(verb::standby);
    at.services_end(chain_state::stopped);
    at.ends(command::demote);
}

void a_failed_service_is_synced_before_it_is_demoted_by_force(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    at.services_fail(services::verb::look);
    at.after(100 * second); // a slow stop outlasts the pause after the failure
    assert_int_equal(at.chain, chain_state::stopping);
    at.services_fail(services::verb::stop);
    assert_int_equal(at.syncs.size(), 1);
    assert_true(at.orders.empty());
    at.sync_ends();
    at.ends(command::demote_with_errors);
    assert_true(at.report().trouble.forced == arbiter::trouble::force::after_sync);
}

void a_failure_counts_although_a_stop_has_followed_it(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    at.daemons->at(2).book->propose(name, arbiter::move_to{2});
    at.settle();
    at.services_end(chain_state::stopping, {{"step", services::verb::look, "its reason"}});
    assert_false(at.report().able);
}

void the_engine_pings_a_peer_that_was_lost_while_corosync_restarted(void**) {
    node at;
    at.post(events::corosync_changed{{1, 2, 3}, true});
    at.post(events::corosync_changed{});
    assert_true(at.orders.empty());
    at.post(events::corosync_changed{{1, 3}, true});
    at.ends(command::check_peer);
}

void failures_in_a_row_do_not_lengthen_the_pause(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    at.services_fail(services::verb::look);
    at.services_fail(services::verb::stop);
    at.sync_ends(tl::unexpected(error{"too many open files", {}, {}, 0}));
    at.ends(command::demote_with_errors, false);
    for (int again = 0; again < 7; ++again) {
        at.services_fail(services::verb::stop);
        assert_true(at.last_problem.ends_with("tried again in 10 s"));
    }
    assert_true(at.orders.empty());
    assert_int_equal(at.syncs.size(), 1);
}

void a_node_that_leaves_waits_for_its_successor_and_not_for_ever(void**) {
    for (const bool comes : {true, false}) {
        node at;
        at.is_promoted();
        at.services_end(chain_state::running);
        at.hear(2, word_of_the_peer(false));
        at.daemons->at(2).book->propose(name, arbiter::move_to{2});
        at.settle();
        at.type(verb::leave);
        at.services_end(chain_state::stopped);
        at.engine.primary = false;
        at.say();
        at.ends(command::demote);
        assert_true(at.orders.empty()); // node 2 is to be primary, and is not yet
        assert_false(at.core()->resources().has_left());
        if (comes) {
            at.hear(2, word_of_the_peer(true));
        } else {
            at.after(10 * second);
        }
        at.ends(command::check_peer);
        at.ends(command::disconnect);
        assert_true(at.has_dropped_link(name));
        at.engine.connected = at.engine.peer_up_to_date = at.engine.up_to_date = false;
        at.engine.stands_alone = true;
        at.say();
        assert_true(at.core()->resources().has_left());
        at.type(verb::online);
        at.ends(command::connect);
    }
}

void shut_down(node& at) {
    at.type(verb::begin_shutdown);
    at.type(verb::leave);
}

void lose_majority(node& at) {
    at.daemons->crash(2);
    at.daemons->crash(3);
    at.settle();
    at.after(10 * second);
}

void the_last_node_stops_its_services_and_is_demoted(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    lose_majority(at);
    assert_true(at.data().wants_services());
    shut_down(at);
    assert_int_equal(at.chain, chain_state::stopping);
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
    standby.type(verb::begin_shutdown);
    assert_false(standby.report().able);
    assert_true(standby.orders.empty());
    node primary(true);
    serve_beside_an_able_peer(primary);
    primary.type(verb::begin_shutdown);
    assert_true(primary.data().wants_services());
}

void a_failed_stop_during_a_shutdown_ends_in_a_demotion_without_fencing(void**) {
    node at(true);
    serve_beside_an_able_peer(at);
    shut_down(at);
    at.services_fail(services::verb::stop);
    assert_int_equal(at.chain, chain_state::failed);
    assert_string_equal(at.core()->resources().reasons_to_stay().c_str(), "");
    at.sync_ends();
    at.engine.primary = false;
    at.say();
    at.ends(command::demote_with_errors);
    assert_true(at.core()->resources().is_free());
    at.services_fail(services::verb::stop);
    assert_int_equal(at.data().escalated(), daemon::escalation::none);
}

void a_shutdown_does_not_wait_for_a_stop_that_it_may_not_force(void**) {
    node at;
    at.is_promoted();
    at.services_end(chain_state::running);
    shut_down(at);
    at.services_fail(services::verb::stop);
    assert_int_equal(at.chain, chain_state::failed);
    assert_string_equal(at.core()->resources().reasons_to_stay().c_str(),
                        "resource data: step could not be stopped: its reason");
}

void a_replica_that_is_given_up_leaves_the_reports(void**) {
    node at(true);
    at.settle();
    assert_true(at.core()->node().reports.of(name).contains(1));
    at.post(events::configured{});
    at.settle();
    assert_false(at.core()->node().reports.of(name).contains(1));
}

void a_reload_ends_the_pause_and_starts_the_corrected_steps(void**) {
    node at(true);
    at.is_promoted();
    for (int failures = 0; failures < 5; ++failures) {
        at.after(1000 * second);
        at.services_fail(services::verb::start);
    }
    assert_true(at.last_problem.ends_with("tried again in 160 s"));
    daemon::resource_terms terms = at.data().terms();
    terms.policy.services[0].name = "corrected";
    at.post(events::configured{{terms}});
    assert_true(at.report().able);
    at.services_end(chain_state::stopped);
    assert_int_equal(at.chain, chain_state::starting);
    assert_string_equal(at.steps_of_chain.at(0).name.c_str(), "corrected");
    at.services_fail(services::verb::start);
    assert_true(at.last_problem.ends_with("tried again in 10 s"));
}

void a_failing_stop_is_repeated_at_once_with_a_new_limit(void**) {
    node at;
    at.services_fail(services::verb::stop);
    daemon::resource_terms terms = at.data().terms();
    const auto started = terms.policy.services[0].what;
    terms.policy.services[0].stop_limit = std::chrono::seconds(120);
    terms.policy.services[0].what = services::unit_step{"another.service"};
    at.post(events::configured{{terms}});
    assert_int_equal(at.chain, chain_state::stopping);
    assert_int_equal(at.steps_of_chain.at(0).stop_limit.count(), 120);
    assert_true(at.steps_of_chain.at(0).what == started);
}

void the_address_waits_for_the_report_of_a_node_that_has_rejoined(void**) {
    node at;
    at.engine.separated = at.clock;
    at.is_promoted();
    assert_true(at.address_at > at.clock);
    arbiter::report::entry stopped;
    stopped.resource = name;
    stopped.services = arbiter::report::service_state::stopped;
    at.hear(2, {true, {stopped}});
    assert_int_equal(at.address_at, 0);
}

// Node 2 is Primary, and has lost the link.
void ask_to_outdate(node& at) {
    at.daemons->at(2).book->propose(name, arbiter::claim{false, false});
    at.settle();
    at.post(events::message_received{
        2, arbiter::message(arbiter::outdate_request{name, at.data().record()->at})});
}

void an_engine_that_still_sees_its_peer_pings_it_before_it_outdates(void**) {
    node at;
    ask_to_outdate(at);
    at.ends(command::check_peer, false);
    at.ends(command::outdate);
}

void a_hung_engine_is_not_outdated_after_the_primary_has_given_up(void**) {
    node at;
    ask_to_outdate(at);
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
        cmocka_unit_test(a_failure_counts_although_a_stop_has_followed_it),
        cmocka_unit_test(the_engine_pings_a_peer_that_was_lost_while_corosync_restarted),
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
