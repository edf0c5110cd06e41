#include "daemon/supervision/verdict_changes.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace lockstep::supervision {

namespace {

// These words are sent as the state of a notice, also by release 0.3.0.
constexpr std::array<std::pair<verdict_level, std::string_view>, 4> level_words = {
    {{verdict_level::safe, "Safe"},
     {verdict_level::in_sync, "In sync"},
     {verdict_level::not_safe, "Not safe"},
     {verdict_level::needs_somebody, "Not safe, and needs somebody"}}};
using level_word = decltype(level_words)::value_type;

verdict_level level_for(const status::verdict& verdict, bool is_failure_known) {
    return verdict.how == urgency::at_once                   ? verdict_level::needs_somebody
           : verdict.is_safe()                               ? verdict_level::safe
           : verdict.after_loss == status::takeover::by_hand ? verdict_level::in_sync
           : verdict.is_after_failure && is_failure_known    ? verdict_level::after_failure
                                                             : verdict_level::not_safe;
}

bool is_unsafe(std::optional<verdict_level> level) {
    return level > verdict_level::in_sync;
}

instant must_last(std::optional<verdict_level> settled, verdict_level level) {
    return !settled                              ? (is_unsafe(level) ? first_verdict_lasts : 0)
           : is_unsafe(level) && level < settled ? lesser_verdict_lasts
                                                 : verdict_lasts;
}

} // namespace

std::optional<verdict_level> level_of(const notice& what) {
    const auto* const found = std::ranges::find(level_words, what.state, &level_word::second);
    return found != level_words.end() ? std::optional(found->first) : std::nullopt;
}

std::vector<notice> verdict_changes::observe(const std::map<std::string, status::verdict>& verdicts,
                                             instant now, const failure_audience& knows_failures) {
    std::erase_if(resources_, [&](const auto& each) { return !verdicts.contains(each.first); });
    std::vector<notice> all;
    is_waiting_ = false;
    for (const auto& [name, verdict] : verdicts) {
        history& its = resources_[name];
        // The failure itself has been reported, unless the service was down since, or this daemon
        // is new.
        const bool is_failure_known = its.settled && its.settled != verdict_level::needs_somebody &&
                                      knows_failures && knows_failures(name);
        const verdict_level level = level_for(verdict, is_failure_known);
        // A service that keeps failing alternates between two unsafe states.
        const bool was_unsafe = its.latest != its.settled && is_unsafe(its.latest);
        if (std::exchange(its.latest, level) != level && !(was_unsafe && is_unsafe(level))) {
            its.since = now;
        }
        if (level == its.settled) {
            continue;
        }
        if (now < its.since + must_last(its.settled, level)) {
            is_waiting_ = true;
            continue;
        }
        const bool is_news =
            level != verdict_level::after_failure && (its.settled || is_unsafe(level));
        its.settled = level;
        if (is_news) {
            const std::string word(
                std::ranges::find(level_words, level, &level_word::first)->second);
            all.push_back({0, "verdict", name, word, verdict.sentence, "verdict " + name, word});
        }
    }
    return all;
}

} // namespace lockstep::supervision
