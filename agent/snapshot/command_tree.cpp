#include "agent/snapshot/command_tree.hpp"

#include <sys/prctl.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

namespace lockstep::snapshots {

namespace {

// It stops those children of `family` that it does not have yet, and says whether there were any.
bool stop_children(std::set<pid_t>& family, const std::set<pid_t>& spared) {
    bool has_grown = false;
    std::error_code failed;
    for (std::filesystem::directory_iterator each("/proc", failed), end; !failed && each != end;
         each.increment(failed)) {
        // The line is "PID (NAME) STATE PARENT ...", and the name may hold any character.
        std::string line;
        pid_t pid = 0;
        pid_t parent = 0;
        char state = 0;
        if (!(std::istringstream(each->path().filename()) >> pid)) {
            continue;
        }
        std::getline(std::ifstream(each->path() / "stat"), line, '\0');
        std::istringstream(line.substr(line.rfind(')') + 1)) >> state >> parent;
        if (family.contains(parent) && !spared.contains(pid) && family.insert(pid).second) {
            ::kill(pid, SIGSTOP);
            has_grown = true;
        }
    }
    return has_grown;
}

} // namespace

void adopt_orphans() {
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
}

void kill_descendants(const std::set<pid_t>& spared) {
    std::set<pid_t> family = {::getpid()};
    while (stop_children(family, spared)) {
    }
    family.erase(::getpid());
    for (const pid_t each : family) {
        ::kill(each, SIGKILL);
    }
}

} // namespace lockstep::snapshots
