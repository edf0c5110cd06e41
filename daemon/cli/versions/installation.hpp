// Makes the files of this node those of a version.
//
// Each file is replaced atomically. The store records the installation before its first write, so
// after a crash finish_installation() completes it before anything reads the mixture.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/versions/collection.hpp"
#include "daemon/cli/versions/version_store.hpp"

namespace lockstep::apply {

// The files of the version that this node has installed last; none if there is no such version.
file_set installed_files(const version_store& store);

// The paths that would be replaced or removed, and whose content is in neither version.
result<std::vector<std::string>> local_edits(const file_set& previous, const file_set& wanted);

// The mode of a file that seems to hold a secret gives access only to its owner.
std::uint32_t safe_mode(const stored_file& file);

// No mode is widened. A file of `previous` is removed only if the configuration would otherwise
// still include it. Other files are never removed.
result<> write_files(const file_set& previous, const file_set& wanted, const root_files& roots);

// Saves copies of the local edits first.
result<> install(const version_store& store, std::uint64_t id, const root_files& roots);
// Does nothing unless an installation was interrupted.
result<> finish_installation(const version_store& store, const root_files& roots);

// The paths of which that version has saved a copy.
std::vector<std::string> saved_edits(const version_store& store, std::uint64_t number);

} // namespace lockstep::apply
