#include "daemon/core/apply_commands.hpp"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "daemon/resource/what_if.hpp"

namespace lockstep::daemon {

using apply_kind = apply::message::kind;

static std::string json_text(const nlohmann::json& what) {
    return what.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

static std::string superseded_text(std::uint64_t number) {
    return fmt::format("another change became version {} meanwhile, so this one is refused: "
                       "lockstep versions {} shows it",
                       number, number);
}

std::string apply_commands::refusal() const {
    if (std::string old = node_.refusal_for_old_members(); !old.empty()) {
        return old;
    }
    if (!node_.cluster.is_encrypted) {
        return "corosync does not encrypt its messages, and the files may hold passwords and "
               "commands for root. Run corosync-keygen, copy /etc/corosync/authkey to all nodes, "
               "set crypto_cipher: aes256 and crypto_hash: sha256 in the section totem of "
               "corosync.conf, and restart corosync on all nodes";
    }
    if (!book_.open()) {
        return "no majority of the voting nodes is online, or the cluster has no record yet: see "
               "lockstep status";
    }
    return node_.is_behind()
               ? "this node has not loaded the last applied version yet: see lockstep status"
               : "";
}

std::string apply_commands::versions_text() const {
    const arbiter::configuration_version chosen = arbiter::configuration_in(book_.state());
    return json_text(
        {{"number", chosen.number},
         {"id", chosen.id},
         {"node", node_.name},
         {"state-directory", files_.state_directory},
         {"drbd-conf", files_.drbd_conf},
         {"settings", files_.lockstep_conf},
         {"refusal", refusal()},
         {"loading", book_.open() && node_.is_behind() && node_.loading_problem.empty()}});
}

void apply_commands::asked(client_number who, const request& what) {
    if (what.what == verb::versions) {
        node_.out.reply(who, {0, versions_text()});
        return;
    }
    node_.out.run(effects::run_task::kind::read_file, what.argument,
                  [this, who, kind = what.what](const result<std::string>& bytes) {
                      if (!bytes) {
                          node_.out.refuse(who, bytes.error().text());
                      } else if (kind != verb::run_task) {
                          begin(who, kind, *bytes);
                      } else if (const std::string why = refusal(); !why.empty()) {
                          node_.out.refuse(who, why);
                      } else {
                          tasks_.begin(who, *bytes);
                      }
                  });
}

void apply_commands::begin(client_number who, verb what, const std::string& bytes) {
    auto version = apply::decode_version(bytes);
    const arbiter::configuration_version chosen = arbiter::configuration_in(book_.state());
    if (!version || version->parent != chosen.id || version->number != chosen.number + 1) {
        node_.out.refuse(who, version ? superseded_text(chosen.number) : version.error().text());
        return;
    }
    if (const std::string why = refusal(); !why.empty()) {
        node_.out.refuse(who, why);
        return;
    }
    const bool is_check = what == verb::check_version;
    node_.send(apply::message{is_check ? apply_kind::check : apply_kind::store, version->id,
                              apply::encode(*version)});
    attempts_[who] = {who, *std::move(version),
                      is_check ? attempt::stage::checking : attempt::stage::storing,
                      book_.members()};
}

void apply_commands::left(client_number who) {
    attempts_.erase(who);
}

// A member that joins has missed the version. One that joins after the commit fetches it.
void apply_commands::members_changed(const node_set& members) {
    tasks_.members_changed(members);
    for (auto& [who, it] : attempts_) {
        it.awaited.erase_if([&members](node_id each) { return !members.contains(each); });
        if (it.is == attempt::stage::storing || it.is == attempt::stage::proposing) {
            it.is = attempt::stage::storing;
            it.awaited = members;
            it.answers.clear();
            node_.send(apply::message{apply_kind::store, it.version.id, apply::encode(it.version)});
        }
    }
}

void apply_commands::received(node_id from, const apply::message& what) {
    tasks_.received(from, what);
    if (what.what == apply_kind::check) {
        node_.out.run(effects::run_task::kind::check_version, what.payload,
                      [this, what](const result<std::string>& findings) {
                          node_.send(apply::message{apply_kind::checked, what.id,
                                                    with_restarts(findings, what.payload)});
                      });
    }
    for (auto& [who, it] : attempts_) {
        if (it.version.id != what.id) {
            continue;
        }
        if (what.what == apply_kind::installed) {
            it.installed[from] = what.payload;
        } else if (what.what ==
                   (it.is == attempt::stage::checking ? apply_kind::checked : apply_kind::stored)) {
            it.answers[from] = what.payload;
        }
    }
    look();
}

void apply_commands::look() {
    std::vector<std::pair<client_number, answer>> answered;
    for (auto& [who, it] : attempts_) {
        if (auto said = advance(it)) {
            answered.emplace_back(who, *std::move(said));
        }
    }
    for (const auto& [who, said] : answered) {
        attempts_.erase(who);
        node_.out.reply(who, said);
    }
}

std::optional<answer> apply_commands::advance(attempt& it) {
    const auto have_all = [&it](const std::map<node_id, std::string>& said) {
        return std::ranges::all_of(it.awaited, [&](node_id each) { return said.contains(each); });
    };
    if (it.is == attempt::stage::checking) {
        return have_all(it.answers) ? std::optional(answer{0, findings_text(it)}) : std::nullopt;
    }
    for (const auto& [node, problem] : it.answers) {
        if (it.is == attempt::stage::storing && !problem.empty()) {
            return answer{1, fmt::format("{} cannot store the version: {}",
                                         node_.cluster.name_of(node), problem)};
        }
    }
    if (it.is == attempt::stage::storing && !it.awaited.empty() && have_all(it.answers)) {
        it.is = attempt::stage::proposing;
    }
    if (auto refused = it.is != attempt::stage::installing ? advance_proposal(it) : std::nullopt) {
        return refused;
    }
    // A member installs only the newest version, so it may never answer for this one.
    const bool is_outdated = arbiter::configuration_in(book_.state()).number > it.version.number;
    return it.is == attempt::stage::installing && (is_outdated || have_all(it.installed))
               ? std::optional(answer{0, results_text(it)})
               : std::nullopt;
}

std::optional<answer> apply_commands::advance_proposal(attempt& it) {
    if (!book_.settled(arbiter::configuration_record)) {
        return std::nullopt;
    }
    if (!book_.open()) {
        return answer{1, "the majority was lost. When it is back, lockstep versions shows whether "
                         "this change was applied"};
    }
    const arbiter::configuration_version chosen = arbiter::configuration_in(book_.state());
    if (chosen.id == it.version.id) {
        node_.out.note(
            fmt::format("version {} of the configuration files is applied", chosen.number));
        it.is = attempt::stage::installing;
        return std::nullopt;
    }
    if (chosen.id != it.version.parent) {
        return answer{1, superseded_text(chosen.number)};
    }
    const auto* const record = book_.committed_resource(arbiter::configuration_record);
    const arbiter::version at = record != nullptr ? record->at : arbiter::version{book_.view(), 0};
    if (it.is == attempt::stage::proposing && std::exchange(it.proposed_upon, at) != at) {
        book_.propose(arbiter::configuration_record,
                      arbiter::set_configuration{{it.version.number, it.version.id}});
    }
    return std::nullopt;
}

std::optional<policies> apply_commands::policies_in(const apply::version& version) const {
    auto read = apply::policies_in(version.files, files_.lockstep_conf);
    return read ? std::optional(*std::move(read)) : std::nullopt;
}

std::string apply_commands::findings_text(const attempt& it) const {
    const auto name_of = [this](node_id node) { return node_.cluster.name_of(node); };
    nlohmann::json all = {{"nodes", nlohmann::json::object()},
                          {"offline", nlohmann::json::array()},
                          {"moves", nlohmann::json::array()}};
    for (const auto& [node, text] : it.answers) {
        all["nodes"][name_of(node)] = nlohmann::json::parse(text, nullptr, false);
    }
    for (const corosync::cluster_node& each : node_.cluster.nodes) {
        if (!it.answers.contains(each.id)) {
            all["offline"].push_back(name_of(each.id));
        }
    }
    const auto was_excluded = [this](const std::string& resource, node_id node) {
        return node_.reports.of(resource).at(node).trouble.what == arbiter::trouble::kind::excluded;
    };
    if (const auto wanted = policies_in(it.version)) {
        for (const planned_change& each :
             changes_by_settings(node_.plan.input(), *wanted, name_of, was_excluded)) {
            all["moves"].push_back(each.text(name_of));
        }
    }
    return json_text(all);
}

std::string apply_commands::results_text(const attempt& it) const {
    nlohmann::json all = nlohmann::json::object();
    for (const auto& [node, problem] : it.installed) {
        all[node_.cluster.name_of(node)] = problem;
    }
    return json_text(all);
}

// Only the daemon knows which services run: the files on this node may be the new ones already.
std::string apply_commands::with_restarts(const result<std::string>& findings,
                                          const std::string& bytes) const {
    nlohmann::json all = nlohmann::json::parse(findings.value_or(""), nullptr, false);
    if (!all.is_object()) {
        return json_text({{"refusals",
                           {"the check has failed: " +
                            (findings ? "its output is not valid" : findings.error().text())}}});
    }
    const auto wanted = policies_in(apply::decode_version(bytes).value_or(apply::version{}));
    std::vector<std::string> restarted;
    std::set<std::string> undisturbed;
    for (const auto& [name, resource] : resources_.all()) {
        const service_steps& running = resource->control().in_effect();
        service_steps steps = wanted ? wanted->of(name).services : running;
        lease_addresses(steps, resource->terms());
        if (!resource->control().was_told_to_run() || (running.empty() && steps.empty())) {
            continue;
        }
        const auto announce = [&all, &of = name](const char* what) {
            all["actions"].push_back(fmt::format("{}: the services would {}", of, what));
        };
        if (services::are_same(running, steps)) {
            undisturbed.insert(name);
        } else if (resource->is_in_maintenance()) {
            announce("change at their next start");
        } else if (can_adopt(running, steps) && resource->runs()) {
            announce("take their new settings while they run");
            undisturbed.insert(name);
        } else {
            announce(steps.empty() ? "be stopped, because the new files have none"
                                   : "be restarted");
            restarted.push_back(name);
        }
    }
    for (std::size_t at = 0; at < restarted.size(); ++at) {
        const std::string parent = restarted[at];
        for (const auto& [name, resource] : resources_.all()) {
            if (std::ranges::count(resource->terms().policy.with, parent) != 0 &&
                undisturbed.erase(name) != 0) {
                all["actions"].push_back(fmt::format(
                    "{}: the services would be restarted, because it is with {}", name, parent));
                restarted.push_back(name);
            }
        }
    }
    return json_text(all);
}

} // namespace lockstep::daemon
