#include "daemon/pacemaker/cib/definitions.hpp"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace lockstep::cib {

namespace {

using word_list = std::vector<std::string>;
using word_span = std::span<const std::string>;

// A backslash continues a line, and within quotes it protects the next character.
std::vector<word_list> statements_in(std::string_view text) {
    std::vector<word_list> all(1);
    bool is_quoted = false;
    bool is_in_word = false;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const bool is_escaped = text[at] == '\\' && at + 1 < text.size();
        const char each = text[at += is_escaped ? 1 : 0];
        if (!is_quoted && (each == ' ' || each == '\n')) {
            is_in_word = false;
            all.resize(all.size() + (each == '\n' && !is_escaped ? 1 : 0));
            continue;
        }
        if (!std::exchange(is_in_word, true)) {
            all.back().emplace_back();
        }
        each == '"' && !is_escaped ? void(is_quoted = !is_quoted)
                                   : all.back().back().push_back(each);
    }
    std::erase_if(all, [](const word_list& each) { return each.empty(); });
    return all;
}

std::string attribute_text(std::string_view name, std::string_view value) {
    std::string made = fmt::format(" {}=\"", name);
    for (const char each : value) {
        made += std::string_view("\"&<>\n\t").find(each) != std::string_view::npos
                    ? fmt::format("&#{};", static_cast<int>(each))
                    : std::string{each};
    }
    return made + '"';
}

std::pair<std::string, std::string> split_at(char mark, const std::string& word) {
    const std::size_t at = std::min(word.find(mark), word.size());
    return {word.substr(0, at), word.substr(std::min(at + 1, word.size()))};
}

// The words NAME=VALUE at the front, which it removes.
word_span take_pairs(word_span& rest) {
    const auto end = std::ranges::find_if(
        rest, [](const std::string& each) { return each.find('=') == each.npos; });
    const word_span taken(rest.begin(), end);
    rest = rest.subspan(taken.size());
    return taken;
}

std::string attribute_set(const std::string& owner, const char* kind, word_span pairs) {
    std::string made;
    for (const std::string& each : pairs) {
        const auto [name, value] = split_at('=', each);
        made += fmt::format("<nvpair{}{}{}/>",
                            attribute_text("id", fmt::format("{}-{}-{}", owner, kind, name)),
                            attribute_text("name", name), attribute_text("value", value));
    }
    return made.empty() ? ""
                        : fmt::format("<{0}{1}>{2}</{0}>", kind,
                                      attribute_text("id", owner + "-" + kind), made);
}

class translator {
public:
    explicit translator(bool has_old_roles) : has_old_roles_(has_old_roles) {}

    // False: it is none of ours.
    bool add(const word_list& words) {
        const word_span rest = word_span(words).subspan(std::min<std::size_t>(2, words.size()));
        const std::string& kind = words[0];
        return !rest.empty() &&
               (kind == "primitive"                  ? add_primitive(words[1], rest)
                : kind == "group" || kind == "clone" ? add_collection(kind, words[1], rest)
                : kind == "location"                 ? add_location(words[1], rest)
                                                     : add_relation(kind, words[1], rest));
    }

    std::string text() const {
        std::string resources;
        for (const auto& [id, element] : resources_) {
            resources += element;
        }
        return fmt::format("<configuration><resources>{}</resources><constraints>{}</constraints></"
                           "configuration>\n",
                           resources, constraints_);
    }

private:
    std::string role(const std::string& name) const {
        return !has_old_roles_ ? name : name == "Promoted" ? "Master" : "Slave";
    }

    std::string operation(const std::string& owner, const std::string& name,
                          word_span pairs) const {
        std::string id = owner + "-" + name;
        std::string attributes;
        for (const std::string& each : pairs) {
            const auto [key, value] = split_at('=', each);
            id += key == "interval" ? "-" + value : "";
            attributes += attribute_text(key, key == "role" ? role(value) : value);
        }
        return fmt::format("<op{}{}{}/>", attribute_text("id", id), attribute_text("name", name),
                           attributes);
    }

    bool add_primitive(const std::string& id, word_span rest) {
        const auto [standard, agent] = split_at(':', rest[0]);
        const auto [provider, type] = split_at(':', agent);
        std::string sets;
        std::string operations;
        for (rest = rest.subspan(1); !rest.empty();) {
            const word_span head = rest.first(rest[0] == "op" && rest.size() > 1 ? 2 : 1);
            rest = rest.subspan(head.size());
            if (head.size() == 2) {
                operations += operation(id, head[1], take_pairs(rest));
            } else if (head[0] == "params" || head[0] == "meta") {
                sets +=
                    attribute_set(id, head[0] == "meta" ? "meta_attributes" : "instance_attributes",
                                  take_pairs(rest));
            } else {
                return false;
            }
        }
        resources_.emplace_back(
            id, fmt::format("<primitive{}{}{}{}>{}<operations>{}</operations></primitive>",
                            attribute_text("id", id), attribute_text("class", standard),
                            attribute_text("provider", provider), attribute_text("type", type),
                            sets, operations));
        return true;
    }

    // Its members move into it.
    bool add_collection(const std::string& kind, const std::string& id, word_span rest) {
        std::string content;
        for (; !rest.empty() && rest[0] != "meta"; rest = rest.subspan(1)) {
            const auto member =
                std::ranges::find(resources_, rest[0], [](const auto& each) { return each.first; });
            if (member == resources_.end()) {
                return false;
            }
            content += member->second;
            resources_.erase(member);
        }
        content += rest.empty() ? "" : attribute_set(id, "meta_attributes", rest.subspan(1));
        resources_.emplace_back(
            id, fmt::format("<{0}{1}>{2}</{0}>", kind, attribute_text("id", id), content));
        return true;
    }

    // RESOURCE resource-discovery=never rule -inf: ATTRIBUTE ne VALUE [and ...]
    bool add_location(const std::string& id, word_span rest) {
        if (rest.size() < 7 || rest.size() % 4 != 3 || rest[2] != "rule" || rest[3] != "-inf:") {
            return false;
        }
        std::string expressions;
        for (std::size_t at = 4; at < rest.size(); at += 4) {
            expressions += fmt::format("<expression{}{}{}{}/>",
                                       attribute_text("id", fmt::format("{}-rule-{}", id, at / 4)),
                                       attribute_text("attribute", rest[at]),
                                       attribute_text("operation", rest[at + 1]),
                                       attribute_text("value", rest[at + 2]));
        }
        const auto [option, value] = split_at('=', rest[1]);
        constraints_ += fmt::format(
            R"(<rsc_location{}{}{}><rule{} score="-INFINITY" boolean-op="and">)"
            R"({}</rule></rsc_location>)",
            attribute_text("id", id), attribute_text("rsc", rest[0]), attribute_text(option, value),
            attribute_text("id", id + "-rule"), expressions);
        return true;
    }

    bool add_relation(const std::string& kind, const std::string& id, word_span rest) {
        if (rest.size() != 3) {
            return false;
        }
        const auto [first, first_detail] = split_at(':', rest[1]);
        const auto [second, second_detail] = split_at(':', rest[2]);
        if (kind == "colocation" && rest[0] == "inf:") {
            constraints_ += fmt::format(R"(<rsc_colocation{} score="INFINITY"{}{}{}/>)",
                                        attribute_text("id", id), attribute_text("rsc", first),
                                        attribute_text("with-rsc", second),
                                        attribute_text("with-rsc-role", role(second_detail)));
            return true;
        }
        constraints_ += fmt::format(
            R"(<rsc_order{} kind="Mandatory"{}{}{}{}/>)", attribute_text("id", id),
            attribute_text("first", first), attribute_text("first-action", first_detail),
            attribute_text("then", second), attribute_text("then-action", second_detail));
        return kind == "order" && rest[0] == "Mandatory:";
    }

    const bool has_old_roles_;
    std::vector<std::pair<std::string, std::string>>
        resources_; // ids and elements of the top level
    std::string constraints_;
};

} // namespace

result<std::string> xml_of_definitions(std::string_view text, bool has_old_roles) {
    translator all(has_old_roles);
    for (const word_list& each : statements_in(text)) {
        if (!all.add(each)) {
            return fail("Lockstep has not written this statement",
                        each.size() > 1 ? each[0] + " " + each[1] : each[0],
                        "load it by crm configure");
        }
    }
    return all.text();
}

} // namespace lockstep::cib
