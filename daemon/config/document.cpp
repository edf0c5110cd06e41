#include "daemon/config/document.hpp"

#include <fcntl.h>

#include <cerrno>
#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/config/escape.hpp"
#include "agent/config/nearest.hpp"
#include "kernel/base/lookalike.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::settings {

namespace {

constexpr std::string_view blanks = " \t\r\n\v\f";
constexpr std::string_view ends_of_words = " \t\r\n\v\f{};#\"";

struct piece {
    enum class kind : std::uint8_t { word, open, close, semicolon, end } is = kind::end;
    std::string word;
    spelling written{};
};

class reader {
public:
    reader(std::string_view text, const std::string& file) : text_(text), file_(file) {}

    result<std::vector<statement>> block(int depth) {
        std::vector<statement> all;
        for (;;) {
            auto next = take();
            if (!next) {
                return tl::unexpected(next.error());
            }
            if (next->is == piece::kind::end && depth > 0) {
                return fail("a block is not closed", place(), "add the missing }");
            }
            if (next->is == piece::kind::end || (next->is == piece::kind::close && depth > 0)) {
                return all;
            }
            if (next->is != piece::kind::word) {
                return fail(
                    fmt::format("a statement begins with a word, not with '{}'", sign(*next)),
                    place());
            }
            auto made =
                rest_of({{std::move(next->word)}, place(), false, {}, {next->written}}, depth);
            if (!made) {
                return tl::unexpected(made.error());
            }
            all.push_back(*std::move(made));
        }
    }

private:
    result<statement> rest_of(statement of, int depth) {
        for (;;) {
            auto next = take();
            if (!next) {
                return tl::unexpected(next.error());
            }
            switch (next->is) {
            case piece::kind::word:
                of.words.push_back(std::move(next->word));
                of.spellings.push_back(next->written);
                break;
            case piece::kind::semicolon:
                return of;
            case piece::kind::open: {
                if (depth == depth_max) {
                    return fail("blocks are nested too deeply", place());
                }
                auto inner = block(depth + 1);
                if (!inner) {
                    return tl::unexpected(inner.error());
                }
                of.has_block = true;
                of.block = *std::move(inner);
                return of;
            }
            case piece::kind::close:
            case piece::kind::end:
                return fail(
                    fmt::format("the statement '{}' does not end", config::excerpt(of.name())),
                    of.where, "add the missing ;");
            }
        }
    }

    result<piece> take() {
        const std::size_t left = text_.size();
        const int line = line_;
        skip_blanks();
        const spelling written{text_.starts_with('"'), line != line_, left != text_.size()};
        auto next = take_of_any_length();
        if (next) {
            next->written = written;
        }
        if (next && next->word.size() > word_bytes_max) {
            return fail(fmt::format("the word '{}' has {} bytes", config::excerpt(next->word),
                                    next->word.size()),
                        place(), fmt::format("use at most {}", word_bytes_max));
        }
        return next;
    }

    result<piece> take_of_any_length() {
        if (text_.empty()) {
            return piece{};
        }
        const char first = text_.front();
        if (first == '"') {
            return quoted();
        }
        if (first == '{' || first == '}' || first == ';') {
            text_.remove_prefix(1);
            return piece{first == '{'   ? piece::kind::open
                         : first == '}' ? piece::kind::close
                                        : piece::kind::semicolon,
                         {}};
        }
        const std::size_t length = std::min(text_.find_first_of(ends_of_words), text_.size());
        if (const auto seen = stranger_in(text_.substr(0, length))) {
            return fail(fmt::format("{} stands here", seen->description), place(), seen->remedy());
        }
        piece word{piece::kind::word, std::string(text_.substr(0, length))};
        text_.remove_prefix(length);
        return word;
    }

    // What was meant to end a word, or to be a quote around it. Within a name there may be a
    // typographic apostrophe.
    static std::optional<lookalike> stranger_in(std::string_view word) {
        constexpr std::string_view separators = " \n{};#";
        for (std::size_t at = 0; at < word.size(); at += character_length(word.substr(at))) {
            auto seen = lookalike_at(word.substr(at));
            if (!seen) {
                continue;
            }
            const bool at_edge = at == 0 || at + seen->length == word.size();
            const bool quote = seen->meant == '"' || seen->meant == '\'';
            if (separators.find(seen->meant) != std::string_view::npos ||
                (at_edge && (quote || seen->meant == '\0'))) {
                return seen;
            }
        }
        return std::nullopt;
    }

    void skip_blanks() {
        while (!text_.empty()) {
            if (text_.front() == '#') {
                text_.remove_prefix(std::min(text_.find('\n'), text_.size()));
            } else if (blanks.find(text_.front()) != std::string_view::npos) {
                line_ += text_.front() == '\n' ? 1 : 0;
                text_.remove_prefix(1);
            } else {
                return;
            }
        }
    }

    result<piece> quoted() {
        piece word{piece::kind::word, {}};
        for (std::size_t at = 1; at < text_.size() && text_[at] != '\n'; ++at) {
            if (text_[at] == '"') {
                text_.remove_prefix(at + 1);
                return word;
            }
            const bool escapes = text_[at] == '\\' && at + 1 < text_.size() &&
                                 (text_[at + 1] == '"' || text_[at + 1] == '\\');
            at += escapes ? 1 : 0;
            word.word += text_[at];
        }
        return fail("a quoted word does not end in its line", place(), "add the missing \"");
    }

    static std::string_view sign(const piece& of) {
        return of.is == piece::kind::open ? "{" : of.is == piece::kind::close ? "}" : ";";
    }

    std::string place() const { return fmt::format("{}:{}", file_, line_); }

    std::string_view text_;
    const std::string& file_;
    int line_ = 1;
};

} // namespace

result<std::vector<statement>> parse_document(std::string_view text, const std::string& file) {
    const auto plain = plain_text(std::string(text), file);
    return plain ? reader(*plain, file).block(0) : tl::unexpected(plain.error());
}

result<std::string> read_source(const std::string& file) {
    const owned_fd input(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
    if (!input.valid()) {
        if (errno == ENOENT) {
            return std::string();
        }
        return fail_errno(errno, "cannot be opened", file);
    }
    return read_text(input.get(), file);
}

result<std::vector<statement>> read_document(const std::string& file) {
    const auto text = read_source(file);
    return text ? parse_document(*text, file) : tl::unexpected(text.error());
}

result<std::string> value_of(const statement& of) {
    if (of.spellings.size() > 2 && of.spellings[2].begins_line) {
        return fail(fmt::format("'{}' has one value", of.name()), of.where, "add the missing ;");
    }
    if (of.words.size() != 2 || of.has_block) {
        return fail(fmt::format("'{}' has one value", of.name()), of.where,
                    fmt::format("write: {} VALUE;", of.name()));
    }
    return of.words[1];
}

result<bool> flag_of(const statement& of) {
    const auto value = value_of(of);
    if (!value) {
        return tl::unexpected(value.error());
    }
    if (*value != "yes" && *value != "no") {
        return fail(fmt::format("'{}' is yes or no, not '{}'", of.name(), config::excerpt(*value)),
                    of.where);
    }
    return *value == "yes";
}

result<std::uint64_t> number_of(const statement& of, std::uint64_t low, std::uint64_t high) {
    const auto value = value_of(of);
    if (!value) {
        return tl::unexpected(value.error());
    }
    std::uint64_t number = 0;
    const char* const end = value->data() + value->size();
    const auto [at, code] = std::from_chars(value->data(), end, number);
    if (code != std::errc() || at != end || number < low || number > high) {
        return fail(fmt::format("'{}' is a number from {} to {}, not '{}'", of.name(), low, high,
                                config::excerpt(*value)),
                    of.where);
    }
    return number;
}

tl::unexpected<error> unknown_word(const statement& of, std::span<const std::string_view> known) {
    const std::string_view meant = config::nearest(of.name(), known);
    return fail(fmt::format("'{}' means nothing here", config::excerpt(of.name())), of.where,
                meant.empty() ? fmt::format("known are: {}", fmt::join(known, " "))
                              : fmt::format("did you mean '{}'?", meant));
}

} // namespace lockstep::settings
