#include "agent/drbdlinks/calls.hpp"

#include <algorithm>
#include <charconv>
#include <climits>
#include <optional>

#include <fmt/format.h>

#include "agent/config/escape.hpp"
#include "kernel/base/lookalike.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::drbdlinks {

namespace {

constexpr const char* only_calls =
    "This file is read, not run as a program: write each call out, such as link('/etc/httpd')";

bool is_digit(char c) {
    return c >= '0' && c <= '9';
}
bool begins_name(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}
bool is_quote(char c) {
    return c == '\'' || c == '"';
}

class reader {
public:
    reader(std::string_view text, const std::string& file)
        : text_(without_byte_order_mark(text)), file_(file) {}

    result<std::vector<call>> document() {
        std::vector<call> all;
        for (skip_blanks(true); !at_end(); skip_blanks(true)) {
            auto one = statement();
            if (!one) {
                return tl::unexpected(one.error());
            }
            if (*one) {
                all.push_back(std::move(**one));
            }
            skip_blanks(false);
            if (!at_end() && peek() != ';' && peek() != '\n') {
                return refuse(fmt::format("{} after the end of a call", here()), only_calls);
            }
            if (peek() == ';') {
                ++at_;
            }
        }
        return all;
    }

private:
    bool at_end() const { return at_ >= text_.size(); }
    // 0 at the end, which no part of the language is.
    char peek(std::size_t further = 0) const {
        return at_ + further < text_.size() ? text_[at_ + further] : '\0';
    }
    std::string where() const { return fmt::format("{}:{}", file_, line_); }
    std::string here() const {
        if (at_end()) {
            return "the end of the file";
        }
        if (peek() == '\n') {
            return "the end of the line";
        }
        std::size_t length = character_length(text_.substr(at_));
        while (begins_name(peek()) && (begins_name(peek(length)) || is_digit(peek(length)))) {
            ++length;
        }
        return fmt::format("'{}'", config::excerpt(text_.substr(at_, length)));
    }
    tl::unexpected<error> refuse(std::string what, std::string remedy = {}) const {
        if (const auto seen = lookalike_at(text_.substr(std::min(at_, text_.size())))) {
            return fail(fmt::format("{} stands here", seen->description), where(), seen->remedy(),
                        1);
        }
        return fail(std::move(what), where(), std::move(remedy), 1);
    }

    void advance() {
        if (text_[at_] == '\n') {
            ++line_;
        }
        ++at_;
    }

    // A backslash at the end of a line joins it with the next.
    bool joins_lines() const {
        return peek() == '\\' && (peek(1) == '\n' || (peek(1) == '\r' && peek(2) == '\n'));
    }

    // Blanks and comments; within parentheses the end of a line is a blank, too.
    void skip_blanks(bool over_lines) {
        for (;;) {
            const char c = peek();
            if (c == ' ' || c == '\t' || c == '\r' || c == '\f') {
                ++at_;
            } else if (c == '#') {
                at_ = std::min(text_.find('\n', at_), text_.size());
            } else if (joins_lines()) {
                at_ = text_.find('\n', at_);
                advance();
            } else if (c == '\n' && over_lines) {
                advance();
            } else {
                return;
            }
        }
    }

    std::string name() {
        const std::size_t begin = at_;
        while (begins_name(peek()) || (at_ > begin && is_digit(peek()))) {
            ++at_;
        }
        // No valid name is long enough to be cut, so a long one only reaches a message.
        return config::excerpt(text_.substr(begin, at_ - begin));
    }

    // A string that stands alone is what Python has for a comment of several lines.
    result<std::optional<call>> statement() {
        if (begins_string()) {
            const auto comment = strings();
            if (!comment) {
                return tl::unexpected(comment.error());
            }
            return std::nullopt;
        }
        call one;
        one.where = where();
        if (!begins_name(peek())) {
            return refuse(fmt::format("{} where a call was expected", here()), only_calls);
        }
        one.name = name();
        skip_blanks(false);
        if (peek() != '(') {
            return refuse(fmt::format("'{}' is not followed by '('", one.name), only_calls);
        }
        ++at_;
        auto arguments = rest_of_call(one.name);
        if (!arguments) {
            return tl::unexpected(arguments.error());
        }
        one.arguments = std::move(*arguments);
        return one;
    }

    result<std::vector<argument>> rest_of_call(const std::string& called) {
        std::vector<argument> all;
        for (skip_blanks(true); peek() != ')'; skip_blanks(true)) {
            auto one = next_argument();
            if (!one) {
                return tl::unexpected(one.error());
            }
            if (one->name.empty() && !all.empty() && !all.back().name.empty()) {
                return refuse("a value without a name after one that has a name");
            }
            all.push_back(std::move(*one));
            skip_blanks(true);
            if (peek() == ',') {
                ++at_;
            } else if (peek() != ')') {
                return refuse(fmt::format("{} in the call of {}, where ',' or ')' was expected",
                                          here(), called),
                              at_end() ? "Close it with ')'" : only_calls);
            }
        }
        ++at_;
        return all;
    }

    result<argument> next_argument() {
        argument one;
        if (begins_name(peek()) && !begins_string()) {
            const std::string word = name();
            if (const auto constant = constant_of(word)) {
                one.given = *constant;
                return one;
            }
            skip_blanks(true);
            if (peek() != '=') {
                return refuse(fmt::format("'{}' is neither a string nor a number", word),
                              fmt::format("Put it in quotes if it is text: '{}'", word));
            }
            ++at_;
            skip_blanks(true);
            one.name = word;
        }
        auto given = next_value();
        if (!given) {
            return tl::unexpected(given.error());
        }
        one.given = std::move(*given);
        return one;
    }

    static std::optional<value> constant_of(const std::string& word) {
        if (word == "None") {
            return value{};
        }
        if (word == "True" || word == "False") {
            return value{word == "True" ? 1L : 0L};
        }
        return std::nullopt;
    }

    result<value> next_value() {
        if (begins_string()) {
            return strings().and_then([this](std::string text) -> result<value> {
                if (text.size() >= PATH_MAX) {
                    return refuse(fmt::format("the string '{}' is longer than any path",
                                              config::excerpt(text)),
                                  fmt::format("Use fewer than {} bytes", PATH_MAX));
                }
                return value{std::move(text)};
            });
        }
        if (begins_name(peek())) {
            const std::string word = name();
            if (const auto constant = constant_of(word)) {
                return *constant;
            }
            return refuse(fmt::format("'{}' is neither a string nor a number", word),
                          fmt::format("Put it in quotes if it is text: '{}'", word));
        }
        return number();
    }

    result<value> number() {
        long read = 0;
        const char* const begin = text_.data() + at_;
        const auto [end, failed] = std::from_chars(begin, text_.data() + text_.size(), read);
        if (end == begin) {
            return refuse(fmt::format("{} where a string or a number was expected", here()),
                          only_calls);
        }
        at_ += static_cast<std::size_t>(end - begin);
        if (failed != std::errc{} || begins_name(peek()) || peek() == '.') {
            return refuse("a number that can't be read", "Write it with decimal digits");
        }
        return value{read};
    }

    // r'...' takes backslashes as they are; u'...' is of Python 2.
    bool begins_string() const {
        const char c = peek();
        const bool has_prefix = c == 'r' || c == 'R' || c == 'u' || c == 'U';
        return is_quote(has_prefix ? peek(1) : c);
    }

    // Strings that follow each other are one.
    result<std::string> strings() {
        std::string all;
        while (begins_string()) {
            const bool raw = peek() == 'r' || peek() == 'R';
            at_ += is_quote(peek()) ? 0 : 1;
            if (auto good = one_string(raw, all); !good) {
                return tl::unexpected(good.error());
            }
            skip_blanks(false);
        }
        return all;
    }

    result<> one_string(bool raw, std::string& into) {
        const std::string begun = where();
        const char quote = peek();
        const bool is_long = peek(1) == quote && peek(2) == quote;
        at_ += is_long ? 3 : 1;
        for (;;) {
            if (at_end() || (peek() == '\n' && !is_long)) {
                return fail("a string that is not closed", begun,
                            fmt::format("End it with {}", quote), 1);
            }
            if (peek() == quote && (!is_long || (peek(1) == quote && peek(2) == quote))) {
                at_ += is_long ? 3 : 1;
                return {};
            }
            if (peek() == '\\' && at_ + 1 < text_.size()) {
                if (auto good = escape(raw, into); !good) {
                    return good;
                }
                continue;
            }
            if (peek() == '\0') {
                return refuse("a zero byte in a string");
            }
            into += peek();
            advance();
        }
    }

    result<> escape(bool raw, std::string& into) {
        constexpr std::string_view letters = "\\'\"abfnrtv";
        constexpr std::string_view meant = "\\'\"\a\b\f\n\r\t\v";
        const char letter = peek(1);
        if (letter == 'x' || letter == 'u' || letter == 'U' || letter == 'N' || is_digit(letter)) {
            if (!raw) {
                return refuse(fmt::format("\\{} in a string", letter),
                              "Write the character itself");
            }
        }
        if (letter == '\0') {
            return refuse("a zero byte in a string");
        }
        ++at_;
        const std::size_t known = letters.find(letter);
        if (!raw && letter == '\n') {
            // The string goes on in the next line.
        } else if (!raw && known != std::string_view::npos) {
            into += meant[known];
        } else {
            into += '\\';
            into += letter;
        }
        advance();
        return {};
    }

    const std::string_view text_;
    const std::string& file_;
    std::size_t at_ = 0;
    int line_ = 1;
};

} // namespace

result<std::vector<call>> parse_calls(std::string_view text, const std::string& file) {
    return reader(text, file).document();
}

} // namespace lockstep::drbdlinks
