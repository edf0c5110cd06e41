#include "agent/drbdsetup/engine_watch.hpp"

#include <algorithm>

namespace lockstep::drbdsetup {

namespace {

// Of all engines together.
constexpr std::int64_t answers_ms = 2000;

} // namespace

result<> engine_watch::ask(const std::string& name, watched& engine) const {
    if (engine.owes_answer) {
        // An answer that has come meanwhile is old, and only shows that it can be asked again.
        if (result<> late = hear(engine, now_ms()); !late && late.error().code == error_timed_out) {
            return late;
        }
    }
    control::request question;
    question.id = 1; // always the same, so that equal states are equal lines
    if (engine.client == nullptr || !engine.client->send(question)) {
        engine = {};
        result<client_pointer> begun = engine_client::begin(where_, name, now_ms());
        if (!begun) {
            return tl::unexpected<error>(begun.error());
        }
        engine.client = std::move(*begun);
        if (result<> sent = engine.client->send(question); !sent) {
            return sent;
        }
    }
    engine.owes_answer = true;
    return {};
}

result<> engine_watch::hear(watched& engine, std::int64_t deadline_ms) {
    if (!engine.greeted) {
        if (result<> greeted = engine.client->greeted(deadline_ms); !greeted) {
            return greeted;
        }
        engine.greeted = true;
    }
    result<std::string> line = engine.client->receive_line(deadline_ms);
    if (!line) {
        return tl::unexpected<error>(line.error());
    }
    engine.owes_answer = false;
    if (!engine.line.empty() && *line == engine.line) {
        return {};
    }
    result<control::server_message> message = engine.client->decode(*line);
    auto* const answer = message ? std::get_if<control::reply>(&*message) : nullptr;
    if (answer == nullptr || !answer->state) {
        return fail("The engine has answered with something else than its state");
    }
    engine.state = std::move(*answer->state);
    engine.line = std::move(*line);
    return {};
}

void engine_watch::look(std::vector<control::snapshot>& resources,
                        std::vector<std::string>& silent) {
    const std::vector<std::string> names = where_.resources();
    std::erase_if(all_, [&](const auto& each) {
        return !std::binary_search(names.begin(), names.end(), each.first);
    });
    std::vector<result<>> asked;
    asked.reserve(names.size());
    for (const std::string& name : names) {
        asked.push_back(ask(name, all_[name]));
    }
    resources.clear();
    silent.clear();
    const std::int64_t deadline = now_ms() + answers_ms;
    for (std::size_t at = 0; at < names.size(); ++at) {
        watched& engine = all_[names[at]];
        const result<> heard = asked[at] ? hear(engine, deadline) : asked[at];
        if (heard) {
            resources.push_back(engine.state);
        } else if (heard.error().code != error_no_engine &&
                   heard.error().code != error_engine_gone) {
            silent.push_back(names[at]);
        }
    }
}

} // namespace lockstep::drbdsetup
