// Which step is next: the table of step_sequence.hpp, its one rule by example, and random histories
// of services that crash, hang half started, and of daemons that are restarted.
#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "daemon/services/steps/step_sequence.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::services;
using namespace std::chrono_literals;
using kind = step_end::kind;
using instant = step_sequence::instant;

void each_end_does_what_the_table_says(void**) {
    constexpr step_state unknown = step_state::unknown;
    constexpr step_state stopped = step_state::stopped;
    constexpr step_state starting = step_state::starting;
    constexpr step_state running = step_state::running;
    constexpr step_state stopping = step_state::stopping;
    constexpr step_state failed = step_state::failed;
    // Ends in the order of `kind`: done, not_running, failed, impossible.
    const struct {
        step_state before;
        verb ended;
        std::array<step_state, 4> after;
    } table[] = {
        {unknown, verb::look, {running, stopped, failed, stopped}},
        {unknown, verb::start, {unknown, unknown, unknown, unknown}},
        {unknown, verb::stop, {unknown, unknown, unknown, unknown}},
        {running, verb::look, {running, failed, failed, failed}},
        {running, verb::start, {running, running, running, running}},
        {running, verb::stop, {running, running, running, running}},
        {starting, verb::look, {starting, starting, starting, starting}},
        {starting, verb::start, {running, failed, failed, stopped}},
        {starting, verb::stop, {starting, starting, starting, starting}},
        {stopping, verb::look, {stopping, stopping, stopping, stopping}},
        {stopping, verb::start, {stopping, stopping, stopping, stopping}},
        {stopping, verb::stop, {stopped, failed, failed, failed}},
        {stopped, verb::look, {stopped, stopped, stopped, stopped}},
        {stopped, verb::start, {stopped, stopped, stopped, stopped}},
        {stopped, verb::stop, {stopped, stopped, stopped, stopped}},
        {failed, verb::look, {failed, failed, failed, failed}},
        {failed, verb::start, {failed, failed, failed, failed}},
        {failed, verb::stop, {failed, failed, failed, failed}},
    };
    for (const auto& row : table) {
        for (std::size_t how = 0; how < row.after.size(); ++how) {
            assert_int_equal(state_after(row.before, row.ended, static_cast<kind>(how)),
                             row.after[how]);
        }
    }
}

std::vector<service_step> steps_called(const std::vector<std::string>& names) {
    std::vector<service_step> steps;
    for (const std::string& name : names) {
        service_step step;
        step.name = name;
        step.after_settling = name == "address";
        steps.push_back(step);
    }
    return steps;
}

// A chain whose programs end when a test says so.
class chain {
public:
    explicit chain(const std::vector<std::string>& names)
        : names_(names), sequence_(steps_called(names)) {}

    void start(instant not_before = {}) { sequence_.start(not_before); }
    void stop() { sequence_.stop(); }
    // "look a, look b", or "start a": what is run now.
    std::string next() {
        std::string all;
        for (const step_order& each : sequence_.orders(now)) {
            under_way_.push_back(each);
            all += (all.empty() ? "" : ", ") +
                   std::string(each.what == verb::look    ? "look "
                               : each.what == verb::start ? "start "
                                                          : "stop ") +
                   names_[each.step];
        }
        return all;
    }
    // Of all that runs.
    void end(kind how, const std::string& reason = {}) {
        for (const step_order& each : std::exchange(under_way_, {})) {
            sequence_.ended(each.step, each.what, {how, reason}, now);
        }
    }
    // Of one of them.
    void ended(std::size_t step, verb what, kind how) {
        sequence_.ended(step, what, {how, {}}, now);
    }
    // Goes through these, all of which succeed.
    void goes(const std::vector<std::string>& orders) {
        for (const std::string& each : orders) {
            assert_string_equal(next().c_str(), each.c_str());
            end(kind::done);
        }
        assert_string_equal(next().c_str(), "");
    }
    void is(chain_state state) { assert_int_equal(sequence_.state(now), state); }
    // From nothing to all of three steps.
    void runs() {
        start();
        next();
        end(kind::not_running);
        goes({"start a", "start b", "start c"});
        is(chain_state::running);
    }
    step_sequence& sequence() { return sequence_; }

    instant now{100h};

private:
    const std::vector<std::string> names_;
    step_sequence sequence_;
    std::vector<step_order> under_way_;
};

void held_starts_wait_and_a_restart_is_no_failure(void**) {
    chain its({"a", "b", "c"});
    its.runs();
    its.sequence().hold_starts(true);
    its.is(chain_state::running);
    its.sequence().restart(1);
    its.goes({"stop c", "stop b"});
    its.is(chain_state::waiting);
    its.sequence().hold_starts(false);
    its.goes({"start b", "start c"});
    assert_int_equal(its.sequence().at(1).restarts, 0);
}

void started_in_order_and_stopped_in_reverse(void**) {
    chain its({"a", "b", "c"});
    its.is(chain_state::unknown);
    its.start();
    assert_string_equal(its.next().c_str(), "look a, look b, look c");
    its.is(chain_state::looking);
    its.end(kind::not_running);
    its.is(chain_state::starting);
    its.goes({"start a", "start b", "start c"});
    its.is(chain_state::running);
    its.stop();
    its.is(chain_state::stopping);
    its.goes({"stop c", "stop b", "stop a"});
    its.is(chain_state::stopped);
}

void without_steps_it_runs_and_is_stopped_at_once(void**) {
    chain its({});
    its.start();
    its.goes({});
    its.is(chain_state::running);
    its.stop();
    its.is(chain_state::stopped);
}

void addresses_wait_until_the_old_primary_is_silent(void**) {
    chain its({"a", "address", "c"});
    its.start(its.now + 30s);
    its.next();
    its.end(kind::not_running);
    its.goes({"start a"});
    its.is(chain_state::waiting);
    assert_true(its.sequence().next() == its.now + 10s); // when a is looked at
    its.start(its.now + 5s);                             // it was fenced meanwhile
    assert_true(its.sequence().next() == its.now + 5s);
    its.now += 5s;
    its.goes({"start address", "start c"});
    its.is(chain_state::running);
}

void a_failed_start_is_tried_again_and_then_told(void**) {
    chain its({"a", "b"});
    its.start();
    its.next();
    its.end(kind::not_running);
    assert_string_equal(its.next().c_str(), "start a");
    its.end(kind::done);
    for (int time = 0; time < 3; ++time) {
        assert_string_equal(its.next().c_str(), "start b");
        its.end(kind::failed, "no room");
        if (time < 2) {
            its.goes({"stop b"});
            its.is(chain_state::waiting);
            its.now += 1s;
        }
    }
    its.is(chain_state::failed);
    assert_string_equal(its.next().c_str(), "");
    assert_false(its.sequence().next().has_value());
    assert_string_equal(its.sequence().failure()->step.c_str(), "b");
    assert_string_equal(its.sequence().failure()->reason.c_str(), "no room");
    its.stop();
    its.goes({"stop b", "stop a"});
    its.is(chain_state::stopped);
}

void what_is_not_installed_is_not_tried_again(void**) {
    chain its({"a"});
    its.start();
    its.next();
    its.end(kind::impossible, "not installed");
    assert_string_equal(its.next().c_str(), "start a");
    its.end(kind::impossible, "not installed");
    its.is(chain_state::failed);
    its.stop();
    its.is(chain_state::stopped); // nothing was begun
}

void what_needs_a_failed_step_is_restarted_with_it(void**) {
    chain its({"a", "b", "c"});
    its.runs();
    its.now += 10s;
    assert_string_equal(its.next().c_str(), "look a, look b, look c");
    its.ended(1, verb::look, kind::not_running);
    its.is(chain_state::starting);
    its.goes({"stop c", "stop b", "start b", "start c"});
    its.is(chain_state::running);
    assert_int_equal(its.sequence().at(1).restarts, 1);
    assert_int_equal(its.sequence().at(2).restarts, 0);
}

// Fails it once, and lets the chain mend that if it may.
void fail_once(chain& its) {
    its.now += 10s;
    its.next();
    its.end(kind::failed, "dead");
    while (!its.next().empty()) {
        its.end(kind::done);
    }
}

void restarts_are_forgotten_after_an_hour(void**) {
    chain its({"a"});
    its.start();
    its.goes({"look a"});
    fail_once(its);
    fail_once(its);
    assert_int_equal(its.sequence().at(0).restarts, 2);
    its.now += 1h;
    fail_once(its);
    its.is(chain_state::running);
    fail_once(its);
    fail_once(its);
    its.is(chain_state::failed);
    assert_int_equal(its.sequence().failure()->during, verb::look);
}

void what_runs_already_is_not_started(void**) {
    chain its({"a", "b", "c"});
    its.start();
    its.goes({"look a, look b, look c"});
    its.is(chain_state::running);
}

// As a unit that was started at boot, without the filesystem that it needs.
void what_runs_out_of_order_is_stopped_first(void**) {
    chain its({"a", "b", "c"});
    its.start();
    its.next();
    its.ended(0, verb::look, kind::not_running);
    its.ended(1, verb::look, kind::done);
    assert_string_equal(its.next().c_str(), ""); // nothing is done before all is known
    its.ended(2, verb::look, kind::not_running);
    its.goes({"stop b", "start a", "start b", "start c"});
}

// The monitor of one that needs the disk may hang, and the address is to go.
void a_stop_does_not_wait_for_looks_at_earlier_steps(void**) {
    chain its({"a", "b"});
    its.stop();
    assert_string_equal(its.next().c_str(), "look a, look b");
    its.ended(1, verb::look, kind::done);
    its.is(chain_state::stopping);
    assert_string_equal(its.next().c_str(), "stop b");
    its.ended(1, verb::stop, kind::done);
    assert_string_equal(its.next().c_str(), "");
    its.is(chain_state::looking);
    its.ended(0, verb::look, kind::not_running);
    its.is(chain_state::stopped);
}

void a_start_under_way_is_cut_short(void**) {
    chain its({"a", "b"});
    its.start();
    its.next();
    its.end(kind::not_running);
    its.goes({"start a", "start b"});
    its.stop();
    its.goes({"stop b", "stop a"});
    its.start();
    its.next();
    its.end(kind::not_running);
    assert_string_equal(its.next().c_str(), "start a");
    its.stop();
    assert_string_equal(its.next().c_str(), "stop a");
}

void one_that_does_not_stop_ends_the_chain_and_may_be_asked_again(void**) {
    chain its({"a", "b"});
    its.start();
    its.goes({"look a, look b"});
    its.stop();
    assert_string_equal(its.next().c_str(), "stop b");
    its.end(kind::failed, "busy");
    its.is(chain_state::failed);
    assert_int_equal(its.sequence().failure()->during, verb::stop);
    assert_string_equal(its.next().c_str(), "");
    its.stop();
    its.goes({"stop b", "stop a"});
    its.is(chain_state::stopped);
}

// --- random histories ---

enum class truth { off, half, on };

class world {
public:
    explicit world(unsigned seed) : random_(seed), services_(1 + pick(4), truth::off) {
        for (std::size_t at = 0; at < services_.size(); ++at) {
            service_step step;
            step.name = std::to_string(at);
            step.after_settling = pick(4) == 0;
            step.restarts = pick(3);
            steps_.push_back(step);
            services_[at] = static_cast<truth>(pick(3));
        }
        boot();
    }

    void live(int events) {
        for (int event = 0; event < events; ++event) {
            happens();
            order();
        }
        calm_ = true;
        ask(pick(2) == 0);
        for (int each = 0; each < 300; ++each) {
            order();
            if (sequence_->state(now_) == chain_state::failed) {
                ask(is_to_run_);
            } else if (!under_way_.empty()) {
                end_one();
            } else if (const auto next = sequence_->next()) {
                now_ = std::max(now_, *next);
            }
        }
        const truth wanted = is_to_run_ ? truth::on : truth::off;
        assert_int_equal(sequence_->state(now_),
                         is_to_run_ ? chain_state::running : chain_state::stopped);
        assert_true(std::all_of(services_.begin(), services_.end(),
                                [&](truth each) { return each == wanted; }));
    }

private:
    unsigned pick(unsigned below) { return static_cast<unsigned>(random_() % below); }
    truth any() { return static_cast<truth>(pick(3)); }

    // A daemon that knows nothing; programs of the one before were killed.
    void boot() {
        for (const auto& [step, what] : under_way_) {
            services_[step] = what == verb::look ? services_[step] : any();
        }
        under_way_.clear();
        sequence_.emplace(steps_);
        ask(pick(2) == 0);
    }
    void ask(bool to_run) {
        is_to_run_ = to_run;
        if (to_run) {
            settled_at_ = now_ + std::chrono::seconds(pick(20));
            sequence_->start(settled_at_);
        } else {
            sequence_->stop();
        }
    }
    void happens() {
        const unsigned what = pick(20);
        if (what == 0) {
            boot();
        } else if (what < 3) {
            ask(pick(2) == 0);
        } else if (what < 6) {
            truth& its = services_[pick(static_cast<unsigned>(services_.size()))];
            its = its == truth::on && !is_moving() ? any() : its; // it crashes, or half of it does
        } else if (what < 8) {
            now_ += std::chrono::seconds(pick(30));
        } else if (!under_way_.empty()) {
            end_one();
        }
    }
    bool is_moving() const {
        return std::any_of(under_way_.begin(), under_way_.end(),
                           [](const auto& each) { return each.second != verb::look; });
    }

    void order() {
        for (const step_order& each : sequence_->orders(now_)) {
            if (each.what != verb::look) {
                check(each);
            }
            under_way_[each.step] = each.what;
        }
    }
    void check(const step_order& next) {
        for (const auto& [step, what] : under_way_) {
            // Only a start that is cut short by its stop.
            assert_true(what == verb::look ||
                        (step == next.step && what == verb::start && next.what == verb::stop));
        }
        for (std::size_t at = next.step + 1; at < services_.size(); ++at) {
            assert_int_equal(services_[at], truth::off);
        }
        if (next.what == verb::start) {
            assert_int_equal(services_[next.step], truth::off);
            assert_true(!steps_[next.step].after_settling || now_ >= settled_at_);
            for (std::size_t at = 0; at < next.step; ++at) {
                assert_int_equal(sequence_->at(at).state, step_state::running);
            }
        }
    }

    void end_one() {
        const auto [step, what] =
            *std::next(under_way_.begin(), pick(static_cast<unsigned>(under_way_.size())));
        under_way_.erase(step);
        truth& its = services_[step];
        kind how = kind::done;
        if (what == verb::look) {
            how = its == truth::on    ? kind::done
                  : its == truth::off ? kind::not_running
                                      : kind::failed;
        } else if (!calm_ && pick(4) == 0) {
            how = pick(4) == 0 ? kind::impossible : kind::failed;
            its = what == verb::start && how == kind::failed ? any() : its;
        } else {
            its = what == verb::start ? truth::on : truth::off;
        }
        sequence_->ended(step, what, {how, "chance"}, now_);
        if (sequence_->state(now_) == chain_state::stopped) {
            for (const truth each : services_) {
                assert_int_equal(each, truth::off);
            }
        }
    }

    std::mt19937 random_;
    std::vector<truth> services_;
    std::vector<service_step> steps_;
    std::optional<step_sequence> sequence_;
    std::map<std::size_t, verb> under_way_;
    instant now_{100h};
    instant settled_at_;
    bool is_to_run_ = false;
    bool calm_ = false; // nothing fails any more
};

void whatever_happens_the_order_is_kept(void**) {
    // $LOCKSTEP_SEEDS: FIRST or FIRST-LAST, to see one again or many more.
    unsigned long first = 1;
    unsigned long last = 2000;
    if (const char* const given = std::getenv("LOCKSTEP_SEEDS"); given != nullptr) {
        char* rest = nullptr;
        first = std::strtoul(given, &rest, 10);
        last = *rest == '-' ? std::strtoul(rest + 1, nullptr, 10) : first;
    }
    for (unsigned long seed = first; seed <= last; ++seed) {
        world(static_cast<unsigned>(seed)).live(150);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(each_end_does_what_the_table_says),
        cmocka_unit_test(started_in_order_and_stopped_in_reverse),
        cmocka_unit_test(held_starts_wait_and_a_restart_is_no_failure),
        cmocka_unit_test(without_steps_it_runs_and_is_stopped_at_once),
        cmocka_unit_test(addresses_wait_until_the_old_primary_is_silent),
        cmocka_unit_test(a_failed_start_is_tried_again_and_then_told),
        cmocka_unit_test(what_is_not_installed_is_not_tried_again),
        cmocka_unit_test(what_needs_a_failed_step_is_restarted_with_it),
        cmocka_unit_test(restarts_are_forgotten_after_an_hour),
        cmocka_unit_test(what_runs_already_is_not_started),
        cmocka_unit_test(what_runs_out_of_order_is_stopped_first),
        cmocka_unit_test(a_stop_does_not_wait_for_looks_at_earlier_steps),
        cmocka_unit_test(a_start_under_way_is_cut_short),
        cmocka_unit_test(one_that_does_not_stop_ends_the_chain_and_may_be_asked_again),
        cmocka_unit_test(whatever_happens_the_order_is_kept),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
