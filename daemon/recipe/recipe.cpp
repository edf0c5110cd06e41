#include "daemon/recipe/recipe.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::recipe {

namespace {

using settings::statement;

constexpr std::array<std::string_view, 7> known_words = {
    "packages", "variable", "disable", "link", "file", "initialize", "services"};

bool is_plain(std::string_view word) {
    return !word.empty() && word.size() <= 255 && word.front() != '-' &&
           std::ranges::all_of(word, [](unsigned char each) {
               return std::isalnum(each) != 0 ||
                      std::string_view("._-+:/@").find(static_cast<char>(each)) !=
                          std::string_view::npos;
           });
}

result<std::vector<statement>> statements_of(std::string_view text, const std::string& file) {
    if (text.size() > recipe_bytes_max) {
        return fail(fmt::format("a recipe has at most {} KiB", recipe_bytes_max >> 10U), file,
                    "move long commands into a script");
    }
    return settings::parse_document(text, file);
}

tl::unexpected<error> wrong_form(const statement& of, std::string_view form) {
    return fail(fmt::format("'{}' has another form", of.name()), of.where,
                fmt::format("write: {} {};", of.name(), form));
}

bool is_path(const std::string& word) {
    return is_plain(word) && word.size() > 1 && word.front() == '/';
}

result<> take_list(const statement& of, std::vector<std::string>& into) {
    const bool wants_paths = of.name() == "link";
    if (of.has_block || of.words.size() < 2 ||
        !std::all_of(of.words.begin() + 1, of.words.end(), [wants_paths](const std::string& each) {
            return wants_paths ? is_path(each) : is_plain(each);
        })) {
        return wrong_form(of, wants_paths ? "/PATH..." : "NAME...");
    }
    into.insert(into.end(), of.words.begin() + 1, of.words.end());
    return {};
}

// From the beginning of the statement's line.
std::string_view text_from(const statement& of, std::string_view text) {
    std::size_t line = 1;
    const std::string_view number = std::string_view(of.where).substr(of.where.rfind(':') + 1);
    std::from_chars(number.begin(), number.end(), line);
    for (; line > 1; --line) {
        text.remove_prefix(text.find('\n') + 1);
    }
    return text;
}

result<> take_services(const statement& of, std::string_view text, const std::string& resource,
                       recipe& into) {
    auto steps = promoter::parse_services(of, resource);
    if (!steps) {
        return tl::unexpected(steps.error());
    }
    auto declared = promoter::parse_declarations(of);
    if (!declared) {
        return tl::unexpected(declared.error());
    }
    into.steps = *std::move(steps);
    into.declared = *std::move(declared);
    into.services_text = text_from(of, text);
    if (const auto rest = settings::parse_document(into.services_text, of.where);
        !rest || rest->size() != 1) {
        return fail("'services' must be the last statement, and begin its line", of.where,
                    "move the other statements before it");
    }
    if (into.steps.empty() || !std::holds_alternative<promoter::mount_step>(into.steps[0].what)) {
        return fail("the first step must mount the device", of.where,
                    "begin with: mount @device@ @directory@ ext4;");
    }
    return {};
}

result<> take(const statement& of, recipe& into) {
    if (of.name() == "disable" || of.name() == "link") {
        return take_list(of, of.name() == "link" ? into.links : into.disabled);
    }
    if (of.name() == "initialize") {
        return settings::value_of(of).map(
            [&into](const std::string& command) { into.initializers.push_back(command); });
    }
    if (of.name() == "file") {
        if (of.has_block || of.words.size() < 3 || !is_path(of.words[1])) {
            return wrong_form(of, "/PATH \"LINE\"...");
        }
        into.files[of.words[1]] +=
            fmt::format("{}\n", fmt::join(of.words.begin() + 2, of.words.end(), "\n"));
        return {};
    }
    return of.name() == "packages" || of.name() == "variable"
               ? result<>{}
               : settings::unknown_word(of, known_words);
}

} // namespace

const promoter::mount_step& recipe::mount() const {
    return std::get<promoter::mount_step>(steps.front().what);
}

result<requirements> parse_requirements(std::string_view text, const std::string& file) {
    return statements_of(text, file).and_then([](const auto& all) -> result<requirements> {
        requirements made;
        for (const statement& each : all) {
            if (const auto taken =
                    each.name() == "packages" ? take_list(each, made.packages) : result<>{};
                !taken) {
                return tl::unexpected(taken.error());
            }
            if (each.name() == "variable" && (each.has_block || each.words.size() != 3)) {
                return wrong_form(each, "NAME \"COMMAND\"");
            }
            if (each.name() == "variable") {
                made.variables[each.words[1]] = each.words[2];
            }
        }
        return made;
    });
}

result<std::string> fill_in(std::string_view text, const std::string& file, const values& known) {
    std::string made;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const std::size_t end =
            text[at] == '@' ? text.find_first_not_of("abcdefghijklmnopqrstuvwxyz", at + 1) : at;
        if (end <= at + 1 || end >= text.size() || text[end] != '@') {
            made += text[at];
            continue;
        }
        const std::string_view name = text.substr(at + 1, end - at - 1);
        const auto value = known.find(name);
        if (value == known.end() || !is_plain(value->second)) {
            const bool is_known = value != known.end();
            return fail(fmt::format("@{}@ {}", name,
                                    is_known ? "is empty, or no plain word" : "has no value"),
                        fmt::format("{}:{}", file, std::ranges::count(made, '\n') + 1),
                        is_known ? "a value has only letters, digits and . _ - + : / @"
                                 : "correct the name, or define it by 'variable'");
        }
        made += value->second;
        at = end;
    }
    return made;
}

result<recipe> parse_recipe(std::string_view text, const std::string& file,
                            const std::string& resource) {
    return statements_of(text, file).and_then([&](const auto& all) -> result<recipe> {
        recipe made;
        for (const statement& each : all) {
            if (const auto taken = each.name() == "services"
                                       ? take_services(each, text, resource, made)
                                       : take(each, made);
                !taken) {
                return tl::unexpected(taken.error());
            }
        }
        if (made.steps.empty()) {
            return fail("the recipe has no block 'services'", file,
                        "copy one from a shipped recipe");
        }
        return made;
    });
}

} // namespace lockstep::recipe
