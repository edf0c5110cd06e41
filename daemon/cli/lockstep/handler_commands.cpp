#include "daemon/cli/lockstep/handler_commands.hpp"

#include <unistd.h>

#include <array>
#include <charconv>
#include <cstdlib>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agent/daemon_client/client.hpp"
#include "daemon/config/secrets.hpp"
#include "daemon/handlers/plan.hpp"
#include "daemon/handlers/this_node.hpp"

namespace lockstep::daemon {

namespace {

constexpr std::chrono::seconds ask_again_after{1};

void complain(const std::string& text) {
    fmt::print(stderr, "lockstep: {}\n", text);
}

std::string name_of_this_node() {
    std::array<char, 256> name = {};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

std::string json_of(const handlers::plan& plan, const handlers::occasion& at) {
    using nlohmann::json;
    const auto calls = [&at](const std::vector<handlers::step>& steps) {
        json all = json::array();
        for (const handlers::step& each : steps) {
            if (const auto words = handlers::command_of(each, at); !words.empty()) {
                all.push_back(words);
            }
        }
        return all;
    };
    const json made = {{"calls", calls(plan.then)},
                       {"calls-after-failure", calls(plan.otherwise)},
                       {"addressees", plan.notify.size()},
                       {"text", text_of(plan, at)}};
    return made.dump(2, ' ', false, json::error_handler_t::replace) + "\n";
}

} // namespace

handler_commands::handler_commands(CLI::App& program) {
    add(program, "fence-peer", "waits until the lost peer is fenced or outdated")->callback([this] {
        is_fence_peer_ = true;
    });
    for (const handlers::handler_entry& each : handlers::all_handlers()) {
        CLI::App* const made = add(program, each.name, std::string(each.when));
        made->footer(fmt::format("Default action, unless lockstep.conf(5) sets another: {}.",
                                 default_of(each)));
        made->callback([this, what = each.what] { given_ = what; });
        made->add_flag("--dry-run", only_show_, "print what would be done, and do nothing");
        made->add_flag("--json", as_json_, "for programs")->needs("--dry-run");
        made->add_option("--settings", settings_file_, "lockstep.conf")->capture_default_str();
    }
}

CLI::App* handler_commands::add(CLI::App& program, std::string_view name,
                                const std::string& about) {
    CLI::App* const made = program.add_subcommand(std::string(name), about);
    made->add_option("RESOURCE", resource_, "its name in drbd.conf")
        ->envname("DRBD_RESOURCE")
        ->required();
    return made;
}

int handler_commands::run() const {
    return is_fence_peer_ ? fence_peer() : respond(*given_);
}

// Waits as long as it takes, and asks a daemon that was restarted again: the engine asks no second
// time, and what it has frozen stays so until there is an answer.
int handler_commands::fence_peer() const {
    request what;
    what.what = verb::fence_peer;
    what.resource = resource_;
    if (const char* reason = std::getenv("DRBD_FENCE_REASON")) {
        what.reason = reason_of(reason);
    }
    const auto take = [](const char* variable, auto& number) {
        if (const char* const value = std::getenv(variable)) {
            const std::string_view text = value;
            std::from_chars(text.data(), text.data() + text.size(), number);
        }
    };
    take("LOCKSTEP_LINK", what.link);
    take("LOCKSTEP_CALL", what.call);
    std::string told;
    for (;;) {
        const auto said = ask(what, std::nullopt);
        if (said) {
            if (!said->text.empty()) {
                complain(said->text);
            }
            return said->code;
        }
        if (std::exchange(told, said.error().text()) != said.error().text()) {
            complain(said.error().text());
        }
        std::this_thread::sleep_for(ask_again_after);
    }
}

int handler_commands::respond(handlers::handler to) const {
    const handlers::occasion at = handlers::read_occasion(
        to, name_of_this_node(), resource_, [](const char* name) { return std::getenv(name); });
    const auto rules = settings::read_source(settings_file_).and_then([this](const auto& text) {
        return settings::parse_document(text, settings_file_)
            .and_then(handlers::read_rules)
            .map_error([&text](const error& why) { return settings::without_secrets(why, text); });
    });
    const handlers::plan plan =
        rules ? handlers::decide(at, *rules) : handlers::with_unknown_rules();
    handlers::this_node node;
    if (!rules) {
        complain(rules.error().text());
        node.log(true,
                 fmt::format("only notifications are sent, because the settings are not valid: {}",
                             rules.error().text()));
    }
    if (only_show_) {
        fmt::print("{}", as_json_ ? json_of(plan, at) : text_of(plan, at));
        return rules ? 0 : 1;
    }
    return handlers::carry_out(plan, at, node);
}

} // namespace lockstep::daemon
