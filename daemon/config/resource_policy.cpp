#include "daemon/config/resource_policy.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "daemon/config/relation_check.hpp"

namespace lockstep::daemon {

namespace {

using settings::statement;

constexpr std::array<std::string_view, 13> words = {
    "promotion", "prefer",  "move-back", "on-no-quorum", "services", "score-delay", "watchdog",
    "placement", "exclude", "with",      "apart",        "after",    "rehearse"};
constexpr std::uint64_t score_delay_s_max = 3600;
constexpr std::array<std::string_view, 4> sections = {"common", "resource", "fencing", "handlers"};

// The value, as one of the words that a setting knows.
template <class Value, std::size_t Count>
result<Value> one_of(const statement& of,
                     const std::array<std::pair<std::string_view, Value>, Count>& known) {
    const auto value = settings::value_of(of);
    if (!value) {
        return tl::unexpected(value.error());
    }
    std::string all;
    for (const auto& [word, meaning] : known) {
        if (*value == word) {
            return meaning;
        }
        all += fmt::format("{}{}", all.empty() ? "" : ", ", word);
    }
    return fail(fmt::format("'{}' is one of {}, not '{}'", of.name(), all, *value), of.where);
}

bool is_for_node(const statement& of) {
    return of.name() == "score-delay" || of.name() == "watchdog";
}

result<> take_nodes(const statement& of, std::vector<std::string>& into) {
    if (of.words.size() == 1 || of.has_block) {
        return fail(fmt::format("'{}' has names of nodes", of.name()), of.where,
                    fmt::format("write: {} NODE...;", of.name()));
    }
    into.assign(of.words.begin() + 1, of.words.end());
    return {};
}

result<> take_relation(const statement& of, const std::string& resource, resource_policy& into) {
    if (resource.empty() || of.words.size() == 1 || of.has_block) {
        return fail(fmt::format("'{}' relates one resource to others", of.name()), of.where,
                    fmt::format("write: resource NAME {{ {} RESOURCE...; }}", of.name()));
    }
    auto& names = of.name() == "with" ? into.with : of.name() == "apart" ? into.apart : into.after;
    names.insert(names.end(), of.words.begin() + 1, of.words.end());
    return {};
}

result<> take_rehearsal_option(const statement& of, rehearsal_policy& into) {
    constexpr std::array<std::string_view, 4> options = {"check", "check-limit", "memory",
                                                         "processors"};
    if (of.name() == "check") {
        return settings::value_of(of).map([&into](const std::string& it) { into.check = it; });
    }
    if (of.name() == "check-limit") {
        return settings::number_of(of, 1, 86'400).map([&into](std::uint64_t it) {
            into.check_limit = std::chrono::seconds(it);
        });
    }
    if (of.name() == "memory" || of.name() == "processors") {
        return settings::number_of(of, 1, 1U << 24U).map([&](std::uint64_t it) {
            (of.name() == "memory" ? into.memory_mib : into.processors) =
                static_cast<std::uint32_t>(it);
        });
    }
    return settings::unknown_word(of, options);
}

result<> take_rehearsal(const statement& of, rehearsal_policy& into) {
    constexpr std::uint64_t day = 86'400;
    constexpr std::array<std::pair<std::string_view, std::uint64_t>, 4> intervals = {
        {{"daily", day}, {"weekly", 7 * day}, {"monthly", 30 * day}, {"never", 0}}};
    const statement head{of.words, of.where, false, {}};
    const auto seconds = one_of(head, intervals).or_else([&head](const error&) {
        return settings::number_of(head, 10, 366 * day);
    });
    if (!seconds) {
        return fail(
            "'rehearse' is daily, weekly, monthly, never, or a number of seconds from 10 to a year",
            of.where, "write: rehearse weekly;");
    }
    into.interval = std::chrono::seconds(*seconds);
    result<> done;
    for (const statement& each : of.block) {
        done = done.and_then([&] { return take_rehearsal_option(each, into); });
    }
    return done;
}

result<> take(const statement& of, const std::string& resource, resource_policy& into) {
    constexpr std::array<std::pair<std::string_view, bool>, 2> placements = {
        {{"ordered", false}, {"spread", true}}};
    constexpr std::array<std::pair<std::string_view, promotion>, 3> promotions = {
        {{"manual", promotion::manual},
         {"self", promotion::self},
         {"pacemaker", promotion::pacemaker}}};
    constexpr std::array<std::pair<std::string_view, bool>, 2> without_quorum = {
        {{"freeze", false}, {"fail", true}}};
    const auto keep = [](auto read, auto& value) -> result<> {
        if (!read) {
            return tl::unexpected(read.error());
        }
        value = *std::move(read);
        return {};
    };
    if (of.name() == "promotion") {
        return keep(one_of(of, promotions), into.by);
    }
    if (of.name() == "on-no-quorum") {
        return keep(one_of(of, without_quorum), into.fail_without_quorum);
    }
    if (of.name() == "move-back") {
        return keep(settings::flag_of(of), into.move_back);
    }
    if (of.name() == "placement") {
        return keep(one_of(of, placements), into.is_spread);
    }
    if (of.name() == "rehearse") {
        return take_rehearsal(of, into.rehearsal);
    }
    if (of.name() == "prefer" || of.name() == "exclude") {
        return take_nodes(of, of.name() == "prefer" ? into.prefer : into.exclude);
    }
    if (of.name() == "with" || of.name() == "apart" || of.name() == "after") {
        return take_relation(of, resource, into);
    }
    if (of.name() == "services" && !resource.empty()) {
        return keep(services::parse_services(of, resource), into.services).and_then([&] {
            return keep(services::parse_declarations(of), into.declared);
        });
    }
    if (is_for_node(of)) {
        return fail(fmt::format("'{}' applies to all resources", of.name()), of.where,
                    "write it into common");
    }
    return settings::unknown_word(of, words);
}

result<> take_all(const statement& of, const std::string& resource, resource_policy& into) {
    if (!of.has_block) {
        return fail(fmt::format("'{}' has a block", of.name()), of.where);
    }
    for (const statement& each : of.block) {
        // Those of handlers are read by whoever runs them.
        if (each.name() == "handlers") {
            continue;
        }
        if (is_for_node(each) && resource.empty()) {
            continue; // of all together
        }
        if (auto taken = take(each, resource, into); !taken) {
            return taken;
        }
    }
    if (into.by == promotion::pacemaker && !into.services.empty()) {
        return fail("services cannot be combined with promotion by Pacemaker", of.where,
                    "move the services to Pacemaker, or write: promotion self;");
    }
    return {};
}

result<> take_node_settings(const statement& common, std::chrono::seconds& score_delay,
                            std::string& watchdog) {
    for (const statement& each : common.block) {
        if (each.name() == "watchdog") {
            watchdog = settings::value_of(each).value_or("");
            if (!watchdog.starts_with('/')) {
                return fail("'watchdog' names one device with its whole path", each.where,
                            "write: watchdog /dev/watchdog;");
            }
        }
        if (each.name() == "score-delay") {
            const auto seconds = settings::number_of(each, 0, score_delay_s_max);
            if (!seconds) {
                return tl::unexpected(seconds.error());
            }
            score_delay = std::chrono::seconds(*seconds);
        }
    }
    return {};
}

} // namespace

result<policies> policies::read(const std::vector<settings::statement>& document) {
    policies all;
    std::map<std::string, std::string> places;
    for (const statement& each : document) {
        if (each.name() == "common") {
            if (auto taken = take_all(each, {}, all.common_); !taken) {
                return tl::unexpected(taken.error());
            }
            if (auto taken = take_node_settings(each, all.score_delay_, all.watchdog_); !taken) {
                return tl::unexpected(taken.error());
            }
        }
    }
    for (const statement& each : document) {
        if (each.name() == "resource") {
            if (each.words.size() != 2) {
                return fail("a resource has one name", each.where, "write: resource NAME { ... }");
            }
            const auto [policy, is_new] = all.resources_.emplace(each.words[1], all.common_);
            if (!is_new) {
                return fail(fmt::format("resource {} is there twice", each.words[1]), each.where);
            }
            places[each.words[1]] = each.where;
            if (auto taken = take_all(each, each.words[1], policy->second); !taken) {
                return tl::unexpected(taken.error());
            }
        } else if (std::find(sections.begin(), sections.end(), each.name()) == sections.end()) {
            return settings::unknown_word(each, sections);
        }
    }
    return check_relations(all.resources_, places).map([&all] { return std::move(all); });
}

std::uint32_t resource_policy::rank_of(const std::string& node) const {
    return static_cast<std::uint32_t>(std::ranges::find(prefer, node) - prefer.begin());
}

bool resource_policy::excludes(const std::string& node) const {
    return std::ranges::count(exclude, node) != 0;
}

const resource_policy& policies::of(const std::string& resource) const {
    const auto found = resources_.find(resource);
    return found != resources_.end() ? found->second : common_;
}

std::span<const std::string_view> policy_keywords() {
    return words;
}

std::string_view name_of(promotion by) {
    return by == promotion::self ? "self" : by == promotion::pacemaker ? "pacemaker" : "manual";
}

} // namespace lockstep::daemon
