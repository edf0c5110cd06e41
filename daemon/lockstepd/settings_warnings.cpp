#include "daemon/lockstepd/settings_warnings.hpp"

#include <utility>

#include <fmt/format.h>

#include "agent/drbdadm/handlers.hpp"
#include "daemon/base/log/log.hpp"
#include "daemon/lint/agents.hpp"

namespace lockstep::daemon {

settings_warnings::settings_warnings(const node_environment& env)
    : env_(env), asking_(env.loop, lint::meta_data_bytes_max) {}

// The fencer compares the options of its own agents.
void settings_warnings::examine(std::string text,
                                const std::vector<settings::statement>& document) {
    text_ = std::move(text);
    around_.nodes.clear();
    for (const corosync::cluster_node& each : env_.cluster.nodes) {
        around_.nodes.push_back(env_.cluster.name_of(each.id));
    }
    around_.has_sendmail = drbdadm::can_be_run("sendmail");
    agents_to_ask_ = lint::resource_agents_in(document);
    asking_.cancel();
    ask_next_agent();
}

void settings_warnings::ask_next_agent() {
    if (agents_to_ask_.empty()) {
        report();
        return;
    }
    const std::string agent = agents_to_ask_.extract(agents_to_ask_.begin()).value();
    asking_.run(lint::meta_data_program(agent), [this, agent](const auto& end) {
        lint::note_meta_data(agent, end.how, end.printed, around_);
        ask_next_agent();
    });
}

void settings_warnings::report() {
    constexpr std::size_t logged_max = 20;
    const auto all = lint::find_mistakes(text_, env_.settings.policy_file, around_);
    for (const lint::mistake& each : std::span(all).first(std::min(all.size(), logged_max))) {
        log_notice("warning: " + each.what.text());
    }
    faults_.clear();
    if (!all.empty()) {
        const error& first = all.front().what;
        faults_.push_back(
            {"configuration", "",
             fmt::format("{}: {}{}", first.where, first.what,
                         all.size() > 1 ? fmt::format(" (and {} more)", all.size() - 1) : ""),
             "Run lockstep doctor there, correct the file, and apply or reload it",
             supervision::severity::degraded});
    }
}

} // namespace lockstep::daemon
