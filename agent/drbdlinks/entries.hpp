// Directory entries that drbdlinks keeps beside a link.
#pragma once

#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::drbdlinks {

// DIRECTORY/.NAME.drbdlinks-PURPOSE, with a number from 2 on. Because of the leading dot, neither
// cron nor the wildcard of a shell finds it.
std::string hidden_name(const std::string& source, const std::string& purpose, unsigned number = 1);
// The first such name that does not exist.
std::string free_hidden_name(const std::string& source, const std::string& purpose);

// The exchange is atomic if the file system supports that.
result<> exchange_entries(const std::string& one, const std::string& other);

} // namespace lockstep::drbdlinks
