#include "daemon/cli/lockstep_setup/commands/report_command.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "agent/drbdadm/load.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/lockstep_setup/actions/copy_passes.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/transaction/cluster_link.hpp"
#include "daemon/cli/lockstep_setup/version_requests.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "daemon/cli/versions/collection.hpp"
#include "daemon/cli/versions/version_store.hpp"
#include "daemon/config/secrets.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/local_time.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

// An answer of the daemon has at most 1 MiB, in which this text is quoted twice.
constexpr std::size_t part_bytes_max = std::size_t{200} << 10U;
constexpr const char* files_part = "files.txt";

// None of these commands asks the other nodes, because it runs while they wait for it.
const std::map<std::string, std::string>& report_commands() {
    static const std::map<std::string, std::string> all = {
        {"status.txt", "lockstep --wait 5 status all; cat /proc/drbd 2>/dev/null; drbdsetup status "
                       "--verbose --statistics"},
        {"status.json", "lockstep --wait 5 status --json"},
        {"history.txt", "lockstep --wait 5 history"},
        {"versions.txt", "lockstep --version; uname -a; cat /etc/os-release; corosync -v; "
                         "pacemakerd --version 2>/dev/null; lockstep versions"},
        {"cluster.txt", "corosync-quorumtool; corosync-cfgtool -s; crm_mon -1 -rf 2>/dev/null"},
        {"host.txt", "date; uptime; free -m; ip -brief address; lsblk; findmnt --real"},
        {"lockstepd.log", "lockstep --wait 5 log"},
        {"journal.log", "journalctl --no-pager --output=short-iso --lines=2000 --unit='lockstep*' "
                        "--unit='drbd*' --unit='corosync*' --unit=pacemaker"},
        {"engines.log", "journalctl --no-pager --output=short-iso --lines=2000 -t lockstep-setup "
                        "$(for each in $(drbdadm sh-resources); do echo -t lockstep-$each; done)"},
        {"kernel.log", "journalctl --no-pager --output=short-iso --lines=500 --dmesg"},
        {files_part, ""}};
    return all;
}

// A log may still quote the secret of an earlier version.
std::vector<std::string> known_secrets(const apply::file_set& present,
                                       const apply_here_options& how) {
    const apply::version_store store(how.files.state_directory);
    std::vector<apply::version> versions = store.history(store.load_progress().id);
    versions.push_back({.files = present});
    std::vector<std::string> all;
    for (const apply::version& each : versions) {
        for (const auto& [path, file] : each.files) {
            std::ranges::copy(settings::mask_secrets(file.content).secrets,
                              std::back_inserter(all));
        }
    }
    return all;
}

// A very short secret would match all over the text, and show itself by that.
std::string without_any(std::string text, const std::vector<std::string>& secrets) {
    for (std::string each : secrets) {
        constexpr const char* around = " \t\r\n\"'";
        each.erase(each.find_last_not_of(around) + 1).erase(0, each.find_first_not_of(around));
        for (std::size_t at = 0; each.size() >= 4 && (at = text.find(each, at)) != text.npos;
             at += 3) {
            text.replace(at, each.size(), "***");
        }
    }
    return text;
}

void mask_strings(nlohmann::json& value) {
    if (value.is_string()) {
        value = settings::mask_command(value.get<std::string>()).text;
    } else if (value.is_structured()) {
        std::for_each(value.begin(), value.end(), mask_strings);
    }
}

// A status may still quote what an earlier release has stored or sent. A mask lasts to the end of
// its line, which would break JSON.
std::string masked_output(const std::string& text) {
    auto value = nlohmann::json::parse(text, nullptr, false);
    if (!value.is_structured()) {
        return settings::mask_command(text).text;
    }
    mask_strings(value);
    return value.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

result<> add_node_part(const std::string& directory, const std::string& node, bool is_here) {
    for (const auto& [part, command] : report_commands()) {
        const auto text =
            is_here ? read_report{part}.run({}) : cluster_link().ask_one(read_report{part}, node);
        if (auto written = write_node_file(
                {fmt::format("{}/{}/{}", directory, node, text ? part : "missing.txt"),
                 {text ? *text : text.error().text() + "\n"},
                 0644});
            !written || !text) {
            fmt::print(stderr,
                       "lockstep: warning: the report lacks {}; run the command there too\n",
                       printable_line(node));
            return written;
        }
    }
    return {};
}

result<> pack(const std::filesystem::path& directory, const std::string& file) {
    const finished_program packed = run_to_end({{"tar", "--create", "--gzip", "--directory",
                                                 directory.parent_path(), directory.filename()},
                                                {},
                                                {}});
    if (!packed.good()) {
        return fail(packed.end.text(), "tar");
    }
    const owned_fd out(::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    return out.valid() ? write_whole(out.get(), file, packed.output)
                       : fail_errno(errno, "cannot be created", file, "name another file");
}

} // namespace

result<std::string> read_report::run(const apply_here_options& how) const {
    if (!report_commands().contains(part)) {
        return "This version has no such part.\n";
    }
    const auto files =
        apply::collect({how.files.drbd, how.files.lockstep}).value_or(apply::file_set{});
    std::string text;
    if (part == files_part) {
        for (const auto& [path, file] : files) {
            text +=
                fmt::format("==> {} <==\n{}\n", path, settings::mask_secrets(file.content).text);
        }
        // The section totem may hold corosync's key.
        text += fmt::format(
            "==> {} <==\n{}", how.files.corosync,
            run_to_end({{"sed", "-E", R"(s/^(\s*key\s*:).*/\1 ***/)", how.files.corosync}, {}, {}})
                .output);
    } else {
        text = run_to_end({{"sh", "-c", "exec 2>&1; " + report_commands().at(part)},
                           {},
                           {},
                           std::chrono::seconds(30)})
                   .output;
        text = masked_output(text);
    }
    text = printable(without_any(text, known_secrets(files, how)));
    return text.size() > part_bytes_max
               ? "[the beginning is left out]\n" + text.substr(text.size() - part_bytes_max)
               : text;
}

// It also works on a node whose daemon is dead, because that is when a report is needed.
result<> write_report(std::string file) {
    if (::geteuid() != 0) {
        return fail("only root can read the state of the cluster", {}, "run it as root");
    }
    const std::string name =
        fmt::format("lockstep-report-{:%Y%m%d-%H%M%S}", local_time(std::time(nullptr)));
    file = file.empty() ? name + ".tar.gz" : file;
    std::string temporary = "/tmp/lockstep-report.XXXXXX";
    if (::mkdtemp(temporary.data()) == nullptr) {
        return fail_errno(errno, "cannot be created", temporary);
    }
    const std::string directory = temporary + "/" + name;
    auto cluster = setup::present_status().value_or(status::cluster_status{});
    cluster.self = cluster.self.empty() ? drbdadm::node_name() : cluster.self;
    result<> done = add_node_part(directory, cluster.self, true);
    for (const status::cluster_status::voter& each : cluster.voters) {
        if (done && each.name != cluster.self) {
            done = add_node_part(directory, each.name, false);
        }
    }
    for (const char* const command : {"doctor", "change"}) {
        const finished_program said =
            run_to_end({{"lockstep", command}, {}, {}, std::chrono::seconds(120)});
        const auto files = apply::collect({}).value_or(apply::file_set{});
        done = done.and_then([&] {
            return write_node_file(
                {fmt::format("{}/{}.txt", directory, command),
                 {without_any(said.output + said.end.complaint, known_secrets(files, {}))},
                 0644});
        });
    }
    done = done.and_then([&] { return pack(directory, file); });
    (void)remove_entry(temporary);
    return done.map([&file] {
        fmt::print("The report is in {}. It has no keys, and hides what seems to be a password; it "
                   "does have names and addresses.\n",
                   printable_line(file));
    });
}

} // namespace lockstep::daemon
