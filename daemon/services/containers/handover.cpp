#include "daemon/services/containers/handover.hpp"

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include <fmt/format.h>

#include "daemon/base/process/installed.hpp"
#include "daemon/services/containers/kernel_view.hpp"
#include "daemon/services/containers/project_report.hpp"
#include "daemon/services/containers/project_survey.hpp"
#include "daemon/services/containers/volume_store.hpp"

namespace lockstep::containers {

namespace {

struct stat status_of(const std::string& path) {
    struct stat found {};
    ::stat(path.c_str(), &found);
    return found;
}

// Root's engine does not know the containers and volumes of another user's.
result<> check_owner(const engine& in) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread asks for users
    const passwd* const owner = ::getpwuid(status_of(in.project()).st_uid);
    if (owner == nullptr || owner->pw_uid == 0 ||
        status_of(fmt::format("{}/.local/share/{}", owner->pw_dir,
                              in.is_podman() ? "containers" : "docker"))
                .st_ino == 0) {
        return {};
    }
    return fail(
        fmt::format("root has no containers of this project, and {} may run it without root",
                    owner->pw_name),
        in.project(),
        "Lockstep runs it as root: start it so, with its data, and repeat the command");
}

// Only a container tells what a service mounts, so a project that is down gets some for the time.
template <class Use>
auto with_containers(const engine& in, const Use& use) -> decltype(use(inventory{})) {
    const auto found = in.list();
    if (!found || !found->own.empty()) {
        return found.and_then(use);
    }
    const auto made = check_owner(in).and_then([&in] { return in.create({}); }).and_then(use);
    const result<> removed =
        in.list().and_then([&in](const inventory& now) { return in.remove(now.own); });
    return made && !removed ? tl::unexpected(removed.error()) : made;
}

// The containers may have been started with variables of the shell, or from an earlier file. YAML
// may spell an unusual path differently; the first start compares all paths exactly.
result<> check_definition(const inventory& found, const definition& defined, const engine& in) {
    for (const container& it : found.own) {
        for (const mount& each : it.mounts) {
            if (each.is == mount::kind::bind && each.is_writable && each.volume.empty() &&
                defined.services.contains(it.service) && !defined.text.empty() &&
                each.source.find_first_of(" $") == std::string::npos &&
                std::ranges::all_of(each.source, [](unsigned char one) { return one < 128; }) &&
                defined.text.find(each.source) == std::string::npos) {
                return fail(
                    fmt::format("this container mounts {}, but the files in {} do not say so",
                                each.source, in.project()),
                    it.name,
                    "put the variables with which it was started into .env, or create it anew by "
                    "compose");
            }
        }
    }
    return {};
}

result<std::string> name_for(const std::string& resource, const inventory& found,
                             const std::vector<project_settings>& added) {
    const container& any = found.own.at(0);
    if (const auto other = std::ranges::find(found.others, any.project, &container::project);
        other != found.others.end()) {
        return fail(
            fmt::format("the project in {} has the name {} too", other->directory, any.project),
            any.directory,
            "start this project under another name by compose -p NAME up -d, and repeat the "
            "command");
    }
    return std::ranges::count(added, any.project, &project_settings::name) == 0
               ? any.project
               : plain_name(resource);
}

// A new container has a new anonymous volume, which gets the directory of the old one.
result<> restore_volumes(const original_project& original, const std::vector<container>& all) {
    for (const container& it : all) {
        for (const mount& each : it.mounts) {
            const auto old = original.anonymous_volumes.find(key_of(it, each));
            if (old != original.anonymous_volumes.end() && old->second.source != each.source &&
                status_of(old->second.source).st_ino == old->second.inode &&
                ::renameat2(AT_FDCWD, old->second.source.c_str(), AT_FDCWD, each.source.c_str(),
                            RENAME_EXCHANGE) != 0) {
                return fail_errno(errno, "cannot be moved to " + each.source, old->second.source);
            }
        }
    }
    return {};
}

result<> restore(const engine& in, const original_project& original) {
    // It runs under its earlier name, and with the restart policy of its file.
    const auto is_ours = [&](const container& each) {
        return !original.ids.contains(each.id) && !each.runs() && data_in_layer(in, each) == "";
    };
    return in.list()
        .and_then([&](const inventory& found) { return in.remove(those(found.own, is_ours)); })
        .and_then([&] { return in.create(original.how); })
        .and_then([&](const inventory& made) {
            result<> done = check_sources(original.sources, made.own).and_then([&] {
                return restore_volumes(original, made.own);
            });
            for (const container& each : made.own) {
                if (const auto policy = original.restart_policies.find(each.id);
                    policy != original.restart_policies.end() && !in.is_podman()) {
                    done = done.and_then([&] {
                        return in.run_for({"update", "--restart=" + policy->second}, {each});
                    });
                }
            }
            return done;
        })
        .and_then([&] {
            return original.was_running ? in.compose(original.how, {"up", "-d", "--no-recreate"})
                                              .map([](const std::string&) {})
                                        : result<>{};
        });
}

} // namespace

result<std::string> choose_engine(const std::string& resource, const std::string& project) {
    if (const auto added = project_of(resource)) {
        return added->engine;
    }
    if (std::error_code missing; !std::filesystem::is_directory(project, missing)) {
        return fail("there is no such directory", project,
                    "name that of the project by --set project=PATH");
    }
    words installed;
    if (daemon::has_program("podman-compose")) {
        installed.emplace_back("podman");
    }
    if (daemon::has_program("docker")) {
        installed.emplace_back("docker");
    }
    if (installed.empty()) {
        return fail("this node has no compose", {},
                    "install podman and podman-compose, or Docker with compose");
    }
    for (const std::string& each : installed.size() > 1 ? installed : words{}) {
        const auto found = engine(each, project).list();
        if (!found) {
            return fail(found.error().text(), {},
                        "start that engine, or name the other by --set engine=NAME");
        }
        if (!found->own.empty()) {
            return each;
        }
    }
    return installed.size() == 1
               ? result<std::string>(installed.front())
               : fail("neither podman nor Docker has containers of this project", project,
                      "start the project, or name its engine by --set engine=NAME");
}

result<std::string> choose_name(const std::string& resource, const engine& in) {
    if (const auto added = project_of(resource)) {
        return added->name;
    }
    return all_projects().and_then([&](const std::vector<project_settings>& added) {
        return with_containers(in, [&](const inventory& found) {
            return in.read_definition(invocation::of(found.own.at(0)))
                .and_then([&](const definition& defined) {
                    return check_movable(found.own, found.others, defined.services).and_then([&] {
                        return check_definition(found, defined, in);
                    });
                })
                .and_then([&] { return name_for(resource, found, added); });
        });
    });
}

result<facts::data_report> report_data(const engine& in, const std::string& name,
                                       const std::set<std::string>& addresses) {
    return all_projects().and_then([&](const std::vector<project_settings>& all) {
        const auto added = std::ranges::find(all, in.project(), &project_settings::project);
        const project_settings settings =
            added != all.end() ? *added : project_settings{.name = name};
        const auto report = [&](const inventory& found) {
            return survey_project(in, settings, found.own, addresses);
        };
        return added != all.end() ? in.list().and_then(report) : with_containers(in, report);
    });
}

// A repetition finds the containers stopped, and must keep the first note.
result<> hand_over(const std::string& resource, const engine& in) {
    return in.list().and_then([&](const inventory& found) {
        original_project now{found.own.empty() ? invocation{} : invocation::of(found.own.back())};
        now.was_running = std::ranges::any_of(found.own, &container::runs);
        now.sources = bind_sources_of(found.own);
        now.answered_ports = answering_ports(found.own);
        for (const container& it : found.own) {
            now.ids.insert(it.id);
            if (!it.restart_policy.empty()) {
                now.restart_policies[it.id] = it.restart_policy;
            }
            for (const mount& each : it.mounts) {
                if (is_anonymous(each) && !it.is_one_off) {
                    now.anonymous_volumes[key_of(it, each)] = {each.source,
                                                               status_of(each.source).st_ino};
                }
            }
        }
        const original_project first =
            load<original_project>(original_file(resource)).value_or(original_project{});
        return (!first.ids.empty() && first.ids == now.ids ? result<>{}
                                                           : store(original_file(resource), now))
            .and_then([&] { return in.turn_restarts_off(found.own); })
            .and_then(
                [&] { return in.run_for({"stop"}, those(found.own, &container::has_process)); });
    });
}

result<> record(const project_settings& settings) {
    const engine in(settings.engine, settings.project);
    const auto original = load<original_project>(original_file(settings.resource));
    return original.and_then([&](const original_project&) {
        return with_containers(in, [&](inventory found) {
            const invocation how =
                original->ids.empty() ? invocation::of(found.own.at(0)) : original->how;
            // A reboot during `add` may have removed the original containers.
            for (container& it : found.own) {
                for (mount& each : it.mounts) {
                    const auto old = original->anonymous_volumes.find(key_of(it, each));
                    each.source =
                        old != original->anonymous_volumes.end() ? old->second.source : each.source;
                }
            }
            return volume_store(settings.directory).link_copies(found.own).and_then([&] {
                return store(notes_file(settings),
                             project_notes{how.files, how.environment_files,
                                           original->answered_ports,
                                           original->ids.empty() ? bind_sources_of(found.own)
                                                                 : original->sources});
            });
        });
    });
}

result<> resume(const std::string& resource, const engine& in) {
    return load<original_project>(original_file(resource))
        .and_then([&in](const original_project& original) {
            return original.ids.empty() ? result<>{} : restore(in, original);
        })
        .and_then([&resource] { return finish(resource); });
}

result<> finish(const std::string& resource) {
    return ::unlink(original_file(resource).c_str()) == 0 || errno == ENOENT
               ? result<>{}
               : fail_errno(errno, "cannot be removed", original_file(resource));
}

} // namespace lockstep::containers
