// Gives a file or a directory the owner, the extended attributes, the mode and the times of
// another.
#pragma once

#include <sys/stat.h>

namespace lockstep::transfer {

// Both are open descriptors. False: errno says why not.
bool copy_attributes(int from, const struct stat& of_source, int to);

} // namespace lockstep::transfer
