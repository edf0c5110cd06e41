// Makes the output of other programs safe for terminals and logs.
#pragma once

#include <string>
#include <string_view>

namespace lockstep::daemon {

// Replaces control characters, and bytes that are not UTF-8, by '?'. Keeps line breaks and tabs.
std::string printable(std::string_view text);

// Also replaces line breaks and tabs, by blanks.
std::string printable_line(std::string_view text);

// Shortens a longer text to whole words within `bytes_max`, and appends " ...".
std::string cut_at_word(std::string_view text, std::size_t bytes_max);

} // namespace lockstep::daemon
