#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/transaction/driver.hpp"
#include "daemon/pacemaker/cib/cibadmin.hpp"
#include "kernel/base/file_replacement.hpp"

namespace lockstep::daemon {

namespace {

using status::cluster_status;

// The helper of a node is ended after 300 s.
constexpr const char* move_limit_s = "280";

bool is_primary_here(const std::string& resource) {
    return run_to_end({{"drbdadm", "role", resource}, {}, {}}).output.starts_with("Primary");
}

bool is_in_pacemaker(const std::string& id) {
    return run_quietly({"crm_resource", "--query-xml", "--resource", id}).has_value();
}

bool is_recorded(const cluster_status& cluster, const std::string& resource) {
    const auto* const found = cluster.find(resource);
    return found != nullptr && found->recorded;
}

result<> promote_by_pacemaker(driver& with, const std::string& resource, const std::string& clone) {
    if (!is_in_pacemaker(clone)) {
        return run_quietly({"drbdadm", "primary", resource});
    }
    result<> done =
        run_quietly(
            {"crm_resource", "--move", "--promoted", "--resource", clone, "--node", with.self()})
            .and_then([&] {
                return with.await(std::chrono::seconds(300), [&](const cluster_status&) {
                    return is_primary_here(resource) ? "" : "Pacemaker to promote " + with.self();
                });
            });
    return run_quietly({"crm_resource", "--clear", "--resource", clone}).and_then([&] {
        return done;
    });
}

} // namespace

std::string primary_of(const cluster_status& cluster, const std::string& resource) {
    if (const auto* const found = cluster.find(resource)) {
        for (const cluster_status::replica& each : found->replicas) {
            if (each.primary) {
                return each.node;
            }
        }
    }
    return {};
}

// The daemons may be promoting or moving the resource themselves, so a refusal is not final.
result<> promote_here(driver& with, const std::string& resource, const std::string& clone) {
    if (!clone.empty() && !is_primary_here(resource)) {
        return promote_by_pacemaker(with, resource, clone);
    }
    std::string refusal;
    return with.await(std::chrono::seconds(120), [&](const cluster_status& cluster) -> std::string {
        if (is_primary_here(resource)) {
            return {};
        }
        const std::string primary = primary_of(cluster, resource);
        const auto* const known = cluster.find(resource);
        for (const auto& each : known != nullptr ? known->replicas : decltype(known->replicas){}) {
            if (each.node == with.self() && each.resync_percent) {
                return fmt::format("the resync of {} ({} %)", each.node, *each.resync_percent);
            }
        }
        const result<> done = run_quietly(
            primary.empty() ? command_words{"lockstep", "--wait", "10", "promote", resource}
                            : command_words{"lockstep", "--wait", move_limit_s, "evict", resource,
                                            "--to", with.self()});
        refusal = done || !refusal.empty() ? refusal : ": " + done.error().what;
        return fmt::format("the promotion of {} on {}{}", resource, with.self(), refusal);
    });
}

result<> change_record::run(driver& with) const {
    return with.cluster().and_then([this](const cluster_status& cluster) {
        const bool exists =
            command.ends_with("-node")
                ? std::ranges::count(cluster.voters, subject, &cluster_status::voter::name) != 0
                : is_recorded(cluster, subject);
        command_words words = {"lockstep", command, subject};
        words.insert(words.end(), options.begin(), options.end());
        return exists == command.starts_with("remove") ? run_quietly(words) : result<>{};
    });
}

result<> stop_resources::run(driver& with) const {
    result<> done;
    for (const std::string& each : resources) {
        done =
            done.and_then([&] { return with.cluster(); }).and_then([&](const cluster_status& now) {
                return is_recorded(now, each) ? run_quietly({"lockstep", "hold", each})
                                              : result<>{};
            });
    }
    // A promotion may have been under way, so the record must have no Primary either.
    for (const std::string& each : resources) {
        done = done.and_then([&] {
            return with.await(
                std::chrono::seconds(300), [&](const cluster_status& now) -> result<std::string> {
                    const auto* const known = now.find(each);
                    std::string primary = primary_of(now, each);
                    if (primary.empty() && known != nullptr && known->last_record &&
                        online_voters(now).contains(known->last_record->primary)) {
                        primary = known->last_record->primary;
                    }
                    const run_commands demote{
                        {{"lockstep", "--wait", move_limit_s, "demote", each}}};
                    return primary.empty()
                               ? result<std::string>()
                               : with.link().order(demote, {primary}).map([&] {
                                     return fmt::format("the stop of {} on {}", each, primary);
                                 });
                });
        });
    }
    return done;
}

result<> release_resources::run(driver& with) const {
    return with.cluster().and_then([this](const cluster_status& cluster) {
        result<> done;
        for (const std::string& each : resources) {
            if (done && is_recorded(cluster, each)) {
                done = run_quietly({"lockstep", "release", each});
            }
        }
        return done;
    });
}

result<> move_primary::run(driver& with) const {
    return with.cluster().and_then([this](const cluster_status& cluster) {
        const std::string primary = primary_of(cluster, resource);
        if (primary.empty() || std::ranges::count(to, primary) != 0) {
            return result<>{};
        }
        const auto evict = [this](const std::string& node) {
            return command_words{"lockstep", "--wait", "3600", "evict", resource, "--to", node};
        };
        const auto able = std::ranges::find_if(to, [&evict](const std::string& each) {
            command_words trial = evict(each);
            trial.emplace_back("--dry-run");
            return run_quietly(trial).has_value();
        });
        return run_quietly(evict(able != to.end() ? *able : to.at(0)));
    });
}

result<> reload_corosync::run(driver&) const {
    return run_quietly({"corosync-cfgtool", "-R"});
}

result<> load_into_pacemaker::run(driver&) const {
    return replace_file(file, text).and_then([this] { return cib::load_definitions(text); });
}

result<> remove_from_pacemaker::run(driver&) const {
    return is_in_pacemaker(ids.at(0)) ? cib::remove_resource(ids[0]) : result<>{};
}

} // namespace lockstep::daemon
