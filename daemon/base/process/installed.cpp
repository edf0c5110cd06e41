#include "daemon/base/process/installed.hpp"

#include <unistd.h>

#include <cstdlib>
#include <sstream>

namespace lockstep::daemon {

bool has_program(const std::string& name) {
    if (name.find('/') != std::string::npos) {
        return ::access(name.c_str(), X_OK) == 0;
    }
    const char* const path = std::getenv("PATH"); // NOLINT(concurrency-mt-unsafe): nothing sets it
    std::istringstream directories(path != nullptr ? path : "/usr/sbin:/usr/bin:/sbin:/bin");
    for (std::string each; std::getline(directories, each, ':');) {
        if (::access(each.append("/").append(name).c_str(), X_OK) == 0) {
            return true;
        }
    }
    return false;
}

bool uses_rpm() {
    return !has_program("apt-get") && has_program("rpm");
}

std::string install_command(const std::string& packages) {
    return (has_program("apt-get")  ? "apt-get install "
            : has_program("dnf")    ? "dnf install "
            : has_program("zypper") ? "zypper install "
                                    : "install ") +
           packages;
}

} // namespace lockstep::daemon
