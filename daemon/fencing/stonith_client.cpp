// lockstep-stonith: asks Pacemaker's fencer, for lockstepd. A program of its own, since Pacemaker's
// library waits for answers; and the library is loaded only if it is there.
//
//   lockstep-stonith watch NODE...
//       Prints, whenever it is known or has changed:
//           runs yes|no              the fencer answers here
//           device NODE yes|no       it has a device for the node
//           names NODE DEVICE...     these devices, after each look
//           action off|reboot        what Pacemaker does to a lost node by itself
//           fenced NODE              it has turned the node off, whoever asked for that
//       SIGURG makes it look for devices again.
//   lockstep-stonith fence NODE off|reboot LIMIT FRESH
//       Has the node turned off. LIMIT: seconds for each device; FRESH: it counts if that was done
//       within so many seconds before.
//   lockstep-stonith check
//       Does nothing: its exit code says whether the others could.
//
// Exit codes: 0 done, 1 Pacemaker could not, 2 usage, 3 there is no Pacemaker or no device of its:
// nobody has been asked; 4 the same, though Pacemaker is here: its library can't be used, and
// standard error says why.
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/fencing/fencing_library.hpp"

namespace {

using namespace lockstep;
using clock = std::chrono::steady_clock;

constexpr unsigned connect_again_seconds = 5;
constexpr std::chrono::seconds devices_again_first{2};
constexpr std::chrono::seconds devices_again_last{256};
constexpr int query_seconds = 20;
// st_opt_allow_suicide, which Pacemaker 3 has renamed. Without it the fencer lists no device for
// its own node, although the others can use one.
constexpr int including_this_node = 0x2;
constexpr int nobody_asked = 3;
constexpr int library_unusable = 4;

volatile sig_atomic_t is_asked_to_look = 0;

int seconds(const char* text) {
    return static_cast<int>(std::strtol(text, nullptr, 10));
}

void say(const std::string& line) {
    // Nobody listens any more.
    if (std::puts(line.c_str()) < 0 || std::fflush(stdout) != 0) {
        std::exit(0);
    }
}

// By the name that it has since Pacemaker 3.0.2, and by the old one where that is not set; "reboot"
// where nothing is configured.
std::string own_action() {
    constexpr const char* question =
        "for name in fencing-action stonith-action; do "
        "crm_attribute --type crm_config --name $name --query --quiet 2>/dev/null && break; done";
    std::string said(32, '\0');
    FILE* const answer = ::popen(question, "re");
    if (answer != nullptr) {
        said.resize(std::fread(said.data(), 1, said.size(), answer));
        ::pclose(answer);
    }
    return said.starts_with("off") || said.starts_with("poweroff") ? "off" : "reboot";
}

template <class Event>
void told(stonith_t*, stonith_event_t* of) {
    const auto* const event = reinterpret_cast<const Event*>(of);
    const std::string_view action = event->action != nullptr ? event->action : "";
    if (event->result == 0 && event->target != nullptr && (action == "off" || action == "reboot")) {
        say(std::string("fenced ") + event->target);
    }
}

// SIGURG is blocked at all other times, so that it interrupts no call of Pacemaker's library.
void wait_for_event(pollfd& ready, std::int64_t limit_ms) {
    const timespec limit = {limit_ms / 1000, limit_ms % 1000 * 1'000'000};
    sigset_t none;
    ::sigemptyset(&none);
    ::ppoll(&ready, 1, &limit, &none);
}

class watcher {
public:
    watcher(const fencing_library& by, std::vector<std::string> nodes)
        : by_(by), nodes_(std::move(nodes)) {}

    [[noreturn]] void run() {
        sigset_t urgent;
        ::sigemptyset(&urgent);
        ::sigaddset(&urgent, SIGURG);
        ::sigprocmask(SIG_BLOCK, &urgent, nullptr);
        ::signal(SIGURG, [](int) { is_asked_to_look = 1; });
        for (;;) {
            stonith_t* const fencer = by_.make();
            int descriptor = -1;
            if (fencer != nullptr &&
                by_.commands_of(fencer)->connect(fencer, "lockstep", &descriptor) == 0) {
                changed("runs", true);
                by_.commands_of(fencer)->register_notification(fencer, "st_notify_fence",
                                                               by_.is_of_pacemaker_2()
                                                                   ? told<event_of_pacemaker_2>
                                                                   : told<event_of_pacemaker_3>);
                follow(fencer, descriptor);
            }
            changed("runs", false);
            for (const std::string& each : nodes_) {
                changed("device " + each, false);
            }
            by_.end(fencer);
            ::sleep(connect_again_seconds);
        }
    }

private:
    // Until the connection ends. Devices come soon after Pacemaker's start, and seldom later; to
    // look for them may cost the fencer a question to each.
    void follow(stonith_t* fencer, int descriptor) {
        auto due = clock::now();
        std::chrono::seconds pause = devices_again_first;
        pollfd ready = {descriptor, POLLIN, 0};
        do {
            if (is_asked_to_look != 0) {
                is_asked_to_look = 0;
                due = clock::now();
                pause = devices_again_first;
            }
            if (clock::now() >= due) {
                look_for_devices(fencer);
                due = clock::now() + pause;
                pause = std::min(2 * pause, devices_again_last);
            }
            const auto left =
                std::chrono::ceil<std::chrono::milliseconds>(due - clock::now()).count();
            ready.revents = 0;
            wait_for_event(ready, std::max<std::int64_t>(left, 0));
        } while ((ready.revents & (POLLHUP | POLLERR | POLLNVAL)) == 0 && by_.dispatch(fencer));
    }

    void look_for_devices(stonith_t* fencer) {
        if (const std::string action = own_action(); action_ != action) {
            action_ = action;
            say("action " + action);
        }
        for (const std::string& each : nodes_) {
            stonith_key_value_t* devices = nullptr;
            const int count =
                by_.commands_of(fencer)->query(fencer, st_opt_sync_call | including_this_node,
                                               each.c_str(), &devices, query_seconds);
            std::string names = "names " + each;
            for (const stonith_key_value_t* at = devices; at != nullptr; at = at->next) {
                names += at->value != nullptr ? std::string(" ") + at->value : "";
            }
            by_.free_list(devices, 1, 1);
            say(names);
            changed("device " + each, count > 0);
        }
    }

    void changed(const std::string& what, bool is) {
        const auto [last, is_new] = said_.emplace(what, is);
        if (is_new || last->second != is) {
            last->second = is;
            say(what + (is ? " yes" : " no"));
        }
    }

    const fencing_library& by_;
    const std::vector<std::string> nodes_;
    std::map<std::string, bool> said_;
    std::string action_;
};

int fence(const fencing_library& by, const char* node, const char* action, int limit, int fresh) {
    stonith_t* const fencer = by.make();
    int descriptor = -1;
    if (fencer == nullptr ||
        by.commands_of(fencer)->connect(fencer, "lockstep-fence", &descriptor) != 0) {
        std::fputs("Pacemaker's fencer does not answer\n", stderr);
        return nobody_asked;
    }
    const int code =
        by.commands_of(fencer)->fence(fencer, st_opt_sync_call, node, action, limit, fresh);
    by.commands_of(fencer)->disconnect(fencer);
    by.end(fencer);
    if (code == 0) {
        return 0;
    }
    std::fprintf(stderr, "%s\n", std::strerror(std::abs(code)));
    return code == -ENODEV ? nobody_asked : 1;
}

} // namespace

int main(int count, char** words) {
    ::prctl(PR_SET_PDEATHSIG, SIGTERM);
    const std::string_view verb = count > 1 ? words[1] : "";
    if (!((verb == "watch" && count > 2) || (verb == "fence" && count == 6) ||
          (verb == "check" && count == 2))) {
        std::fputs("usage: lockstep-stonith watch NODE...\n"
                   "       lockstep-stonith fence NODE off|reboot LIMIT FRESH\n"
                   "       lockstep-stonith check\n",
                   stderr);
        return 2;
    }
    fencing_library by;
    if (const std::string problem = by.load(); !problem.empty()) {
        std::fprintf(stderr, "%s\n", problem.c_str());
        return library_unusable;
    }
    if (!by.is_loaded()) {
        std::fputs("there is no Pacemaker here\n", stderr);
        return nobody_asked;
    }
    if (verb == "check") {
        return 0;
    }
    if (verb == "watch") {
        watcher(by, {words + 2, words + count}).run();
    }
    return fence(by, words[2], words[3], seconds(words[4]), seconds(words[5]));
}
