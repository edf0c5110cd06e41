// Which runs of drbdadm save the last valid configuration, and which fall back to it.
#pragma once

#include <optional>
#include <string>

#include "agent/config/file_snapshot.hpp"
#include "agent/drbdadm/session.hpp"

namespace lockstep::drbdadm {

// The copy that takes the place of `file`, if the run may use one and the file does not give it its
// resource. `is_loaded`: the session holds the usable part of the file.
std::optional<config::file_snapshot> fallback_for(const session& run, const std::string& file,
                                                  bool is_loaded);

// Between `drbdsetup rename-resource` and the edit of the file, the engine calls its handlers with
// a name that the file lacks. Returns the name of the section that has the minor of such a call.
std::optional<std::string> section_of_renamed(const session& run);

// After the command. A failure is a warning.
void save_if_applied(const session& run);

} // namespace lockstep::drbdadm
