// Where a running service keeps its files. These functions wait for programs and for the kernel,
// so lockstepd must not call them.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/base/process/child_process.hpp"
#include "daemon/services/facts/data_report.hpp"
#include "daemon/services/facts/file_class.hpp"
#include "daemon/services/facts/storage_map.hpp"

namespace lockstep::facts {

struct written_file {
    std::string path;
    std::string process; // the name of one that writes it
    file_class is = file_class::state;
};

struct written_files {
    std::vector<written_file> all; // sorted by path, and each path once
    resource_names resources;      // those that hold some of them
};

// What the processes of these units, and of their members, have open or mapped for writing at this
// moment.
result<written_files> files_written_by(std::span<const std::string> units,
                                       std::span<const std::string> local_files);

// For the command of a statement `data-paths`.
daemon::program data_paths_program(const std::string& command,
                                   std::span<const std::string> addresses);
result<data_report> data_report_in(const daemon::child_end& end, std::string_view printed);
result<data_report> run_data_paths(const std::string& command,
                                   std::span<const std::string> addresses = {});

// A data path holds state wherever it is, also in /tmp or /var/log.
file_class class_of_data_path(const std::string& path, storage lies_on,
                              std::span<const std::string> local_files);

} // namespace lockstep::facts
