// Reads the settings that a recipe has written for its helper, as lines NAME=VALUE. Pure.
#pragma once

#include <map>
#include <sstream>
#include <string>

namespace lockstep::facts {

inline std::map<std::string, std::string> assignments_in(const std::string& text) {
    std::map<std::string, std::string> all;
    std::istringstream words(text);
    for (std::string word; words >> word;) {
        if (const std::size_t equals = word.find('='); equals != std::string::npos) {
            all[word.substr(0, equals)] = word.substr(equals + 1);
        }
    }
    return all;
}

} // namespace lockstep::facts
