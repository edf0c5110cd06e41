#include "daemon/core/version_follower.hpp"

#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"

namespace lockstep::daemon {

namespace {

using message_kind = apply::message::kind;
using version_task = effects::run_task::kind;
using task_output = result<std::string>;

constexpr arbiter::instant installation_repeated_after = 2 * supervision::second;

std::string as_input(std::uint64_t id) {
    return fmt::format("{:x}", id);
}

} // namespace

version_follower::version_follower(node_situation& node, local_resources& resources,
                                   installed_version found)
    : node_(node), resources_(resources), finished_(found.is_adjusted ? found.id : 0) {
    node_.loaded_configuration = found.id;
}

void version_follower::look() {
    const arbiter::ledger& book = node_.arbiter.book();
    const arbiter::configuration_version chosen = arbiter::configuration_in(book.state());
    take_if_due(retry_at_, node_.out.now());
    if (is_busy_ || retry_at_ != arbiter::never || chosen.id == finished_) {
        return;
    }
    if (book.committed_resource(arbiter::configuration_record) == nullptr) {
        return; // its commit is a change too
    }
    is_busy_ = true;
    node_.out.run(
        version_task::load_version, as_input(chosen.id),
        [this, chosen](const task_output& bytes) { bytes ? install(chosen) : fetch(chosen.id); });
}

void version_follower::fetch(std::uint64_t id) {
    if (std::exchange(wanted_, id) == id) {
        node_.loading_problem = node_.cluster.is_encrypted
                                    ? "no online node has sent it"
                                    : "corosync no longer encrypts its messages";
    }
    node_.send(apply::message{message_kind::want, id});
    is_busy_ = false;
    retry_at_ = node_.out.now() + installation_repeated_after;
}

void version_follower::install(arbiter::configuration_version chosen) {
    node_.out.run(version_task::install_version, as_input(chosen.id),
                  [this, chosen](const task_output& edits) {
                      if (!edits) {
                          return give_up(chosen.id, printable_line(edits.error().what));
                      }
                      if (!edits->empty()) {
                          node_.out.note(*edits);
                          // The first version is meant to replace the old files of every node.
                          replaced_edits_ = chosen.number > 1 ? *edits : "";
                      }
                      load(chosen);
                  });
}

void version_follower::load(arbiter::configuration_version chosen) {
    node_.out.run(version_task::reload, {}, [this, chosen](const task_output& done) {
        if (!done) { // its error may quote a secret
            return give_up(chosen.id, "lockstepd cannot load it, as its log says");
        }
        node_.out.note(
            fmt::format("version {} of the configuration files is loaded", chosen.number));
        node_.loading_problem.clear();
        node_.loaded_configuration = chosen.id;
        resources_.look();
        adjust(chosen.id);
    });
}

void version_follower::adjust(std::uint64_t id) {
    node_.out.run(version_task::adjust_engines, {}, [this, id](const task_output& done) {
        adjust_problem_ = done ? "" : printable_line(done.error().what);
        resources_.look();
        for (const auto& [name, resource] : resources_.all()) {
            resource->renew_services();
        }
        complete(id, [this, id] {
            is_busy_ = false;
            finished_ = id;
            node_.send(apply::message{message_kind::installed, id, adjust_problem_});
            look();
        });
    });
}

void version_follower::give_up(std::uint64_t id, std::string problem) {
    is_busy_ = false;
    retry_at_ = node_.out.now() + installation_repeated_after;
    node_.loading_problem = std::move(problem);
    node_.send(apply::message{message_kind::installed, id, node_.loading_problem});
}

// A node that was offline lacks the versions in between. It asks once for each.
void version_follower::complete(std::uint64_t id, std::function<void()> then) {
    node_.out.run(version_task::complete_version, as_input(id),
                  [this, then = std::move(then)](const task_output& missing) {
                      if (!missing) {
                          node_.out.problem(missing.error().text());
                      } else if (!missing->empty()) {
                          wanted_ = std::strtoull(missing->c_str(), nullptr, 16);
                          node_.send(apply::message{message_kind::want, wanted_});
                      }
                      then();
                  });
}

void version_follower::store(const apply::message& what) {
    const auto offered = apply::decode_version(what.payload);
    const bool is_proposed =
        offered && offered->number > arbiter::configuration_in(node_.arbiter.book().state()).number;
    if (!is_proposed && what.id != wanted_) {
        return;
    }
    node_.out.run(version_task::store_version, what.payload,
                  [this, is_proposed, id = what.id](const task_output& saved) {
                      if (is_proposed) {
                          node_.send(apply::message{message_kind::stored, id,
                                                    saved ? "" : saved.error().text()});
                      } else if (!saved) {
                          wanted_ = 0;
                          node_.loading_problem = printable_line(saved.error().text());
                      } else if (id == wanted_) { // several nodes have sent it
                          wanted_ = 0;
                          retry_at_ = arbiter::never;
                          look();
                          if (settled() != 0) {
                              complete(finished_, [] {});
                          }
                      }
                  });
}

void version_follower::received(const apply::message& what) {
    if (what.what == message_kind::store) {
        store(what);
    } else if (what.what == message_kind::installed) {
        // Until now that node, which may be this one, had settings that its peers may have refused.
        node_.out.run(version_task::reconnect_engines, {}, [this](const task_output& done) {
            if (!done) {
                node_.out.problem("the links that were given up cannot be connected: " +
                                  done.error().text());
            }
        });
    } else if (what.what == message_kind::want) {
        node_.out.run(version_task::load_version, as_input(what.id),
                      [this, id = what.id](const task_output& bytes) {
                          if (bytes) {
                              node_.send(apply::message{message_kind::store, id, *bytes});
                          }
                      });
    }
}

void version_follower::reload(client_number who) {
    replaced_edits_.clear();
    adjust_problem_.clear();
    node_.out.run(version_task::reload, {}, [this, who](const task_output& done) {
        node_.out.reply(who, done ? answer{} : answer{1, done.error().text()});
    });
}

std::vector<supervision::fault> version_follower::faults() const {
    constexpr auto degraded = supervision::severity::degraded;
    std::vector<supervision::fault> all;
    if (node_.is_behind() && !node_.loading_problem.empty()) {
        all.push_back(
            {"configuration", "",
             fmt::format("the node takes nothing over, because it lacks version {} of the "
                         "files: {}",
                         arbiter::configuration_in(node_.arbiter.book().state()).number,
                         node_.loading_problem),
             "Correct that; lockstepd tries again by itself"});
    }
    if (!adjust_problem_.empty()) {
        all.push_back({"configuration", "", adjust_problem_,
                       "Run drbdadm adjust and lockstep reload there", degraded});
    }
    if (!replaced_edits_.empty()) {
        all.push_back({"configuration", "", replaced_edits_,
                       "Compare them, then run lockstep reload there to clear this warning",
                       degraded});
    }
    return all;
}

} // namespace lockstep::daemon
