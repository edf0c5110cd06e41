#include "daemon/cli/lockstep_setup/setup_command.hpp"

#include <unistd.h>

#include <iostream>

#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/doctor/report.hpp"
#include "daemon/cli/lockstep_setup/json_output.hpp"
#include "daemon/cli/lockstep_setup/this_setup.hpp"
#include "daemon/cli/setup/commissioning.hpp"
#include "daemon/cli/setup/interview.hpp"

namespace lockstep::daemon {

namespace {

result<setup::plan> planned(const setup::answers& wanted, const setup::survey& here) {
    const auto files = setup::files_for(wanted, here);
    if (!files) {
        return tl::unexpected(files.error());
    }
    const setup::disk_use use = {
        wanted.disk_of(here.host), wanted.minor, here.host == wanted.nodes[0].name,
        here.file(setup::resource_file_of(wanted)).has_value(), wanted.is_mesh()};
    const result<setup::disk_content> disk =
        use.path.empty() ? setup::disk_content::nothing : setup::examine_disk(use);
    return disk.map([&](setup::disk_content content) {
        return setup::plan_for(wanted, here, *files, content);
    });
}

nlohmann::json json_of(const setup::plan& what, const setup::answers& wanted) {
    std::vector<std::string> files;
    for (const setup::planned_file& each : what.files) {
        files.push_back(each.path);
    }
    return {{"resource", wanted.resource},
            {"files", files},
            {"key-commands", what.key_commands},
            {"commands", what.commands},
            {"text", setup::text_of(what, wanted)}};
}

result<> consult_doctor(const setup::answers& wanted, const std::string& host) {
    doctor::findings found;
    doctor::setup all = read_setup(host, {}, found);
    if (wanted.failover == "manual") {
        all.corosync.reset(); // if there is one, it is not of this pair
    }
    doctor::examine(all, found);
    std::cout << "+ lockstep doctor\n" << doctor::text_of(all, found) << std::flush;
    return doctor::exit_code_of(found) == 0
               ? result<>()
               : fail("the resource is set up, but you must correct the errors above");
}

result<> commission(const setup::plan& what, const setup::answers& wanted,
                    const std::string& host) {
    return setup::carry_out(what)
        .and_then([&] {
            std::cout << what.how_to_copy_keys << "\nOn the other nodes, unless that is done:\n"
                      << setup::command_line_of(wanted) << "\n\n";
            return setup::join_the_others(what, wanted, host);
        })
        .and_then([&] {
            return what.loads_clone ? setup::hand_over_to_pacemaker(wanted, host) : result<>();
        })
        .and_then([&] {
            // Until Pacemaker has the resource its handlers would be named as wrong.
            return wanted.failover == "pacemaker" && !what.loads_clone
                       ? result<>()
                       : consult_doctor(wanted, host);
        })
        .and_then([&] {
            std::cout << setup::what_comes_next(what, wanted);
            return wanted.disk_of(host).empty() ? result<>() : setup::follow_sync(wanted.resource);
        });
}

} // namespace

result<> set_up(setup_options how, const std::string& host) {
    if (::geteuid() != 0) {
        return fail("only root can look at disks, and set them up");
    }
    const bool asks = !how.yes && !how.as_json && ::isatty(STDIN_FILENO) != 0;
    doctor::findings not_yet;
    const setup::survey here = setup::survey_of(read_setup(host, {}, not_yet));
    const auto what = setup::interview(how.given, here, asks ? &std::cin : nullptr,
                                       how.as_json ? std::cerr : std::cout)
                          .and_then([&] { return planned(how.given, here); });
    if (!what) {
        return tl::unexpected(what.error());
    }
    if (how.as_json) {
        print_json(json_of(*what, how.given));
        return {};
    }
    std::cout << setup::text_of(*what, how.given) << std::flush;
    if (how.dry_run) {
        return {};
    }
    if (!how.yes && !asks) {
        return fail("nothing was changed", {}, "without a terminal it needs --yes");
    }
    return (how.yes ? result<>{} : setup::confirm("\nDo that?", "nothing was changed"))
        .and_then([&] { return commission(*what, how.given, host); });
}

} // namespace lockstep::daemon
