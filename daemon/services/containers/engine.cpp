#include "daemon/services/containers/engine.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <sstream>

#include <fmt/format.h>

#include "daemon/services/containers/opened_files.hpp"
#include "daemon/services/containers/project_report.hpp"

namespace lockstep::containers {

namespace {

namespace fs = std::filesystem;

constexpr int listings_max = 3;
constexpr std::size_t complaint_bytes_max = 1500;

words words_in(const std::string& text) {
    std::istringstream all(text);
    return {std::istream_iterator<std::string>(all), {}};
}

words joined(words first, const words& more) {
    first.insert(first.end(), more.begin(), more.end());
    return first;
}

// The cause stands at the end.
std::string last_part(const std::string& complaint) {
    const std::string text = complaint.substr(0, complaint.find_last_not_of('\n') + 1);
    return text.size() > complaint_bytes_max
               ? "..." + text.substr(text.size() - complaint_bytes_max)
               : text;
}

result<std::string> output_of(daemon::finished_program done, const std::string& command) {
    done.end.complaint = last_part(done.end.complaint);
    return done.good() ? result<std::string>(std::move(done.output))
                       : fail(fmt::format("{} has failed: {}", command, done.end.text()));
}

// The project's directory is missing on a standby, and was a symbolic link in earlier releases.
bool is_same_directory(const fs::path& one, const fs::path& other) {
    std::error_code missing;
    return one == other || fs::equivalent(one, other, missing);
}

} // namespace

daemon::program with_errors_as_output(daemon::program what) {
    what.words.insert(what.words.begin(), {"sh", "-c", R"(exec "$@" 2>&1)", "sh"});
    return what;
}

invocation invocation::of(const container& any) {
    return {any.project, are_default_files(any) ? words{} : any.files, any.environment_files};
}

result<std::string> engine::run(words arguments) const {
    const std::string command = program_ + " " + arguments.at(0);
    arguments.insert(arguments.begin(), program_);
    return output_of(daemon::run_to_end({std::move(arguments), {}, {}}, inspection_bytes_max),
                     command);
}

// Compose files often use these two variables, which a unit lacks.
daemon::program engine::compose_program(const invocation& how, const words& arguments) const {
    static const words frontend = is_podman()                   ? words{"podman-compose"}
                                  : run({"compose", "version"}) ? words{program_, "compose"}
                                                                : words{"docker-compose"};
    words all = joined({"env", "--chdir=" + project_, "PWD=" + project_, "HOME=/root"}, frontend);
    if (!how.name.empty()) {
        all.insert(all.end(), {"-p", how.name});
    }
    for (const std::string& each : how.files) {
        all.insert(all.end(), {"-f", each});
    }
    for (const std::string& each : how.environment_files) {
        all.insert(all.end(), {"--env-file", each});
    }
    if (!is_podman() && !how.files.empty()) {
        all.insert(all.end(), {"--project-directory", project_});
    }
    return {joined(all, arguments), {}, {}};
}

result<std::string> engine::compose(const invocation& how, const words& arguments) const {
    return output_of(daemon::run_to_end(compose_program(how, arguments), inspection_bytes_max),
                     "compose " + arguments.at(0));
}

// A container may be removed between the two commands.
result<std::vector<container>> engine::inspect_all() const {
    result<std::string> inspected;
    for (int count = 0; count < listings_max; ++count) {
        inspected =
            run({"ps", "--all", "--quiet", "--no-trunc"}).and_then([this](const std::string& ids) {
                return ids.empty() ? result<std::string>("[]")
                                   : run(joined({"container", "inspect"}, words_in(ids)));
            });
        if (inspected) {
            break;
        }
    }
    return inspected.and_then(parse_containers);
}

result<inventory> engine::list() const {
    return inspect_all().and_then([this](std::vector<container> all) -> result<inventory> {
        inventory made;
        std::set<std::string> volumes;
        for (container& each : all) {
            const bool is_own =
                !each.project.empty() && is_same_directory(each.directory, project_);
            for (const mount& its : each.mounts) {
                if (is_own && its.is == mount::kind::volume) {
                    volumes.insert(its.volume);
                }
            }
            (is_own ? made.own : made.others).push_back(std::move(each));
        }
        if (volumes.empty()) {
            return made;
        }
        return run(joined({"volume", "inspect"}, {volumes.begin(), volumes.end()}))
            .and_then([&made](const std::string& text) { return apply_volumes(text, made.own); })
            .map([&made] { return made; });
    });
}

result<std::set<std::string>> engine::created_for(const std::string& name, const char* kind) const {
    return run({kind, "ls", "--filter", "label=com.docker.compose.project=" + name, "--format",
                "{{.Name}}"})
        .map([](const std::string& text) {
            const words all = words_in(text);
            return std::set(all.begin(), all.end());
        });
}

// podman-compose prints whole paths only in the calls of podman that its dry run shows, and reads
// an `env_file` only there. Its release 1.0.3 has neither `config` nor --verbose.
result<definition> engine::read_definition(const invocation& how) const {
    definition made;
    const auto watched = [&](const daemon::program& what) {
        return output_of(run_watched(what, made.read_files), "compose");
    };
    const auto listed = watched(compose_program(how, {"config", "--services"}));
    const words dry_run = {"--dry-run", "up", "--no-start", "--no-build"};
    const auto printed = watched(
        !is_podman() ? compose_program(how, {"config"})
        : listed     ? with_errors_as_output(compose_program(how, joined({"--verbose"}, dry_run)))
                     : compose_program(how, dry_run));
    if (!listed && !printed) {
        return tl::unexpected(printed.error());
    }
    constexpr std::string_view label = "com.docker.compose.service=";
    for (const std::string& each : words_in(listed ? *listed : *printed)) {
        if (listed || each.starts_with(label)) {
            made.services.insert(each.substr(listed ? 0 : label.size()));
        }
    }
    // Later releases of podman-compose show no call for a project that has not changed.
    made.text =
        printed && (!is_podman() || printed->find(label) != std::string::npos) ? *printed : "";
    std::erase_if(made.read_files, is_file_of_compose);
    return made.services.empty() ? fail("compose finds no service in this project", project_)
                                 : result<definition>(made);
}

result<inventory> creation::of(const definition& wanted) const {
    for (const std::string& each : wanted.services) {
        if (std::ranges::count(found.own, each, &container::service) == 0) {
            return fail(fmt::format("compose has created no container for the service {}: {}", each,
                                    complaint));
        }
    }
    return inventory{those(found.own,
                           [&wanted](const container& each) {
                               return !each.is_one_off && wanted.services.contains(each.service);
                           }),
                     found.others};
}

result<creation> engine::try_to_create(const invocation& how) const {
    const daemon::finished_program done = daemon::run_to_end(
        compose_program(how, {"up", "--no-start", "--no-recreate"}), inspection_bytes_max);
    return output_of(done, "compose up")
        .and_then([this](const std::string&) { return list(); })
        .map([&done](inventory found) {
            return creation{std::move(found), last_part(done.end.complaint)};
        });
}

result<inventory> engine::create(const invocation& how) const {
    return read_definition(how).and_then([&](const definition& wanted) {
        return try_to_create(how).and_then(
            [&wanted](const creation& made) { return made.of(wanted); });
    });
}

result<> engine::run_for(words command, const std::vector<container>& all) const {
    std::ranges::transform(all, std::back_inserter(command), &container::id);
    return all.empty() ? result<>{} : run(std::move(command)).map([](const std::string&) {});
}

result<> engine::turn_restarts_off(const std::vector<container>& all) const {
    return run_for({"update", "--restart=no"}, those(all, [this](const container& each) {
                       return !is_podman() && !each.restart_policy.empty();
                   }));
}

// podman refuses to remove a container on which another one depends.
result<> engine::remove(const std::vector<container>& all) const {
    const std::vector<container> newest_first(all.rbegin(), all.rend());
    result<> done = run_for({"rm", "--force"}, newest_first);
    for (std::size_t count = 1; !done && count < all.size(); ++count) {
        done = list().and_then([&](const inventory& now) {
            return run_for({"rm", "--force"}, those(newest_first, [&now](const container& each) {
                               return std::ranges::count(now.own, each.id, &container::id) != 0;
                           }));
        });
    }
    words empty;
    for (const container& it : all) {
        for (const mount& each : it.mounts) {
            if (std::error_code unknown; is_anonymous(each) && fs::is_empty(each.source, unknown) &&
                                         std::ranges::distance(fs::directory_iterator(
                                             fs::path(each.source).parent_path(), unknown)) == 1) {
                empty.push_back(each.volume);
            }
        }
    }
    if (done && !empty.empty()) {
        (void)run(joined({"volume", "rm"}, empty)); // another container may share one
    }
    return done;
}

} // namespace lockstep::containers
