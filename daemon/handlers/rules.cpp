#include "daemon/handlers/rules.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::handlers {

namespace {

using settings::statement;

tl::unexpected<error> unknown(const statement& of) {
    std::vector<std::string_view> known = {"notify", "limit"};
    known.insert(known.end(), cluster_events.begin(), cluster_events.end());
    for (const handler_entry& each : all_handlers()) {
        known.push_back(each.name);
    }
    return settings::unknown_word(of, known);
}

template <class Value>
void append(std::optional<std::vector<Value>>& to, Value what) {
    if (!to) {
        to.emplace();
    }
    to->push_back(std::move(what));
}

result<> take_notify(const statement& from, response& into) {
    if (from.words.size() == 2 && from.words[1] == "log" && !from.has_block) {
        into.notify.emplace();
        return {};
    }
    const bool is_mail = from.words.size() == 3 && from.words[1] == "mail";
    const bool is_command = from.words.size() == 3 && from.words[1] == "command";
    if (from.has_block || !(is_mail || is_command)) {
        return fail(
            "nobody is named to be notified", from.where,
            "write: notify mail ADDRESS; or notify command \"PROGRAM ...\"; or notify log;");
    }
    append(into.notify,
           addressee{is_mail ? addressee::way::mail : addressee::way::command, from.words[2]});
    return {};
}

result<> take_step(const statement& from, std::optional<std::vector<step>>& into) {
    const auto what = from.words.size() < 2 ? std::nullopt : action_called(from.words[1]);
    const std::size_t words = what == action::run ? 3 : 2;
    if (!what || from.words.size() != words || from.has_block) {
        return fail(fmt::format("'{}' is no action", fmt::join(from.words, " ")), from.where,
                    fmt::format("known are: {} \"PROGRAM ...\"", fmt::join(action_words(), " ")));
    }
    if (*what == action::nothing) {
        into.emplace();
    } else {
        append(into, step{*what, words == 3 ? from.words[2] : std::string()});
    }
    return {};
}

// A statement that may stand anywhere; false: it is none.
result<bool> take_common(const statement& from, response& into) {
    if (from.name() == "notify") {
        return take_notify(from, into).map([] { return true; });
    }
    if (from.name() == "limit") {
        const auto seconds = settings::number_of(from, 1, limit_max);
        if (!seconds) {
            return tl::unexpected(seconds.error());
        }
        into.limit = std::chrono::seconds(*seconds);
        return true;
    }
    return false;
}

result<> take_response(handler what, const statement& from, response& into) {
    if (!from.has_block || from.words.size() != 1) {
        return fail(fmt::format("'{}' has a block", from.name()), from.where,
                    fmt::format("write: {} {{ notify mail root; }}", from.name()));
    }
    for (const statement& each : from.block) {
        auto taken = take_common(each, into);
        if (taken && !*taken) {
            constexpr std::array<std::string_view, 5> known = {"notify", "limit", "then",
                                                               "otherwise", "require"};
            if (each.name() == "then") {
                taken = take_step(each, into.then).map([] { return true; });
            } else if (each.name() == "otherwise") {
                taken = take_step(each, into.otherwise).map([] { return true; });
            } else if (each.name() != "require") {
                return settings::unknown_word(each, known);
            } else if (!can_refuse(what)) {
                return fail(fmt::format("{} can't refuse anything", from.name()), each.where,
                            "write: then run \"PROGRAM ...\";");
            } else if (auto command = settings::value_of(each)) {
                append(into.require, *std::move(command));
            } else {
                return tl::unexpected(command.error());
            }
        }
        if (!taken) {
            return tl::unexpected(taken.error());
        }
    }
    return {};
}

result<> take_event(const statement& from, response& into) {
    if (!from.has_block || from.words.size() != 1) {
        return fail(fmt::format("'{}' has a block", from.name()), from.where,
                    fmt::format("write: {} {{ notify mail root; }}", from.name()));
    }
    for (const statement& each : from.block) {
        const auto taken = take_common(each, into);
        if (!taken) {
            return tl::unexpected(taken.error());
        }
        if (!*taken) {
            return settings::unknown_word(each, std::array<std::string_view, 2>{"notify", "limit"});
        }
    }
    return {};
}

// A section of handlers, for all resources or for one.
template <class Scope>
result<> take_section(const statement& from, Scope& into) {
    if (!from.has_block || from.words.size() != 1) {
        return fail("'handlers' has a block", from.where,
                    "write: handlers { split-brain { notify mail root; } }");
    }
    for (const statement& each : from.block) {
        if (std::ranges::count(cluster_events, each.name()) != 0) {
            if (auto taken = take_event(each, into.by_event[each.name()]); !taken) {
                return taken;
            }
            continue;
        }
        const auto what = handler_called(each.name());
        const auto taken =
            what ? take_response(*what, each, into.by_handler[*what]).map([] { return true; })
                 : take_common(each, into.every);
        if (!taken) {
            return tl::unexpected(taken.error());
        }
        if (!*taken) {
            return unknown(each);
        }
    }
    return {};
}

// What one has said is not mixed with what the next one says.
template <class Value>
void complete(std::optional<Value>& what, const std::optional<Value>& by) {
    if (!what) {
        what = by;
    }
}

// `blocks_of` returns a scope's map of the blocks that `key` may name.
response combined_response(const auto& key, const std::string& resource, const rules& by,
                           auto blocks_of) {
    std::vector<const response*> in_order;
    const auto add = [&](const auto& scope) {
        if (const auto found = blocks_of(scope)->find(key); found != blocks_of(scope)->end()) {
            in_order.push_back(&found->second);
        }
        in_order.push_back(&scope.every);
    };
    if (const auto own = by.by_resource.find(resource); own != by.by_resource.end()) {
        add(own->second);
    }
    add(by);
    response all;
    for (const response* const each : in_order) {
        complete(all.notify, each->notify);
        complete(all.then, each->then);
        complete(all.otherwise, each->otherwise);
        complete(all.require, each->require);
        complete(all.limit, each->limit);
    }
    return all;
}

} // namespace

response rules::response_to(handler what, const std::string& resource) const {
    return combined_response(what, resource, *this,
                             [](const auto& scope) { return &scope.by_handler; });
}

audience rules::audience_of(const std::string& event, const std::string& resource) const {
    const response said = combined_response(event, resource, *this,
                                            [](const auto& scope) { return &scope.by_event; });
    return {said.notify.value_or(std::vector<addressee>{}), said.limit.value_or(limit_default)};
}

result<rules> read_rules(const std::vector<statement>& document) {
    rules all;
    for (const statement& section : document) {
        if (section.name() == "handlers") {
            if (auto taken = take_section(section, all); !taken) {
                return tl::unexpected(taken.error());
            }
        }
        const bool is_resource = section.name() == "resource" && section.words.size() == 2;
        if (!is_resource && section.name() != "common") {
            continue;
        }
        for (const statement& each : section.block) {
            if (each.name() != "handlers") {
                continue;
            }
            auto taken = is_resource ? take_section(each, all.by_resource[section.words[1]])
                                     : take_section(each, all);
            if (!taken) {
                return tl::unexpected(taken.error());
            }
        }
    }
    return all;
}

} // namespace lockstep::handlers
