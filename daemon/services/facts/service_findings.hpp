// Turns what the kernel says about one service into findings.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/services/facts/data_report.hpp"
#include "daemon/services/facts/inquiry.hpp"
#include "daemon/services/facts/outside_writes.hpp"
#include "daemon/services/facts/storage_map.hpp"

namespace lockstep::facts {

// Devices that are not replicated, lack of space, and recorded errors.
std::vector<finding> findings_of_mounts(const subject& service, storage_map& storages);

// The first of the report's own findings that no declaration excuses.
std::optional<finding> finding_of_report(const subject& service, const data_report& report);

// `data_paths` are those that lie outside. None: both lists are empty. `other_resources` has the
// resource for each of these files that lies on one.
std::optional<finding> finding_of_state(const subject& service,
                                        const std::vector<std::string>& data_paths,
                                        const outside_writes::by_path& written,
                                        const std::map<std::string, std::string>& other_resources);

finding finding_of_address(const subject& service, const std::string& address);

} // namespace lockstep::facts
