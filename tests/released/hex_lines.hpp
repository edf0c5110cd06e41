// The files of packets and messages in tests/fixtures/released: a name and hexadecimal bytes a
// line.
#pragma once

#include <cstddef>
#include <fstream>
#include <string>
#include <vector>

namespace lockstep::released {

inline std::vector<std::vector<std::byte>> hex_lines(const std::string& path) {
    std::vector<std::vector<std::byte>> lines;
    std::ifstream file(path);
    for (std::string name, hex; file >> name >> hex;) {
        std::vector<std::byte>& bytes = lines.emplace_back();
        for (std::size_t at = 0; at < hex.size(); at += 2) {
            bytes.push_back(static_cast<std::byte>(std::stoi(hex.substr(at, 2), nullptr, 16)));
        }
    }
    return lines;
}

} // namespace lockstep::released
