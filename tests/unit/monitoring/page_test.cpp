// The page needs no login, so it names a failed step, and leaves out what the step has printed.
#include "agent/monitoring/page_state.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;

void no_output_of_a_program_is_on_the_page(void**) {
    status::cluster_status cluster{.self = "alpha", .majority = true};
    cluster.voters = {{.name = "alpha", .here = true}, {.name = "beta", .here = true}};
    cluster.resources = {
        {.name = "r0",
         .recorded = true,
         .promotion = "self",
         .replicas = {{.node = "alpha", .trouble = "ocf a:b c could not be started: hunter2"}},
         .was_recorded = true}};
    cluster.resources[0].replicas[0].trouble_kind = "start-failed";
    cluster.faults = {
        {"beta", "takeover", "r0", "a takeover could not start g: there is no program h"},
        {"beta", "takeover", "r0", "a takeover could not start i: hunter2", "", false,
         "agent-refuses"},
        {"beta", "rehearsal", "r0", "a rehearsal has failed at unit d: hunter2"},
        {"beta", "service", "r0", "unit f has ended (exit code 1: hunter2)"}};
    cluster.history = {"2030-01-01 10:00:00 r0 moved from beta to alpha: unit e has failed: exit "
                       "code 1: hunter2 (takeover 1.0 s, promotion 0.1 s, services 2.0 s)"};
    drbdmon::scene now;
    now.daemon.status = cluster;
    const std::string page = monitoring::page_state(now);
    for (const char* const each :
         {"on this node, ocf a:b c could not be started", "at unit d",
          "unit f has ended (exit code 1: [output omitted])", "g: there is no program h",
          "could not start i: [output omitted]",
          "to alpha: unit e has failed: [output omitted] (takeover 1.0 s"}) {
        if (page.find(each) == std::string::npos || page.find("hunter2") != std::string::npos) {
            fail_msg("%s", page.c_str());
        }
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {cmocka_unit_test(no_output_of_a_program_is_on_the_page)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
