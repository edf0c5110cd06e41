// lockstep certificates: a CA, and a directory of TLS files for each node.
#pragma once

#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::setup {

constexpr const char* authority_directory = "/etc/lockstep-ca";

struct certificate_order {
    std::vector<std::string> nodes;
    std::string directory = authority_directory;
    int days = 3650;
};

// Creates the CA unless the directory has one.
result<> create_certificates(const certificate_order& order);

// The command that installs a node's files, to be run on `host`.
std::vector<std::string> install_command(const std::string& directory, const std::string& node,
                                         const std::string& host);

// The words as a shell reads them.
std::string shell_line(const std::vector<std::string>& words);

} // namespace lockstep::setup
