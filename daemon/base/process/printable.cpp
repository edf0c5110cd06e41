#include "daemon/base/process/printable.hpp"

#include <algorithm>

namespace lockstep::daemon {

namespace {

// The length of the first character, or 0 if it is not printable.
std::size_t printable_length(std::string_view text) {
    const auto byte = [&](std::size_t at) { return static_cast<unsigned char>(text[at]); };
    const unsigned first = byte(0);
    if (first < 0x80) {
        return (first >= 0x20 && first != 0x7f) || first == '\n' || first == '\t' ? 1 : 0;
    }
    const std::size_t length = first < 0xc2 || first > 0xf4 ? 0
                               : first < 0xe0               ? 2
                               : first < 0xf0               ? 3
                                                            : 4;
    if (length == 0 || length > text.size()) {
        return 0;
    }
    for (std::size_t at = 1; at < length; ++at) {
        if ((byte(at) & 0xc0U) != 0x80) {
            return 0;
        }
    }
    // These are the controls U+0080 to U+009F, and overlong forms, which could encode any control.
    const bool is_control =
        ((first == 0xc2 || first == 0xe0) && byte(1) < 0xa0) || (first == 0xf0 && byte(1) < 0x90);
    return is_control ? 0 : length;
}

} // namespace

std::string printable(std::string_view text) {
    std::string safe;
    while (!text.empty()) {
        const std::size_t length = printable_length(text);
        if (!text.starts_with("\r\n")) {
            safe += length == 0 ? "?" : text.substr(0, length);
        }
        text.remove_prefix(std::max<std::size_t>(length, 1));
    }
    return safe;
}

std::string printable_line(std::string_view text) {
    std::string line = printable(text);
    std::ranges::replace_if(
        line, [](char each) { return each == '\n' || each == '\t'; }, ' ');
    line.erase(line.find_last_not_of(' ') + 1);
    return line;
}

std::string cut_at_word(std::string_view text, std::size_t bytes_max) {
    if (text.size() <= bytes_max) {
        return std::string(text);
    }
    const std::size_t blank = text.find_last_of(" \t\n", bytes_max);
    return std::string(text.substr(0, blank != text.npos ? blank : bytes_max)) + " ...";
}

} // namespace lockstep::daemon
