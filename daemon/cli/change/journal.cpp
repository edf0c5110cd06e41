#include "daemon/cli/change/journal.hpp"

#include <algorithm>
#include <span>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace lockstep::change {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(precondition, name, arguments)

static void to_json(nlohmann::json& into, const action& it) {
    into = {{"name", it.name}, {"arguments", it.arguments}, {"text", it.text},
            {"runs", it.runs}, {"nodes", it.nodes},         {"absent", it.absent}};
    if (!it.condition.name.empty()) {
        into["condition"] = it.condition;
    }
}

// The journals of release 0.4.0 have no conditions.
static void from_json(const nlohmann::json& from, action& into) {
    from.at("name").get_to(into.name);
    from.at("arguments").get_to(into.arguments);
    from.at("text").get_to(into.text);
    from.at("runs").get_to(into.runs);
    from.at("nodes").get_to(into.nodes);
    from.at("absent").get_to(into.absent);
    into.condition = from.value("condition", precondition{});
}

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(step, forward, inverse, is_final)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(revision, term, count)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(journal, at, id, command, driver, now, steps, position,
                                   keeps_failure, failure, obstacle, is_stuck, awaited, warnings,
                                   deferred)

static bool is_valid(const action& it) {
    return it.runs <= place::nodes && it.absent <= if_offline::skipped &&
           (it.runs != place::driver_on_node || it.nodes.size() == 1);
}

static bool is_valid(const journal& it) {
    return it.now <= phase::kept && (!it.is_open() || it.position < it.steps.size()) &&
           std::ranges::all_of(
               it.steps,
               [](const step& each) { return is_valid(each.forward) && is_valid(each.inverse); }) &&
           std::ranges::all_of(it.deferred, [](const action& each) {
               return is_valid(each) && each.nodes.size() == 1;
           });
}

bool journal::can_be_put_back() const {
    return is_open() && std::ranges::none_of(std::span(steps).first(position + 1), &step::is_final);
}

const action& journal::current() const {
    return now == phase::forward ? steps.at(position).forward : steps.at(position).inverse;
}

std::string journal::progress_text() const {
    const auto is_shown = [](const step& each) { return !each.forward.name.empty(); };
    return now == phase::backward
               ? "[back] " + current().text
               : fmt::format("[{}/{}] {}",
                             std::ranges::count_if(std::span(steps).first(position + 1), is_shown),
                             std::ranges::count_if(steps, is_shown), current().text);
}

bool may_replace(const journal& stored, const journal& offered, revision base) {
    return stored.at <= base || stored == offered;
}

std::string encode(const journal& what) {
    return nlohmann::json(what).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

result<journal> decode_journal(std::string_view text) {
    if (text.size() > journal_bytes_max) {
        return fail(fmt::format("the steps of this change have {} KiB, and the limit is {} KiB",
                                text.size() >> 10U, journal_bytes_max >> 10U),
                    {}, "split the configuration into smaller files");
    }
    try {
        auto made = nlohmann::json::parse(text).get<journal>();
        return is_valid(made) ? result<journal>(std::move(made))
                              : fail("the journal of a change is damaged");
    } catch (const nlohmann::json::exception&) { // its text may quote a secret
        return fail("the journal of a change is damaged");
    }
}

} // namespace lockstep::change
