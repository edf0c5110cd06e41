// Changes of the text of corosync.conf. No I/O.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::editing {

// With one more node, which has an address for each link. The settings that hold only for the old
// number of nodes are removed, and a config_version is raised.
result<std::string> with_node(const std::string& text, const std::string& name, std::uint32_t id,
                              const std::vector<std::string>& addresses,
                              bool has_short_consensus = false);

// With that quorum device, and without the options that it excludes. An earlier device keeps the
// settings that lockstepd does not depend on, such as its time-outs and heuristics.
result<std::string> with_device(const std::string& text, const std::string& host,
                                std::chrono::milliseconds token, bool renews_sync_timeout = false);

// Empty: the text holds the key itself. None: it names no file, so the default applies.
std::optional<std::string> key_file_in(const std::string& text);

} // namespace lockstep::editing
