#include "daemon/services/facts/node_needs.hpp"

#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::facts {

namespace {

constexpr std::size_t shown_bytes_max = 500;

} // namespace

daemon::program program_for_needs(const std::set<std::string>& needs) {
    return {{daemon::helper_program("recipes/needs"), "check"},
            fmt::format("{}\n", fmt::join(needs, "\n")),
            {},
            std::chrono::seconds(30)};
}

result<std::string> lacking_needs(const daemon::child_end& end, std::string_view printed) {
    const auto shown = [](const std::string& text) {
        return daemon::printable_line(daemon::cut_at_word(text, shown_bytes_max));
    };
    if (end.exit_code != 0) {
        return fail(shown("the check of what the service needs has failed: " + end.text()));
    }
    std::string all;
    std::istringstream lines{std::string(printed)};
    for (std::string line; std::getline(lines, line);) {
        all += (all.empty() ? "" : "; ") + line;
    }
    return shown(all);
}

result<> replace_stored_needs(const std::string& directory, const std::string& program) {
    const std::string file = directory + "/.lockstep-needs";
    const std::string text = fmt::format("file {}\n", daemon::helper_program(program));
    return read_file_unchanged(file).value_or(text) == text
               ? result<>{}
               : replace_file(file, text, {.mode = 0644});
}

} // namespace lockstep::facts
