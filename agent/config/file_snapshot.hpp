// All files of a configuration as they were read, so that it can be read again without them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/config/tree.hpp"

namespace lockstep::config {

struct file_snapshot {
    bool is_drbd_9_mode = false;
    std::vector<source_file> files; // never empty; the first is the root
};

std::string encode_snapshot(const document& doc);
// Empty for any bytes but a whole result of encode_snapshot().
std::optional<file_snapshot> decode_snapshot(std::string_view bytes);

} // namespace lockstep::config
