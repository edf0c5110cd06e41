// Where a running service keeps its files. These functions wait for programs and for the kernel,
// so lockstepd must not call them.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/base/process/child_process.hpp"
#include "daemon/services/facts/file_class.hpp"
#include "daemon/services/facts/storage_map.hpp"

namespace lockstep::facts {

struct written_file {
    std::string path;
    std::string process; // the name of one that writes it
    file_class is = file_class::state;
};

// What the processes of these units, and of their members, have open or mapped for writing at this
// moment. Sorted by path, and each path once.
result<std::vector<written_file>> files_written_by(std::span<const std::string> units,
                                                   std::span<const std::string> local_files);

// For the command of a statement `data-paths`.
constexpr std::size_t data_paths_bytes_max = std::size_t{1} << 20U;
daemon::program data_paths_program(const std::string& command);
result<std::vector<std::string>> data_paths_in(const daemon::child_end& end,
                                               std::string_view printed);
result<std::vector<std::string>> run_data_paths(const std::string& command);

// A data path holds state wherever it is, also in /tmp or /var/log.
file_class class_of_data_path(const std::string& path, std::span<const std::string> local_files,
                              storage_map& storages);
file_class class_of_data_path(const std::string& path, std::span<const std::string> local_files);

} // namespace lockstep::facts
