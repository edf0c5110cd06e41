#include "daemon/cli/lockstep_setup/setup_command.hpp"

#include <unistd.h>

#include <iostream>

#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/doctor/report.hpp"
#include "daemon/cli/editing/fencing_edit.hpp"
#include "daemon/cli/lockstep_setup/joining/setup_invitations.hpp"
#include "daemon/cli/lockstep_setup/setup_takeover.hpp"
#include "daemon/cli/lockstep_setup/this_setup.hpp"
#include "daemon/cli/setup/commissioning.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "daemon/cli/setup/keys.hpp"

namespace lockstep::daemon {

namespace {

result<setup::plan> planned(const setup::answers& wanted, const setup::survey& here) {
    const auto files = setup::files_for(wanted, here).and_then([&](const auto& all) {
        return try_takeover_means(wanted, here).map([&all] { return all; });
    });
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

nlohmann::json json_of_setup(const setup::plan& what, const setup::answers& wanted) {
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

result<> consult_doctor(const setup::plan& what, const setup::answers& wanted,
                        const std::string& host) {
    doctor::findings found;
    doctor::setup all = read_setup(host, {}, found);
    if (wanted.failover == "manual") {
        all.corosync.reset(); // if there is one, it is not of this pair
    }
    all.accepts_no_failover = what.lacks_failover;
    doctor::examine(all, found);
    std::cout << "+ lockstep doctor\n" << doctor::text_of(all, found) << std::flush;
    return doctor::exit_code_of(found) == 0
               ? result<>()
               : fail("the resource is set up, but you must correct the errors above");
}

result<> meet_the_others(const setup::plan& what, const setup::answers& wanted,
                         const std::string& host) {
    if (host != wanted.nodes[0].name || setup::is_complete(wanted, host)) {
        return setup::join_the_others(what, wanted, host);
    }
    std::cout << "\nThe same answers as options, for scripts:\n"
              << setup::command_line_of(wanted) << "\n\n"
              << std::flush;
    setup_invitations invitations(wanted);
    return invitations.start().and_then([&] { return setup::join_the_others(what, wanted, host); });
}

result<> commission(const setup::plan& what, const setup::answers& wanted,
                    const std::string& host) {
    return setup::carry_out(what)
        .and_then([&] { return meet_the_others(what, wanted, host); })
        .and_then([&] { return add_takeover_means(wanted, host); })
        .and_then([&] {
            return what.loads_clone ? setup::hand_over_to_pacemaker(wanted, host) : result<>();
        })
        .and_then([&] { return consult_doctor(what, wanted, host); })
        .and_then([&] {
            std::cout << setup::what_comes_next(what, wanted);
            return wanted.disk_of(host).empty() ? result<>() : setup::follow_sync(wanted.resource);
        });
}

} // namespace

result<std::string> setup_plan_text(setup_options how, const std::string& host) {
    doctor::findings not_yet;
    setup::survey here = setup::survey_of(read_setup(host, {}, not_yet));
    here.has_certificate = true;
    here.file = [read = here.file](const std::string& path) {
        return path == setup::corosync_key ? std::optional<std::string>("") : read(path);
    };
    return setup::interview(how.given, here, nullptr, std::cerr)
        .and_then([&] { return planned(how.given, here); })
        .map([&how](const setup::plan& what) { return setup::text_of(what, how.given); });
}

result<> set_up(setup_options how, const std::string& host, nlohmann::json& report) {
    if (::geteuid() != 0) {
        return fail("only root can look at disks, and set them up");
    }
    for (setup::member& each : how.given.nodes) {
        if (each.fencing == "-" && (each.fencing = editing::read_device(std::cin)).empty()) {
            return fail("the standard input lacks a line", "a fencing device given as -",
                        "write one line for each, that of the first node first");
        }
    }
    const change_options& wishes = how.change;
    const bool asks = !wishes.is_confirmed && !wishes.as_json && ::isatty(STDIN_FILENO) != 0;
    doctor::findings not_yet;
    const setup::survey here = setup::survey_of(read_setup(host, {}, not_yet));
    const auto what =
        setup::interview(how.given, here, asks ? &std::cin : nullptr, std::cout).and_then([&] {
            return planned(how.given, here);
        });
    if (!what) {
        return tl::unexpected(what.error());
    }
    const bool changes = !what->files.empty() || !what->key_commands.empty() ||
                         !setup::is_complete(how.given, host) ||
                         (how.given.has_takeover_means() && !here.has_takeover_means);
    if (wishes.is_dry_run && wishes.as_json) {
        report = json_of_setup(*what, how.given);
        report["changes"] = changes;
        return {};
    }
    std::cout << setup::text_of(*what, how.given) << std::flush;
    if (wishes.is_dry_run) {
        return {};
    }
    if (!wishes.is_confirmed && !asks) {
        return fail("nothing was changed", {}, "without a terminal it needs --yes");
    }
    return (wishes.is_confirmed ? result<>{} : setup::confirm("\nDo that?", "nothing was changed"))
        .and_then([&] {
            report["changed"] = changes;
            return commission(*what, how.given, host);
        });
}

} // namespace lockstep::daemon
