#include "daemon/cli/lockstep_setup/node_tasks.hpp"

#include <fcntl.h>
#include <grp.h>
#include <net/if.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <iterator>
#include <random>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdadm/last_valid.hpp"
#include "agent/drbdadm/load.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/lockstep_setup/actions/service_files.hpp"
#include "daemon/cli/lockstep_setup/add_server.hpp"
#include "daemon/cli/lockstep_setup/system_units.hpp"
#include "daemon/cli/recipe/needs.hpp"
#include "daemon/cli/recipe/service_texts.hpp"
#include "daemon/cli/setup/network.hpp"
#include "daemon/cli/setup/plan.hpp"
#include "daemon/cli/transfer/data_links.hpp"
#include "daemon/config/resource_policy.hpp"
#include "daemon/services/facts/node_needs.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

// What is no JSON is the node's error.
template <class Value>
result<Value> decoded(const std::string& text) {
    return value_in<Value>(json_in(text)).map_error([&text](const error&) {
        return error{printable(cut_at_word(text, 1000)), {}, {}};
    });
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

void note_owners_below(const std::string& link, task_outcome& into) {
    std::error_code ignored; // a missing path has no owners
    for (const std::string& path : {transfer::stale_copy_of(link), transfer::original_of(link)}) {
        note_owner(path, into);
        for (const auto& each : std::filesystem::directory_iterator(path, ignored)) {
            note_owner(each.path(), into);
        }
    }
}

// The node may have the account without having any of its files.
void note_account(const std::string& owner, task_outcome& into) {
    const std::string name = owner.substr(owner.find(' ') + 1);
    // NOLINTBEGIN(concurrency-mt-unsafe): this program has one thread
    const passwd* const user = owner.starts_with("user ") ? ::getpwnam(name.c_str()) : nullptr;
    const group* const its = owner.starts_with("group ") ? ::getgrnam(name.c_str()) : nullptr;
    // NOLINTEND(concurrency-mt-unsafe)
    if (user == nullptr && its == nullptr) {
        into.problems.push_back(fmt::format(
            "there is no {}, which owns files of the service: create it with the same id", owner));
    } else {
        into.owners[owner] = user != nullptr ? user->pw_uid : its->gr_gid;
    }
}

task_outcome owners_of_configured_links(const setup_files& files) {
    task_outcome made;
    const auto settings = settings::read_document(files.lockstep).and_then(policies::read);
    if (!settings) {
        return made;
    }
    for (const auto& [name, policy] : settings->named()) {
        for (const services::service_step& step : policy.services) {
            const auto* const links = std::get_if<services::links_step>(&step.what);
            if (links == nullptr || !drbdadm::may_be_up(name) || has_own_users(policy.declared)) {
                continue;
            }
            for (const std::string& each : links_in(links->file)) {
                note_owners_below(each, made);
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
            made_.disk_bytes = size_of_disk(task_.disk);
        }
        made_.is_of_0_3 = false;
        survey_software();
        if (!task_.interface.empty()) {
            survey_interface();
        }
        survey_files();
        survey_units();
        survey_needs();
        return made_;
    }

    task_outcome prepare() {
        if (std::ranges::count(task_.nodes, drbdadm::node_name()) != 0) {
            note(bring_up()
                     .and_then([this] { return write_files(); })
                     .and_then([this] { return make_parents(); })
                     .and_then([this] { return switch_units(); }));
        }
        return made_;
    }

private:
    void note(const auto& outcome) {
        if (!outcome) {
            made_.problems.push_back(outcome.error().text());
        }
    }

    void survey_interface() {
        const auto found = setup::network_of(task_.network, {});
        made_.interface = found ? found->interface : task_.interface;
        if (::if_nametoindex(made_.interface.c_str()) == 0) {
            const std::string missing = "there is no interface " + task_.interface;
            made_.problems.push_back(task_.network.empty() ? missing : found.error().text());
        }
    }

    // An earlier run may have found other links.
    void survey_files() {
        for (const auto& [path, text] : task_.files) {
            const result<std::string> read = read_file_unchanged(path);
            const std::string present = read.value_or(text);
            if (read) {
                made_.earlier.files.insert(path);
            }
            const bool is_ours =
                path == recipe::links_file_of(task_.resource) &&
                present.starts_with(text.substr(0, text.find(")\n", text.find('\n'))));
            if (present != text && !is_ours) {
                made_.problems.push_back(path + " exists with different content: move it away");
            }
        }
        for (const auto& [path, access] : task_.access) {
            note(group_of(access));
        }
        for (const std::string& each : task_.links) {
            note_owners_below(each, made_);
            note(transfer::check_mounts(each));
        }
        for (const std::string& each : task_.owners) {
            note_account(each, made_);
        }
    }

    void survey_units() {
        made_.earlier.enabled = units_with(task_.disabled, "UnitFileState", "enabled");
        made_.earlier.active = units_with(stopped_units(), "ActiveState", "active");
        for (const std::string& each : units_with(task_.required, "LoadState", "not-found")) {
            made_.problems.push_back(
                fmt::format("systemd has no unit {}, which a step runs", each));
        }
        for (const std::string& each : services_left_down(stopped_units(), task_.started)) {
            made_.problems.push_back(
                fmt::format("{} would stop together with the service, and stay down: stop it "
                            "first, or give it a step in the recipe",
                            each));
        }
    }

    void survey_needs() {
        if (task_.needs.empty()) {
            return;
        }
        const finished_program done = run_to_end(facts::program_for_needs(task_.needs));
        if (const auto lacking = facts::lacking_needs(done.end, done.output); lacking != "") {
            made_.problems.push_back(lacking ? *lacking : lacking.error().what);
        }
    }

    void survey_software() {
        note(recipe::check_needs(task_.packages));
        for (const std::string& each : task_.packages) {
            if (const auto found = recipe::package_and_version_of(each); !found.first.empty()) {
                made_.versions.insert(found);
            }
        }
        std::istringstream names(run_to_end({{"locale", "--all-locales"}, {}, {}}).output);
        made_.locales = {std::istream_iterator<std::string>(names), {}};
    }

    std::vector<std::string> stopped_units() const {
        std::vector<std::string> all = task_.disabled;
        std::ranges::copy_if(task_.started, std::back_inserter(all),
                             [this](const std::string& each) {
                                 return std::ranges::count(task_.disabled, each) == 0;
                             });
        return all;
    }

    // Only the first node may have the directories above a data path.
    result<> make_parents() const {
        const mode_t mask = ::umask(022);
        result<> done;
        for (const std::filesystem::path each : task_.links) {
            std::error_code failed;
            std::filesystem::create_directories(each.parent_path(), failed);
            done =
                failed ? fail_errno(failed.value(), "cannot be created", each.parent_path()) : done;
        }
        ::umask(mask);
        return done;
    }

    static result<> run(const setup::command& words) {
        const finished_program done = run_to_end({words, {}, {}});
        return done.good() ? result<>{}
                           : fail(done.end.text(), fmt::format("{}", fmt::join(words, " ")));
    }

    setup::disk_use disk_use() const {
        const std::string host = drbdadm::node_name();
        return {task_.disk,
                task_.minor,
                task_.nodes.at(0) == host,
                drbdadm::read_as_handler(files_.drbd, host).find(task_.resource) != nullptr,
                task_.nodes.size() > 2,
                task_.has_spare_slots,
                task_.device_uuid};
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
        return task_.files.empty() ? result<>{} : write_manifest(task_);
    }

    // Each reload of systemd takes long, so there is one, and it comes last.
    result<> switch_units() const {
        if (!has_systemd() || task_.enabled.empty()) {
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
        // A helper of the service would change its files during the copy.
        for (const std::string& unit : units_with(task_.started, "ActiveState", "active")) {
            done = done.and_then([&] { return run({"systemctl", "stop", unit}); });
        }
        return done.and_then([] {
                       return run({"systemctl", "daemon-reload"});
                   })
            .map(sync_unit_files); // a unit that is enabled after a crash starts without its data
    }

    const node_task& task_;
    const setup_files& files_;
    task_outcome made_;
};

} // namespace

result<std::string> run_task_here(const std::string& text, const setup_files& files) {
    return decoded<node_task>(text).and_then(
        [&files](const node_task& task) -> result<std::string> {
            if (task.action == "owners") {
                return json_text(owners_of_configured_links(files));
            }
            if (task.nodes.empty() || (task.action != "survey" && task.action != "prepare")) {
                return fail("this node does not know the task: upgrade it");
            }
            task_runner runner(task, files);
            return json_text(task.action == "survey" ? runner.survey() : runner.prepare());
        });
}

task_outcome survey_here(const node_task& task, const setup_files& files) {
    return task_runner(task, files).survey();
}

result<task_outcomes> run_on_all_nodes(const node_task& task) {
    return relay_task(json_text(task), std::chrono::seconds(task.action == "owners" ? 10 : 660))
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

std::vector<std::string> owners_of(const std::vector<std::string>& links) {
    task_outcome found;
    for (const std::string& each : links) {
        note_owners_below(each, found);
    }
    std::vector<std::string> names;
    for (const auto& [name, id] : found.owners) {
        names.push_back(name);
    }
    return names;
}

std::vector<std::string> differences_from(const std::string& first, const task_outcomes& all) {
    constexpr std::size_t named_locales_max = 10;
    std::vector<std::string> found;
    const task_outcome& model = all.at(first);
    for (const auto& [node, outcome] : all) {
        for (const auto& [package, version] : model.versions) {
            if (const auto its = outcome.versions.find(package);
                its != outcome.versions.end() && its->second != version) {
                found.push_back(fmt::format(
                    "{} has {} {}, and {} has {}. A server may refuse the files of another version",
                    first, package, version, node, its->second));
            }
        }
        std::vector<std::string> missing;
        std::ranges::set_difference(model.locales, outcome.locales, std::back_inserter(missing));
        if (!outcome.is_of_0_3 && !missing.empty()) {
            missing.resize(std::min(missing.size(), named_locales_max));
            found.push_back(
                fmt::format("{} lacks locales that {} has, such as {}. A database that uses one "
                            "cannot be opened there: generate it there",
                            node, first, fmt::join(missing, ", ")));
        }
    }
    return found;
}

std::uint64_t size_of_disk(const std::string& path) {
    const owned_fd disk(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    return static_cast<std::uint64_t>(std::max<off_t>(::lseek(disk.get(), 0, SEEK_END), 0));
}

std::string problems_text(const task_outcomes& all) {
    std::vector<std::string> lines;
    for (const auto& [node, outcome] : all) {
        for (const std::string& each : outcome.problems) {
            lines.push_back(fmt::format("on {}: {}", node, printable(each)));
        }
    }
    for (const error& each : differing_owners(all)) {
        lines.push_back(each.text());
    }
    return fmt::to_string(fmt::join(lines, "\n"));
}

result<> problems_in(const task_outcomes& all) {
    const std::string text = problems_text(all);
    return text.empty() ? result<>{} : fail("correct this, and repeat the same command:\n" + text);
}

} // namespace lockstep::daemon
