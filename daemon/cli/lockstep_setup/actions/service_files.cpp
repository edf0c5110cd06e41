#include "daemon/cli/lockstep_setup/actions/service_files.hpp"

#include <fnmatch.h>
#include <grp.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <regex>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdadm/load.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/add_server.hpp"
#include "daemon/cli/lockstep_setup/system_units.hpp"
#include "daemon/cli/lockstep_setup/transaction/driver.hpp"
#include "daemon/cli/recipe/service_manifest.hpp"
#include "daemon/cli/recipe/service_texts.hpp"
#include "daemon/config/resource_policy.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

using manifest = recipe::service_manifest;

std::string manifest_file(const std::string& resource) {
    return fmt::format("/etc/lockstep/services/{}.json", resource);
}

result<manifest> read_manifest(const std::string& resource) {
    return read_file_unchanged(manifest_file(resource)).and_then([](const std::string& text) {
        return value_in<manifest>(json_in(text));
    });
}

// A word of a recipe as a pattern of fnmatch(3).
std::string pattern_of(std::string word, const std::string& resource) {
    for (std::size_t at = 0; (at = word.find('@', at)) != std::string::npos;) {
        const std::size_t end = word.find_first_of("@./", at + 1);
        if (end == std::string::npos || word[end] != '@' || end == at + 1) {
            ++at;
        } else {
            word.replace(at, end + 1 - at,
                         word.substr(at, end + 1 - at) == "@resource@" ? resource : "*");
        }
    }
    return word;
}

void add_recipe_parts(const std::string& file, const std::string& resource, manifest& into) {
    const auto recipe = settings::read_document(file).value_or(std::vector<settings::statement>{});
    const auto is_disabled = [&](const std::string& word) {
        return std::ranges::any_of(into.disabled, [&](const std::string& unit) {
            return ::fnmatch(pattern_of(word, resource).c_str(), unit.c_str(), 0) == 0;
        });
    };
    if (std::ranges::none_of(recipe, [&](const settings::statement& each) {
            return each.name() == "disable" && std::ranges::any_of(each.words, is_disabled);
        })) {
        return;
    }
    for (const settings::statement& each : recipe) {
        for (std::size_t at = 1; at < each.words.size(); ++at) {
            const std::string word = pattern_of(each.words[at], resource);
            if (word.find('*') == std::string::npos &&
                (each.name() == "packages" || (each.name() == "file" && at == 1))) {
                (each.name() == "file" ? into.files : into.packages).push_back(word);
            }
        }
    }
}

// 0.3.0 wrote no manifest. Its drop-ins name the disabled units, and those identify the recipe.
manifest reconstruct_manifest(const std::string& resource, const std::string& directory) {
    manifest made;
    std::error_code ignored; // a missing directory has no entries
    for (const auto& each : std::filesystem::directory_iterator("/etc/systemd/system", ignored)) {
        const std::string file = each.path() / "replicated.conf";
        if (read_file_unchanged(file).value_or("").ends_with(
                fmt::format("ConditionPathIsMountPoint={}\n", directory))) {
            made.files.push_back(file);
            made.disabled.push_back(each.path().stem());
        }
    }
    for (const char* const recipes : {"/etc/lockstep/recipes", "/usr/share/lockstep/recipes"}) {
        for (const auto& each : std::filesystem::directory_iterator(recipes, ignored)) {
            add_recipe_parts(each.path(), resource, made);
        }
    }
    made.files.push_back(recipe::links_file_of(resource));
    return made;
}

result<> add_file(const std::string& path, node_task& into) {
    struct stat found = {};
    if (::stat(path.c_str(), &found) != 0) {
        return {}; // the administrator has removed it
    }
    // NOLINTNEXTLINE(concurrency-mt-unsafe): this program has one thread
    const group* const its = ::getgrgid(found.st_gid);
    into.access[path] = {found.st_mode & 0777U, its != nullptr ? its->gr_name : ""};
    return read_file_unchanged(path).and_then([&](const std::string& text) {
        into.files[path] = text;
        return json_in(json_text(text)) == text ? result<>{}
                                                : fail("it is not UTF-8", path, "convert it");
    });
}

// A node that had all files before, as for an earlier replica, keeps their list.
result<> remove_files(const std::string& resource, std::vector<std::string> paths) {
    if (!paths.empty()) {
        paths.push_back(manifest_file(resource));
    }
    for (const std::filesystem::path each : paths) {
        std::error_code failed;
        if (std::filesystem::remove(each, failed); failed) {
            return fail_errno(failed.value(), "cannot be removed", each);
        }
        if (each.native().starts_with("/etc/systemd/system/") &&
            each.parent_path().extension() == ".d") {
            ::rmdir(each.parent_path().c_str());
        }
    }
    return has_systemd() ? run_quietly({"systemctl", "daemon-reload"}) : result<>{};
}

} // namespace

result<> write_manifest(const node_task& task) {
    manifest made{{}, task.disabled, task.packages};
    for (const auto& [path, text] : task.files) {
        made.files.push_back(path);
    }
    return write_node_file(
        {manifest_file(task.resource), {nlohmann::json(made).dump(2) + "\n"}, 0644});
}

result<node_task> read_service::run(const apply_here_options& how) const {
    const auto all = settings::read_document(how.files.lockstep).and_then(policies::read);
    if (!all) {
        return tl::unexpected(all.error());
    }
    recipe::recipe service;
    service.steps = all->of(resource).services;
    node_task made{.action = "prepare", .resource = resource};
    std::string directory;
    for (const services::service_step& each : service.steps) {
        if (const auto* const mount = std::get_if<services::mount_step>(&each.what)) {
            directory = directory.empty() ? mount->directory : directory;
        } else if (const auto* const links = std::get_if<services::links_step>(&each.what)) {
            std::ranges::copy(links_in(links->file), std::back_inserter(made.links));
        }
    }
    const manifest listed =
        read_manifest(resource).value_or(reconstruct_manifest(resource, directory));
    result<> done;
    for (const std::string& each : listed.files) {
        done = done.and_then([&] { return add_file(each, made); });
    }
    service.files = made.files;
    made.packages = listed.packages;
    made.started = services::units_of(service.steps);
    made.required = has_systemd() ? recipe::required_units(service) : std::vector<std::string>{};
    // A hand-written service has only its steps, whose units must not start at boot either.
    made.disabled = listed.disabled.empty() ? made.required : listed.disabled;
    made.enabled = {"drbdlinksclean.service", "drbd.service"};
    if (!has_own_users(all->of(resource).declared)) {
        made.owners = owners_of(made.links);
    }
    return done.map([&made] { return made; });
}

result<task_outcome> survey_node::run(const apply_here_options& how) const {
    return survey_here(task, how.files);
}

result<> prepare_nodes::run(driver&) const {
    return run_on_all_nodes(task).and_then([this](task_outcomes all) {
        for (const std::string& each : task.nodes) {
            all.try_emplace(each, task_outcome{true, {"its daemon went offline"}});
        }
        const std::string problems = problems_text(all);
        return problems.empty() ? result<>{} : fail(problems);
    });
}

result<> unprepare_node::run(const apply_here_options& how) const {
    const auto found = earlier.find(drbdadm::node_name());
    const earlier_state own = found != earlier.end() ? found->second : earlier_state{};
    std::vector<std::string> added = files;
    std::erase_if(added, [&own](const std::string& each) { return own.files.contains(each); });
    run_commands units;
    for (const std::string& each : own.enabled) {
        units.commands.push_back({"systemctl", "--no-reload", "enable", each});
    }
    if (!own.active.empty()) {
        // Its failed starts on the resource may have reached systemd's limit.
        (void)run_quietly({"systemctl", "reset-failed", own.active.back()});
        units.commands.push_back({"systemctl", "start"});
        std::ranges::copy(own.active, std::back_inserter(units.commands.back()));
    }
    return remove_files(resource, added)
        .and_then([&] { return units.run(how); })
        .map(sync_unit_files);
}

change::step preparing_step(std::string text, const node_task& task, const task_outcomes& surveys) {
    unprepare_node inverse{task.resource, remove_service_files::of(task).files};
    node_list nodes;
    for (const std::string& each : task.nodes) {
        if (!surveys.at(each).is_of_0_3) {
            inverse.earlier[each] = surveys.at(each).earlier;
            nodes.push_back(each);
        }
    }
    return {in_driver(std::move(text), prepare_nodes{task}, task.nodes),
            on_nodes(nodes,
                     fmt::format("Restore the files and units of {}", fmt::join(nodes, ", ")),
                     inverse, change::if_offline::deferred)};
}

// Putting the change back would start a node's old service without its files.
change::step hide_local_files::step() const {
    return {
        in_driver(fmt::format("Hide the stale files of {} on {}", resource, fmt::join(nodes, ", ")),
                  *this),
        {},
        true};
}

result<> hide_local_files::run(driver& with) const {
    const command_words words = {"drbdlinks", "-c", recipe::links_file_of(resource),
                                 "hide_local_files"};
    for (const std::string& each : nodes) {
        if (const auto done = with.link().order(run_commands{{words}}, {each}); !done) {
            with.warn(fmt::format("backups and cron on {} still find its stale files. Run this "
                                  "there, with Lockstep 0.5.0 or later: {}\nThe cause: {}",
                                  each, fmt::join(words, " "), done.error().text()));
        }
    }
    std::istringstream lines(advice);
    for (std::string line; std::getline(lines, line);) {
        with.tell(line);
    }
    return {};
}

change::step hiding_step(const std::string& resource, const node_list& nodes) {
    return nodes.empty() || links_in(recipe::links_file_of(resource)).empty()
               ? change::step{}
               : hide_local_files{resource, nodes}.step();
}

remove_service_files remove_service_files::of(const node_task& service) {
    remove_service_files made{service.resource};
    for (const auto& [path, text] : service.files) {
        made.files.push_back(path);
    }
    return made;
}

result<> remove_service_files::run(const apply_here_options&) const {
    std::vector<std::string> all = read_manifest(resource).value_or(manifest{}).files;
    all.insert(all.end(), files.begin(), files.end());
    return remove_files(resource, all);
}

} // namespace lockstep::daemon
