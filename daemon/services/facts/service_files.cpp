#include "daemon/services/facts/service_files.hpp"

#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/base/process/shell.hpp"
#include "daemon/config/secrets.hpp"
#include "daemon/services/facts/process_facts.hpp"
#include "daemon/services/facts/unit_family.hpp"
#include "daemon/services/mounts/processes.hpp"

namespace lockstep::facts {

result<written_files> files_written_by(std::span<const std::string> units,
                                       std::span<const std::string> local_files) {
    written_files made;
    if (units.empty()) {
        return made;
    }
    const auto told = daemon::run_to_end(question_about_units(units));
    if (!told.good()) {
        return fail(told.end.text(), "systemctl show");
    }
    const unit_family family = parse_unit_family(told.output);
    auto storages = storage_map::read();
    if (!storages) {
        return tl::unexpected(storages.error());
    }
    std::map<std::string, written_file> by_path;
    for (const pid_t pid : mounts::all_processes(storages->proc())) {
        const auto member = read_process(pid);
        if (!member || !family.contains(member->unit)) {
            continue;
        }
        open_files its = open_files_of(pid, *storages, {}, true);
        made.resources.merge(its.other_resources);
        for (file_evidence& each : its.written) {
            if (each.lies_on == storage::other_resource) {
                each.lies_on = storage::replicated; // the caller judges the resources
            }
            const written_file found{each.path, member->name, class_of(each, local_files)};
            if (found.is == file_class::state || !by_path.contains(each.path)) {
                by_path[each.path] = found;
            }
        }
    }
    for (auto& [path, each] : by_path) {
        made.all.push_back(std::move(each));
    }
    return made;
}

daemon::program data_paths_program(const std::string& command,
                                   std::span<const std::string> addresses) {
    daemon::program made = daemon::shell_program("cd /; " + command);
    made.environment.push_back(fmt::format("{}={}", addresses_variable, fmt::join(addresses, " ")));
    made.limit = std::chrono::seconds(10);
    return made;
}

result<data_report> data_report_in(const daemon::child_end& end, std::string_view printed) {
    if (end.exit_code != 0) {
        return fail(fmt::format("the command of data-paths has failed: {}",
                                settings::mask_command(end.text()).text));
    }
    return parse_data_report(printed);
}

// A server that does not run may have to be prepared before it can answer.
result<data_report> run_data_paths(const std::string& command,
                                   std::span<const std::string> addresses) {
    daemon::program patient = data_paths_program(command, addresses);
    patient.limit = std::chrono::minutes(5);
    const auto done = daemon::run_to_end(patient);
    return data_report_in(done.end, done.output);
}

file_class class_of_data_path(const std::string& path, storage lies_on,
                              std::span<const std::string> local_files) {
    if (lies_on == storage::replicated || lies_on == storage::shared) {
        return file_class::replicated;
    }
    return is_declared_local(path, local_files) ||
                   is_declared_local(final_target(path), local_files)
               ? file_class::declared_local
               : file_class::state;
}

} // namespace lockstep::facts
