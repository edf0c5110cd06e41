#include "daemon/services/steps/collective_unit.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::services {

namespace {

// Up to the separator, which goes too; then `text` is what comes behind it.
std::string_view take(std::string_view& text, char separator) {
    const std::size_t end = text.find(separator);
    const std::string_view first = text.substr(0, end);
    text.remove_prefix(end == text.npos ? text.size() : end + 1);
    return first;
}

// "{ path=/bin/true ; argv[]=/bin/true ; ignore_errors=no ; ... }"
bool is_true_program(std::string_view command) {
    constexpr std::string_view mark = "path=";
    const std::size_t begin = command.find(mark);
    if (begin == command.npos) {
        return false;
    }
    command.remove_prefix(begin + mark.size());
    const std::string_view path = take(command, ' ');
    return path.substr(path.rfind('/') + 1) == "true";
}

} // namespace

std::vector<std::string> question_about(const std::string& unit) {
    return {"systemctl", "show", unit, "--property=Type,ExecStart,ConsistsOf"};
}

collective_unit parse_collective_unit(std::string_view told) {
    collective_unit made;
    bool is_oneshot = false;
    bool runs_true = false;
    bool runs_more = false;
    while (!told.empty()) {
        std::string_view line = take(told, '\n');
        const std::string_view name = take(line, '=');
        if (name == "Type") {
            is_oneshot = line == "oneshot";
        } else if (name == "ExecStart") { // one for each command
            (is_true_program(line) ? runs_true : runs_more) = true;
        } else if (name == "ConsistsOf") {
            while (!line.empty()) {
                const std::string_view member = take(line, ' ');
                if (member.ends_with(".service")) {
                    made.members.emplace_back(member);
                }
            }
        }
    }
    made.runs_nothing = is_oneshot && runs_true && !runs_more;
    return made.runs_nothing ? made : collective_unit{};
}

std::string members_text(const collective_unit& unit) {
    return fmt::format("{}", fmt::join(unit.members, " and "));
}

} // namespace lockstep::services
