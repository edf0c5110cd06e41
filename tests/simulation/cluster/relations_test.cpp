// Related resources in a simulated cluster: stories, and seeded histories of faults and commands.
// LOCKSTEP_SEEDS=FIRST-LAST chooses other histories, and LOCKSTEP_VERBOSE=1 prints the logs.
#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include <fmt/format.h>

#include "simulation/cluster/related_cluster.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using arbiter::node_id;
using simulation::related_cluster;

constexpr arbiter::instant second = related_cluster::second;
constexpr const char* stack = "common { promotion self; prefer n1; } resource db { } "
                              "resource app { with db; } resource web { with app; }";

void happens(related_cluster& cluster, const char* events) {
    cluster.advance(60 * second);
    assert_string_equal(cluster.failure().c_str(), "");
    assert_string_equal(cluster.take_events().c_str(), events);
}

void a_group_starts_in_order_and_stops_in_reverse(void**) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        related_cluster cluster(seed, stack);
        happens(cluster, "+db@1 +app@1 +web@1");
        assert_true(cluster.evict("app", 3));
        happens(cluster, "-web@1 -app@1 -db@1 +db@3 +app@3 +web@3");
        assert_true(cluster.restart("app"));
        happens(cluster, "-web@3 -app@3 +app@3 +web@3");
        cluster.restart_daemon(3);
        happens(cluster, "");
        cluster.set_standby(3, true);
        happens(cluster, "-web@3 -app@3 -db@3 +db@1 +app@1 +web@1");
        cluster.set_power(1, false);
        happens(cluster, "+db@2 +app@2 +web@2");
    }
}

void a_stop_that_fails_cancels_the_move_of_the_whole_group(void**) {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        related_cluster cluster(seed, stack);
        happens(cluster, "+db@1 +app@1 +web@1");
        const bool is_last = seed % 2 == 0;
        cluster.at(is_last ? "db" : "app", 1).cannot_stop = true;
        const char* const undone = is_last ? "-web@1 -app@1 +app@1 +web@1" : "-web@1 +web@1";
        const auto move = [&] {
            if (seed % 4 < 2) {
                assert_true(cluster.evict("web", 2));
            } else {
                cluster.set_standby(1, true);
            }
        };
        assert_true(cluster.restart("db"));
        happens(cluster, undone);
        assert_false(cluster.daemon_on(1).resource("db")->control().restart_problem().empty());
        for (int attempt = 0; attempt < 2; ++attempt) {
            move();
            happens(cluster, undone);
            assert_true(cluster.daemon_on(1).resource("db")->cancelled_move()->cancellation().find(
                            "could not be stopped") != std::string::npos);
        }
        cluster.at(is_last ? "db" : "app", 1).cannot_stop = false;
        move();
        happens(cluster, "-web@1 -app@1 -db@1 +db@2 +app@2 +web@2");
    }
}

void an_application_that_is_broken_everywhere_leaves_its_database_alone_in_the_end(void**) {
    related_cluster cluster(1, stack);
    happens(cluster, "+db@1 +app@1 +web@1");
    for (node_id node = 1; node <= 3; ++node) {
        cluster.break_service("app", node);
    }
    cluster.advance(100 * second);
    cluster.take_events();
    cluster.advance(3000 * second);
    assert_string_equal(cluster.failure().c_str(), "");
    assert_true(cluster.take_events().find("db") == std::string::npos);
    assert_int_not_equal(cluster.place_of("db"), 0);
}

void an_applied_version_restarts_the_group_and_a_node_without_it_takes_nothing_over(void**) {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        related_cluster cluster(seed, stack);
        happens(cluster, "+db@1 +app@1 +web@1");
        int code = -1;
        assert_true(cluster.apply(2, [&code](const daemon::answer& said) { code = said.code; }));
        happens(cluster, "-web@1 -app@1 -db@1 +db@1 +app@1 +web@1");
        assert_int_equal(code, 0);
        cluster.hang_installation(2, true);
        assert_true(cluster.apply(1));
        happens(cluster, "-web@1 -app@1 -db@1 +db@1 +app@1 +web@1");
        assert_false(cluster.apply(2));
        cluster.set_power(1, false);
        happens(cluster, "+db@3 +app@3 +web@3");
        cluster.hang_installation(2, false);
        happens(cluster, "");
        assert_true(cluster.evict("db", 2));
        happens(cluster, "-web@3 -app@3 -db@3 +db@2 +app@2 +web@2");
    }
}

void a_node_that_was_off_fetches_the_versions_that_it_has_missed(void**) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        related_cluster cluster(seed, stack);
        happens(cluster, "+db@1 +app@1 +web@1");
        cluster.set_power(2, false);
        for (int each = 0; each < 3; ++each) {
            cluster.advance(5 * second);
            assert_true(cluster.apply(1));
            happens(cluster, "-web@1 -app@1 -db@1 +db@1 +app@1 +web@1");
        }
        cluster.set_power(2, true);
        happens(cluster, "");
        assert_int_equal(cluster.versions_on(2), 3);
        assert_true(cluster.evict("db", 2));
        happens(cluster, "-web@1 -app@1 -db@1 +db@2 +app@2 +web@2");
    }
}

void thirty_resources_are_spread_at_the_start_and_after_a_loss(void**) {
    std::string settings = "common { promotion self; placement spread; }";
    for (int each = 0; each < 30; ++each) {
        settings += fmt::format("resource r{} {{ }}", each);
    }
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
        related_cluster cluster(seed, settings);
        const auto loads = [&cluster] {
            cluster.advance(30 * second);
            std::vector<int> on(4);
            for (const auto& each : cluster.settings().named()) {
                ++on[cluster.place_of(each.first)];
            }
            return fmt::format("{} {} {}", on[1], on[2], on[3]);
        };
        assert_string_equal(loads().c_str(), "10 10 10");
        cluster.set_power(2, false);
        assert_string_equal(loads().c_str(), "15 0 15");
        cluster.set_power(2, true);
        assert_string_equal(loads().c_str(), "15 0 15");
    }
}

// Each group has at most one rival, and only its first resource excludes a node. With all nodes
// online, every resource therefore has a place.
std::string random_settings(simulation::random_source& random) {
    std::string text = fmt::format("common {{ promotion self; placement {}; }}\n",
                                   random.percent(50) ? "spread" : "ordered");
    std::vector<std::uint64_t> group;
    std::vector<bool> has_rival(6);
    for (std::uint64_t at = 0, count = random.between(2, 6); at < count; ++at) {
        const auto earlier = [&] { return at == 0 ? 0 : random.below(at); };
        text += fmt::format("resource r{} {{", at);
        if (const auto parent = earlier(); at > 0 && random.percent(45)) {
            text += fmt::format(" with r{};", parent);
            group.push_back(group[parent]);
        } else {
            text += random.percent(25) ? fmt::format(" exclude n{};", random.between(1, 2)) : "";
            text += random.percent(25) ? " prefer n3; move-back yes;" : "";
            group.push_back(at);
        }
        if (const auto rival = earlier(); random.percent(35) && group[rival] != group[at] &&
                                          !has_rival[group[rival]] && !has_rival[group[at]]) {
            text += fmt::format(" apart r{};", rival);
            has_rival[group[rival]] = has_rival[group[at]] = true;
        }
        text += at > 0 && random.percent(25) ? fmt::format(" after r{};", earlier()) : "";
        text += " }\n";
    }
    return text;
}

std::string run_history(std::uint64_t seed, const std::string& settings) {
    related_cluster cluster(seed, settings);
    simulation::random_source& random = cluster.random;
    node_id off = 0;
    for (int step = 0; step < 12; ++step) {
        cluster.advance(random.percent(40) ? random.below(300) * related_cluster::millisecond
                                           : random.below(20) * second);
        const auto node = static_cast<node_id>(random.between(1, 3));
        const std::string resource =
            fmt::format("r{}", random.below(cluster.settings().named().size()));
        const auto kind = random.below(8);
        if (kind == 0) {
            cluster.set_power(off != 0 ? off : node, off != 0);
            off = off != 0 ? 0 : node;
            cluster.advance(off == 0 ? 4 * second : 0); // its resync
        } else if (node == off) {
            continue;
        } else if (kind == 1) {
            cluster.restart_daemon(node);
        } else if (kind == 2) {
            cluster.break_service(resource, node);
        } else if (kind == 3) {
            cluster.set_standby(node, random.percent(60));
        } else if (kind == 4) {
            cluster.restart(resource);
        } else if (kind == 5) {
            cluster.apply(node);
        } else {
            cluster.evict(resource);
        }
    }
    if (off != 0) {
        cluster.set_power(off, true);
    }
    for (node_id node = 1; node <= 3; ++node) {
        cluster.set_standby(node, false);
        for (const auto& each : cluster.settings().named()) {
            cluster.at(each.first, node).is_broken = false;
        }
    }
    cluster.advance(800 * second); // the longest pause after a failure
    const std::string history = cluster.take_events();
    cluster.advance(800 * second);
    if (const std::string later = cluster.take_events();
        !cluster.failure().empty() || !later.empty()) {
        return cluster.failure().empty() ? "it does not come to rest: " + later : cluster.failure();
    }
    for (node_id node = 1; node <= 3; ++node) {
        const daemon::node_core& core = *cluster.daemon_on(node).core();
        if (core.versions().settled() != arbiter::configuration_in(core.book().state()).id) {
            return fmt::format("n{} has not installed the chosen version", node);
        }
    }
    for (const auto& each : cluster.settings().named()) {
        if (cluster.place_of(each.first) == 0) {
            const auto why =
                daemon::explain(cluster.daemon_on(1).core()->resources().known_of(each.first));
            return fmt::format("{} does not run after {}: {}; {}", each.first, history, why.why,
                               why.evidence);
        }
    }
    return {};
}

void no_history_violates_a_relation_circles_or_leaves_a_resource_down(void**) {
    unsigned long first = 1;
    unsigned long last = 600;
    if (const char* const seeds = std::getenv("LOCKSTEP_SEEDS")) {
        char* end = nullptr;
        first = last = std::strtoul(seeds, &end, 10);
        last = *end == '-' ? std::strtoul(end + 1, nullptr, 10) : last;
    }
    for (std::uint64_t seed = first; seed <= last; ++seed) {
        simulation::random_source random(seed);
        const std::string settings = random_settings(random);
        if (const std::string failure = run_history(seed, settings); !failure.empty()) {
            std::printf("# seed %lu: %s\n%s", seed, failure.c_str(), settings.c_str());
            fail();
        }
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_group_starts_in_order_and_stops_in_reverse),
        cmocka_unit_test(a_stop_that_fails_cancels_the_move_of_the_whole_group),
        cmocka_unit_test(
            an_application_that_is_broken_everywhere_leaves_its_database_alone_in_the_end),
        cmocka_unit_test(
            an_applied_version_restarts_the_group_and_a_node_without_it_takes_nothing_over),
        cmocka_unit_test(a_node_that_was_off_fetches_the_versions_that_it_has_missed),
        cmocka_unit_test(thirty_resources_are_spread_at_the_start_and_after_a_loss),
        cmocka_unit_test(no_history_violates_a_relation_circles_or_leaves_a_resource_down),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
