#include "daemon/services/containers/project_survey.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "daemon/services/containers/kernel_view.hpp"
#include "daemon/services/containers/project_report.hpp"
#include "daemon/services/containers/volume_store.hpp"
#include "daemon/services/facts/storage_map.hpp"

namespace lockstep::containers {

namespace {

namespace fs = std::filesystem;

node_path kind_of(const std::string& path) {
    std::error_code unknown;
    switch (fs::status(path, unknown).type()) {
    case fs::file_type::not_found:
        return node_path::missing;
    case fs::file_type::regular:
        return node_path::file;
    case fs::file_type::directory:
        return fs::is_empty(path, unknown) ? node_path::empty_directory : node_path::directory;
    default:
        return node_path::special;
    }
}

// Each question costs a call of the engine, and most projects have only what compose has named.
result<> find_own(const engine& in, const container& it, const char* kind, const std::string& name,
                  std::set<std::string>& into) {
    if (into.contains(name) || name.starts_with(it.project + "_")) {
        into.insert(name);
        return {};
    }
    return in.created_for(it.project, kind).map([&into](std::set<std::string> all) {
        into.merge(all);
    });
}

result<> survey(const engine& in, container& it, std::optional<dev_t> device, surroundings& into) {
    if (device) {
        find_visible_mounts(it, *device);
    }
    result<> done = data_in_layer(in, it).map([&](const std::string& file) {
        if (!file.empty()) {
            into.layer_files[it.id] = file;
        }
    });
    for (const mount& each : it.mounts) {
        if (each.is == mount::kind::bind) {
            struct stat found {};
            into.sources[each.source] = {kind_of(each.source), facts::final_target(each.source),
                                         ::stat(each.source.c_str(), &found) == 0 &&
                                             found.st_dev == device};
        } else if (each.is == mount::kind::remote || each.is == mount::kind::plugin) {
            done = done.and_then(
                [&] { return find_own(in, it, "volume", each.volume, into.own_volumes); });
        }
    }
    for (const std::string& each : it.networks) {
        done = done.and_then([&] { return find_own(in, it, "network", each, into.own_networks); });
    }
    return done;
}

// Compose takes too long to be asked every few seconds, so each start notes its files.
result<std::set<std::string>> read_files_of(const engine& in, const project_settings& settings,
                                            std::span<const container> all,
                                            std::optional<dev_t> device) {
    auto found = settings.resource.empty() && !all.empty()
                     ? in.read_definition(invocation::of(all.back())).map([](const definition& it) {
                           return it.read_files;
                       })
                     : load<project_notes>(notes_file(settings)).map([](const project_notes& it) {
                           return it.read_files;
                       });
    return found.map([&](std::set<std::string> files) {
        for (const container& each : all) {
            files.insert(each.node_files.begin(), each.node_files.end());
        }
        std::erase_if(files, [&device](const std::string& each) {
            struct stat file {};
            return ::stat(each.c_str(), &file) != 0 || file.st_dev == device;
        });
        return files;
    });
}

bool publishes_udp_at(std::span<const container> all, const std::string& address) {
    return std::ranges::any_of(all, [&address](const container& it) {
        return it.runs() && std::ranges::any_of(it.ports, [&address](const published_port& each) {
                   return !each.is_tcp && (each.address.empty() || each.address == address);
               });
    });
}

} // namespace

result<> check_sources(const std::map<std::string, std::string>& sources,
                       std::span<const container> all) {
    for (const auto& [place, source] : bind_sources_of(all)) {
        const auto earlier = sources.find(place);
        if (std::error_code missing;
            earlier != sources.end() && earlier->second != source &&
            !std::filesystem::equivalent(earlier->second, source, missing)) {
            return fail(fmt::format("the project's files now mount {} where the container had {}",
                                    source, earlier->second),
                        place, "put the variables with which it was started into .env");
        }
    }
    return {};
}

result<facts::data_report> survey_project(const engine& in, const project_settings& settings,
                                          std::vector<container> all,
                                          const std::set<std::string>& addresses) {
    const volume_store volumes(settings.directory);
    const auto device = settings.resource.empty() ? std::nullopt : volumes.device();
    surroundings around{in.program(), settings.resource, facts::final_target(in.project()),
                        volumes.path(), addresses};
    if (device) {
        around.stored_keys = volumes.keys();
    }
    for (container& each : all) {
        if (const auto done = survey(in, each, device, around); !done) {
            return tl::unexpected(done.error());
        }
    }
    const auto read = read_files_of(in, settings, all, device);
    if (!read) {
        return tl::unexpected(read.error());
    }
    around.read_files = *read;
    facts::data_report made = report_of(all, around);
    for (const container& it : all) {
        const std::vector<pid_t> its = processes_of(it);
        made.processes.insert(its.begin(), its.end());
    }
    if (!all.empty()) {
        made.needs.insert(fmt::format("project {} {} {}", in.program(),
                                      settings.name.empty() ? all.front().project : settings.name,
                                      in.project()));
    }
    for (const std::string& each : addresses) {
        if (device && (publishes_udp_at(all, each) || !answering_ports(all, each).empty())) {
            made.listening.insert(each);
        }
    }
    return made;
}

} // namespace lockstep::containers
