#include "daemon/lockstepd/engines/engine_commands.hpp"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace lockstep::engines {

namespace {

// Of drbdadm and drbdsetup: the device is in use.
constexpr int exit_in_use = 11;
// Of outdate: the disk is Inconsistent, or there is none. Nobody will take it for the newer.
constexpr int exit_less_than_outdated = 5;
// Of drbdsetup: it knows no such object, or no such command.
constexpr int exit_unknown = 10;
constexpr int exit_usage = 20;
constexpr unsigned demotions_max = 20;
constexpr std::chrono::milliseconds demote_again_after{250};
// Of one drbdsetup: more of them would make use of no further processor.
constexpr std::size_t together_max = 100;
// With more resources than that, a command waits so long for others to share its program.
constexpr std::chrono::milliseconds gather_time{100};
// One engine that does not answer does not hold up the others for longer.
constexpr std::chrono::seconds together_limit{5};

std::vector<std::string> words_for(command what) {
    switch (what) {
    case command::adjust:
        return {"adjust"};
    case command::isolate_primary:
    case command::drop_link:
        return {"disconnect", "--force"};
    case command::disconnect:
        return {"disconnect"};
    case command::connect:
        return {"connect"};
    case command::outdate:
        return {"outdate"};
    case command::promote:
    case command::promote_alone:
        return {"primary"};
    case command::demote:
        return {"secondary"};
    case command::demote_with_errors:
        return {"secondary", "--force"};
    case command::check_peer:
        return {"check-peer"};
    case command::outdate_peer:
        return {"outdate-peer"};
    }
    return {};
}

std::vector<std::string> words_of(const command_settings& settings, command what,
                                  const std::vector<std::string>& objects) {
    std::vector<std::string> all = words_for(what);
    all.insert(all.begin(), what == command::connect ? settings.drbdadm : settings.drbdsetup);
    all.insert(all.end(), objects.begin(), objects.end());
    // Only ours knows that. With any other one the engine asks its fence-peer.
    if (what == command::promote_alone) {
        all.emplace_back("--peer-outdated");
    }
    if (const auto limit = what == command::check_peer && settings.ping_limit
                               ? settings.ping_limit()
                               : std::nullopt) {
        all.push_back(fmt::format("--limit={}", limit->count()));
    }
    return all;
}

// drbdadm does not know them.
bool is_for_drbdsetup(command what) {
    return what == command::check_peer || what == command::outdate_peer;
}

} // namespace

class engine_commands::queue {
public:
    queue(engine_commands& of, std::string resource)
        : of_(of), loop_(of.loop_), settings_(of.settings_), resource_(std::move(resource)),
          next_(loop_, [this] { begin(); }), again_(loop_, [this] { start(); }),
          limit_(loop_, [this] { give_up(); }) {}

    void add(command what, on_end ended) {
        // The arbiter repeats a connect every second. On a busy node these must not pile up.
        if (what == command::connect && !waiting_.empty() && waiting_.back().first == what) {
            on_end& earlier = waiting_.back().second;
            earlier = [first = std::move(earlier), second = std::move(ended)](const auto& how) {
                first(how);
                second(how);
            };
            return;
        }
        waiting_.emplace_back(what, std::move(ended));
        go_on();
    }
    void start();
    void done_together() { finish({0, false, {}}); }

private:
    void go_on() {
        const bool at_work = child_ != nullptr || ended_ != nullptr;
        if (!at_work && !waiting_.empty() && !next_.is_set()) {
            next_.set({});
        }
    }
    void begin();
    // How drbdsetup is told of the resource; none: it takes drbdadm to do what is due.
    std::optional<std::string> object() const;
    std::vector<std::string> words();
    void ended(const daemon::child_end& end);
    void give_up();
    void finish(const command_end& how);

    engine_commands& of_;
    qb_loop_t* const loop_;
    const command_settings& settings_;
    const std::string resource_;
    std::deque<std::pair<command, on_end>> waiting_;
    command what_ = command::connect; // under way
    on_end ended_;                    // of it, until it was told
    unsigned tries_ = 0;
    std::optional<std::uint32_t> isolated_; // the node id that isolate_primary disconnects
    bool without_drbdadm_ = false;          // this try
    daemon::loop_timer next_;
    daemon::loop_timer again_;
    daemon::loop_timer limit_;
    std::unique_ptr<daemon::child_process> child_;
};

void engine_commands::queue::begin() {
    what_ = waiting_.front().first;
    ended_ = std::move(waiting_.front().second);
    waiting_.pop_front();
    tries_ = 0;
    isolated_ =
        what_ == command::isolate_primary ? settings_.primary_peer_of(resource_) : std::nullopt;
    if (what_ == command::isolate_primary && !isolated_) {
        finish({0, false, {}});
    } else if (const auto known = object()) {
        of_.gather(what_, {this, *known});
    } else if (what_ == command::connect) {
        of_.gather(what_, {this, resource_});
    } else {
        start();
    }
}

std::optional<std::string> engine_commands::queue::object() const {
    if (is_for_drbdsetup(what_)) {
        return resource_;
    }
    const bool is_role =
        what_ == command::promote || what_ == command::promote_alone || what_ == command::demote;
    const auto minor = is_role && settings_.minor_of ? settings_.minor_of(resource_) : std::nullopt;
    return minor ? std::optional(std::to_string(*minor)) : std::nullopt;
}

std::vector<std::string> engine_commands::queue::words() {
    if (isolated_) {
        without_drbdadm_ = false;
        return words_of(settings_, what_, {resource_, std::to_string(*isolated_)});
    }
    const auto direct = tries_ == 0 || is_for_drbdsetup(what_) ? object() : std::nullopt;
    without_drbdadm_ = direct.has_value() && !is_for_drbdsetup(what_);
    if (direct) {
        return words_of(settings_, what_, {*direct});
    }
    std::vector<std::string> all = words_for(what_);
    all.insert(all.begin(), settings_.drbdadm);
    all.push_back(resource_);
    return all;
}

void engine_commands::queue::start() {
    daemon::child_process::hooks calls;
    calls.ended = [this](const daemon::child_end& end) { ended(end); };
    child_ = std::make_unique<daemon::child_process>(loop_, daemon::program{words(), {}, {}, {}},
                                                     std::move(calls));
    ++tries_;
    limit_.set(std::chrono::nanoseconds(settings_.limit));
}

void engine_commands::queue::ended(const daemon::child_end& end) {
    child_.reset();
    limit_.cancel();
    const bool is_misunderstood =
        without_drbdadm_ && (end.exit_code == exit_unknown || end.exit_code == exit_usage);
    if (ended_ && is_misunderstood) {
        start();
        return;
    }
    // An engine fails what is frozen once fence-peer has told it that this node is out, and that
    // may reach it later than the command does.
    const bool is_early = what_ == command::demote_with_errors && end.exit_code == exit_in_use;
    if (ended_ && is_early && tries_ < demotions_max) {
        again_.set(demote_again_after);
        return;
    }
    const bool is_less = what_ == command::outdate && end.exit_code == exit_less_than_outdated;
    finish({is_less ? 0 : end.exit_code.value_or(-1), false, end.complaint});
}

// The next one waits until this one is really gone.
void engine_commands::queue::give_up() {
    child_->kill();
    finish({-1, true, fmt::format("timed out after {} ms, killed", settings_.limit / 1'000'000)});
}

void engine_commands::queue::finish(const command_end& how) {
    const on_end ended = std::exchange(ended_, nullptr);
    if (ended) {
        ended(how);
    }
    go_on();
}

// --- one program for many ---

struct engine_commands::joint_run {
    std::vector<member> members;
    std::unique_ptr<daemon::child_process> child;
};

void engine_commands::gather(command what, member joined) {
    gathered_[what].push_back(std::move(joined));
    if (!begin_gathered_.is_set()) {
        begin_gathered_.set(queues_.size() > together_max ? gather_time : decltype(gather_time){});
    }
}

void engine_commands::begin_gathered() {
    for (auto& [what, all] : std::exchange(gathered_, {})) {
        // Nothing urgent waits for a connect, so the next drbdadm takes all that are due by then.
        if (what == command::connect && connects_wait_.is_set()) {
            gathered_[what] = std::move(all);
            continue;
        }
        for (auto from = all.begin(); from != all.end();) {
            const auto left = static_cast<std::size_t>(all.end() - from);
            const auto to = from + static_cast<std::ptrdiff_t>(std::min(left, together_max));
            run_together(what, {from, to});
            from = to;
        }
    }
}

// If anything goes wrong each is done alone, which says what it was: done twice they do no harm.
void engine_commands::run_together(command what, std::vector<member> members) {
    if (members.size() == 1) {
        members.front().commands->start();
        return;
    }
    std::vector<std::string> objects;
    objects.reserve(members.size());
    for (const member& each : members) {
        objects.push_back(each.object);
    }
    joint_runs_.push_back({std::move(members), nullptr});
    const auto run = std::prev(joint_runs_.end());
    const bool is_connect = what == command::connect;
    if (is_connect) {
        connects_wait_.set(together_limit);
    }
    const auto ended = [this, run, is_connect](const daemon::child_end& end) {
        if (is_connect) {
            connects_wait_.cancel();
            begin_gathered_.set({});
        }
        const joint_run joint = std::move(*run);
        joint_runs_.erase(run);
        for (const member& each : joint.members) {
            if (end.exit_code == 0) {
                each.commands->done_together();
            } else {
                each.commands->start();
            }
        }
    };
    daemon::child_process::hooks calls;
    calls.ended = ended;
    // drbdadm runs drbdsetup for one connection after the other.
    run->child = std::make_unique<daemon::child_process>(
        loop_,
        daemon::program{
            words_of(settings_, what, objects), {}, {}, together_limit * (is_connect ? 6 : 1)},
        std::move(calls));
}

engine_commands::engine_commands(qb_loop_t* loop, command_settings settings)
    : loop_(loop), settings_(std::move(settings)),
      begin_gathered_(loop, [this] { begin_gathered(); }),
      connects_wait_(loop, [this] { begin_gathered(); }) {}

engine_commands::~engine_commands() = default;

void engine_commands::run(const std::string& resource, command what, on_end ended) {
    auto& waiting = queues_[resource];
    if (!waiting) {
        waiting = std::make_unique<queue>(*this, resource);
    }
    waiting->add(what, std::move(ended));
}

} // namespace lockstep::engines
