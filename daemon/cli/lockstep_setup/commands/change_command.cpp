#include "daemon/cli/lockstep_setup/commands/change_command.hpp"

#include <array>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/json_output.hpp"
#include "daemon/cli/lockstep_setup/transaction/journal_store.hpp"
#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

static nlohmann::json json_of_change(const change::journal& it) {
    constexpr std::array states = {"running", "putting-back", "finished", "put-back", "kept"};
    std::set<std::string> behind;
    for (const change::action& each : it.deferred) {
        behind.insert(each.nodes[0]);
    }
    return {{"command", it.command},
            {"state", it.id == 0 ? "none" : states.at(static_cast<std::size_t>(it.now))},
            {"step", it.is_open() ? it.progress_text() : ""},
            {"driver", it.driver},
            {"failure", it.failure},
            {"obstacle", it.obstacle},
            {"awaited", it.awaited},
            {"behind", behind}};
}

static std::string text_of_change(const change::journal& it) {
    std::string text =
        it.id == 0     ? "The cluster has had no change yet."
        : it.is_open() ? unfinished(it).text()
        : it.now == change::phase::finished
            ? fmt::format("The last change has finished: lockstep {}", it.command)
            : fmt::format("The last change has failed, and was {}put back: lockstep {}\n{}",
                          it.now == change::phase::kept ? "not " : "", it.command, it.failure);
    for (const std::string& each : it.warnings) {
        text += "\nWarning: " + each;
    }
    for (const change::action& each : it.deferred) {
        text += fmt::format("\nWhen {} is back: {}.", each.nodes[0], each.text);
    }
    return printable(text);
}

// Without a majority, this node's copy is all that it can show.
result<> show_or_end_change(const change_command_options& how) {
    return ask_for_places().and_then([&how](const daemon_places& places) {
        if (how.undoes || how.abandons) {
            nlohmann::json ignored;
            change_session session(places, {}, {}, ignored);
            return how.undoes ? session.put_back() : session.abandon();
        }
        const auto seen = look_at_change(places);
        const change::journal it = seen ? seen->it : load_journal(places.state_directory);
        if (!seen) {
            fmt::print(stderr, "lockstep: warning: this may be out of date: {}\n",
                       printable(seen.error().what));
        }
        how.as_json ? print_json(json_of_change(it)) : fmt::print("{}\n", text_of_change(it));
        return result<>{};
    });
}

} // namespace lockstep::daemon
