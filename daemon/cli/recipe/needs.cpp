#include "daemon/cli/recipe/needs.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <set>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/installed.hpp"
#include "daemon/base/process/run_to_end.hpp"

namespace lockstep::recipe {

namespace {

constexpr std::array<std::string_view, 4> kind_words = {"package", "program", "unit", "agent"};

std::string output_of(std::vector<std::string> words) {
    const auto done = daemon::run_to_end({std::move(words), {}, {}, std::chrono::seconds(30)});
    return done.good() ? done.output : "";
}

// Empty if it is not installed.
std::string version_of(const std::string& package) {
    if (!daemon::has_program("dpkg-query")) {
        return output_of({"rpm", "--query", "--queryformat=%{VERSION}-%{RELEASE}", package});
    }
    const std::string said =
        output_of({"dpkg-query", "--show", "--showformat=${db:Status-Status} ${Version}", package});
    return said.starts_with("installed ") ? said.substr(said.find(' ') + 1) : "";
}

const std::string& package_here(const need& of) {
    return of.is == need::kind::package ? of.name
           : daemon::uses_rpm()         ? of.rpm_package
                                        : of.debian_package;
}

bool is_met(const need& each) {
    switch (each.is) {
    case need::kind::package: // without a package manager, the checks of the steps must do
        return !version_of(each.name).empty() ||
               (!daemon::has_program("dpkg-query") && !daemon::has_program("rpm"));
    case need::kind::program:
        return daemon::has_program(each.name);
    case need::kind::unit:
        return !output_of({"systemctl", "cat", "--", each.name}).empty();
    case need::kind::agent:
        break;
    }
    std::string path = "/usr/lib/ocf/resource.d/" + each.name;
    std::ranges::replace(path, ':', '/');
    return ::access(path.c_str(), X_OK) == 0;
}

} // namespace

need need::of(const std::string& word) {
    std::istringstream parts(word);
    std::string first;
    need made;
    parts >> first >> made.name >> made.debian_package >> made.rpm_package;
    const auto* const known = std::ranges::find(kind_words, first);
    if (made.name.empty() || known == kind_words.end()) {
        return {kind::package, word};
    }
    made.is = static_cast<kind>(known - kind_words.begin());
    made.rpm_package = made.rpm_package.empty() ? made.debian_package : made.rpm_package;
    return made;
}

result<> check_needs(const std::vector<std::string>& words) {
    std::vector<std::string> missing;
    std::vector<std::string> packages;
    for (const std::string& word : words) {
        const need each = need::of(word);
        if (is_met(each)) {
            continue;
        }
        missing.push_back(
            fmt::format("the {} {}", kind_words.at(static_cast<std::size_t>(each.is)), each.name));
        if (const std::string& package = package_here(each);
            !package.empty() && std::ranges::count(packages, package) == 0) {
            packages.push_back(package);
        }
    }
    return missing.empty()
               ? result<>{}
               : fail(fmt::format("the recipe needs what is missing here: {}",
                                  fmt::join(missing, ", ")),
                      {},
                      packages.empty()
                          ? "install that"
                          : daemon::install_command(fmt::to_string(fmt::join(packages, " "))));
}

std::pair<std::string, std::string> package_and_version_of(const std::string& word) {
    const need its = need::of(word);
    const std::string version = package_here(its).empty() ? "" : version_of(package_here(its));
    return {version.empty() ? "" : package_here(its), version};
}

} // namespace lockstep::recipe
