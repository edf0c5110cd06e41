#include "daemon/cli/lockstep_setup/add_server.hpp"
#include "daemon/config/secrets.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/base/process/shell.hpp"
#include "daemon/cli/lockstep_setup/system_units.hpp"
#include "daemon/cli/recipe/service_texts.hpp"
#include "daemon/cli/transfer/data_links.hpp"
#include "daemon/services/facts/inquiry.hpp"
#include "daemon/services/facts/process_facts.hpp"
#include "daemon/services/facts/service_files.hpp"
#include "daemon/services/facts/unit_family.hpp"
#include "daemon/services/mounts/processes.hpp"

namespace lockstep::daemon {

namespace {

constexpr std::size_t named_files_max = 10;

bool has_entry(const std::string& path) {
    std::error_code ignored; // then it has none
    return std::filesystem::exists(std::filesystem::symlink_status(path, ignored));
}

std::string recipe_to_edit(const std::string& file) {
    return file.starts_with("/usr/") ? fmt::format("a copy of {} in /etc/lockstep/recipes", file)
                                     : file;
}

result<facts::data_report> report_of(const recipe::recipe& service, const std::string& file) {
    const facts::subject its = facts::subject_of(service.steps, service.declared);
    facts::data_report all;
    for (const std::string& command : service.declared.data_paths) {
        const auto more = facts::run_data_paths(command, its.all_addresses);
        if (!more) {
            return fail(printable(more.error().text()), file,
                        "correct the server's configuration, or the command");
        }
        all.add(*more);
    }
    for (const facts::unreplicated& each : all.faults) {
        if (!facts::is_declared_local(each.path, service.declared.local_files)) {
            return fail(printable(each.text), {},
                        printable(fmt::format("{}. If a failover may leave {} behind, name it by "
                                              "'local-files' in {}",
                                              each.remedy, each.path, recipe_to_edit(file))));
        }
    }
    return all;
}

// What is on another replicated device or on a network file system stays there.
std::vector<std::string> local_paths(const recipe::recipe& service,
                                     const facts::data_report& report, facts::storage_map& storages,
                                     server_survey& into) {
    std::vector<std::string> all;
    for (const std::string& each : report.paths) {
        facts::location place = storages.of_path(each);
        if (facts::class_of_data_path(each, place.is, service.declared.local_files) ==
            facts::file_class::state) {
            all.push_back(each);
        } else if (place.is == facts::storage::shared) {
            into.needs.insert("mount " + place.network_mount);
        }
        into.other_resources.merge(place.resources);
    }
    return all;
}

result<> check_other_resources(const std::vector<std::string>& links, const std::string& own_file) {
    std::error_code ignored; // then there are none
    for (const auto& each : std::filesystem::directory_iterator("/etc", ignored)) {
        const std::string file = each.path();
        if (file == own_file || !file.starts_with("/etc/drbdlinks-") || !file.ends_with(".conf")) {
            continue;
        }
        for (const std::string& other : links_in(file)) {
            for (const std::string& link : links) {
                if (transfer::is_within(link, other) || transfer::is_within(other, link)) {
                    return fail(
                        fmt::format(
                            "{} cannot move, because this file links {} to another resource", link,
                            other),
                        file, "if that resource has no such service any more, remove the file");
                }
            }
        }
    }
    return {};
}

result<> check_link(const std::string& link, const recipe::recipe& service, const std::string& file,
                    bool has_copy) {
    const auto written = service.link_places.find(link);
    const bool is_written = written != service.link_places.end();
    const bool gets_file = std::ranges::any_of(
        service.files, [&link](const auto& each) { return transfer::is_within(each.first, link); });
    result<> checked = transfer::check_name(link, service.mount().directory);
    if (checked && !is_written && link == "/home") {
        checked =
            fail("/home would move, and with it the logins of this node's administrators", {},
                 fmt::format("if you want that, add 'link /home;' to {}", recipe_to_edit(file)));
    } else if (checked && !has_copy && !gets_file && !has_entry(transfer::original_of(link))) {
        checked = fail(link + " does not exist, so there is nothing to copy", {},
                       "create it, or correct the path");
    }
    return checked.map_error([&](error why) {
        why.where = is_written ? written->second : "a data path of the server";
        why.remedy +=
            is_written
                ? ""
                : fmt::format(". If it may stay on this node, name it by 'local-files' in {}",
                              recipe_to_edit(file));
        return why;
    });
}

std::string listed_files(const std::vector<std::string>& lines) {
    const std::size_t shown = std::min(lines.size(), named_files_max);
    return printable(fmt::format("\n  {}", fmt::join(std::span(lines).first(shown), "\n  "))) +
           (shown < lines.size() ? fmt::format("\n  and {} more", lines.size() - shown) : "");
}

result<> check_own_writes(const recipe::recipe& service, const std::vector<std::string>& units,
                          const std::string& file, server_survey& found) {
    return facts::files_written_by(units, service.declared.local_files)
        .and_then([&](facts::written_files written) -> result<> {
            found.other_resources.merge(written.resources);
            std::vector<std::string> outside;
            for (const facts::written_file& each : written.all) {
                if (each.is == facts::file_class::state &&
                    !transfer::is_within_any(each.path, found.links)) {
                    outside.push_back(fmt::format("{} ({})", each.path, each.process));
                }
            }
            if (outside.empty()) {
                return {};
            }
            return fail(
                "the server writes files that a failover would leave behind:" +
                    listed_files(outside),
                {},
                fmt::format(
                    "name their directories in {}: by 'link' if they hold data, and otherwise by "
                    "'local-files' in the block 'services'",
                    recipe_to_edit(file)));
        });
}

bool descends_from(const facts::process& it, const std::set<pid_t>& ancestors) {
    const auto parent =
        ancestors.empty() || it.parent <= 1 ? std::nullopt : facts::read_process(it.parent);
    return ancestors.contains(it.pid) || (parent && descends_from(*parent, ancestors));
}

result<> check_foreign_writes(const std::vector<std::string>& links,
                              const std::vector<std::string>& units, const std::set<pid_t>& own,
                              facts::storage_map& storages) {
    const facts::unit_family family = facts::parse_unit_family(
        units.empty() ? "" : run_to_end(facts::question_about_units(units)).output);
    std::vector<std::string> found;
    for (const pid_t pid : mounts::all_processes(storages.proc())) {
        const auto writer = facts::read_process(pid);
        if (!writer || family.contains(writer->unit) || descends_from(*writer, own)) {
            continue;
        }
        for (const facts::file_evidence& each : facts::open_files_of(pid, storages).written) {
            if (each.has_content && transfer::is_within_any(each.path, links)) {
                found.push_back(fmt::format("{} ({}, PID {})", each.path, writer->name, pid));
                break;
            }
        }
    }
    return found.empty() ? result<>{}
                         : fail("processes outside the units of the recipe write files that are to "
                                "be copied:" +
                                    listed_files(found),
                                {}, "stop them, or start the server by its unit");
}

} // namespace

bool has_own_users(const services::service_declarations& declared) {
    return std::ranges::any_of(declared.data_paths, [](const std::string& command) {
        const auto report = facts::run_data_paths(command);
        return report && report->has_own_users;
    });
}

std::vector<std::string> links_in(const std::string& file) {
    std::vector<std::string> all;
    std::istringstream lines(run_to_end({{"drbdlinks", "-c", file, "list"}, {}, {}}).output);
    for (std::string line; std::getline(lines, line);) {
        all.push_back(line.substr(0, line.find(" /")));
    }
    return all;
}

result<server_survey> survey_server(const recipe::recipe& service, const std::string& resource,
                                    const std::string& file, bool has_copy) {
    const auto report = report_of(service, file);
    auto storages = facts::storage_map::read();
    if (!report || !storages) {
        return tl::unexpected(report ? storages.error() : report.error());
    }
    server_survey made{.needs = report->needs, .has_own_users = report->has_own_users};
    std::vector<std::string> paths = service.links;
    std::ranges::copy(local_paths(service, *report, *storages, made), std::back_inserter(paths));
    // While the links of an interrupted run are up, the server's files seem to be replicated.
    std::ranges::copy_if(
        links_in(recipe::links_file_of(resource)), std::back_inserter(paths),
        [](const std::string& each) { return transfer::original_of(each) != each; });
    made.links = transfer::links_for(paths, service.mount().directory);
    result<> checked = check_other_resources(made.links, recipe::links_file_of(resource));
    for (const std::string& each : made.links) {
        checked = checked.and_then([&] { return check_link(each, service, file, has_copy); });
    }
    std::vector<std::string> moved = made.links;
    for (const facts::unreplicated& each : report->copies) {
        if (!transfer::is_within_any(each.path, moved)) {
            moved.push_back(made.copies.emplace_back(each.path));
        }
    }
    std::vector<std::string> units;
    if (has_systemd()) {
        units = services::units_of(service.steps);
        units.insert(units.end(), service.disabled.begin(), service.disabled.end());
    }
    return checked.and_then([&] { return check_own_writes(service, units, file, made); })
        .and_then([&] { return check_foreign_writes(moved, units, report->processes, *storages); })
        .map([&] {
            made.other_resources.erase(resource);
            return made;
        });
}

std::vector<error> warnings_of_recipes() {
    std::vector<error> all;
    std::error_code ignored; // then there are none
    for (const auto& each :
         std::filesystem::directory_iterator("/usr/lib/lockstep/recipes/doctor", ignored)) {
        std::istringstream lines(
            printable(run_to_end({{each.path()}, {}, {}, std::chrono::seconds(10)}).output));
        for (error found; std::getline(lines, found.where, '\t') &&
                          std::getline(lines, found.what, '\t') &&
                          std::getline(lines, found.remedy);) {
            all.push_back(found);
        }
    }
    return all;
}

std::string failure_of(const recipe::health_check& check) {
    if (units_with({check.unit}, "ActiveState", "active").empty()) {
        return {};
    }
    program shell = shell_program("cd / && exec 2>&1 && " + check.command);
    shell.limit = check.limit;
    const finished_program done = run_to_end(shell);
    std::string said = printable_line(cut_at_word(settings::mask_command(done.output).text, 500));
    said.erase(said.find_last_not_of(' ') + 1);
    return done.good() ? "" : done.end.text() + (said.empty() ? "" : ": " + said);
}

} // namespace lockstep::daemon
