#include "daemon/services/containers/project_files.hpp"

#include <algorithm>
#include <filesystem>

#include <nlohmann/json.hpp>

#include "daemon/services/facts/assignments.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::containers {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(invocation, name, files, environment_files)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(duty, restart_policy, started, ends_in_a_row)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(project_notes, files, environment_files,
                                                answered_ports, earlier_sources, read_files)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(original_project::volume, source, inode)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(original_project, how, ids, was_running,
                                                answered_ports, restart_policies, sources,
                                                anonymous_volumes)

namespace {

namespace fs = std::filesystem;

constexpr const char* settings_directory = "/etc/lockstep/compose";

project_settings settings_in(const std::string& resource, const std::string& text) {
    std::map<std::string, std::string> values = facts::assignments_in(text);
    return {resource, values["ENGINE"], values["PROJECT"], values["DIRECTORY"], values["NAME"]};
}

// The settings of 0.4.0 have no NAME, which means the name of the directory.
std::string name_of_directory(const project_settings& of) {
    return plain_name(fs::path(of.project).filename());
}

} // namespace

std::string plain_name(const std::string& text) {
    std::string name;
    for (const unsigned char each : text) {
        if (std::isalnum(each) != 0 || each == '_' || each == '-') {
            name += static_cast<char>(std::tolower(each));
        }
    }
    return name;
}

// Two projects without NAME would remove each other's containers if they got the same one.
result<std::vector<project_settings>> all_projects() {
    std::vector<project_settings> all;
    std::error_code missing;
    for (const auto& each : fs::directory_iterator(settings_directory, missing)) {
        const auto text = read_file_unchanged(each.path());
        if (!text) {
            return tl::unexpected(text.error());
        }
        project_settings& its = all.emplace_back(settings_in(each.path().filename(), *text));
        its.project.erase(its.project.find_last_not_of('/') + 1);
    }
    std::multiset<std::string> names;
    for (const project_settings& each : all) {
        names.insert(each.name.empty() ? name_of_directory(each) : each.name);
    }
    for (project_settings& each : all) {
        if (each.name.empty()) {
            each.name = names.count(name_of_directory(each)) == 1 ? name_of_directory(each)
                                                                  : plain_name(each.resource);
        }
    }
    return all;
}

result<project_settings> project_of(const std::string& resource) {
    return all_projects().and_then([&resource](const auto& all) -> result<project_settings> {
        const auto found = std::ranges::find(all, resource, &project_settings::resource);
        if (found == all.end() || found->engine.empty() || found->project.empty() ||
            found->directory.empty()) {
            return fail("this file is missing, or lacks ENGINE, PROJECT or DIRECTORY",
                        fs::path(settings_directory) / resource, "copy it from another node");
        }
        return *found;
    });
}

std::string notes_file(const project_settings& of) {
    return of.directory + "/.lockstep-compose";
}

std::string original_file(const std::string& resource) {
    return "/var/lib/lockstep/compose-" + resource;
}

std::string duties_file(const std::string& resource) {
    return "/run/lockstep-compose/" + resource;
}

template <class Value>
result<Value> load(const std::string& file) {
    if (std::error_code failed; !fs::exists(file, failed) && !failed) {
        return Value{};
    }
    return read_file_unchanged(file).and_then([&file](const std::string& text) -> result<Value> {
        try {
            return nlohmann::json::parse(text).get<Value>();
        } catch (const nlohmann::json::exception& wrong) {
            return fail(wrong.what(), file, "correct the file, or delete it");
        }
    });
}

template <class Value>
result<> store(const std::string& file, const Value& what) {
    const std::string text =
        nlohmann::json(what).dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
    std::error_code ignored; // the write then fails, and names the path
    fs::create_directories(fs::path(file).parent_path(), ignored);
    return read_file_unchanged(file) == text ? result<>{} : replace_file(file, text);
}

template result<project_notes> load(const std::string&);
template result<original_project> load(const std::string&);
template result<duties> load(const std::string&);
template result<> store(const std::string&, const project_notes&);
template result<> store(const std::string&, const original_project&);
template result<> store(const std::string&, const duties&);

} // namespace lockstep::containers
