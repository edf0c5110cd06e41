// What a standby finds when it checks the steps of a service, with the real programs.
#include "daemon/services/steps/step_check.hpp"

#include <string>

#include "daemon/services/steps/pacemaker_steps.hpp"
#include "daemon/services/steps/step_program.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::services;

// Of the last step.
std::string obstacle_of(std::span<const service_step> steps) {
    const step_check check(steps.back(), steps.first(steps.size() - 1));
    std::optional<program_slot::program_end> end;
    if (auto program = check.program()) {
        qb_loop_t* const loop = qb_loop_create();
        {
            program_slot slot(loop);
            slot.run(*std::move(program), [&](const program_slot::program_end& how) {
                end = how;
                qb_loop_stop(loop);
            });
            if (!end) {
                qb_loop_run(loop);
            }
        }
        qb_loop_destroy(loop);
    }
    return check.obstacle(end);
}

void contains(const std::string& found, const std::string& wanted) {
    if (wanted.empty() ? !found.empty() : found.find(wanted) == std::string::npos) {
        fail_msg("expected \"%s\", found \"%s\"", wanted.c_str(), found.c_str());
    }
}

void finds(const std::string& text, const std::string& wanted) {
    const auto document = settings::parse_document("services {" + text + "}", "f");
    contains(obstacle_of(parse_services(document.value().at(0), "r0").value()), wanted);
}

void a_missing_program_agent_or_file_system_is_named(void**) {
    finds("command c { start \"true now\"; stop true; monitor true; }", "");
    finds("command c { start \"no_such now\"; stop true; monitor true; }", "no program no_such");
    finds("ocf heartbeat:Dummy { state /tmp/dummy.state; }", "");
    finds("ocf heartbeat:NoSuch;", "there is no agent");
    finds("ocf heartbeat:symlink;", "link");
    finds("mount /dev/drbd0 /srv tmpfs;", "");
    finds("mount /dev/drbd0 /srv nosuch;", "the kernel lacks the file system nosuch");
}

void what_lies_on_the_replicated_file_system_is_not_missed(void**) {
    const std::string mount = "mount /dev/drbd0 /no/data ext4;";
    finds(mount + "command c { start /no/data/run; stop true; monitor true; }", "");
    finds(mount + "command c { start /no/other; stop true; monitor true; }", "no program");
    finds(mount + "ocf heartbeat:symlink { target /no/data/file; }", "");
}

void a_slow_check_is_not_a_missing_installation(void**) {
    program_slot::program_end slow;
    slow.how.too_late = true;
    for (const auto& step : {service_step{agent_step{"heartbeat", "Dummy", "d", {}}, "ocf", {}},
                             service_step{command_step{"true", "true", "true"}, "command", {}}}) {
        contains(step_check(step, {}).obstacle(slow), "its check has not ended within 30 s");
    }
}

void pacemakers_resources_are_checked_alike(void**) {
    using parameters = std::map<std::string, std::string>;
    const auto of = [](const std::vector<pacemaker_primitive>& service) {
        return obstacle_of(steps_for(service));
    };
    const pacemaker_primitive link{"l", "ocf:heartbeat:symlink", parameters{{"target", "/no/x"}}};
    contains(of({link}), "link");
    contains(of({link, {"d", "ocf:heartbeat:Filesystem", parameters{{"directory", "/no"}}}}), "");
    contains(of({{"l", "ocf:heartbeat:symlink"}}), "");
    contains(of({{"l", "ocf:heartbeat:NoSuch"}}), "no program /usr/lib/ocf/resource.d/heartbeat/");
    contains(of({{"l", "lsb:no_such"}}), "no program /etc/init.d/no_such");
}

void a_password_in_the_output_of_a_step_is_masked(void**) {
    const service_step step{.what = command_step{"a", "b", "c"}};
    for (const std::string mark : {"", "ocf-exit-reason:"}) {
        program_slot::program_end end;
        end.how = {.exit_code = 1, .complaint = mark + "no postgres://app:hunter2@db/shop\n"};
        contains(end_of(step, verb::start, end).reason, "no postgres://***@db/shop");
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_missing_program_agent_or_file_system_is_named),
        cmocka_unit_test(what_lies_on_the_replicated_file_system_is_not_missed),
        cmocka_unit_test(a_slow_check_is_not_a_missing_installation),
        cmocka_unit_test(pacemakers_resources_are_checked_alike),
        cmocka_unit_test(a_password_in_the_output_of_a_step_is_masked),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
