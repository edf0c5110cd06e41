#include "daemon/apply/secrets.hpp"

#include <algorithm>
#include <cctype>

namespace lockstep::apply {

namespace {

bool is_name_character(char each) {
    return std::isalnum(static_cast<unsigned char>(each)) != 0 || each == '-' || each == '_';
}

bool names_a_secret(std::string_view word) {
    std::string parts = "-";
    for (const char each : word) {
        parts +=
            each == '_' ? '-' : static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
    }
    parts += '-';
    return std::ranges::any_of(
        std::initializer_list<std::string_view>{"passw", "pwd", "secret", "token", "community",
                                                "-pass-", "-key-", "apikey", "-auth-"},
        [&parts](std::string_view each) { return parts.find(each) != std::string::npos; });
}

// Splits the text into words and other characters, and knows where quotes and comments end.
class masker {
public:
    explicit masker(std::string_view text) : text_(text) {}

    masked_text run() {
        while (at_ < text_.size()) {
            const std::size_t begin = at_;
            if (text_.substr(at_).starts_with("://")) {
                mask_password_of_url();
                continue;
            }
            while (at_ < text_.size() && is_name_character(text_[at_])) {
                ++at_;
            }
            if (at_ == begin) {
                advance();
            }
            made_.text += text_.substr(begin, at_ - begin);
            if (names_a_secret(text_.substr(begin, at_ - begin))) {
                mask_value();
            }
        }
        return std::move(made_);
    }

private:
    void advance() {
        const char each = text_[at_++];
        if (each == '\n') {
            is_comment_ = is_quoted_ = false;
        } else if (is_quoted_ && each == '\\' && at_ < text_.size() && text_[at_] != '\n') {
            ++at_;
        } else if (!is_comment_) {
            is_quoted_ ^= each == '"';
            is_comment_ = !is_quoted_ && each == '#';
        }
    }

    // The closing quote of a quoted option name does not end its value.
    void mask_value() {
        const std::size_t begin = at_;
        const bool was_comment = is_comment_;
        const bool was_quoted = is_quoted_ && !text_.substr(at_).starts_with('"');
        for (; at_ < text_.size(); advance()) {
            const char next = text_[at_];
            if (was_comment ? next == '\n'
                : was_quoted
                    ? next == '"' || next == '\n'
                    : !is_quoted_ && !is_comment_ && (next == ';' || next == '{' || next == '}')) {
                break;
            }
        }
        hide(text_.substr(begin, at_ - begin), " ***");
    }

    void mask_password_of_url() {
        const std::string_view rest = text_.substr(at_ + 3);
        const std::string_view host = rest.substr(0, rest.find_first_of("/ \"\n"));
        const std::size_t end = host.rfind('@');
        made_.text += "://";
        at_ += 3;
        if (end != std::string_view::npos) {
            hide(host.substr(0, end), "***");
            at_ += end;
        }
    }

    void hide(std::string_view secret, std::string_view mask) {
        if (secret.find_first_not_of(" \t\r\n") == std::string_view::npos) {
            made_.text += secret;
            return;
        }
        made_.secrets.emplace_back(secret);
        made_.text += mask;
        made_.text.append(static_cast<std::size_t>(std::ranges::count(secret, '\n')), '\n');
    }

    const std::string_view text_;
    std::size_t at_ = 0;
    bool is_quoted_ = false;
    bool is_comment_ = false;
    masked_text made_;
};

} // namespace

masked_text mask_secrets(std::string_view text) {
    return masker(text).run();
}

// The parsers quote what they have read, and may shorten it. Only quoted parts of the message are
// replaced, because the words of a comment about a password are ordinary words.
std::string hide_secrets(std::string message, const std::vector<std::string>& secrets) {
    constexpr std::size_t compared_max = 8;
    for (std::size_t quote = message.find('\''); quote != std::string::npos;
         quote = message.find('\'', quote + 1)) {
        const std::size_t end = message.find('\'', quote + 1);
        if (end == std::string::npos) {
            break;
        }
        const std::string start =
            message.substr(quote + 1, std::min(end - quote - 1, compared_max));
        if (start.size() > 1 && !start.starts_with(' ') &&
            std::ranges::any_of(secrets, [&start](const std::string& each) {
                return each.find(start) != std::string::npos;
            })) {
            message.replace(quote + 1, end - quote - 1, "***");
        }
    }
    return message;
}

} // namespace lockstep::apply
