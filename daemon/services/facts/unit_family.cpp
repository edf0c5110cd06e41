#include "daemon/services/facts/unit_family.hpp"

#include <charconv>
#include <map>
#include <sstream>

namespace lockstep::facts {

namespace {

using properties = std::multimap<std::string, std::string>;

// "[::]:22 (Stream)", or a path.
void add_port(const std::string& listen, unit_family& into) {
    std::uint16_t port = 0;
    const std::size_t colon = listen.rfind(':');
    if (colon != std::string::npos && !listen.starts_with('/') && !listen.starts_with('@') &&
        std::from_chars(listen.data() + colon + 1, listen.data() + listen.size(), port).ec ==
            std::errc()) {
        into.ports.insert(port);
    }
}

void add_unit(const properties& unit, unit_family& into) {
    const auto id = unit.find("Id");
    const bool is_target = id != unit.end() && id->second.ends_with(".target");
    for (const auto& [name, value] : unit) {
        if (name == "Listen") {
            add_port(value, into);
        } else if (is_target || (name != "Wants" && name != "Requires")) {
            std::istringstream words(value);
            for (std::string word; words >> word;) {
                into.names.insert(word);
            }
        }
    }
}

} // namespace

std::string socket_of_instance(const std::string& unit) {
    const std::size_t at = unit.find('@');
    return at != std::string::npos ? unit.substr(0, at) + ".socket" : "";
}

bool unit_family::contains(const std::string& unit) const {
    return names.contains(unit) || names.contains(socket_of_instance(unit));
}

daemon::program question_about_units(std::span<const std::string> units) {
    daemon::program made{{"systemctl", "show",
                          "--property=Id,ConsistsOf,BoundBy,Triggers,Wants,Requires,Listen", "--"},
                         {},
                         {},
                         std::chrono::seconds(10)};
    made.words.insert(made.words.end(), units.begin(), units.end());
    return made;
}

unit_family parse_unit_family(std::string_view printed) {
    unit_family made;
    properties unit;
    std::istringstream lines(std::string(printed) + "\n\n");
    for (std::string line; std::getline(lines, line);) {
        if (const std::size_t equals = line.find('='); equals != std::string::npos) {
            unit.emplace(line.substr(0, equals), line.substr(equals + 1));
        } else {
            add_unit(unit, made);
            unit.clear();
        }
    }
    return made;
}

} // namespace lockstep::facts
