// The tokens of a metadata dump.
//
//   { } ;                 punctuation
//   digits                number: at most 19
//   -1 [ ]                only in v09: where nothing of the kind is wanted, they are complained of
//   0x + 8 or 16 digits   hexadecimal word; no other length
//   "text"                string of 1 to 20 characters
//   word                  keyword: letters, digits, '-' and '_'
//   # to end of line      comment
//   #lockstep-field       a comment for drbd-utils; here the rest of the line is read as tokens
#pragma once

#include <array>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

namespace lockstep::drbdmeta {

inline constexpr std::string_view own_field_prefix = "#lockstep-field ";

enum class token : std::uint8_t {
    end,
    open,
    close,
    semicolon,
    number,
    hex32,
    hex64,
    string,
    word,
    minus_one,
    open_bracket,
    close_bracket,
    invalid, // already complained about: see `complaint`
};

class dump_lexer {
public:
    // The file stays the caller's.
    explicit dump_lexer(std::FILE* file) : file_(file) {}

    token next();

    unsigned line() const { return line_; }
    const std::string& text() const { return text_; } // of the last token
    std::uint64_t value() const { return value_; }    // of the last number
    const std::string& complaint() const { return complaint_; }

private:
    int peek();
    int take();
    void skip_blank();
    token read_string();
    token read_word();
    token reject(const char* why);

    std::FILE* file_;
    std::array<char, 65536> buffer_ = {};
    std::size_t at_ = 0;
    std::size_t filled_ = 0;
    bool begun_ = false; // something has been read
    unsigned line_ = 1;
    std::string text_;
    std::uint64_t value_ = 0;
    std::string complaint_;
};

} // namespace lockstep::drbdmeta
