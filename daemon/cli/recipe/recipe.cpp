#include "daemon/cli/recipe/recipe.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/lint/mistakes.hpp"
#include "daemon/config/secrets.hpp"

namespace lockstep::recipe {

namespace {

using settings::statement;

constexpr std::array<std::string_view, 9> known_words = {"needs",     "packages",   "variable",
                                                         "disable",   "link",       "file",
                                                         "hand-over", "initialize", "services"};

result<std::vector<statement>> statements_of(std::string_view text, const std::string& file) {
    if (text.size() > recipe_bytes_max) {
        return fail(fmt::format("a recipe has at most {} KiB", recipe_bytes_max >> 10U), file,
                    "move long commands into a script");
    }
    auto all = settings::parse_document(text, file);
    for (std::size_t at = 0; all && at < all->size(); ++at) {
        if (const auto wrong = lint::misspelling_in((*all)[at], known_words)) {
            return tl::unexpected(*wrong);
        }
    }
    return all;
}

bool is_variable_name(std::string_view name) {
    return !name.empty() && std::isalpha(static_cast<unsigned char>(name.front())) != 0 &&
           std::ranges::all_of(
               name, [](unsigned char each) { return std::isalnum(each) != 0 || each == '_'; });
}

// Where its comment begins, or its length.
std::size_t comment_in(std::string_view line) {
    bool is_quoted = false;
    for (std::size_t at = 0; at < line.size(); ++at) {
        if (line[at] == '#' && !is_quoted) {
            return at;
        }
        is_quoted ^= line[at] == '"';
        at += is_quoted && line[at] == '\\' ? 1 : 0;
    }
    return line.size();
}

// systemctl adds the suffix by itself, but the directory of a drop-in needs it.
std::string whole_unit_name(const std::string& unit) {
    constexpr std::array<std::string_view, 10> suffixes = {
        ".service", ".socket",    ".target", ".timer", ".path",
        ".mount",   ".automount", ".swap",   ".slice", ".scope"};
    return std::ranges::any_of(suffixes, [&unit](auto each) { return unit.ends_with(each); })
               ? unit
               : unit + ".service";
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
            return wants_paths ? is_path(each) : is_plain(each) && each.front() != '/';
        })) {
        return wrong_form(of, wants_paths ? "/PATH..." : "NAME...");
    }
    for (const std::string& each : std::span(of.words).subspan(1)) {
        into.push_back(of.name() == "disable" ? whole_unit_name(each) : each);
    }
    return {};
}

result<> take_need(const statement& of, std::vector<std::string>& into) {
    const auto words = std::span(of.words).subspan(1);
    if (of.has_block || words.size() < 2 || words.size() > 4 ||
        !std::ranges::all_of(words, is_plain) ||
        (words[0] != "program" && words[0] != "unit" && words[0] != "agent")) {
        return wrong_form(of, "program|unit|agent NAME [DEBIAN-PACKAGE [RPM-PACKAGE]]");
    }
    into.push_back(fmt::to_string(fmt::join(words, " ")));
    return {};
}

result<> take_access(const statement& of, file_access& into) {
    const auto value = settings::value_of(of);
    if (!value) {
        return tl::unexpected(value.error());
    }
    if (of.name() == "group") {
        into.group = *value;
        return is_plain(*value) ? result<>{} : wrong_form(of, "NAME");
    }
    if (of.name() != "mode") {
        return settings::unknown_word(of, std::array<std::string_view, 2>{"mode", "group"});
    }
    const char* const end = value->data() + value->size();
    const auto [at, code] = std::from_chars(value->data(), end, into.mode, 8);
    return code == std::errc() && at == end && value->size() >= 3 && into.mode <= 0777
               ? result<>{}
               : wrong_form(of, "0640");
}

result<> take_file(const statement& of, recipe& into) {
    if (of.words.size() < 3 || !is_path(of.words[1])) {
        return wrong_form(of, "/PATH \"LINE\"...");
    }
    for (std::size_t at = 3; at < of.spellings.size(); ++at) {
        if (!of.spellings[at].follows_blank ||
            (!of.spellings[at].is_quoted && of.words[at] == "=")) {
            return fail("each word after the path would become a line of its own", of.where,
                        R"(put each line in double quotes, and write \" for a quote within it)");
        }
    }
    const std::string& path = of.words[1];
    into.files[path] += fmt::format("{}\n", fmt::join(of.words.begin() + 2, of.words.end(), "\n"));
    std::set<std::string> seen;
    for (const statement& each : of.block) {
        if (!seen.insert(each.name()).second) {
            return fail(fmt::format("'{}' is there twice", each.name()), each.where, "remove one");
        }
        // A group without a mode may read the file, and others may not.
        if (auto taken =
                take_access(each, into.access.try_emplace(path, file_access{0640}).first->second);
            !taken) {
            return taken;
        }
    }
    return {};
}

// The file has the syntax of another program, so both of the tests apply.
void restrict_secret_files(recipe& into) {
    for (const auto& [path, text] : into.files) {
        if (settings::has_secret(text) || !settings::mask_command(text).secrets.empty() ||
            settings::names_a_secret(path.substr(path.rfind('/') + 1))) {
            into.access.try_emplace(path, file_access{0600});
        }
    }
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
    auto steps = services::parse_services(of, resource);
    if (!steps) {
        return tl::unexpected(steps.error());
    }
    auto declared = services::parse_declarations(of);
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
    if (into.steps.empty() || !std::holds_alternative<services::mount_step>(into.steps[0].what)) {
        return fail("the first step must mount the device", of.where,
                    "begin with: mount @device@ @directory@ ext4;");
    }
    return {};
}

result<> take(const statement& of, recipe& into) {
    for (std::size_t at = 1; of.name() == "link" && at < of.words.size(); ++at) {
        into.link_places.try_emplace(of.words[at], of.where);
    }
    if (of.name() == "disable" || of.name() == "link") {
        return take_list(of, of.name() == "link" ? into.links : into.disabled);
    }
    if (of.name() == "initialize") {
        return settings::value_of(of).map(
            [&into](const std::string& command) { into.initializers.push_back(command); });
    }
    if (of.name() == "hand-over") {
        if (of.has_block || of.words.size() != 4) {
            return wrong_form(of, R"("STOP" "RESUME" "FINISH")");
        }
        into.hand_overs.push_back({of.words[1], of.words[2], of.words[3]});
        return {};
    }
    if (of.name() == "file") {
        return take_file(of, into);
    }
    return of.name() == "needs" || of.name() == "packages" || of.name() == "variable"
               ? result<>{}
               : settings::unknown_word(of, known_words);
}

} // namespace

bool is_plain(std::string_view word) {
    return !word.empty() && word.size() <= 255 && word.front() != '-' &&
           std::ranges::all_of(word, [](unsigned char each) {
               return std::isalnum(each) != 0 ||
                      std::string_view("._-+:/@").find(static_cast<char>(each)) !=
                          std::string_view::npos;
           });
}

const services::mount_step& recipe::mount() const {
    return std::get<services::mount_step>(steps.front().what);
}

result<requirements> parse_requirements(std::string_view text, const std::string& file) {
    return statements_of(text, file).and_then([](const auto& all) -> result<requirements> {
        requirements made;
        for (const statement& each : all) {
            if (const auto taken = each.name() == "packages" ? take_list(each, made.packages)
                                   : each.name() == "needs"  ? take_need(each, made.packages)
                                                             : result<>{};
                !taken) {
                return tl::unexpected(taken.error());
            }
            if (each.name() == "variable" && (each.has_block || each.words.size() != 3)) {
                return wrong_form(each, "NAME \"COMMAND\"");
            }
            if (each.name() == "variable" && !is_variable_name(each.words[1])) {
                return fail("this is no name of a variable", each.where,
                            "begin with a letter, and use only letters, digits and _");
            }
            if (each.name() == "variable") {
                made.variables.push_back({each.words[1], each.words[2], each.where});
            }
        }
        return made;
    });
}

result<std::string> fill_in(std::string_view text, const std::string& file, const values& known) {
    std::string made;
    for (std::size_t number = 1; !text.empty(); ++number) {
        const std::string_view line =
            text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1);
        const std::string_view code = line.substr(0, comment_in(line));
        const std::string_view comment = line.substr(code.size());
        auto filled = fill_in_command(code, fmt::format("{}:{}", file, number), known);
        if (!filled) {
            return filled;
        }
        made += *filled + fill_in_command(comment, file, known).value_or(std::string(comment));
        text.remove_prefix(line.size());
    }
    return made;
}

result<std::string> fill_in_command(std::string_view text, const std::string& where,
                                    const values& known) {
    std::string made;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const std::size_t end = text[at] == '@' ? text.find('@', at + 1) : std::string_view::npos;
        const std::string_view name =
            end == std::string_view::npos ? "" : text.substr(at + 1, end - at - 1);
        if (!is_variable_name(name)) {
            made += text[at];
            continue;
        }
        const auto value = known.find(name);
        if (value == known.end() &&
            (name == "address" || name == "length" || name == "network" || name == "interface")) {
            return fail(fmt::format("@{}@ has no value", name), where,
                        name == "interface" && known.contains("address")
                            ? "give --interface"
                            : "this recipe needs --address");
        }
        if (value == known.end() && name != "at") {
            return fail(fmt::format("@{}@ has no value", name), where,
                        "correct the name, define it earlier by 'variable', or write @at@ for an "
                        "@ that is no placeholder");
        }
        if (value != known.end() && !is_plain(value->second)) {
            return fail(fmt::format("@{}@ is empty, or no plain word", name), where,
                        fmt::format("a value has only {}", plain_characters));
        }
        made += value != known.end() ? value->second : "@";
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
        restrict_secret_files(made);
        return made;
    });
}

} // namespace lockstep::recipe
