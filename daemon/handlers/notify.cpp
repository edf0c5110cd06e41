// lockstep-notify: tells people by mail what a handler of drbd.conf was called for, by the names
// that configurations have for it:
//
//   notify-split-brain.sh, notify-out-of-sync.sh, notify-io-error.sh, notify-pri-lost.sh, ...
//   notify-emergency-reboot.sh, notify-emergency-shutdown.sh: before the command that does it
//   notify.sh: of any handler
//
//   notify-split-brain.sh [--logfacility FACILITY] [ADDRESS...]     root, where none is named
//
// Nothing else is done. `lockstep HANDLER` does more: it freezes or demotes, too.
#include <syslog.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <sstream>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/handlers/occasion.hpp"

namespace {

using namespace lockstep;

// The commands after it in drbd.conf wait for it, and so may a frozen device.
constexpr std::chrono::seconds limit{30};
constexpr int program_not_found = 127; // as a shell has it: the engine goes on as without a handler

struct message {
    std::string subject;
    std::string text;
};

std::string name_of_this_node() {
    std::array<char, 256> name = {};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

// Of "/usr/lib/drbd/notify-split-brain.sh" "split-brain"; of notify.sh nothing.
std::string event_called(std::string path) {
    path.erase(0, path.rfind('/') + 1);
    path.resize(std::min(path.find(".sh"), path.size()));
    const std::string_view prefix = "notify-";
    return path.starts_with(prefix) ? path.substr(prefix.size()) : "";
}

message message_of(const std::string& event, const std::string& resource) {
    const auto what = handlers::handler_called(event == "io-error" ? "local-io-error" : event);
    const handlers::occasion at =
        handlers::read_occasion(what.value_or(handlers::handler::disconnected), name_of_this_node(),
                                resource, [](const char* name) { return std::getenv(name); });
    const std::string where = fmt::format("Node {}, {}.\n\n", at.node, at.place());
    if (what) {
        const handlers::handler_entry& handler = handlers::entry_of(*what);
        return {fmt::format("DRBD {}: resource {} on {}", event, at.with_volume(), at.node),
                where + fmt::format(
                            "What has happened: {}.\n"
                            "What to do now: {}.\n",
                            handler.happened,
                            fmt::format(fmt::runtime(handler.advice), resource, at.with_volume()))};
    }
    if (event == "emergency-reboot" || event == "emergency-shutdown") {
        const char* const deed = event == "emergency-reboot" ? "reset" : "switched off";
        return {fmt::format("DRBD {}: node {} is being {}", event, at.node, deed),
                where +
                    fmt::format("This node is being {}, as handlers in drbd.conf say.\n", deed)};
    }
    return {fmt::format("DRBD: resource {} on {}", at.with_volume(), at.node),
            where + "A handler of drbd.conf was called, and notify.sh does not say which: use its "
                    "link for that handler, or `lockstep HANDLER`.\n"};
}

// A word may have several addresses in it.
std::vector<std::string> addresses_in(const std::vector<std::string>& words) {
    std::vector<std::string> all;
    for (const std::string& each : words) {
        std::istringstream text(each);
        for (std::string address; text >> address;) {
            all.push_back(address);
        }
    }
    return all.empty() ? std::vector<std::string>{"root"} : all;
}

// By mail(1) or, where there is none, by what every mail system has.
daemon::child_end send(const message& what, const std::vector<std::string>& to) {
    std::vector<std::string> words = {"mail", "-s", what.subject};
    words.insert(words.end(), to.begin(), to.end());
    daemon::child_end end = daemon::run_to_end({words, what.text, {}, limit}).end;
    const bool is_there = end.exit_code || end.too_late;
    if (is_there) {
        return end;
    }
    return daemon::run_to_end({{"sendmail", "-i", "-t"},
                               fmt::format("To: {}\nSubject: {}\n\n{}", fmt::join(to, ", "),
                                           what.subject, what.text),
                               {},
                               limit})
        .end;
}

} // namespace

int main(int argc, char** argv) {
    std::string resource;
    std::string facility;
    std::vector<std::string> to;
    CLI::App program("lockstep-notify: tells people by mail what a handler was called for",
                     argv[0]);
    program.add_option("ADDRESS", to, "of a mail: root");
    program.add_option("-l,--logfacility", facility, "accepted and ignored");
    program.add_option("--resource", resource, "of drbd.conf")->envname("DRBD_RESOURCE");
    program.set_version_flag("--version", LOCKSTEP_VERSION);
    CLI11_PARSE(program, argc, argv);
    if (resource.empty()) {
        fmt::print(stderr,
                   "{}: DRBD_RESOURCE is not set: drbdadm does that when it calls a "
                   "handler\n",
                   argv[0]);
        return 1;
    }
    const message what = message_of(event_called(argv[0]), resource);
    to = addresses_in(to);
    const daemon::child_end end = send(what, to);
    if (end.exit_code == 0) {
        return 0;
    }
    const bool is_there = end.exit_code || end.too_late;
    const std::string trouble = fmt::format(
        "{} was not told of this: {}: {}", fmt::join(to, ", "), what.subject,
        is_there ? end.text() : "there is neither mail nor sendmail: install bsd-mailx");
    ::openlog("lockstep-notify", LOG_PID, LOG_DAEMON);
    ::syslog(LOG_ERR, "%s", trouble.c_str());
    fmt::print(stderr, "{}\n", trouble);
    return end.exit_code.value_or(program_not_found);
}
