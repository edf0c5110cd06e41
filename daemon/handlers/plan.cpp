#include "daemon/handlers/plan.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::handlers {

namespace {

std::vector<step> steps_of(std::span<const action> defaults) {
    std::vector<step> all;
    for (const action each : defaults) {
        all.push_back({each, {}});
    }
    return all;
}

std::string words_of(const std::vector<step>& steps) {
    std::vector<std::string> all;
    all.reserve(steps.size());
    for (const step& each : steps) {
        all.push_back(each.command.empty()
                          ? std::string(word_of(each.what))
                          : fmt::format("{} \"{}\"", word_of(each.what), each.command));
    }
    return all.empty() ? "nothing" : fmt::format("{}", fmt::join(all, ", "));
}

} // namespace

plan decide(const occasion& what, const rules& by) {
    const response said = by.response_to(what.what, what.resource);
    const handler_entry& entry = entry_of(what.what);
    plan made;
    made.require = said.require.value_or(std::vector<std::string>{});
    made.then = said.then.value_or(steps_of(entry.then));
    // The way out of the default actions is none of others.
    made.otherwise =
        said.otherwise.value_or(said.then ? std::vector<step>{} : steps_of(entry.otherwise));
    made.notify = said.notify.value_or(std::vector<addressee>{});
    made.limit = said.limit.value_or(limit_default);
    if (what.what == handler::local_io_error) {
        // The engine does it when the handler has ended, and not before.
        std::erase_if(made.then, [](const step& each) { return each.what == action::detach; });
    }
    return made;
}

plan with_unknown_rules() {
    return {};
}

std::vector<std::string> command_of(const step& what, const occasion& at) {
    switch (what.what) {
    case action::freeze:
        return {"drbdadm", "suspend-io", at.resource};
    case action::detach:
        return {"drbdadm", "detach", at.with_volume()};
    case action::demote:
        return {"drbdadm", "secondary", "--force", at.resource};
    case action::connect:
        return {"drbdadm", "connect", at.resource};
    default:
        return {};
    }
}

std::string text_of(const plan& what, const occasion& at) {
    std::string text = at.place() + "\n";
    for (const std::string& each : what.require) {
        text += fmt::format("require: {}\n", each);
    }
    text += fmt::format("then: {}\n", words_of(what.then));
    if (!what.otherwise.empty()) {
        text += fmt::format("otherwise: {}\n", words_of(what.otherwise));
    }
    text += "notify: log\n";
    for (const addressee& each : what.notify) {
        text += fmt::format("notify: {} {}\n", each.by == addressee::way::mail ? "mail" : "command",
                            each.to);
    }
    return text + fmt::format("limit: {} s\n", what.limit.count());
}

std::string default_of(const handler_entry& entry) {
    std::string text = "notify log";
    for (const action each : entry.then) {
        text += fmt::format(", then {}", word_of(each));
    }
    for (const action each : entry.otherwise) {
        text += fmt::format(", otherwise {}", word_of(each));
    }
    return text;
}

} // namespace lockstep::handlers
