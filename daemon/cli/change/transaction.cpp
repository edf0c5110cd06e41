#include "daemon/cli/change/transaction.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::change {

namespace {

class transaction {
public:
    transaction(journal& it, site& where) : it_(it), site_(where), base_(it.at) {
        it_.at = {it_.at.term + 1, 0};
        it_.driver = site_.self();
        it_.obstacle.clear();
        it_.awaited.clear();
        it_.is_stuck = false;
    }

    result<> run() {
        skip_empty_actions();
        result<> done = store();
        while (done && !it_.driver.empty()) {
            done = advance().and_then([this] { return store(); });
        }
        return done;
    }

private:
    result<> store() {
        ++it_.at.count;
        return site_.store(it_, std::exchange(base_, it_.at)).map([this](auto online) {
            online_ = std::move(online);
        });
    }

    result<> advance() {
        const auto due = std::ranges::find_if(
            it_.deferred, [this](const action& each) { return online_.contains(each.nodes[0]); });
        if (due != it_.deferred.end()) {
            return run_deferred(due);
        }
        if (!it_.is_open() || is_for_another_node()) {
            it_.driver.clear();
            return {};
        }
        return attempt();
    }

    // It cannot be undone or repeated for ever, so its failure is only a warning.
    result<> run_deferred(std::vector<action>::iterator due) {
        site_.tell(fmt::format("[{} is back] {}", due->nodes[0], due->text));
        if (result<> done = site_.perform(*due, it_); !done && done.error().code == code_lost) {
            return done;
        } else if (!done) {
            it_.warnings.push_back(fmt::format("{}: {}", due->text, done.error().text()));
        }
        it_.deferred.erase(due);
        return {};
    }

    bool is_for_another_node() const {
        const action& next = it_.current();
        return next.runs == place::driver_on_node && next.nodes[0] != site_.self() &&
               online_.contains(next.nodes[0]);
    }

    result<> attempt() {
        site_.tell(it_.progress_text());
        action next = it_.current();
        const std::vector<std::string> offline = offline_among(next.nodes);
        if (!offline.empty() && next.absent == if_offline::needed) {
            lack(offline);
            return {};
        }
        std::erase_if(next.nodes, [this](const auto& each) { return !online_.contains(each); });
        result<> done = check_condition(next).and_then([&] {
            return offline.empty() || !next.nodes.empty() ? site_.perform(next, it_) : result<>{};
        });
        if (done) {
            defer(next, offline);
            complete_action();
            skip_empty_actions();
            return {};
        }
        if (done.error().code == code_lost) {
            return done;
        }
        // The failure may only mean that one of the nodes has just been lost. If it is a full disk
        // that also fails the store, the other nodes must still learn of it.
        if (result<> stored = store(); !stored && stored.error().code == code_lost) {
            return stored;
        }
        if (offline_among(next.nodes).empty()) {
            handle(done.error());
        }
        return {};
    }

    result<> check_condition(const action& of) {
        return of.condition.name.empty()
                   ? result<>{}
                   : site_.perform({of.condition.name, of.condition.arguments, of.text}, it_);
    }

    std::vector<std::string> offline_among(std::vector<std::string> nodes) const {
        std::erase_if(nodes, [this](const std::string& each) { return online_.contains(each); });
        return nodes;
    }

    void defer(action what, const std::vector<std::string>& offline) {
        for (const std::string& each :
             what.absent == if_offline::deferred ? offline : std::vector<std::string>{}) {
            what.nodes = {each};
            what.condition = {};
            it_.deferred.push_back(what);
        }
    }

    bool may_turn() const { return it_.now == phase::forward && it_.can_be_put_back(); }

    void lack(const std::vector<std::string>& offline) {
        const std::string why = fmt::format("{} {} offline", fmt::join(offline, " and "),
                                            offline.size() == 1 ? "is" : "are");
        if (may_turn()) {
            it_.keeps_failure =
                false; // the action may have stopped anywhere, as with I/O suspended
            return turn(why);
        }
        it_.awaited = offline;
        stop(why);
    }

    void handle(const error& why) {
        if (why.code != code_not_yet && may_turn()) {
            return turn(why.text());
        }
        it_.is_stuck = why.code != code_not_yet;
        stop(why.text());
    }

    void stop(std::string why) {
        it_.obstacle = std::move(why);
        it_.driver.clear();
    }

    void turn(std::string why) {
        it_.failure = std::move(why);
        it_.keeps_failure ? end(phase::kept) : void(it_.now = phase::backward);
        skip_empty_actions();
    }

    void complete_action() {
        if (it_.now == phase::forward) {
            it_.position + 1 == it_.steps.size() ? end(phase::finished) : void(++it_.position);
        } else {
            it_.position == 0 ? end(phase::put_back) : void(--it_.position);
        }
    }

    void skip_empty_actions() {
        while (it_.is_open() && it_.current().name.empty()) {
            complete_action();
        }
    }

    void end(phase how) {
        it_.now = how;
        it_.steps.clear();
        it_.position = 0;
    }

    journal& it_;
    site& site_;
    revision base_;
    std::set<std::string> online_;
};

} // namespace

journal following(const journal& last, std::uint64_t id, std::string command,
                  std::vector<step> steps) {
    return {.at = last.at,
            .id = id,
            .command = std::move(command),
            .now = steps.empty() ? phase::finished : phase::forward,
            .steps = std::move(steps),
            .deferred = last.deferred};
}

result<> drive(journal& it, site& where) {
    return transaction(it, where).run();
}

bool should_take_over(const journal& it, const std::string& self,
                      const std::set<std::string>& online) {
    const auto is_online = [&online](const std::string& node) { return online.contains(node); };
    if (!it.is_open()) {
        return std::ranges::any_of(it.deferred,
                                   [&self](const action& each) { return each.nodes[0] == self; });
    }
    const action& next = it.current();
    return !it.is_stuck && std::ranges::all_of(it.awaited, is_online) &&
           (next.runs != place::driver_on_node || next.nodes[0] == self ||
            !is_online(next.nodes[0]));
}

} // namespace lockstep::change
