#include "agent/drbdlinks/holders.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <vector>

#include <fmt/format.h>

namespace lockstep::drbdlinks {

namespace {

// Processes end meanwhile, so no error counts.
std::vector<std::filesystem::path> entries_of(const std::filesystem::path& directory) {
    std::vector<std::filesystem::path> all;
    std::error_code failed;
    for (std::filesystem::directory_iterator at(directory, failed), end; !failed && at != end;
         at.increment(failed)) {
        all.push_back(at->path());
    }
    return all;
}

// Reading the links of /proc touches no file system that could hang.
std::string held_original(const std::filesystem::path& process,
                          const std::vector<std::string>& originals) {
    std::vector<std::filesystem::path> handles = entries_of(process / "fd");
    handles.push_back(process / "cwd");
    for (const std::filesystem::path& each : handles) {
        std::error_code ignored;
        const std::string path = std::filesystem::read_symlink(each, ignored).string() + "/";
        for (const std::string& original : originals) {
            if (path.starts_with(original + "/")) {
                return original;
            }
        }
    }
    return {};
}

} // namespace

void warn_of_holders(const configuration& of, const std::string& suffix, const console& to) {
    std::vector<std::string> originals;
    for (const link& each : of.links) {
        std::error_code ignored; // nobody holds a path that cannot be resolved
        originals.push_back(std::filesystem::weakly_canonical(each.source + suffix, ignored));
    }
    for (const std::filesystem::path& process : entries_of("/proc")) {
        const std::string pid = process.filename();
        const std::string held = std::isdigit(static_cast<unsigned char>(pid[0])) != 0
                                     ? held_original(process, originals)
                                     : "";
        if (!held.empty()) {
            std::string name;
            std::getline(std::ifstream(process / "comm"), name);
            std::ranges::replace_if(
                name, [](unsigned char each) { return std::isprint(each) == 0; }, '?');
            to.warn(
                fmt::format("process {} ({}) still uses the local files in {}: restart it after "
                            "the links, or its data do not move",
                            pid, name, held));
        }
    }
}

} // namespace lockstep::drbdlinks
