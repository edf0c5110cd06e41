#include "daemon/cli/lockstep_setup/transaction/driver.hpp"

#include <syslog.h>

#include <algorithm>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"
#include "daemon/cli/lockstep_setup/transaction/interrupt.hpp"
#include "daemon/cli/lockstep_setup/transaction/journal_store.hpp"
#include "daemon/cli/setup/present_status.hpp"

namespace lockstep::daemon {

namespace {

using std::chrono::steady_clock;

// A new view takes a few seconds, and so does the restart of a daemon.
constexpr std::chrono::seconds majority_awaited_for{60};
constexpr std::chrono::milliseconds asked_again_after{200};
constexpr std::chrono::seconds wait_shown_after{2};

tl::unexpected<error> taken_over() {
    return fail("another change or another command has taken over meanwhile", {},
                "lockstep change shows it", change::code_lost);
}

// Repeats the attempt while the cluster cannot be reached.
auto with_patience(const bool& gives_up, const auto& attempt) {
    for (const auto deadline = steady_clock::now() + majority_awaited_for;;
         std::this_thread::sleep_for(asked_again_after)) {
        auto done = attempt();
        if (done || done.error().code != change::code_lost || gives_up ||
            steady_clock::now() > deadline) {
            return done;
        }
    }
}

result<status::cluster_status> status_with_majority() {
    auto said = setup::present_status();
    return said && said->majority
               ? std::move(said)
               : fail(said ? "this node has lost the majority" : said.error().what, {},
                      "see lockstep status", change::code_lost);
}

} // namespace

std::set<std::string> online_voters(const status::cluster_status& cluster) {
    std::set<std::string> all;
    for (const status::cluster_status::voter& each : cluster.voters) {
        if (each.here) {
            all.insert(each.name);
        }
    }
    return all;
}

result<> driver::run(change::journal& it) {
    link_.term = it.at.term + 1;
    journal_ = &it;
    is_superseded_ = false;
    copies.clear();
    may_have_predecessor_ = !it.driver.empty();
    const interrupt_handler handler;
    return lock_as_driver(link_.term).and_then([&](const owned_fd&) {
        return change::drive(it, *this);
    });
}

result<> driver::run_alone(const change::action& what) {
    change::journal none{.command = what.text};
    journal_ = &none;
    link_.term = 0;
    result<> done = run_in_driver(what, *this);
    journal_ = nullptr;
    return done;
}

// A driver that still lives notices the new term within moments, and its action must end first.
result<> driver::await_predecessor() {
    if (!std::exchange(may_have_predecessor_, false)) {
        return {};
    }
    return await(std::chrono::seconds(300), [this](const status::cluster_status&) {
        return link_.call(read_journal::name, read_journal{false, link_.term - 1}, {})
            .map([](const auto& all) {
                for (const auto& [node, reply] : all) {
                    if (reply.answer.is_object() && reply.answer.value("has_driver", false)) {
                        return "the end of the earlier command on " + node;
                    }
                }
                return std::string();
            });
    });
}

void driver::tell(const std::string& line) {
    fmt::print("{}\n", printable(line));
    std::fflush(stdout);
    ::syslog(LOG_DAEMON | LOG_NOTICE, "lockstep %s: %s", printable_line(journal_->command).c_str(),
             printable_line(line).c_str());
}

void driver::warn(const std::string& text) {
    if (std::ranges::count(journal_->warnings, text) == 0) {
        journal_->warnings.push_back(text);
    }
}

result<> driver::check() {
    if (take_interrupt()) {
        is_superseded_ = journal_->now != change::phase::forward || !journal_->can_be_put_back();
        return fail("it was interrupted", {}, {}, is_superseded_ ? change::code_lost : 0);
    }
    if (link_.term != 0 && steady_clock::now() >= next_check_) {
        next_check_ = steady_clock::now() + asked_again_after;
        is_superseded_ |= load_journal(places_.state_directory).at.term > link_.term;
    }
    return is_superseded_ ? taken_over() : result<>{};
}

result<status::cluster_status> driver::cluster() {
    return with_patience(is_superseded_, [this] { return check().and_then(status_with_majority); });
}

result<>
driver::await(std::chrono::seconds limit,
              const std::function<result<std::string>(const status::cluster_status&)>& pending) {
    const auto began = steady_clock::now();
    auto changed_at = began;
    std::string awaited;
    std::string told;
    for (;;) {
        const auto now_is = cluster().and_then(pending);
        if (!now_is || now_is->empty()) {
            return now_is.map([](const std::string&) {});
        }
        const auto now = steady_clock::now();
        changed_at = std::exchange(awaited, *now_is) != *now_is ? now : changed_at;
        if (now - changed_at > limit) {
            return fail(fmt::format("it has waited {} s in vain for {}", limit.count(), awaited),
                        {}, "see lockstep status");
        }
        if (now - began > wait_shown_after && std::exchange(told, awaited) != awaited) {
            tell("  Waiting for " + awaited + ".");
        }
        std::this_thread::sleep_for(
            std::chrono::milliseconds(now - began > 5 * wait_shown_after ? 500 : 50));
    }
}

result<std::set<std::string>> driver::store(const change::journal& what, change::revision base) {
    return with_patience(is_superseded_, [&] { return try_store(what, base); });
}

// A node that cannot store its copy must not keep the others from repairing the cluster.
result<std::set<std::string>> driver::try_store(const change::journal& what,
                                                change::revision base) {
    const write_journal call{change::encode(what), base.term, base.count};
    const auto replies = change::decode_journal(call.text).and_then(
        [&](const auto&) { return cluster_link().call(write_journal::name, call, {}); });
    const auto cluster = replies.and_then([](const auto&) { return status_with_majority(); });
    if (!cluster) {
        return tl::unexpected(cluster.error());
    }
    std::set<std::string> online;
    std::string problems;
    std::size_t failures = 0;
    for (const auto& [node, reply] : *replies) {
        if (reply.answer == false) {
            is_superseded_ = true;
            return taken_over();
        }
        online.insert(node);
        if (!reply.problem.empty() && !reply.is_too_old) {
            problems += fmt::format("\non {}: {}", node, reply.problem);
            failures += node == self() ? replies->size() : 1;
        }
    }
    if (2 * failures >= replies->size()) {
        return fail("the progress cannot be stored:" + problems);
    }
    return std::ranges::includes(online, online_voters(*cluster))
               ? result<std::set<std::string>>(online)
               : fail("a node has just joined", {}, {}, change::code_lost);
}

result<> driver::perform(const change::action& what, change::journal&) {
    return with_patience(is_superseded_, [&] {
        result<> done = check().and_then([this] { return await_predecessor(); }).and_then([&] {
            return what.runs == change::place::nodes
                       ? link_.answers(what.name, json_in(what.arguments), what.nodes)
                             .map([](const auto&) {})
                       : run_in_driver(what, *this);
        });
        // The next step may be one that cannot be put back.
        if (done && journal_->now == change::phase::forward && journal_->can_be_put_back() &&
            take_interrupt()) {
            return result<>(fail("it was interrupted"));
        }
        // A command that an action runs fails without a majority, too.
        return done || done.error().code == change::code_lost
                   ? done
                   : status_with_majority().and_then([&done](const auto&) { return done; });
    });
}

} // namespace lockstep::daemon
