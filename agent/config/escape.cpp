#include "agent/config/escape.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "kernel/base/lookalike.hpp"

namespace lockstep::config {

namespace {

bool is_alphanumeric(char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

bool is_one_of(char c, std::string_view set) {
    return set.find(c) != std::string_view::npos;
}

// 0 unless `text` starts with the shortest UTF-8 form of a character that XML 1.0 allows.
std::size_t xml_character_length(std::string_view text) {
    const std::string_view bytes = text.substr(0, character_length(text));
    const auto within = [bytes](std::string_view first, std::string_view last) {
        return bytes.size() == first.size() && bytes >= first && bytes <= last;
    };
    const bool is_allowed =
        within("\t", "\n") || bytes == "\r" || within(" ", "\x7f") ||
        within("\xc2\x80", "\xdf\xbf") || within("\xe0\xa0\x80", "\xed\x9f\xbf") ||
        within("\xee\x80\x80", "\xef\xbf\xbd") || within("\xf0\x90\x80\x80", "\xf4\x8f\xbf\xbf");
    return is_allowed ? bytes.size() : 0;
}

} // namespace

std::string excerpt(std::string_view word) {
    constexpr std::size_t bytes_max = 80;
    std::size_t length = 0;
    while (length < std::min(word.size(), bytes_max)) {
        length += character_length(word.substr(length));
    }
    return fmt::format("{}{}", word.substr(0, length), length < word.size() ? "..." : "");
}

std::string config_word(std::string_view text) {
    constexpr std::size_t longest_bare = 80;
    const bool bare = std::all_of(text.begin(), text.end(), [](char c) {
        return is_alphanumeric(c) || is_one_of(c, "/._-");
    });
    if (!text.empty() && bare && text.size() <= longest_bare) {
        return std::string(text);
    }
    std::string out = "\"";
    for (const char c : text) {
        if (is_one_of(c, "\"\\")) {
            out += '\\';
        }
        out += c;
    }
    return out + '"';
}

std::string xml_text(std::string_view text) {
    std::string out;
    for (std::size_t length = 0; !text.empty(); text.remove_prefix(length)) {
        const char c = text.front();
        length = xml_character_length(text);
        if (length == 0) {
            // A byte outside of UTF-8 is read as Latin-1. XML cannot express control characters.
            const auto byte = static_cast<unsigned char>(c);
            out += fmt::format("&#{};", byte < ' ' ? 0xfffd : int{byte});
            length = 1;
            continue;
        }
        switch (c) {
        case '\'':
            out += "&apos;";
            break;
        case '"':
            out += "&quot;";
            break;
        case '<':
            out += "&lt;";
            break;
        case '>':
            out += "&gt;";
            break;
        case '&':
            out += "&amp;";
            break;
        default:
            out += text.substr(0, length);
        }
    }
    return out;
}

std::string shell_word(std::string_view text) {
    std::string out;
    for (const char c : text) {
        if (!is_alphanumeric(c) && !is_one_of(c, "%+-./:=@_")) {
            out += '\\';
        }
        out += c;
    }
    return out;
}

} // namespace lockstep::config
