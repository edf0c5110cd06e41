// Where the statements of a drbd.conf or a lockstep.conf stand in its text, so that one of them can
// be changed while the administrator's other text and comments stay. No I/O.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::editing {

struct statement {
    std::vector<std::string> words; // without quotes; at least one
    std::size_t begin = 0;
    std::size_t end = 0;  // behind its semicolon or its closing brace
    std::size_t body = 0; // behind its opening brace; 0: it has no block
    std::vector<statement> block{};
};

constexpr int outline_depth_max = 16;

// It takes any words, so a text that passes need not be valid.
result<std::vector<statement>> parse_outline(std::string_view text);

// The first statement that begins with these words, or null.
const statement* find(std::span<const statement> among, const std::vector<std::string>& words);

// A line that holds nothing else is removed too.
std::string without(std::string text, const statement& which);
std::string with_replaced(std::string text, const statement& which, const std::string& by);
// As the last statement of that block, on a line of its own.
std::string with_appended(std::string text, const statement& section, const std::string& added);

} // namespace lockstep::editing
