#include "daemon/pacemaker/fence_handlers/this_cluster.hpp"

#include <syslog.h>
#include <unistd.h>

#include <cstdlib>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"

namespace lockstep::fence_handlers {

namespace {

constexpr std::chrono::seconds cib_answers_within{10};
constexpr std::chrono::seconds controller_answers_within{3};
constexpr std::chrono::seconds fencing_takes_at_most{600};
constexpr std::chrono::seconds wall_takes_at_most{5};

// Pacemaker's tools work on a file then, and there is nobody who could be asked.
bool is_file_only() {
    return std::getenv("CIB_file") != nullptr;
}

result<> done(const daemon::finished_program& ended, const std::string& program) {
    return ended.good() ? result<>() : fail(ended.end.text(), program);
}

} // namespace

this_cluster::this_cluster(std::string resource, std::string minors)
    : resource_(std::move(resource)), minors_(std::move(minors)) {}

result<cib::configuration> this_cluster::query() {
    return cib::query(cib_answers_within);
}

result<cib::patched> this_cluster::apply(const std::string& patch) {
    return cib::apply(patch, cib_answers_within);
}

bool this_cluster::has_quorum() {
    if (is_file_only()) {
        return true;
    }
    const auto said =
        daemon::run_to_end({{"crm_node", "--quorum"}, {}, {}, controller_answers_within});
    return said.good() && said.output.starts_with('1');
}

bool this_cluster::answers(const std::string& node) {
    const auto said =
        daemon::run_to_end({{"crmadmin", "--status=" + node}, {}, {}, controller_answers_within});
    // "Controller on beta in state S_NOT_DC: ok", and "(ok)" of others.
    return said.good() && (said.output.find(": ok") != std::string::npos ||
                           said.output.find("(ok)") != std::string::npos);
}

disks this_cluster::look_at_disks() {
    return read_disks(resource_, minors_);
}

void this_cluster::wait(std::chrono::milliseconds time) {
    std::this_thread::sleep_for(time);
}

std::chrono::milliseconds this_cluster::elapsed() {
    return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() -
                                                                 begin_);
}

void this_cluster::say(bool alarming, const std::string& line) {
    ::syslog(alarming ? LOG_WARNING : LOG_INFO, "%s: %s", resource_.c_str(), line.c_str());
    if (::isatty(STDERR_FILENO) != 0) {
        fmt::print(stderr, "{}: {}\n", resource_, line);
    }
}

void this_cluster::tell_everybody(const std::string& line) {
    daemon::run_to_end(
        {{"wall"}, fmt::format("{}: {}\n", resource_, line), {}, wall_takes_at_most});
}

result<> this_cluster::turn_off(const std::string& node, bool reboot) {
    return done(daemon::run_to_end({{"stonith_admin", "--tolerance", "5s", "--tag", "drbd",
                                     reboot ? "--reboot" : "--fence", node},
                                    {},
                                    {},
                                    fencing_takes_at_most}),
                "stonith_admin");
}

result<> this_cluster::terminate_this_node(const std::string& name) {
    return done(daemon::run_to_end({{"crm_attribute", "--type", "status", "--node", name, "--name",
                                     "terminate", "--update", "1"},
                                    {},
                                    {},
                                    cib_answers_within}),
                "crm_attribute");
}

} // namespace lockstep::fence_handlers
