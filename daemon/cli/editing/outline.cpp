#include "daemon/cli/editing/outline.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "kernel/base/text_file.hpp"

namespace lockstep::editing {

namespace {

class outline_reader {
public:
    explicit outline_reader(std::string_view text)
        : text_(text), at_(text.size() - without_byte_order_mark(text).size()) {}

    result<std::vector<statement>> block(int depth) {
        std::vector<statement> all;
        for (statement next; depth <= outline_depth_max;) {
            skip_blanks();
            if (at_ == text_.size() || text_[at_] == '}') {
                // The words of a block `skip` need no semicolon.
                return (at_ == text_.size()) == (depth == 0) ? result<std::vector<statement>>(all)
                                                             : refuse("the braces do not match");
            }
            next.begin = next.words.empty() ? at_ : next.begin;
            if (text_[at_] != ';' && text_[at_] != '{') {
                next.words.push_back(word());
                continue;
            }
            if (text_[at_++] == '{') {
                next.body = at_;
                auto inner = block(depth + 1);
                if (!inner) {
                    return inner;
                }
                next.block = *std::move(inner);
                ++at_;
            }
            next.end = at_;
            if (!next.words.empty()) {
                all.push_back(std::move(next));
            }
            next = {};
        }
        return refuse("the blocks are nested too deeply");
    }

private:
    tl::unexpected<error> refuse(const char* what) const {
        return fail(what,
                    fmt::format("line {}", std::ranges::count(text_.substr(0, at_), '\n') + 1));
    }

    void skip_to(std::string_view marks) {
        at_ = std::min(text_.find_first_of(marks, at_), text_.size());
    }

    void skip_blanks() {
        for (;; skip_to("\r\n")) {
            at_ = std::min(text_.find_first_not_of(" \t\r\n", at_), text_.size());
            if (at_ == text_.size() || text_[at_] != '#') {
                return;
            }
        }
    }

    std::string word() {
        const std::size_t begin = at_;
        if (text_[at_] != '"') {
            skip_to(" \t\r\n{};#\"");
            return std::string(text_.substr(begin, at_ - begin));
        }
        std::string made;
        for (++at_; at_ < text_.size() && text_[at_] != '"'; ++at_) {
            at_ += text_[at_] == '\\' && at_ + 1 < text_.size() ? 1 : 0;
            made += text_[at_];
        }
        at_ = std::min(at_ + 1, text_.size());
        return made;
    }

    std::string_view text_;
    std::size_t at_;
};

// Where the blanks before that place begin.
std::size_t blanks_before(const std::string& text, std::size_t at) {
    return at == 0 ? 0 : text.find_last_not_of(" \t", at - 1) + 1;
}

bool begins_line(const std::string& text, std::size_t at) {
    return at == 0 || text[at - 1] == '\n';
}

} // namespace

result<std::vector<statement>> parse_outline(std::string_view text) {
    return outline_reader(text).block(0);
}

const statement* find(std::span<const statement> among, const std::vector<std::string>& words) {
    const auto found = std::ranges::find_if(among, [&words](const statement& each) {
        return each.words.size() >= words.size() &&
               std::equal(words.begin(), words.end(), each.words.begin());
    });
    return found != among.end() ? &*found : nullptr;
}

std::string without(std::string text, const statement& which) {
    const std::size_t begin = blanks_before(text, which.begin);
    const std::size_t next = std::min(text.find_first_not_of(" \t\r", which.end), text.size());
    const bool fills_lines =
        begins_line(text, begin) && (next == text.size() || text[next] == '\n');
    return fills_lines ? text.erase(begin, next + 1 - begin)
                       : text.erase(which.begin, next - which.begin);
}

std::string with_replaced(std::string text, const statement& which, const std::string& by) {
    return text.replace(which.begin, which.end - which.begin, by);
}

std::string with_appended(std::string text, const statement& section, const std::string& added) {
    const std::size_t at = blanks_before(text, section.end - 1);
    if (!begins_line(text, at)) {
        return text.insert(at, " " + added);
    }
    const std::size_t model = section.block.empty() ? section.begin : section.block.front().begin;
    const std::size_t line = blanks_before(text, model);
    const bool has_model = !section.block.empty() && begins_line(text, line);
    return text.insert(at, (has_model ? text.substr(line, model - line) : "    ") + added + "\n");
}

} // namespace lockstep::editing
