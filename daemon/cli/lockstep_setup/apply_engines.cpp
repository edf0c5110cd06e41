#include "daemon/cli/lockstep_setup/apply_engines.hpp"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <sstream>
#include <thread>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/config/local_address.hpp"
#include "agent/drbdadm/difference.hpp"
#include "agent/drbdadm/last_valid.hpp"
#include "agent/drbdadm/load.hpp"
#include "agent/drbdsetup/engines.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/lockstep_setup/disk_trial.hpp"
#include "kernel/base/file_replacement.hpp"

namespace lockstep::daemon {

namespace {

constexpr std::chrono::seconds engine_command_limit{150};
// The nodes adjust at the same time, and `drbdadm up` may run beside a catch-up.
constexpr int adjust_attempts = 4;
constexpr std::chrono::seconds adjust_again_after{1};
constexpr std::chrono::seconds adjust_again_within{30};
constexpr std::chrono::seconds primary_awaited_for{10};

// Without that variable drbdadm would use the last valid version in place of a wrong one.
finished_program run_drbdadm(const apply_here_options& how, std::vector<std::string> words) {
    words.insert(words.begin(), {"env", "-u", drbdadm::use_last_valid_variable, how.drbdadm, "-c",
                                 how.files.drbd});
    return run_to_end({std::move(words), {}, {}, engine_command_limit});
}

finished_program run_drbdsetup(std::vector<std::string> words) {
    words.insert(words.begin(), "drbdsetup");
    return run_to_end({std::move(words), {}, {}, engine_command_limit});
}

// None with the in-kernel DRBD.
std::optional<control::snapshot> engine_state(const std::string& resource) {
    auto state = drbdsetup::engines{control::runtime_directory{}}.of_resource(resource).and_then(
        [](const auto& client) { return client->look(); });
    return state ? std::optional(*std::move(state)) : std::nullopt;
}

// StandAlone because the settings of the two ends did not match, and not by a command.
bool is_refused(const control::connection_snapshot& link) {
    return link.gave_up == "yes" && link.peer;
}

// The file exists from the time that a version changes a disk until the disk is attached.
std::string detach_note(const apply_here_options& how, const std::string& resource) {
    return fmt::format("{}/detached-{}", how.files.state_directory, control::encode_name(resource));
}

// One resource that is up, as its engine has it and as the files have it.
class adjustment {
public:
    adjustment(const apply_here_options& how, const config::resource& wanted)
        : how_(how), wanted_(wanted), state_(engine_state(wanted.name)) {
        shown_ =
            drbdadm::read_running(name(), run_drbdsetup({"show", name()}).output).value_or(nullptr);
        running_ = shown_ != nullptr ? shown_->find_resource(name()) : nullptr;
        if (running_ != nullptr) {
            volumes_ = drbdadm::compare(wanted_, running_).volumes;
        }
        plan();
    }

    const std::string& name() const { return wanted_.name; }
    // Only lockstepd or an administrator replaces an engine that has died.
    bool is_due() const { return !problem_.empty() || (running_ != nullptr && !commands_.empty()); }

    std::uint64_t device_sectors(unsigned number) const {
        if (state_) {
            const auto found =
                std::ranges::find(state_->volumes, number, &control::volume_snapshot::volume);
            return found != state_->volumes.end() ? found->size_sectors : 0;
        }
        const config::volume* const volume = running_ != nullptr && running_->me != nullptr
                                                 ? running_->me->find_volume(number)
                                                 : nullptr;
        return volume != nullptr ? agreed_sectors(*volume) : 0;
    }

    // Such a host would count as a missing vote. In DRBD 9 mode drbdadm forgets it.
    std::vector<std::string> removed_hosts() const {
        std::vector<std::string> ids;
        if (running_ == nullptr || !wanted_.is_mesh() || commands_.contains("forget-peer")) {
            return ids;
        }
        for (const config::connection& each : running_->connections) {
            if (!each.peer_node_id.empty() && !is_kept(each)) {
                ids.push_back(each.peer_node_id);
            }
        }
        return ids;
    }

    void check(bool verifies_addresses, engine_findings& into) const {
        if (!problem_.empty()) {
            into.refusals.push_back(problem_);
            return;
        }
        if (const result<> spared = check_users(); !spared) {
            into.refusals.push_back(spared.error().text());
        } else if (const result<> usable = try_disks(); !usable) {
            (detaches() || becomes_mesh() ? into.refusals : into.errors)
                .push_back(usable.error().text());
        } else if (const result<> own = verifies_addresses ? check_addresses() : result<>{}; !own) {
            into.refusals.push_back(own.error().text());
        }
        into.actions.push_back(fmt::format(
            "{}: would be adjusted ({})", name(),
            becomes_mesh() ? "from a pair to a mesh" : fmt::to_string(fmt::join(commands_, ", "))));
        for (const std::string& each : removed_hosts()) {
            into.actions.push_back(
                fmt::format("{}: the host with node-id {} would be forgotten, and lose its vote",
                            name(), each));
        }
    }

    // A node that was offline has not been checked, so the disks are tried here too.
    result<> carry_out() const {
        if (!problem_.empty()) {
            return fail(problem_);
        }
        if (detaches()) {
            if (auto ready = replace_file(detach_note(how_, name()), "").and_then([this] {
                    return try_disks();
                });
                !ready) {
                return ready;
            }
        }
        if (becomes_mesh()) {
            await_primary();
        }
        std::vector<std::string> words = {"adjust"};
        words.insert(words.end(), options_.begin(), options_.end());
        words.push_back(meant_peer_.empty() ? name() : name() + ":" + meant_peer_);
        const finished_program done = run_drbdadm(how_, words);
        return done.good() ? result<>{} : fail(done.end.text());
    }

    bool has_all_disks() const {
        return running_ != nullptr &&
               std::ranges::none_of(volumes_, [](const drbdadm::volume_difference& each) {
                   return each.attach || (each.wanted != nullptr && each.wanted->diskless());
               });
    }

private:
    bool any_volume(bool drbdadm::volume_difference::*change) const {
        return std::ranges::any_of(volumes_, change);
    }
    bool detaches() const { return any_volume(&drbdadm::volume_difference::detach); }
    // The dry run of drbdadm then shows only its first commands.
    bool becomes_mesh() const {
        return running_ != nullptr && running_->me != nullptr && wanted_.is_mesh() &&
               !running_->me->node_id;
    }

    // A Primary that loses its peer while it still has the pair's fencing would freeze, and then
    // refuse to become a mesh. So it goes first, which ends the link.
    void await_primary() const {
        const auto sees_primary = [this] {
            const auto now = engine_state(name());
            return now && std::ranges::count(now->connections, state::role::primary,
                                             &control::connection_snapshot::peer_role) != 0;
        };
        for (const auto deadline = std::chrono::steady_clock::now() + primary_awaited_for;
             sees_primary() && std::chrono::steady_clock::now() < deadline;) {
            std::this_thread::sleep_for(std::chrono::milliseconds(50));
        }
    }

    void plan() {
        const finished_program planned = run_drbdadm(how_, {"--dry-run", "adjust", name()});
        problem_ = planned.good()                  ? ""
                   : planned.end.complaint.empty() ? planned.end.text()
                                                   : planned.end.complaint;
        std::istringstream lines(planned.output);
        for (std::string line; std::getline(lines, line);) {
            std::string program;
            std::string command;
            std::istringstream(line) >> program >> command;
            if (program.find("drbdsetup") != std::string::npos) {
                commands_.insert(command);
            }
        }
        if (running_ == nullptr && !commands_.empty() && !commands_.contains("new-resource")) {
            problem_ = fmt::format("drbdsetup show {} has failed", name());
        }
        std::error_code ignored; // a missing note is the usual case
        skips_disks_ = any_volume(&drbdadm::volume_difference::attach) && !detaches() &&
                       !any_volume(&drbdadm::volume_difference::add_minor) &&
                       !std::filesystem::exists(detach_note(how_, name()), ignored);
        if (skips_disks_) {
            commands_.erase("attach");
            commands_.erase("resize");
            options_.emplace_back("--skip-disk");
        }
        if (!changes_links() && commands_.erase("connect") != 0) {
            // --skip-net would also leave all other links of a mesh with their old options.
            meant_peer_ = peer_that_may_connect();
            if (meant_peer_.empty()) {
                commands_.erase("net-options");
                options_.emplace_back("--skip-net");
            }
        }
    }

    // `drbdadm adjust RESOURCE:PEER` changes the options of all links, but connects only that one.
    std::string peer_that_may_connect() const {
        if (running_ == nullptr || !wanted_.is_mesh()) {
            return {};
        }
        for (const config::connection& each : running_->connections) {
            const auto was_refused = [&each](const control::connection_snapshot& link) {
                return is_refused(link) && std::to_string(link.peer->node_id) == each.peer_node_id;
            };
            if (is_kept(each) &&
                (!each.is_standalone ||
                 (state_ && std::ranges::any_of(state_->connections, was_refused)))) {
                return each.peer_node_id;
            }
        }
        return {};
    }

    bool is_kept(const config::connection& running) const {
        return std::ranges::any_of(wanted_.hosts, [&running](const auto& host) {
            return host->node_id == running.peer_node_id;
        });
    }

    bool changes_links() const {
        return commands_.contains("disconnect") || commands_.contains("new-peer") ||
               commands_.contains("new-path");
    }

    bool serves_primary_without_data() const {
        return state_ && std::ranges::any_of(state_->connections, [](const auto& peer) {
                   return peer.peer_role == state::role::primary &&
                          std::ranges::any_of(peer.peer_devices, [](const auto& each) {
                              return each.state.peer_disk != state::disk::up_to_date;
                          });
               });
    }

    result<> check_users() const {
        if (!detaches() && !any_volume(&drbdadm::volume_difference::remove_minor)) {
            return {};
        }
        if (run_drbdadm(how_, {"role", name()}).output.starts_with("Primary")) {
            return fail(fmt::format("resource {0} is Primary, and would lose a disk or a device: "
                                    "first move it away by lockstep evict {0}",
                                    name()));
        }
        if (detaches() && serves_primary_without_data()) {
            return fail(fmt::format("resource {} would lose a disk, while its Primary has no "
                                    "UpToDate disk of its own",
                                    name()),
                        {}, "repair the Primary's disk or move the resource first");
        }
        return {};
    }

    result<> try_disks() const {
        for (const drbdadm::volume_difference& each : volumes_) {
            const bool is_changed = each.attach ? !skips_disks_ : each.resize || becomes_mesh();
            if (each.wanted == nullptr || !is_changed) {
                continue;
            }
            if (auto tried =
                    try_disk(*each.wanted, each.running, device_sectors(each.wanted->number));
                !tried) {
                tried.error().where = fmt::format("resource {}/{}", name(), each.wanted->number);
                return tried;
            }
        }
        return {};
    }

    // drbdadm refuses any adjustment without the host's address, but ignores those of paths.
    result<> check_addresses() const {
        std::vector<std::optional<config::socket_address>> own = {wanted_.me->address};
        for (const config::connection& connection : wanted_.connections) {
            for (const config::connection::end& each : connection.ends) {
                if (each.host == wanted_.me && changes_links()) {
                    own.push_back(each.address);
                }
            }
        }
        for (const auto& each : own) {
            if (each && !config::have_local_address(*each)) {
                return fail(fmt::format("resource {} would replicate by {}, but no interface of "
                                        "the node has this address",
                                        name(), each->host),
                            wanted_.me->at.text(), "correct it, or give it to the node first");
            }
        }
        return {};
    }

    const apply_here_options& how_;
    const config::resource& wanted_;
    const std::optional<control::snapshot> state_;
    std::shared_ptr<config::document> shown_;
    const config::resource* running_ = nullptr; // in shown_; null: no engine runs
    std::vector<drbdadm::volume_difference> volumes_;
    std::set<std::string> commands_;   // of drbdsetup
    std::vector<std::string> options_; // of drbdadm adjust
    std::string meant_peer_;           // its node id; empty: all
    bool skips_disks_ = false;
    std::string problem_;
};

std::map<std::string, adjustment> adjustments(const apply_here_options& how,
                                              const drbdadm::node_configuration& files) {
    std::map<std::string, adjustment> all;
    std::istringstream names(run_drbdadm(how, {"sh-list-adjustable", "all"}).output);
    for (std::string name; std::getline(names, name);) {
        if (const config::resource* const wanted = files.find(name);
            wanted != nullptr && drbdadm::may_be_up(name)) {
            all.try_emplace(name, how, *wanted);
        }
    }
    return all;
}

// A version that lacks a running resource is refused. But a node that has booted with the earlier
// files has started it again.
void stop_removed_resources(const drbdadm::node_configuration& files) {
    if (std::ranges::count(files.found.all(), config::severity::error,
                           &config::diagnostic::severity) != 0) {
        return;
    }
    for (const std::string& name : drbdadm::last_valid_copies::resources()) {
        if (const auto state = files.find(name) == nullptr ? engine_state(name) : std::nullopt;
            state && state->role == state::role::secondary) {
            run_drbdsetup({"down", name}); // if that fails, status names the resource
        }
    }
}

void clear_detach_notes(const apply_here_options& how, const drbdadm::node_configuration& files) {
    for (const auto& each : files.doc.resources) {
        std::error_code ignored; // a note that stays only makes the next version attach the disk
        if (const std::string note = detach_note(how, each->name);
            std::filesystem::exists(note, ignored) && each->me != nullptr &&
            adjustment(how, *each).has_all_disks()) {
            std::filesystem::remove(note, ignored);
        }
    }
}

} // namespace

// The option size also shrinks a device that is down or detached now, at its next attach.
engine_findings check_engines(const apply_here_options& how,
                              const drbdadm::node_configuration& files) {
    engine_findings found;
    const auto planned = adjustments(how, files);
    for (const auto& [name, each] : planned) {
        if (each.is_due()) {
            each.check(!files.doc.global.disable_ip_verification, found);
        }
    }
    for (const auto& resource : files.doc.resources) {
        if (resource->me == nullptr) {
            continue;
        }
        const auto plan = planned.find(resource->name);
        for (const config::volume& each : resource->me->volumes) {
            // A disk is read only if some host limits the size at all.
            if (check_no_shrink(files.doc, *resource, each.number, UINT64_MAX)) {
                continue;
            }
            const std::uint64_t running =
                plan != planned.end() ? plan->second.device_sectors(each.number) : 0;
            if (const result<> kept =
                    check_no_shrink(files.doc, *resource, each.number,
                                    running != 0 ? running : agreed_sectors(each));
                !kept) {
                found.shrinks.push_back(kept.error().text());
            }
        }
    }
    return found;
}

result<> adjust_engines(const apply_here_options& how) {
    const auto files = drbdadm::read_as_handler(how.files.drbd, drbdadm::node_name());
    const auto again_until = std::chrono::steady_clock::now() + adjust_again_within;
    std::set<std::pair<std::string, std::string>> removed; // a resource and a node id
    std::vector<std::string> problems;
    for (int attempt = 1;; ++attempt) {
        problems.clear();
        for (const auto& [name, each] : adjustments(how, files)) {
            for (const std::string& id : each.removed_hosts()) {
                removed.emplace(name, id);
            }
            if (const result<> done = each.is_due() ? each.carry_out() : result<>{}; !done) {
                problems.push_back(
                    fmt::format("drbdadm adjust has failed for {}: {}", name, done.error().what));
            }
        }
        if (problems.empty() || attempt == adjust_attempts ||
            std::chrono::steady_clock::now() > again_until) {
            break;
        }
        std::this_thread::sleep_for(adjust_again_after);
    }
    for (const auto& [name, id] : removed) {
        if (const auto done = run_drbdsetup({"forget-peer", name, id}); !done.good()) {
            problems.push_back(fmt::format("a removed host counts as a missing vote until you run "
                                           "drbdadm forget-peer {}:{}, which has failed: {}",
                                           name, id, done.end.text()));
        }
    }
    stop_removed_resources(files);
    clear_detach_notes(how, files);
    return problems.empty() ? result<>{} : fail(fmt::to_string(fmt::join(problems, "; ")));
}

// A link that fails again is StandAlone again, and status reports it.
void reconnect_engines() {
    for (const drbdsetup::sighting& each :
         drbdsetup::engines{control::runtime_directory{}}.look_at_all()) {
        if (!each.state || !each.state->is_mesh) {
            continue; // the arbiter of a pair reconnects it
        }
        for (const control::connection_snapshot& link : each.state->connections) {
            if (is_refused(link)) {
                run_drbdsetup({"connect", each.resource, std::to_string(link.peer->node_id)});
            }
        }
    }
}

} // namespace lockstep::daemon
