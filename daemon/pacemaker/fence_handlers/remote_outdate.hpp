// Has the peer's disk outdated over ssh: what outdate-peer.sh does.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "daemon/pacemaker/fence_handlers/judgement.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::fence_handlers {

// Of `on HOST ADDRESS... on HOST ADDRESS...` the addresses of the other host. An error: there are
// none, or none of this one.
result<std::vector<std::string>> peer_addresses(const std::vector<std::string>& words,
                                                const std::string& host_name);

// From how `drbdadm outdate` ended on each address that it was tried by; none: it did not.
answer answer_of(const std::vector<std::optional<int>>& exit_codes);

// Over all addresses at once.
answer outdate_over_ssh(const std::vector<std::string>& addresses, const std::string& resource,
                        std::chrono::seconds limit);

} // namespace lockstep::fence_handlers
