#include "daemon/fencing/pacemaker.hpp"

#include <csignal>
#include <iterator>
#include <sstream>
#include <utility>

#include <fmt/format.h>

namespace lockstep::fencing {

namespace {

// See stonith_client.cpp.
constexpr int nobody_asked = 3;
constexpr int library_unusable = 4;
constexpr std::chrono::seconds watch_again{5};
constexpr std::chrono::minutes look_for_pacemaker_again{10};
// What its library waits beyond the time that the devices have.
constexpr std::chrono::seconds answer_takes{90};

bool was_not_asked(const daemon::child_end& end) {
    return end.not_started || end.exit_code == nobody_asked || end.exit_code == library_unusable;
}

} // namespace

pacemaker::pacemaker(qb_loop_t* loop, std::string client, std::vector<std::string> nodes,
                     std::function<void(const std::string&)> turned_off,
                     std::function<void(const std::string&)> problem)
    : loop_(loop),
      client_(client.empty() ? daemon::helper_program("lockstep-stonith") : std::move(client)),
      nodes_(std::move(nodes)), turned_off_(std::move(turned_off)), problem_(std::move(problem)),
      later_(loop, [this] { watch(); }) {
    later_.set({});
}

bool pacemaker::has_device(const std::string& node) const {
    const auto found = has_device_.find(node);
    return runs_ && found != has_device_.end() && found->second;
}

std::set<std::string> pacemaker::devices_for(const std::string& node) const {
    const auto found = devices_.find(node);
    return found != devices_.end() ? found->second : std::set<std::string>{};
}

void pacemaker::look_for_devices() {
    if (watcher_ == nullptr) {
        later_.set({});
    } else {
        watcher_->send_signal(SIGURG);
    }
}

// --- what it says by itself ---

void pacemaker::watch() {
    std::vector<std::string> words = {client_, "watch"};
    words.insert(words.end(), nodes_.begin(), nodes_.end());
    daemon::child_process::hooks calls;
    calls.printed = [this](std::string_view text) { printed(text); };
    calls.ended = [this](const daemon::child_end& end) {
        runs_ = false;
        has_device_.clear();
        part_.clear();
        watcher_.reset();
        tell(end.exit_code == library_unusable ? one_line(end.complaint) : "");
        later_.set(was_not_asked(end) ? std::chrono::seconds(look_for_pacemaker_again)
                                      : watch_again);
    };
    watcher_ = std::make_unique<daemon::child_process>(
        loop_, daemon::program{std::move(words), {}, {}, {}}, calls);
}

void pacemaker::tell(const std::string& complaint) {
    if (std::exchange(complaint_, complaint) != complaint && !complaint.empty()) {
        problem_(fmt::format("Pacemaker can't be asked to turn nodes off: {}", complaint));
    }
}

void pacemaker::printed(std::string_view text) {
    part_ += text;
    for (std::size_t end = part_.find('\n'); end != std::string::npos; end = part_.find('\n')) {
        const std::string whole = part_.substr(0, end);
        part_.erase(0, end + 1);
        line(whole);
    }
}

void pacemaker::line(std::string_view text) {
    const auto is = [&](std::string_view what) {
        const bool begins = text.starts_with(what);
        text.remove_prefix(begins ? what.size() : 0);
        return begins;
    };
    if (is("runs ")) {
        runs_ = text == "yes";
    } else if (is("action ")) {
        own_action_ = power_called(text);
    } else if (is("fenced ")) {
        turned_off_(std::string(text));
    } else if (is("names ")) {
        std::istringstream words{std::string(text)};
        std::string node;
        words >> node;
        devices_[node] = {std::istream_iterator<std::string>(words), {}};
    } else if (is("device ")) {
        const std::size_t blank = text.rfind(' ');
        has_device_[std::string(text.substr(0, blank))] = text.substr(blank + 1) == "yes";
    }
}

// --- what it is asked for ---

void pacemaker::fence(const std::string& node, power action, std::chrono::seconds limit,
                      std::chrono::seconds fresh, const fenced& done) {
    daemon::child_process::hooks calls;
    calls.ended = [this, node, done](const daemon::child_end& end) {
        const auto gone = std::move(asked_[node]);
        asked_.erase(node);
        const answer is = end.exit_code == 0   ? answer::fenced
                          : was_not_asked(end) ? answer::not_asked
                                               : answer::failed;
        done(is, one_line(end.text()));
    };
    asked_[node] = std::make_unique<daemon::child_process>(
        loop_,
        daemon::program{{client_, "fence", node, std::string(name_of(own_action_.value_or(action))),
                         std::to_string(limit.count()), std::to_string(fresh.count())},
                        {},
                        {},
                        limit + answer_takes},
        std::move(calls));
}

} // namespace lockstep::fencing
