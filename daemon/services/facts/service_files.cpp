#include "daemon/services/facts/service_files.hpp"

#include <map>
#include <sstream>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/base/process/shell.hpp"
#include "daemon/services/facts/process_facts.hpp"
#include "daemon/services/facts/unit_family.hpp"
#include "daemon/services/mounts/processes.hpp"

namespace lockstep::facts {

result<std::vector<written_file>> files_written_by(std::span<const std::string> units,
                                                   std::span<const std::string> local_files) {
    std::vector<written_file> all;
    if (units.empty()) {
        return all;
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
        for (const file_evidence& each : open_files_of(pid, *storages, true).written) {
            const written_file found{each.path, member->name, class_of(each, local_files)};
            if (found.is == file_class::state || !by_path.contains(each.path)) {
                by_path[each.path] = found;
            }
        }
    }
    for (auto& [path, each] : by_path) {
        all.push_back(std::move(each));
    }
    return all;
}

daemon::program data_paths_program(const std::string& command) {
    daemon::program made = daemon::shell_program("cd /; " + command);
    made.limit = std::chrono::seconds(10);
    return made;
}

result<std::vector<std::string>> data_paths_in(const daemon::child_end& end,
                                               std::string_view printed) {
    if (end.exit_code != 0) {
        return fail(fmt::format("the command of data-paths has failed: {}", end.text()));
    }
    if (printed.size() >= data_paths_bytes_max) {
        return fail("the command of data-paths prints 1 MiB or more");
    }
    std::vector<std::string> all;
    std::istringstream lines{std::string(printed)};
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with('/')) {
            all.push_back(line);
        } else if (!line.empty()) {
            return fail(fmt::format("the command of data-paths prints '{}', which is no whole path",
                                    line.substr(0, 100)));
        }
    }
    return all;
}

result<std::vector<std::string>> run_data_paths(const std::string& command) {
    const auto done = daemon::run_to_end(data_paths_program(command));
    return data_paths_in(done.end, done.output);
}

file_class class_of_data_path(const std::string& path, std::span<const std::string> local_files,
                              storage_map& storages) {
    const storage lies_on = storages.of_path(path);
    if (lies_on == storage::replicated || lies_on == storage::shared) {
        return file_class::replicated;
    }
    return is_declared_local(path, local_files) ||
                   is_declared_local(mounts::real_path(path), local_files)
               ? file_class::declared_local
               : file_class::state;
}

file_class class_of_data_path(const std::string& path, std::span<const std::string> local_files) {
    auto storages = storage_map::read();
    return storages ? class_of_data_path(path, local_files, *storages) : file_class::state;
}

} // namespace lockstep::facts
