#include "daemon/cli/lockstep_setup/system_units.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <set>
#include <sstream>

#include "daemon/base/process/run_to_end.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

namespace {

// The words of these properties, of all units together.
std::vector<std::string> unit_properties(const std::vector<std::string>& units,
                                         const std::string& properties) {
    if (units.empty() || !has_systemd()) {
        return {};
    }
    std::vector<std::string> words = {"systemctl", "show", "--value", "--property=" + properties,
                                      "--"};
    words.insert(words.end(), units.begin(), units.end());
    std::istringstream printed(run_to_end({words, {}, {}}).output);
    return {std::istream_iterator<std::string>(printed), {}};
}

std::set<std::string> units_reached(std::vector<std::string> from, const std::string& properties) {
    std::set<std::string> all(from.begin(), from.end());
    while (!from.empty()) {
        from = unit_properties(from, properties);
        std::erase_if(from, [&all](const std::string& each) {
            return each.ends_with(".target") || !all.insert(each).second;
        });
    }
    return all;
}

} // namespace

bool has_systemd() {
    std::error_code ignored; // then it has none
    return std::filesystem::exists("/run/systemd/system", ignored);
}

void sync_unit_files() {
    const owned_fd directory(::open("/etc", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    ::syncfs(directory.get());
}

std::vector<std::string> units_with(const std::vector<std::string>& units,
                                    const std::string& property, const std::string& value) {
    std::vector<std::string> found;
    std::ranges::copy_if(units, std::back_inserter(found), [&](const std::string& each) {
        return unit_properties({each}, property) == std::vector{value};
    });
    return found;
}

std::vector<std::string> services_left_down(const std::vector<std::string>& stopped,
                                            const std::vector<std::string>& started) {
    std::set<std::string> down = units_reached(stopped, "ConsistsOf,RequiredBy,BoundBy");
    std::erase_if(down, [&stopped](const std::string& each) {
        return !each.ends_with(".service") || std::ranges::count(stopped, each) != 0;
    });
    if (!down.empty()) {
        for (const std::string& each : units_reached(started, "Wants,Requires,BindsTo")) {
            down.erase(each);
        }
    }
    return units_with({down.begin(), down.end()}, "ActiveState", "active");
}

} // namespace lockstep::daemon
