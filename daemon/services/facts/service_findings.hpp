// Turns what the kernel says about one service into findings.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "daemon/services/facts/inquiry.hpp"
#include "daemon/services/facts/outside_writes.hpp"
#include "daemon/services/facts/storage_map.hpp"

namespace lockstep::facts {

// Devices that are not replicated, lack of space, and recorded errors.
std::vector<finding> findings_of_mounts(const subject& service, storage_map& storages);

// `data_paths` are those that lie outside. None: both lists are empty.
std::optional<finding> finding_of_state(const subject& service,
                                        const std::vector<std::string>& data_paths,
                                        const outside_writes::by_path& written);

finding finding_of_address(const subject& service, const std::string& address);

} // namespace lockstep::facts
