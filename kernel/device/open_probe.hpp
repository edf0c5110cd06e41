// Whether anybody has a block device open. These functions block: they are for the keeper.
#pragma once

#include <cstdint>
#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::device {

struct probe_result {
    bool is_closed = false;
    std::uint64_t bytes_read = 0; // by the probe itself
};

// The loop driver has no open count to ask for. But the kernel drops a device's cache at the last
// close, so a page that outlasts our own close shows another opener. The probe leaves no valid
// page behind.
probe_result probe_by_page_cache(const std::string& node, std::uint64_t offset);
result<> drop_page_cache(const std::string& node);

} // namespace lockstep::device
