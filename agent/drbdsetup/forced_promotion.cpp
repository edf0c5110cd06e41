#include "agent/drbdsetup/forced_promotion.hpp"

#include <cstdio>
#include <filesystem>

#include "kernel/base/program.hpp"

namespace lockstep::drbdsetup {

bool daemon_refuses_force(const std::string& resource) {
    constexpr int daemon_objects = 3;
    std::error_code ignored;
    const std::string program =
        std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("lockstep");
    const auto ended =
        run_and_collect({.words = {program, "--wait", "5", "may-force", "--", resource}});
    if (!ended || ended->exit_code != daemon_objects) {
        return false;
    }
    std::fputs(ended->text.c_str(), stderr);
    return true;
}

} // namespace lockstep::drbdsetup
