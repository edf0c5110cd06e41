// Makes a discarded_image visible through FUSE. A background process serves it until it is
// unmounted.
#pragma once

#include "agent/divergence/discarded_image.hpp"

namespace lockstep::divergence {

// Mounts the read-only image on a file, which is created if necessary.
result<> show_as_file(discarded_image& image, const std::string& path);
// Mounts the file system in the image read-only. `scratch` is a directory for a temporary file.
result<> mount_file_system(discarded_image& image, const std::string& directory,
                           const std::string& scratch);

} // namespace lockstep::divergence
