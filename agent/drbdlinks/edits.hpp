// `sed -i` and many editors write a new file and rename it over the old path, which replaces a
// symbolic link. The new content then lies on this node only.
#pragma once

#include "agent/drbdlinks/command_line.hpp"
#include "agent/drbdlinks/configuration.hpp"
#include "agent/drbdlinks/console.hpp"

namespace lockstep::drbdlinks {

// Whether keep_edits() has something to do. It waits briefly for an editor that has moved a link
// away and not yet written its file.
bool has_edits(const invocation& how, const configuration& of);

// Copies each such file to its destination, and restores the link. After a failure it warns, and
// the file stays in place. The caller holds the lock of the configuration.
void keep_edits(const invocation& how, const configuration& of, const console& to);

} // namespace lockstep::drbdlinks
