#include "daemon/lockstepd/version_follower.hpp"

#include <set>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/log/log.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/lockstepd/configuration_watch.hpp"

namespace lockstep::daemon {

using message_kind = apply::message::kind;
using install_phase = apply::progress::phase;

constexpr std::chrono::seconds follower_interval{2};

static std::string some_of(const std::vector<std::string>& paths) {
    constexpr std::size_t named_max = 3;
    return printable_line(fmt::format(
        "{}{}", fmt::join(std::span(paths).first(std::min(paths.size(), named_max)), ", "),
        paths.size() > named_max ? fmt::format(" and {} more", paths.size() - named_max) : ""));
}

version_follower::version_follower(const node_environment& env, group_link& group)
    : env_(env), book_(env.core.book()), group_(group), store_(env.store.path()), helper_(env),
      reconnection_(env), tick_(env.loop, [this] { tick(); }) {}

apply::root_files version_follower::roots() const {
    return {env_.settings.config_file, env_.settings.policy_file};
}

void version_follower::begin() {
    if (const auto finished = apply::finish_installation(store_, roots()); !finished) {
        log_error("an interrupted lockstep apply cannot be completed: " + finished.error().text());
    }
    const apply::progress reached = store_.load_progress();
    if (reached.id != 0 && reached.reached != install_phase::writing) {
        env_.post(events::version_loaded{reached.id});
        installed_ = store_.load(reached.id).value_or(apply::version{});
        finished_ = reached.reached == install_phase::adjusted ? reached.id : 0;
    }
    tick_.set(follower_interval);
}

void version_follower::tick() {
    tick_.set(follower_interval);
    is_pausing_ = false;
    look();
    if (!is_busy_ && installed_.id != 0) {
        look_for_edits();
    }
}

void version_follower::look() {
    const arbiter::configuration_version chosen = arbiter::configuration_in(book_.state());
    if (is_busy_ || is_pausing_ || chosen.id == finished_ ||
        book_.committed_resource(arbiter::configuration_record) == nullptr) {
        return;
    }
    if (!store_.load(chosen.id)) {
        if (std::exchange(wanted_, chosen.id) == chosen.id) {
            problem_ = env_.cluster.is_encrypted ? "no online node has sent it"
                                                 : "corosync no longer encrypts its messages";
        }
        group_.send(apply::message{message_kind::want, chosen.id});
        is_pausing_ = true;
        return;
    }
    is_busy_ = true;
    helper_.run("install", fmt::format("{:x}", chosen.id),
                [this, chosen](const result<std::string>& how) { installed(chosen, how); });
}

void version_follower::installed(arbiter::configuration_version chosen,
                                 const result<std::string>& how) {
    if (const auto edits = apply::saved_edits(store_, chosen.number); !edits.empty()) {
        const std::string text =
            fmt::format("version {} has replaced local edits of {}; the copies are in {}",
                        chosen.number, some_of(edits), store_.copies_directory(chosen.number));
        log_notice(text);
        // The first version replaces the old files of every node, as the administrator intends.
        replaced_ = chosen.number > 1 ? text : "";
    }
    // The error of a reload may quote a secret, so only the log has it.
    if (!how || !env_.reload()) {
        is_busy_ = false;
        is_pausing_ = true;
        problem_ =
            how ? "lockstepd cannot load it, as its log says" : printable_line(how.error().what);
        group_.send(apply::message{message_kind::installed, chosen.id, problem_});
        return;
    }
    log_notice(fmt::format("version {} of the configuration files is loaded", chosen.number));
    problem_.clear();
    installed_ = store_.load(chosen.id).value_or(apply::version{});
    stamps_.clear();
    differing_.clear();
    env_.post(events::version_loaded{chosen.id});
    helper_.run("adjust", {},
                [this, chosen](const result<std::string>& end) { adjusted(chosen, end); });
}

void version_follower::adjusted(arbiter::configuration_version chosen,
                                const result<std::string>& how) {
    is_busy_ = false;
    finished_ = chosen.id;
    adjust_problem_ = how ? "" : printable_line(how.error().what);
    env_.post(events::version_loaded{chosen.id, true});
    if (const auto saved = store_.save_progress(
            {chosen.id, store_.load_progress().previous, install_phase::adjusted});
        !saved) {
        log_error(saved.error().text());
    }
    group_.send(apply::message{message_kind::installed, chosen.id, adjust_problem_});
    complete_history();
    look();
}

// A node that was offline lacks the versions in between. It asks once for each.
void version_follower::complete_history() {
    const std::vector<apply::version> known = store_.history(finished_);
    if (known.empty()) {
        return;
    }
    store_.prune(known.front());
    if (known.size() < apply::versions_kept && known.back().parent != 0) {
        wanted_ = known.back().parent;
        group_.send(apply::message{message_kind::want, wanted_});
    }
}

void version_follower::store_version(const apply::message& what) {
    const auto offered = apply::decode_version(what.payload);
    const bool is_proposed =
        offered && offered->number > arbiter::configuration_in(book_.state()).number;
    if (!is_proposed && what.id != wanted_) {
        return;
    }
    const result<> saved = offered.and_then([this](const auto& it) { return store_.save(it); });
    if (is_proposed) {
        group_.send(
            apply::message{message_kind::stored, what.id, saved ? "" : saved.error().text()});
    } else if (saved) {
        wanted_ = 0;
        is_pausing_ = false;
        look();
        if (!is_busy_) {
            complete_history();
        }
    } else {
        log_error(saved.error().text());
    }
}

void version_follower::received(const apply::message& what) {
    if (what.what == message_kind::store) {
        store_version(what);
    } else if (what.what == message_kind::installed) {
        // Until now that node, which may be this one, had settings that its peers may have refused.
        reconnection_.run("reconnect", {}, [](const result<std::string>& how) {
            if (!how) {
                log_error("the links that were given up cannot be connected: " +
                          how.error().text());
            }
        });
    } else if (what.what == message_kind::want) {
        if (const auto found = store_.load(what.id)) {
            group_.send(apply::message{message_kind::store, what.id, apply::encode(*found)});
        }
    }
}

void version_follower::look_for_edits() {
    if (!stamping_.is_running()) {
        stamping_.run([paths = watched_] { return stamps_of(paths); },
                      [this](const std::string& stamps) {
                          if (!is_busy_ && (stamps.empty() || stamps != stamps_)) {
                              stamps_ = stamps;
                              compare_files();
                          }
                      });
    }
}

void version_follower::compare_files() {
    const auto present = apply::collect(roots());
    differing_ = apply::differing_paths(present.value_or(apply::file_set{}), installed_.files);
    std::set<std::string> paths = {env_.settings.policy_file};
    for (const apply::file_set& files : {present.value_or(apply::file_set{}), installed_.files}) {
        for (const auto& [path, file] : files) {
            paths.insert({path, path.substr(0, path.rfind('/') + 1)});
        }
    }
    watched_ = std::move(paths);
}

std::vector<supervision::fault> version_follower::faults() const {
    constexpr auto degraded = supervision::severity::degraded;
    std::vector<supervision::fault> all;
    if (env_.core.node().is_behind() && !problem_.empty()) {
        all.push_back(
            {"configuration", "",
             fmt::format("the node takes nothing over, because it lacks version {} of the "
                         "files: {}",
                         arbiter::configuration_in(book_.state()).number, problem_),
             "Correct that; lockstepd tries again by itself"});
    } else if (!differing_.empty()) {
        all.push_back({"configuration", "",
                       fmt::format("its files differ from version {}: {}", installed_.number,
                                   some_of(differing_)),
                       fmt::format("Run lockstep apply there to keep the change, or lockstep apply "
                                   "{} to undo it",
                                   installed_.number),
                       degraded});
    }
    if (!adjust_problem_.empty()) {
        all.push_back({"configuration", "", adjust_problem_,
                       "Run drbdadm adjust and lockstep reload there", degraded});
    }
    if (!replaced_.empty()) {
        all.push_back({"configuration", "", replaced_,
                       "Compare them, then run lockstep reload there to clear this warning",
                       degraded});
    }
    return all;
}

} // namespace lockstep::daemon
