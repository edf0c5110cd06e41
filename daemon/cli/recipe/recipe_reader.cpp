#include "daemon/cli/recipe/recipe_reader.hpp"

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/base/process/shell.hpp"
#include "daemon/cli/lint/agents.hpp"
#include "kernel/base/text_file.hpp"
#include <algorithm>

namespace lockstep::recipe {

namespace {

constexpr std::chrono::seconds variable_limit{60};
constexpr std::size_t variable_output_bytes_max = std::size_t{1} << 20U;

result<> check_chosen(const values& chosen, const std::vector<variable>& variables,
                      const std::string& file) {
    std::string names;
    for (const variable& each : variables) {
        names += (names.empty() ? "its variables are " : ", ") + each.name;
    }
    for (const auto& [name, value] : chosen) {
        if (std::ranges::count(variables, name, &variable::name) == 0) {
            return fail("it has no variable " + daemon::printable_line(name), file,
                        names.empty() ? "leave --set out" : names);
        }
    }
    return {};
}

result<> evaluate(const variable& wanted, const values& chosen, values& known) {
    if (known.contains(wanted.name)) {
        return fail(fmt::format("@{}@ has a value already", wanted.name), wanted.where,
                    "give the variable another name");
    }
    if (const auto given = chosen.find(wanted.name); given != chosen.end()) {
        known.insert(*given);
        return {};
    }
    const auto command = fill_in_command(wanted.command, wanted.where, known);
    if (!command) {
        return tl::unexpected(command.error());
    }
    daemon::program shell = daemon::shell_program(*command);
    shell.limit = variable_limit;
    daemon::finished_program done = daemon::run_to_end(shell, variable_output_bytes_max);
    const std::string first_line = done.output.substr(0, done.output.find('\n'));
    // Such a command refuses the service, and says what the administrator can do.
    if (done.end.exit_code == 1 && !done.end.complaint.empty()) {
        return fail(done.end.complaint.substr(0, done.end.complaint.find_last_not_of('\n') + 1),
                    wanted.where);
    }
    if (!done.good()) {
        if (done.end.complaint.empty()) {
            done.end.complaint = daemon::printable_line(daemon::cut_at_word(first_line, 200));
        }
        return fail(fmt::format("the command of the variable {} has failed: {}", wanted.name,
                                done.end.text()),
                    wanted.where, "it must print the value, and exit with 0");
    }
    known[wanted.name] = first_line;
    return {};
}

result<> check_steps(const std::string& text, const std::string& file) {
    return settings::parse_document(text, file).and_then([](const auto& all) -> result<> {
        lint::surroundings around;
        lint::ask_agents(all, around);
        for (const settings::statement& each : all) {
            const auto found = each.name() == "services" ? lint::mistakes_in_services(each, around)
                                                         : std::vector<lint::mistake>{};
            if (!found.empty()) {
                return tl::unexpected(found.front().what);
            }
        }
        return {};
    });
}

} // namespace

result<recipe>
read_recipe(const std::string& bytes, const std::string& file, values known,
            const std::function<result<>(const std::vector<std::string>&)>& check_packages,
            const values& chosen) {
    const auto text = plain_text(bytes, file);
    // In a recipe, the check of a whole lockstep.conf finds only comments that hide a line.
    if (const auto hidden = lint::find_mistakes(bytes, file, {}); !hidden.empty()) {
        return tl::unexpected(hidden.front().what);
    }
    const auto needed =
        text.and_then([&file](const std::string& it) { return parse_requirements(it, file); });
    if (!needed) {
        return tl::unexpected(needed.error());
    }
    std::vector<std::string> fixed = needed->packages;
    std::erase_if(fixed,
                  [](const std::string& each) { return each.find('@') != std::string::npos; });
    result<> done = check_chosen(chosen, needed->variables, file).and_then([&] {
        return check_packages(fixed);
    });
    for (const variable& each : needed->variables) {
        done = done.and_then([&] { return evaluate(each, chosen, known); });
    }
    return done.and_then([&] { return fill_in(*text, file, known); })
        .and_then([&](const std::string& filled) {
            return parse_requirements(filled, file)
                .and_then([&](const requirements& all) { return check_packages(all.packages); })
                .and_then([&] { return check_steps(filled, file); })
                .and_then([&] { return parse_recipe(filled, file, known["resource"]); });
        });
}

} // namespace lockstep::recipe
