// What a cluster.conf says, and nothing of today does: none of it is dropped without a word.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::cman {

struct leftovers {
    std::vector<std::string> lost;      // a person has to see to it, a sentence each
    std::vector<std::string> pointless; // nothing needs it any more: "cman transport"
};

result<leftovers> find_leftovers(std::string_view text, const std::string& file);

} // namespace lockstep::cman
