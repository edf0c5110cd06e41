#include "daemon/lockstepd/apply_helper.hpp"

#include <fstream>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/log/log.hpp"
#include "kernel/base/program.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

constexpr std::chrono::seconds apply_helper_limit{300};

static std::vector<std::string> apply_here(const std::string& action, const daemon_settings& with) {
    return {helper_program("lockstep-setup"),
            "apply-here",
            action,
            "--state-directory=" + with.state_directory,
            "--drbd-conf=" + with.config_file,
            "--settings=" + with.policy_file,
            "--drbdadm=" + with.drbdadm};
}

// The file is that of daemon/cli/versions/version_store.hpp. While an installation is incomplete,
// the node counts as behind, and repeats it.
installed_version find_installed_version(const daemon_settings& settings) {
    std::uint64_t id = 0;
    std::uint64_t previous = 0;
    unsigned phase = 0; // writing, written, adjusted
    if (!(std::ifstream(settings.state_directory + "/versions/progress") >> std::hex >> id >>
          previous >> phase)) {
        return {};
    }
    if (phase == 0) {
        std::vector<std::string> words = apply_here("finish", settings);
        words.insert(words.begin(), {"timeout", "20"});
        if (const auto end = run_and_collect({.words = words}); !end || end->exit_code != 0) {
            log_error("an interrupted lockstep apply cannot be completed: " +
                      (end ? end->text : end.error().text()));
            return {};
        }
    }
    return {id, phase == 2};
}

result<apply::version> load_installed_version(const daemon_settings& settings) {
    return read_file_unchanged(fmt::format("{}/versions/{:016x}", settings.state_directory,
                                           find_installed_version(settings).id))
        .and_then(apply::decode_version);
}

// A helper that hangs must not make the repeated requests of the other nodes pile up.
void apply_helper::run(std::string input, const on_end& ended) {
    if (jobs_.size() < 2 || jobs_.back().first != input) {
        jobs_.emplace_back().first = std::move(input);
    }
    jobs_.back().second.push_back(ended);
    if (jobs_.size() == 1) {
        run_first();
    }
}

void apply_helper::run_first() {
    const auto ended = [this](const services::program_slot::program_end& end) {
        const std::vector<on_end> waiting = std::move(jobs_.front().second);
        jobs_.pop_front();
        if (!jobs_.empty()) {
            run_first();
        }
        for (const on_end& each : waiting) {
            each(end.how.exit_code == 0
                     ? result<std::string>(end.printed)
                     : fail(end.how.exit_code == 1 ? end.how.complaint : end.how.text()));
        }
    };
    slot_.run({apply_here(action_, env_.settings),
               std::move(jobs_.front().first),
               {},
               apply_helper_limit},
              ended);
}

} // namespace lockstep::daemon
