#include "daemon/cli/lockstep_setup/transaction/session.hpp"

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/transaction/interrupt.hpp"
#include "daemon/cli/lockstep_setup/transaction/journal_store.hpp"

namespace lockstep::daemon {

namespace {

using change::phase;

void print_line(const std::string& line) {
    fmt::print("{}\n", printable(line));
    std::fflush(stdout);
}

// Returns when this node's copy has changed, or after a second.
void await_revision(const daemon_places& places, change::revision known) {
    for (int turn = 0; turn < 20 && load_journal(places.state_directory).at == known; ++turn) {
        std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
}

bool has_due_actions(const change_view& seen) {
    return std::ranges::any_of(seen.it.deferred, [&seen](const change::action& each) {
        return seen.online.contains(each.nodes[0]);
    });
}

} // namespace

result<change_view> look_at_change(const daemon_places& places) {
    const cluster_link link;
    const auto replies = link.call(read_journal::name, read_journal{}, {});
    if (!replies) {
        return tl::unexpected(replies.error());
    }
    change_view made{load_journal(places.state_directory)};
    change::revision newest = made.it.at;
    std::string holder;
    std::set<std::uint64_t> driven_terms;
    for (const auto& [node, reply] : *replies) {
        const auto its =
            value_in<read_journal::answer>(reply.answer).value_or(read_journal::answer{});
        made.online.insert(node);
        driven_terms.insert(its.has_driver ? its.term : 0);
        if (change::revision{its.term, its.count} > newest) {
            newest = {its.term, its.count};
            holder = node;
        }
    }
    if (!holder.empty()) {
        auto fetched = link.ask_one(read_journal{true}, holder).and_then([](const auto& its) {
            return change::decode_journal(its.text);
        });
        if (!fetched) {
            return tl::unexpected(fetched.error());
        }
        made.it = *std::move(fetched);
        (void)save_journal(places.state_directory, made.it, made.it.at); // the driver reports that
    }
    // A driver that has begun since the nodes have answered is taken to be alive.
    made.has_driver =
        !made.it.driver.empty() &&
        (driven_terms.contains(made.it.at.term) ||
         std::ranges::none_of(*replies, [&made](const auto& each) {
             return each.second.answer.is_object() &&
                    each.second.answer.value("term", std::uint64_t{0}) >= made.it.at.term;
         }));
    return made;
}

error unfinished(const change::journal& it) {
    const std::string other_ways = fmt::format("{}lockstep change --abandon leaves it half done",
                                               it.now == phase::forward && it.can_be_put_back()
                                                   ? "lockstep change --undo puts it back; "
                                                   : "");
    return {fmt::format("lockstep {} has not ended: {}{}{}", it.command, it.progress_text(),
                        it.failure.empty() ? "" : "\nIt is being put back, because " + it.failure,
                        it.obstacle.empty() ? "" : "\nIt cannot go on: " + it.obstacle),
            {},
            it.is_stuck          ? "correct that, and repeat the command; " + other_ways
            : it.awaited.empty() ? "it goes on by itself; " + other_ways
                                 : fmt::format("it goes on when {} is back; {}",
                                               fmt::join(it.awaited, " and "), other_ways)};
}

result<> change_session::open() {
    const auto seen = look_at_change(driver_.places());
    if (!seen) {
        return tl::unexpected(seen.error());
    }
    last_ = seen->it;
    if (how_.is_dry_run) {
        return {};
    }
    if (last_.is_open() && last_.command != command_) {
        error why = unfinished(last_);
        why.what = "another change is under way. " + why.what;
        return tl::unexpected(why);
    }
    has_resumed_ = last_.is_open();
    if (has_resumed_) {
        report_["changed"] = true;
        print_line(fmt::format("An earlier lockstep {} has not ended, and goes on.", command_));
    }
    const result<> ended = follow(true);
    if (ended && has_resumed_ && last_.now != phase::finished) {
        print_line(
            fmt::format("It was put back, because {}\nThe command begins again.", last_.failure));
    }
    return ended.and_then([this] { return has_resumed_ && is_done() ? outcome() : result<>{}; });
}

// Until the change has ended, or cannot go on.
result<> change_session::follow(bool may_retry) {
    const interrupt_handler handler;
    for (std::string told;; await_revision(driver_.places(), last_.at)) {
        const auto seen = look_at_change(driver_.places());
        if (!seen) {
            return tl::unexpected(seen.error());
        }
        if (seen->it.id != last_.id) {
            return fail("another change has begun meanwhile", {}, "lockstep change shows it");
        }
        last_ = seen->it;
        if (last_.is_open() && take_interrupt()) {
            if (auto turned = turn_back("it was interrupted"); !turned) {
                return turned;
            }
            continue;
        }
        if (!seen->has_driver && !last_.is_open() && !has_due_actions(*seen)) {
            return {};
        }
        if (seen->has_driver || last_.obstacle.empty()) {
            if (last_.is_open() && !last_.driver.empty() && seen->has_driver &&
                std::exchange(told, last_.progress_text()) != last_.progress_text()) {
                print_line(fmt::format("{} (run by {})", told, last_.driver));
            }
        } else if (last_.is_open() && !may_retry) {
            report_["outcome"] = "unfinished";
            return tl::unexpected(unfinished(last_));
        }
        if (!seen->has_driver && (!last_.is_open() || !last_.obstacle.empty() ||
                                  change::should_take_over(last_, driver_.self(), seen->online))) {
            may_retry = false;
            if (auto driven = take_over(last_); !driven) {
                return driven;
            }
        }
    }
}

result<> change_session::turn_back(const char* why) {
    if (last_.now != phase::forward || !last_.can_be_put_back()) {
        report_["outcome"] = "unfinished";
        return tl::unexpected(unfinished(last_));
    }
    last_.now = phase::backward;
    last_.failure = why;
    return take_over(last_);
}

// Losing the change to another driver is no error, because follow() then waits for that one.
result<> change_session::take_over(change::journal it) {
    result<> driven = driver_.run(it);
    if (const change::journal stored = load_journal(driver_.places().state_directory);
        driven || (stored.id == it.id && stored.at.term >= it.at.term &&
                   !(stored.at.term == it.at.term && stored.driver == driver_.self() &&
                     !has_driver_here(stored.at.term)))) {
        return {};
    } else if (stored.id == it.id && stored.is_open()) {
        report_["outcome"] = "unfinished";
        driven.error().remedy =
            "the nodes that have a majority go on with the change; lockstep change shows it";
    }
    return driven;
}

result<> change_session::carry_out(std::vector<change::step> steps) {
    std::random_device random;
    last_ = change::following(last_, (std::uint64_t{random()} << 32U | random()) | 1U, command_,
                              std::move(steps));
    last_.keeps_failure = how_.keeps_failure;
    report_["changed"] = true;
    return take_over(last_).and_then([this] { return follow(false); }).and_then([this] {
        return outcome();
    });
}

result<> change_session::outcome() {
    for (const std::string& each : last_.warnings) {
        print_line("Warning: " + each);
    }
    for (const change::action& each : last_.deferred) {
        print_line(fmt::format("When {} is back: {}.", each.nodes[0], each.text));
    }
    report_["outcome"] = last_.now == phase::finished ? "finished"
                         : last_.now == phase::kept   ? "kept"
                                                      : "put-back";
    return last_.now == phase::finished
               ? result<>{}
               : fail(last_.failure + (last_.now == phase::kept ? "\nThe change was not put back."
                                                                : "\nThe change was put back."));
}

result<> change_session::await_end() {
    return look_at_change(driver_.places()).and_then([this](const change_view& seen) {
        last_ = seen.it;
        return last_.command != command_ ? result<>{}
                                         : follow(false).and_then([this] { return outcome(); });
    });
}

result<> change_session::put_back() {
    return look_at_change(driver_.places()).and_then([this](const change_view& seen) -> result<> {
        last_ = seen.it;
        if (!last_.can_be_put_back()) {
            return fail(last_.is_open() ? "the change can only be finished now: repeat its command"
                                        : "no change is under way");
        }
        return (last_.now == phase::forward ? turn_back("the administrator has cancelled it")
                                            : take_over(last_))
            .and_then([this] { return follow(false); })
            .map([this] {
                (void)outcome(); // its error is what was asked for
                print_line(fmt::format("lockstep {} was put back.", last_.command));
            });
    });
}

result<> change_session::abandon() {
    return look_at_change(driver_.places()).and_then([this](const change_view& seen) -> result<> {
        last_ = seen.it;
        if (!last_.is_open()) {
            return fail("no change is under way");
        }
        last_.failure = "the administrator has abandoned it at " + last_.progress_text();
        last_.now = phase::kept;
        last_.steps.clear();
        last_.position = 0;
        last_.driver.clear(); // it may hang
        return take_over(last_).map(
            [this] { print_line("lockstep " + last_.command + " stays half done."); });
    });
}

} // namespace lockstep::daemon
