// Where configurations are, and the copies by which links are removed when theirs can't be read: at
// boot, or while the file system that it is on is not mounted.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/drbdlinks/calls.hpp"
#include "agent/drbdlinks/configuration.hpp"
#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::drbdlinks {

constexpr const char* main_file = "/etc/drbdlinks.conf";
constexpr int code_no_file = 4; // of an error for a file that does not exist

// The file with those of /etc/drbdlinks.d, sorted by name: these belong to every configuration.
result<configuration> read_configuration(const std::string& file);

// What the files said at the last start, kept in /run until the stop. An error in the files must
// not make a cluster manager take running links for failed, or prevent their stop.
void remember_started(const std::string& file);
void forget_started(const std::string& file);
result<configuration> read_started(const std::string& file);

// Keeps other calls with the same file waiting as long as it lives.
owned_fd lock_configuration(const std::string& file);

// Copies the file for `clean`; durable when it returns. The copy has the name of the file, without
// its directory.
result<> save_copy(const std::string& file);
std::optional<std::string> saved_copy_of(const std::string& file);
std::vector<std::string> saved_copies();

} // namespace lockstep::drbdlinks
