#include "daemon/services/containers/project_report.hpp"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "daemon/services/facts/file_class.hpp"

namespace lockstep::containers {

namespace {

namespace fs = std::filesystem;
using patterns = std::vector<std::string>;

constexpr std::time_t start_up_s = 60;

// Nearly every image leaves such files in its layer. See facts::class_of() for the others.
bool is_scratch_file(const std::string& path) {
    static const patterns all = {"*/tmp/*", "*/cache/*",    "*/.cache/*", "*.log",
                                 "*.pyc",   "*/.*_history", "*/.lesshst", "*/.viminfo"};
    return facts::class_of({path}, all) != facts::file_class::state;
}

// An entry point makes these from the environment at each start.
bool is_program_or_setting(const std::string& path) {
    static const patterns all = {"/etc",           "/bin",           "/sbin",    "/lib",
                                 "/usr/bin",       "/usr/sbin",      "/usr/lib", "/usr/local/bin",
                                 "/usr/local/etc", "/usr/local/lib", "*.conf",   "*.cnf",
                                 "*.ini",          "*.yml",          "*.yaml",   "*.toml",
                                 "*.js",           "*.html",         "*.php"};
    return facts::is_declared_local(path, all);
}

// Projects often mount these without `ro`, although they only read them.
bool belongs_to_node(const std::string& path) {
    static const patterns all = {"/dev",
                                 "/proc",
                                 "/sys",
                                 "/run",
                                 "/var/run",
                                 "/lib/modules",
                                 "/usr/lib/modules",
                                 "/usr/share/zoneinfo",
                                 "/etc/localtime",
                                 "/etc/timezone",
                                 "/etc/hosts",
                                 "/etc/resolv.conf",
                                 "/etc/machine-id",
                                 "/etc/passwd",
                                 "/etc/group"};
    return facts::is_declared_local(path, all);
}

bool is_within(const std::string& path, const std::string& directory) {
    return (path + "/").starts_with(directory + "/");
}

bool is_loopback(const std::string& address) {
    return address.starts_with("127.") || address == "::1";
}

class reporter {
public:
    explicit reporter(const surroundings& around) : around_(around) {}

    void add(const container& it) {
        for (const mount& each : it.mounts) {
            add_mount(it, each);
        }
        if (const auto file = around_.layer_files.find(it.id); file != around_.layer_files.end()) {
            add_layer_file(it, file->second);
        }
        if (!it.is_one_off) {
            add_needs(it);
        }
    }

    // What moves is no need.
    facts::data_report take() {
        for (const std::string& each : around_.read_files) {
            if (!is_within(each, around_.project) &&
                std::ranges::none_of(made_.paths, [&each](const std::string& path) {
                    return is_within(each, path);
                })) {
                made_.needs.insert("file " + each);
            }
        }
        return std::move(made_);
    }

private:
    void add_path(const std::string& path) {
        if (std::ranges::count(made_.paths, path) == 0) {
            made_.paths.push_back(path);
        }
    }

    void add_mount(const container& it, const mount& its) {
        switch (its.is) {
        case mount::kind::bind:
            add_bind(it, its);
            break;
        case mount::kind::volume:
            add_volume(it, its);
            break;
        case mount::kind::plugin:
            made_.faults.push_back({its.destination,
                                    fmt::format("the container {} keeps {} in the volume {} of a "
                                                "plugin, which Lockstep does not replicate",
                                                it.name, its.destination, its.volume),
                                    "Give it an ordinary volume"});
            [[fallthrough]];
        case mount::kind::remote:
            if (!around_.own_volumes.contains(its.volume)) {
                made_.needs.insert(fmt::format("volume {} {}", around_.engine, its.volume));
            }
            break;
        case mount::kind::nothing:
            break;
        }
    }

    void add_bind(const container& it, const mount& its) {
        const auto& [is, target, is_replicated] = around_.sources.at(its.source);
        if (is_replicated) {
            if (it.runs() && !its.is_visible) {
                made_.faults.push_back(
                    {its.destination,
                     fmt::format("the container {} has started before the mount, so it keeps {} "
                                 "on the node's own disk",
                                 it.name, its.destination),
                     fmt::format("Save its files by {} cp, and run lockstep restart {}",
                                 around_.engine, around_.resource)});
            }
        } else if (is == node_path::missing) {
            // The engine creates it at the start, and the next report judges it.
        } else if (its.is_writable && is != node_path::special && !belongs_to_node(its.source)) {
            add_path(its.source);
        } else if (!is_within(target, around_.project)) {
            // A link in the project moves, and its target does not.
            const bool has_files = is == node_path::directory && !belongs_to_node(its.source);
            made_.needs.insert((has_files ? "directory " : "file ") +
                               (is_within(its.source, it.directory) ? target : its.source));
        }
    }

    // A stopped container uses the copy on the resource from its next start on.
    void add_volume(const container& it, const mount& its) {
        const std::string key = key_of(it, its);
        const bool is_stored = around_.stored_keys.contains(key);
        if (it.is_one_off && is_anonymous(its)) {
            return; // compose discards it together with the container
        }
        if (!around_.resource.empty() && (it.runs() ? its.is_visible : is_stored)) {
            return;
        }
        if (std::ranges::count(made_.copies, its.source, &facts::unreplicated::path) != 0) {
            return;
        }
        made_.copies.push_back(
            {its.source,
             fmt::format("the container {} keeps {} in the volume {}, which is not replicated",
                         it.name, its.destination, is_anonymous(its) ? its.source : its.volume),
             is_stored
                 ? fmt::format("Copy what you need from there to {}/{}, and run lockstep restart "
                               "{}; the container then uses that directory again",
                               around_.store, key, around_.resource)
                 : fmt::format("Run lockstep restart {}, which copies the volume to {}. Data of "
                               "earlier starts may be in the volumes that '{} volume ls --filter "
                               "dangling=true' lists on each node",
                               around_.resource, around_.store, around_.engine)});
    }

    void add_layer_file(const container& it, const std::string& path) {
        made_.faults.push_back(
            {path,
             fmt::format("the container {} keeps {} in its own layer, which is not replicated",
                         it.name, path),
             fmt::format("Copy its data into the project by '{0} cp', mount them in the compose "
                         "file, and remove the container by '{0} rm --force {1}'",
                         around_.engine, it.name)});
    }

    void add_needs(const container& it) {
        made_.needs.insert(fmt::format("image {} {} {}", around_.engine, it.image, it.image_id));
        for (const std::string& each : it.networks) {
            if (!around_.own_networks.contains(each)) {
                made_.needs.insert(fmt::format("container-network {} {}", around_.engine, each));
            }
        }
        for (const std::string& each : it.secrets) {
            made_.needs.insert(fmt::format("secret {} {}", around_.engine, each));
        }
        for (const published_port& each : it.ports) {
            if (!each.address.empty() && !is_loopback(each.address) &&
                !around_.addresses.contains(each.address)) {
                made_.needs.insert("address " + each.address);
            }
        }
        for (const auto* const files : {&it.files, &it.environment_files}) {
            for (const std::string& each : *files) {
                add_path((fs::path(it.directory) / each).lexically_normal());
            }
        }
    }

    const surroundings& around_;
    facts::data_report made_{.has_own_users = true};
};

} // namespace

bool holds_data(const container& writer, const std::string& path,
                std::optional<std::time_t> changed) {
    const auto is_just_after = [&changed](std::time_t start) {
        return *changed >= start && *changed <= start + start_up_s;
    };
    return !is_scratch_file(path) &&
           !(is_program_or_setting(path) &&
             (!changed || is_just_after(writer.created) || is_just_after(writer.started)));
}

bool is_file_of_compose(const std::string& path) {
    static const patterns all = {"/usr",           "/bin",        "/sbin",
                                 "/lib",           "/lib64",      "/snap",
                                 "/root/.*",       "*.pyc",       "/etc/containers",
                                 "/etc/cni",       "/etc/docker", "/var/lib/containers",
                                 "/var/lib/docker"};
    return facts::is_declared_local(path, all);
}

facts::data_report report_of(std::span<const container> all, const surroundings& around) {
    reporter made(around);
    for (const container& each : all) {
        made.add(each);
    }
    return made.take();
}

result<> check_movable(std::span<const container> all, std::span<const container> others,
                       const std::set<std::string>& services) {
    for (const container& it : all) {
        if (it.project != all.front().project) {
            return fail(fmt::format("this directory has the containers of two projects, {} and {}",
                                    all.front().project, it.project),
                        it.directory, "remove the containers of one");
        }
        if (it.runs() && (it.is_one_off || !services.contains(it.service))) {
            return fail("this container runs, but 'compose up' would not start it again", it.name,
                        "stop it, or name its profile by COMPOSE_PROFILES in .env");
        }
        for (const container& other : others) {
            for (const mount& its : it.mounts) {
                if (its.is == mount::kind::volume &&
                    std::ranges::count(other.mounts, its.volume, &mount::volume) != 0) {
                    return fail(fmt::format("the volume {} cannot move, because the container {} "
                                            "of another project uses it too",
                                            its.volume, other.name),
                                it.name, "remove that container, or make it a part of the project");
                }
            }
        }
    }
    return {};
}

std::map<std::string, std::string> bind_sources_of(std::span<const container> all) {
    std::map<std::string, std::string> found;
    for (const container& it : all) {
        for (const mount& each : it.mounts) {
            if (each.is == mount::kind::bind && !it.is_one_off) {
                found[it.role() + ":" + each.destination] = each.source;
            }
        }
    }
    return found;
}

bool are_default_files(const container& any) {
    static const patterns names = {"compose.y*ml", "compose.override.y*ml", "docker-compose.y*ml",
                                   "docker-compose.override.y*ml"};
    return std::ranges::all_of(any.files, [&any](const std::string& each) {
        const fs::path path = (fs::path(any.directory) / each).lexically_normal();
        return path.parent_path() == any.directory &&
               facts::is_declared_local(path.filename(), names);
    });
}

} // namespace lockstep::containers
