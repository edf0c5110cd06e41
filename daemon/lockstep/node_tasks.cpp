#include "daemon/lockstep/node_tasks.hpp"

#include <grp.h>
#include <net/if.h>
#include <pwd.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <random>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agent/daemon_client/client.hpp"
#include "agent/drbdadm/last_valid.hpp"
#include "agent/drbdadm/load.hpp"
#include "daemon/process/printable.hpp"
#include "daemon/process/run_to_end.hpp"
#include "daemon/resources/resource_policy.hpp"
#include "daemon/setup/plan.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::recipe {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(file_access, mode, group)
} // namespace lockstep::recipe

namespace lockstep::daemon {

// A node of an earlier release sends fewer fields.
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(node_task, action, resource, nodes, disk, minor,
                                                interface, packages, links, enabled, disabled,
                                                files, access)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(task_outcome, has_disk, problems, owners,
                                                sets_access)

namespace {

template <class Value>
std::string encoded(const Value& what) {
    return nlohmann::json(what).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

template <class Value>
result<Value> decoded(const std::string& text) {
    try {
        return nlohmann::json::parse(text).get<Value>();
    } catch (const nlohmann::json::exception&) {
        return fail(printable(text.substr(0, 1000)));
    }
}

void note_owner(const std::filesystem::path& path, task_outcome& into) {
    struct stat found = {};
    if (::lstat(path.c_str(), &found) != 0) {
        return;
    }
    // NOLINTBEGIN(concurrency-mt-unsafe): this program has one thread
    if (const passwd* const user = ::getpwuid(found.st_uid)) {
        into.owners[std::string("user ") + user->pw_name] = found.st_uid;
    }
    if (const group* const its = ::getgrgid(found.st_gid)) {
        into.owners[std::string("group ") + its->gr_name] = found.st_gid;
    }
    // NOLINTEND(concurrency-mt-unsafe)
}

// While a link is up, the node's own files have the suffix.
void note_owners_below(const std::string& link, task_outcome& into) {
    std::error_code ignored; // a missing path has no owners
    const std::string path =
        std::filesystem::exists(link + ".drbdlinks", ignored) ? link + ".drbdlinks" : link;
    note_owner(path, into);
    for (const auto& each : std::filesystem::directory_iterator(path, ignored)) {
        note_owner(each.path(), into);
    }
}

task_outcome owners_of_configured_links(const setup_files& files) {
    task_outcome made;
    const auto settings = settings::read_document(files.lockstep).and_then(policies::read);
    if (!settings) {
        return made;
    }
    for (const auto& [name, policy] : settings->named()) {
        for (const promoter::service_step& step : policy.services) {
            const auto* const links = std::get_if<promoter::links_step>(&step.what);
            if (links == nullptr || !drbdadm::may_be_up(name)) {
                continue;
            }
            std::istringstream lines(
                run_to_end({{"drbdlinks", "-c", links->file, "list"}, {}, {}}).output);
            for (std::string line; std::getline(lines, line);) {
                note_owners_below(line.substr(0, line.find(' ')), made);
            }
        }
    }
    return made;
}

result<gid_t> group_of(const recipe::file_access& access) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): this program has one thread
    const group* const found = ::getgrnam(access.group.empty() ? "root" : access.group.c_str());
    return found != nullptr ? result<gid_t>(found->gr_gid)
                            : fail("there is no group " + access.group);
}

// Only root can open the file until it has its group.
result<> write_file(const std::string& path, const std::string& text,
                    const recipe::file_access& access) {
    return group_of(access).and_then([&](gid_t id) {
        return replace_file(path, text).and_then([&]() -> result<> {
            if (::chown(path.c_str(), 0, id) != 0 || ::chmod(path.c_str(), access.mode) != 0) {
                return fail_errno(errno, "its group and mode cannot be set", path);
            }
            return {};
        });
    });
}

class task_runner {
public:
    task_runner(const node_task& task, const setup_files& files) : task_(task), files_(files) {}

    task_outcome survey() {
        std::error_code ignored; // a path that cannot be examined is no disk
        made_.has_disk = std::filesystem::is_block_file(task_.disk, ignored);
        if (made_.has_disk) {
            note(setup::examine_disk(disk_use()));
        }
        note(check_packages(task_.packages));
        if (::if_nametoindex(task_.interface.c_str()) == 0) {
            made_.problems.push_back("there is no interface " + task_.interface);
        }
        for (const auto& [path, text] : task_.files) {
            if (read_file_unchanged(path).value_or(text) != text) {
                made_.problems.push_back(path + " exists with different content: move it away");
            }
        }
        made_.sets_access = true;
        for (const auto& [path, access] : task_.access) {
            note(group_of(access));
        }
        for (const std::string& each : task_.links) {
            note_owners_below(each, made_);
        }
        return made_;
    }

    task_outcome prepare() {
        if (std::ranges::count(task_.nodes, drbdadm::node_name()) != 0) {
            note(bring_up().and_then([this] { return write_files(); }).and_then([this] {
                return switch_units();
            }));
        }
        return made_;
    }

private:
    void note(const auto& outcome) {
        if (!outcome) {
            made_.problems.push_back(outcome.error().text());
        }
    }

    static result<> run(const setup::command& words) {
        const finished_program done = run_to_end({words, {}, {}});
        return done.good() ? result<>{}
                           : fail(done.end.text(), fmt::format("{}", fmt::join(words, " ")));
    }

    setup::disk_use disk_use() const {
        const std::string host = drbdadm::node_name();
        return {task_.disk, task_.minor, task_.nodes.at(0) == host,
                drbdadm::read_as_handler(files_.drbd, host).find(task_.resource) != nullptr,
                task_.nodes.size() > 2};
    }

    result<> bring_up() const {
        if (task_.disk.empty()) {
            return {};
        }
        return setup::examine_disk(disk_use()).and_then([this](setup::disk_content content) {
            std::random_device random;
            const std::uint64_t generation = std::uniform_int_distribution<std::uint64_t>()(random);
            result<> done;
            for (const setup::command& each : setup::commands_for_disk(
                     task_.resource, disk_use(), content, generation & ~std::uint64_t{1})) {
                done = done.and_then([&each] { return run(each); });
            }
            return done;
        });
    }

    result<> write_files() const {
        for (const auto& [path, text] : task_.files) {
            std::error_code ignored; // the write then fails, and names the path
            std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
            if (auto written = task_.access.contains(path)
                                   ? write_file(path, text, task_.access.at(path))
                                   : replace_file(path, text, {.mode = 0644});
                !written) {
                return written;
            }
        }
        return {};
    }

    // Each reload of systemd takes long, so there is one, and it comes last.
    result<> switch_units() const {
        if (!std::filesystem::exists("/run/systemd/system")) {
            return {};
        }
        setup::command enable = {"systemctl", "--no-reload", "enable"};
        enable.insert(enable.end(), task_.enabled.begin(), task_.enabled.end());
        result<> done = run(enable);
        for (const std::string& unit : task_.disabled) {
            if (run_to_end({{"systemctl", "show", "--value", "--property=LoadState", unit}, {}, {}})
                    .output == "loaded\n") {
                done = done.and_then([&] {
                    return run({"systemctl", "--no-reload", "disable", "--now", unit});
                });
            }
        }
        return done.and_then([] {
                       return run({"systemctl", "daemon-reload"});
                   })
            .and_then([] {
                ::sync(); // a unit that was still enabled after a crash would start without its
                          // data
                return result<>{};
            });
    }

    const node_task& task_;
    const setup_files& files_;
    task_outcome made_;
};

} // namespace

result<> check_packages(const std::vector<std::string>& packages) {
    std::vector<std::string> missing;
    std::ranges::copy_if(packages, std::back_inserter(missing), [](const std::string& each) {
        return run_to_end(
                   {{"dpkg-query", "--show", "--showformat=${db:Status-Status}", each}, {}, {}})
                   .output != "installed";
    });
    return missing.empty() ? result<>{}
                           : fail("packages of the recipe are missing", {},
                                  fmt::format("apt-get install {}", fmt::join(missing, " ")));
}

result<std::string> run_task_here(const std::string& text, const setup_files& files) {
    return decoded<node_task>(text).and_then(
        [&files](const node_task& task) -> result<std::string> {
            if (task.action == "owners") {
                return encoded(owners_of_configured_links(files));
            }
            if (task.nodes.empty() || (task.action != "survey" && task.action != "prepare")) {
                return fail("this node does not know the task: upgrade it");
            }
            task_runner runner(task, files);
            return encoded(task.action == "survey" ? runner.survey() : runner.prepare());
        });
}

result<task_outcomes> run_on_all_nodes(const node_task& task) {
    const owned_fd file(::memfd_create("task", MFD_CLOEXEC));
    request made;
    made.what = verb::run_task;
    made.argument = fmt::format("/proc/{}/fd/{}", ::getpid(), file.get());
    const std::chrono::seconds limit(task.action == "owners" ? 10 : 660);
    return write_whole(file.get(), made.argument, encoded(task))
        .and_then([&] { return ask(made, limit); })
        .and_then([](const answer& said) {
            return said.code == 0 ? decoded<std::map<std::string, std::string>>(said.text)
                                  : fail(said.text);
        })
        .map([](const auto& texts) {
            task_outcomes all;
            for (const auto& [node, text] : texts) {
                const auto outcome = decoded<task_outcome>(text);
                all[node] = outcome ? *outcome : task_outcome{true, {outcome.error().text()}};
            }
            return all;
        });
}

std::vector<error> differing_owners(const task_outcomes& all) {
    std::vector<error> found;
    std::map<std::string, std::pair<std::string, unsigned>> first;
    for (const auto& [node, outcome] : all) {
        for (const auto& [owner, id] : outcome.owners) {
            const auto& [other, its_id] = first.try_emplace(owner, node, id).first->second;
            if (its_id != id) {
                found.push_back(
                    {fmt::format("{} has the id {} on {}, and {} on {}", printable_line(owner),
                                 its_id, other, id, node),
                     "drbdlinks",
                     "give it one id by usermod -u or groupmod -g, and chown its files"});
            }
        }
    }
    return found;
}

result<> problems_in(const task_outcomes& all) {
    std::string text;
    for (const auto& [node, outcome] : all) {
        for (const std::string& each : outcome.problems) {
            text += fmt::format("\non {}: {}", node, printable(each));
        }
    }
    for (const error& each : differing_owners(all)) {
        text += "\n" + each.text();
    }
    return text.empty() ? result<>{} : fail("correct this, and repeat the same command:" + text);
}

} // namespace lockstep::daemon
