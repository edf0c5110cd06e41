// Gives a node its fencing device in the text of lockstep.conf. No I/O.
#pragma once

#include <iosfwd>
#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::editing {

constexpr std::size_t device_bytes_max = 4096;

// Turns `fence_ipmilan ip=192.0.2.11 password="a b"` into the statement for that node. No error
// quotes the text, which may hold a password.
result<std::string> fencing_statement(const std::string& node, const std::string& device);

// One line, for a device that was given as "-". It stops reading at the limit.
std::string read_device(std::istream& input);

// It replaces the agent of that node and the agent's options. The delay, the comments and further
// devices stay.
result<std::string> with_fencing(const std::string& settings, const std::string& node,
                                 const std::string& statement);

} // namespace lockstep::editing
