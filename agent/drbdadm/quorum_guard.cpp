#include "agent/drbdadm/quorum_guard.hpp"

#include <filesystem>

#include <fmt/format.h>

#include "agent/config/sites.hpp"
#include "kernel/base/program.hpp"

namespace lockstep::drbdadm {

bool daemon_refuses_stop(const session& run, const config::resource& owner) {
    constexpr int daemon_objects = 3;
    const std::string_view name = run.request.what->name;
    const bool takes_vote =
        name == "down" || name == "detach" || (name == "disconnect" && !run.request.peer);
    // The only options of these commands force them.
    if (!takes_vote || !run.request.passed.empty() || run.dry() || !owner.is_mesh() ||
        !config::has_local_failover(owner)) {
        return false;
    }
    std::error_code ignored;
    const std::string program =
        std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("lockstep");
    const auto ended = run_and_collect({.words = {program, "may-stop", "--", owner.name}});
    if (!ended || ended->exit_code != daemon_objects) {
        return false;
    }
    fmt::print(stderr, "{}To do it nevertheless, run {} {}\n", ended->text,
               name == "down" ? "drbdsetup down" : fmt::format("drbdadm {} --force", name),
               owner.name);
    return true;
}

} // namespace lockstep::drbdadm
