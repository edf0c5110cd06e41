// What `lockstep apply` checks about the files of drbdlinks. A version carries no data, so a
// changed link is accepted only after the administrator has moved the data behind it.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/versions/collection.hpp"

namespace lockstep::daemon {

struct link_findings {
    std::vector<std::string> refusals;
    std::vector<std::string> errors; // --force overrides them
};

// It looks at this node's real mounts, so the caller must not be in a private view. `settings` is
// the path of lockstep.conf.
link_findings check_changed_links(const apply::file_set& before, const apply::file_set& after,
                                  const std::string& settings);

} // namespace lockstep::daemon
