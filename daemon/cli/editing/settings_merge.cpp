#include "daemon/cli/editing/settings_merge.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/editing/outline.hpp"

namespace lockstep::editing {

namespace {

using word_list = std::vector<std::string>;

constexpr std::string_view begin_mark = "# BEGIN lockstep apply --merge";
constexpr std::string_view end_mark = "# END lockstep apply --merge";
constexpr const char* white_space = " \t\r\n";

bool is_relation(const statement& it) {
    return it.words[0] == "with" || it.words[0] == "apart" || it.words[0] == "after";
}

// Relations and handlers add up, and a section has one node or device of each name.
bool replaces(const statement& section, const statement& one, const statement& other) {
    if (section.words[0] == "handlers" || one.words[0] == "handlers" || is_relation(one)) {
        return false;
    }
    return one.words[0] == "node" || one.words[0] == "device" ? one.words == other.words
                                                              : one.words[0] == other.words[0];
}

// The role of 0.4.0 kept whole sections in one block, into which `add` then wrote its services.
result<std::string> without_ansible_block(std::string text) {
    constexpr std::string_view first = "# BEGIN ANSIBLE MANAGED BLOCK\n";
    constexpr std::string_view last = "# END ANSIBLE MANAGED BLOCK\n";
    const std::size_t begin = text.find(first);
    const std::size_t end = text.find(last, begin);
    if (end == std::string::npos) {
        return text;
    }
    const std::string block = text.substr(begin, end - begin);
    return parse_outline(block).map([&](const std::vector<statement>& sections) {
        std::string kept;
        for (const statement& each : sections) {
            if (find(each.block, {"services"}) != nullptr) {
                kept += block.substr(each.begin, each.end - each.begin) + "\n";
            }
        }
        return text.replace(begin, end + last.size() - begin, kept);
    });
}

class settings_merger {
public:
    result<> read_wanted(std::string text, const word_list& left_out) {
        if (text.find(begin_mark) != std::string::npos ||
            text.find(end_mark) != std::string::npos) {
            return fail("the settings have the comments of an earlier merge", {}, "remove them");
        }
        return without_names(std::move(text), left_out).and_then([this](const std::string& rest) {
            return parse_outline(rest).and_then([&](const std::vector<statement>& all) -> result<> {
                for (const statement& each : all) {
                    if (each.body == 0) {
                        return fail(fmt::format("'{}' is no section", each.words[0]), {},
                                    "write it into common, resource, fencing or handlers");
                    }
                    add_section(rest, each);
                }
                return {};
            });
        });
    }

    result<std::string> merge_into(const std::string& text) {
        return parse_outline(text)
            .and_then([&](const auto& all) { return without_earlier_merge(text, all); })
            .and_then([this](const std::string& rest) {
                return parse_outline(rest).map([&](const auto& all) { return merged(rest, all); });
            });
    }

private:
    struct wanted_section {
        std::string head;
        std::string body{};
        std::vector<statement> statements{};
    };

    static result<std::string> without_names(std::string text, const word_list& names) {
        const auto has_name = [&names](const statement& it) {
            return std::find_first_of(it.words.begin() + 1, it.words.end(), names.begin(),
                                      names.end()) != it.words.end();
        };
        return parse_outline(text).map([&](const std::vector<statement>& all) {
            for (auto section = all.rbegin(); section != all.rend(); ++section) {
                if (section->words[0] == "resource" && has_name(*section)) {
                    text = without(std::move(text), *section);
                    continue;
                }
                for (auto each = section->block.rbegin(); each != section->block.rend(); ++each) {
                    if (is_relation(*each) && has_name(*each)) {
                        text = without(std::move(text), *each);
                    }
                }
            }
            return text;
        });
    }

    void add_section(const std::string& text, const statement& section) {
        wanted_section& into = wanted_[section.words];
        into.head = text.substr(section.begin, section.body - section.begin);
        std::string body = text.substr(section.body, section.end - 1 - section.body);
        body.erase(body.find_last_not_of(white_space) + 1)
            .erase(0, body.find_first_not_of(white_space));
        into.body += body.empty() ? "" : "\n    " + body;
        into.statements.insert(into.statements.end(), section.block.begin(), section.block.end());
    }

    // The edits run from the end of the text, so that the places before them stay valid.
    result<std::string> without_earlier_merge(std::string text, const std::vector<statement>& all) {
        for (auto section = all.rbegin(); section != all.rend(); ++section) {
            const std::size_t begin = text.find(begin_mark, section->begin);
            if (section->body == 0 || begin >= section->end) {
                continue;
            }
            const std::size_t end = text.find(end_mark, begin);
            if (end >= section->end) {
                return fail(fmt::format("the section {} lacks the comment '{}'",
                                        fmt::join(section->words, " "), end_mark),
                            {}, "write it behind the merged statements");
            }
            const std::size_t from = text.find_last_not_of(white_space, begin - 1) + 1;
            const std::size_t to = end + end_mark.size();
            const bool has_nothing_else =
                from == section->body &&
                text.find_first_not_of(white_space, to) + 1 == section->end;
            text = has_nothing_else && !wanted_.contains(section->words)
                       ? without(std::move(text), *section)
                       : text.erase(from, to - from);
        }
        return text;
    }

    std::string merged(std::string text, const std::vector<statement>& all) const {
        std::map<word_list, const statement*> first_sections;
        for (const statement& each : all) {
            if (each.body != 0) {
                first_sections.emplace(each.words, &each);
            }
        }
        for (auto section = all.rbegin(); section != all.rend(); ++section) {
            const auto wanted = wanted_.find(section->words);
            if (section->body == 0 || wanted == wanted_.end()) {
                continue;
            }
            for (auto each = section->block.rbegin(); each != section->block.rend(); ++each) {
                if (std::ranges::any_of(wanted->second.statements, [&](const statement& one) {
                        return replaces(*section, one, *each);
                    })) {
                    text = without(std::move(text), *each);
                }
            }
            if (first_sections.at(section->words) == &*section) {
                text.insert(section->body,
                            marked(wanted->second) + (text[section->body] == '\n' ? "" : "\n"));
            }
        }
        for (const auto& [words, each] : wanted_) {
            if (!first_sections.contains(words)) {
                text += fmt::format("\n{}{}\n}}\n", each.head, marked(each));
            }
        }
        return text;
    }

    static std::string marked(const wanted_section& it) {
        return fmt::format("\n    {}{}\n    {}", begin_mark, it.body, end_mark);
    }

    std::map<word_list, wanted_section> wanted_;
};

} // namespace

result<std::string> with_merged(std::string settings, std::string wanted,
                                const std::vector<std::string>& left_out) {
    settings_merger merger;
    return merger.read_wanted(std::move(wanted), left_out)
        .and_then([&] { return without_ansible_block(std::move(settings)); })
        .and_then([&merger](const std::string& text) { return merger.merge_into(text); });
}

} // namespace lockstep::editing
