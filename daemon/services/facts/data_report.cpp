#include "daemon/services/facts/data_report.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <sstream>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"

namespace lockstep::facts {

namespace {

constexpr std::string_view own_users_line = "own-users";

bool take_unreplicated(const std::string& fields, std::vector<unreplicated>& into) {
    std::istringstream parts(fields);
    unreplicated& made = into.emplace_back();
    return std::getline(parts, made.path, '\t') && std::getline(parts, made.text, '\t') &&
           std::getline(parts, made.remedy) && made.path.starts_with('/');
}

bool take_line(const std::string& line, data_report& into) {
    if (line.starts_with('/')) {
        into.paths.push_back(line);
        return true;
    }
    if (line == own_users_line) {
        return into.has_own_users = true;
    }
    const std::size_t blank = line.find(' ');
    if (blank == std::string::npos || blank + 1 == line.size()) {
        return false;
    }
    const std::string word = line.substr(0, blank);
    const std::string rest = line.substr(blank + 1);
    if (word == "copy" || word == "fault") {
        return take_unreplicated(rest, word == "copy" ? into.copies : into.faults);
    }
    if (word == "listens" || word == "needs") {
        (word == "needs" ? into.needs : into.listening).insert(rest);
        return true;
    }
    pid_t pid = 0;
    const char* const end = rest.data() + rest.size();
    const bool is_process =
        word == "process" && std::from_chars(rest.data(), end, pid).ptr == end && pid > 1;
    into.processes.insert(pid);
    return is_process;
}

} // namespace

void data_report::add(const data_report& more) {
    std::ranges::copy(more.paths, std::back_inserter(paths));
    std::ranges::copy(more.copies, std::back_inserter(copies));
    std::ranges::copy(more.faults, std::back_inserter(faults));
    processes.insert(more.processes.begin(), more.processes.end());
    listening.insert(more.listening.begin(), more.listening.end());
    needs.insert(more.needs.begin(), more.needs.end());
    has_own_users |= more.has_own_users;
}

result<data_report> parse_data_report(std::string_view printed) {
    if (printed.size() >= data_report_bytes_max) {
        return fail("the command of data-paths prints 1 MiB or more");
    }
    data_report made;
    std::istringstream lines{std::string(printed)};
    for (std::string line; std::getline(lines, line);) {
        if (!line.empty() && !take_line(line, made)) {
            return fail(fmt::format("the command of data-paths prints '{}', which is no whole path",
                                    line.substr(0, 100)));
        }
    }
    std::size_t needs_bytes = 0;
    for (const std::string& each : made.needs) {
        needs_bytes += each.size();
    }
    if (needs_bytes > needs_bytes_max) {
        return fail("the command of data-paths prints more than 32 KiB of needs");
    }
    return made;
}

result<std::string> to_text(const data_report& report) {
    std::string text;
    result<> checked;
    const auto field = [&checked](const std::string& value) -> const std::string& {
        if (value.find_first_of("\t\n") != std::string::npos) {
            checked = fail("this name has a tab or a line break", daemon::printable_line(value),
                           "rename it");
        }
        return value;
    };
    const auto add_all = [&](std::string_view word, const std::vector<unreplicated>& all) {
        for (const unreplicated& each : all) {
            text +=
                fmt::format("{} {}\t{}\t{}\n", word, field(each.path),
                            daemon::printable_line(each.text), daemon::printable_line(each.remedy));
        }
    };
    for (const std::string& each : report.paths) {
        text += field(each) + "\n";
    }
    add_all("copy", report.copies);
    add_all("fault", report.faults);
    for (const pid_t each : report.processes) {
        text += fmt::format("process {}\n", each);
    }
    for (const std::string& each : report.listening) {
        text += fmt::format("listens {}\n", field(each));
    }
    for (const std::string& each : report.needs) {
        text += fmt::format("needs {}\n", field(each));
    }
    if (report.has_own_users) {
        text += fmt::format("{}\n", own_users_line);
    }
    return checked.map([&text] { return text; });
}

} // namespace lockstep::facts
