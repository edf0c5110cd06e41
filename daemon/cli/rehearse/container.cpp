#include "daemon/cli/rehearse/container.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/utsname.h>
#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <fstream>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/rehearse/system_copy.hpp"
#include "daemon/services/rehearsal/record.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/program.hpp"

namespace lockstep::rehearsal {

namespace {

constexpr const char* scope_name = "lockstep-rehearsal-system.scope";
constexpr std::chrono::seconds systemctl_limit{30};

// 0 if the file has no such line.
std::uint64_t number_after(const std::string& file, std::string_view name) {
    std::ifstream words(file);
    std::uint64_t number = 0;
    for (std::string word; words >> word && !(word == name && words >> number);) {
    }
    return number;
}

std::vector<std::string> scope_words(const daemon::rehearsal_policy& limits) {
    const std::uint64_t memory_mib =
        limits.memory_mib != 0 ? limits.memory_mib
                               : number_after("/proc/meminfo", "MemAvailable:") / 1024 / 2;
    const long processors = limits.processors != 0
                                ? limits.processors
                                : std::max(::sysconf(_SC_NPROCESSORS_ONLN) / 2, 1L);
    std::vector<std::string> words = {"systemd-run", "--quiet", "--scope", "--collect",
                                      fmt::format("--unit={}", scope_name)};
    for (const std::string& each : std::initializer_list<std::string>{
             fmt::format("BindsTo={}", unit_name), fmt::format("After={}", unit_name),
             "KillSignal=SIGKILL", "Delegate=yes", "CPUWeight=20", "IOWeight=20", "MemorySwapMax=0",
             fmt::format("MemoryMax={}M", memory_mib),
             fmt::format("CPUQuota={}%", processors * 100)}) {
        words.push_back("--property=" + each);
    }
    return words;
}

} // namespace

result<> container::start(const settings& how) {
    if (!daemon::run_to_end({{"systemd-nspawn", "--version"}, {}, {}, systemctl_limit}).good()) {
        return fail("systemd-nspawn is missing; it is in the package systemd-container");
    }
    utsname system = {};
    ::uname(&system);
    std::vector<std::string> words = scope_words(how.limits);
    words.insert(words.end(),
                 {"systemd-nspawn", "--quiet", "--boot", "--keep-unit", "--register=no",
                  "--settings=no", "--private-network", "--link-journal=no", "--resolv-conf=off",
                  "--timezone=off", "--console=passive", "--oom-score-adjust=1000",
                  "--drop-capability=CAP_MKNOD,CAP_AUDIT_CONTROL", "--machine=lockstep-rehearsal",
                  fmt::format("--hostname={}", system.nodename), "--directory=" + how.root});
    for (const auto& [inside, outside] : how.binds) {
        words.push_back(fmt::format("--bind={}:{}", outside, inside));
    }
    words.push_back(fmt::format("systemd.unit={}", inside_unit));
    const owned_fd output(::open(how.output_file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    return start_program({.words = std::move(words),
                          .environment = environment_with({"SYSTEMD_NSPAWN_LOCK=0"}),
                          .input = program_start::null_device,
                          .output = output.get(),
                          .errors = output.get(),
                          .closes_others = true,
                          .resets_signals = true,
                          .before_exec = [] { ::prctl(PR_SET_PDEATHSIG, SIGKILL); }})
        .map([this](pid_t started) { nspawn_ = started; });
}

bool container::has_ended() {
    return has_ended_ = has_ended_ || ::waitpid(nspawn_, nullptr, WNOHANG) != 0;
}

bool container::has_lacked_memory() {
    const std::string group =
        daemon::run_to_end({{"systemctl", "show", "--value", "--property=ControlGroup", scope_name},
                            {},
                            {},
                            systemctl_limit})
            .output;
    return group.starts_with('/') &&
           number_after("/sys/fs/cgroup" + group.substr(0, group.find('\n')) + "/memory.events",
                        "oom_kill") != 0;
}

container::~container() {
    if (nspawn_ != 0) {
        daemon::run_to_end({{"systemctl", "stop", scope_name}, {}, {}, systemctl_limit});
    }
}

} // namespace lockstep::rehearsal
