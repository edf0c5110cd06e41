// Questions to this node's systemd. On a node without systemd, all answers are empty.
#pragma once

#include <string>
#include <vector>

namespace lockstep::daemon {

bool has_systemd();

// Makes the changes in /etc durable. sync(2) would hang on any resource whose I/O is suspended.
void sync_unit_files();

// Those for which the property has this value.
std::vector<std::string> units_with(const std::vector<std::string>& units,
                                    const std::string& property, const std::string& value);

// The running services that systemd stops together with `stopped`, and does not start together with
// `started`.
std::vector<std::string> services_left_down(const std::vector<std::string>& stopped,
                                            const std::vector<std::string>& started);

} // namespace lockstep::daemon
