// A device of the kernel's device mapper that shows one range of another one. These functions
// block: they are for processes of the keeper. Errors have the errno value as their code.
//
// The four ioctls are made here: libdevmapper would bring libudev and libselinux into the locked
// memory of every engine, and waits for udev, which may wait for a frozen device.
#pragma once

#include <cstdint>
#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::device {

// Loads the module.
result<> prepare_device_mapper();

// Without a table. Returns what a node needs, as does the next.
result<std::uint64_t> create_mapping(const std::string& name, const std::string& uuid,
                                     std::uint32_t minor);
result<std::uint64_t> find_mapping(const std::string& name);
result<int> open_count(const std::string& name);
// Also while it is in use: then it waits for the requests that are under way.
result<> map_range(const std::string& name, const std::string& below, std::uint64_t offset_bytes,
                   std::uint64_t size_bytes, bool is_read_only);
// EBUSY while it is open; unless `deferred`, with which it goes with the last close.
result<> remove_mapping(const std::string& name, bool deferred);

} // namespace lockstep::device
