#include "daemon/cli/lockstep_setup/actions/added_service.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/add_server.hpp"
#include "daemon/cli/lockstep_setup/transaction/driver.hpp"
#include "daemon/cli/setup/commissioning.hpp"

namespace lockstep::daemon {

namespace {

class first_start {
public:
    first_start(const await_added_service& what, driver& with) : what_(what), with_(with) {}

    result<> run() {
        return with_
            .await(std::chrono::seconds(what_.limit_s),
                   [this](const status::cluster_status& cluster) {
                       return place(cluster).map([this](const std::string& node) {
                           node_ = node;
                           show_health_checks();
                           return std::string(node.empty() ? "the service" : "");
                       });
                   })
            .map_error([this](const error& why) { return with_private_files(why); })
            .and_then([this] {
                return with_.await(examined_within, [this](const status::cluster_status& cluster) {
                    return examination(cluster);
                });
            });
    }

private:
    static constexpr std::chrono::seconds check_shown_after{15};
    static constexpr std::chrono::seconds examined_within{120};

    bool is_pacemakers() const { return !what_.primitives.empty(); }

    // The mode may rest on a guess, of which the recipe's author does not know.
    error with_private_files(error why) const {
        if (!what_.private_files.empty()) {
            why.remedy += fmt::format(
                "{}only root can read {} (mode 0600, the default for a file that seems to hold a "
                "secret); if the service runs as another user, give that file a 'group' or a "
                "'mode' in the recipe",
                why.remedy.empty() ? "" : "; ", fmt::join(what_.private_files, ", "));
        }
        return why;
    }

    // Empty: it does not run yet.
    result<std::string> place(const status::cluster_status& cluster) const {
        if (is_pacemakers()) {
            return place_by_pacemaker();
        }
        const auto* const resource = cluster.find(what_.resource);
        for (const auto& each :
             resource != nullptr ? resource->replicas : decltype(resource->replicas){}) {
            if (each.primary && each.services == "running") {
                return each.node;
            }
            if (each.trouble_kind == "start-failed" && !each.able) {
                return fail(each.trouble, each.node, "see the journal there");
            }
        }
        return std::string();
    }

    result<std::string> place_by_pacemaker() const {
        const std::string status =
            run_to_end({{"crm_mon", "-1", "--output-as=xml"}, {}, {}}).output;
        for (const std::string& each : what_.primitives) {
            if (status.find(fmt::format(R"(<failure op_key="{}_start_0")", each)) !=
                std::string::npos) {
                return fail("Pacemaker could not start it", each, "see the journal of pacemaker");
            }
        }
        const std::string said = run_to_end({{"crm_resource", "--locate", "--quiet", "--resource",
                                              what_.primitives.back()},
                                             {},
                                             {}})
                                     .output;
        return said.substr(0, said.find('\n'));
    }

    void show_health_checks() {
        if (!node_.empty() || std::chrono::steady_clock::now() < next_check_) {
            return;
        }
        for (const auto& each : what_.checks) {
            if (const std::string failure =
                    failure_of({each.unit, each.command, check_shown_after, {}});
                !failure.empty() && shown_.insert(failure).second) {
                with_.tell(
                    fmt::format("  {} does not pass its health check yet: {}", each.unit, failure));
            }
        }
        next_check_ = std::chrono::steady_clock::now() + check_shown_after;
    }

    // Empty once the lockstepd of its node has found nothing wrong with the service.
    result<std::string> examination(const status::cluster_status& cluster) {
        const auto* const resource = cluster.find(what_.resource);
        if (resource == nullptr) {
            return "lockstepd to know the resource";
        }
        if (is_pacemakers() && resource->promotion == "manual") {
            with_.warn("lockstepd checks the files and the address of the service only with "
                       "'promotion pacemaker' in lockstep.conf.");
            return succeed();
        }
        const auto its =
            std::ranges::find_if(resource->replicas, [](const auto& it) { return it.primary; });
        if (its == resource->replicas.end() ||
            (is_pacemakers() ? !resource->pacemaker || resource->pacemaker->runs_on != its->node
                             : its->services != "running")) {
            return "lockstepd to see the service run";
        }
        node_ = its->node;
        if (!its->unexamined.empty()) {
            return "the examination of the service: " + its->unexamined;
        }
        for (const auto& each : cluster.faults) {
            if (each.resource == what_.resource && !each.kind.empty()) {
                return fail(fmt::format("{} runs on {}, but it is not safe: {}", what_.resource,
                                        node_, each.text),
                            {},
                            each.kind == "no-listener"
                                ? "let the server listen at all addresses; if it only sends, write "
                                  "'unchecked-addresses @address@;' into the services of the recipe"
                                : each.remedy);
            }
        }
        return succeed();
    }

    std::string succeed() {
        with_.tell(fmt::format(
            "{} runs on {}. It can fail over once drbdadm status shows all disks as UpToDate.",
            what_.resource, node_));
        return {};
    }

    const await_added_service& what_;
    driver& with_;
    std::string node_;
    std::set<std::string> shown_; // failures of the health checks
    std::chrono::steady_clock::time_point next_check_ =
        std::chrono::steady_clock::now() + check_shown_after;
};

} // namespace

result<> begin_replication::run(driver& with) const {
    setup::replica_states now;
    const auto pending = [&](const status::cluster_status&) -> result<std::string> {
        now = setup::states_of(resource);
        if (now.has_given_up) {
            return fail("it does not connect to its peer", resource,
                        "the log says why: journalctl -e");
        }
        return std::ranges::count(now.disks, "DUnknown") == 0
                   ? ""
                   : "the replicas to connect" +
                         (now.tls_failure.empty() ? "" : ": " + now.tls_failure);
    };
    return (new_replicas == 0 ? result<>{} : with.await(std::chrono::seconds(60), pending))
        .and_then([&] {
            return now.are_all("Inconsistent")
                       ? run_quietly({"drbdadm", "primary", "--force", resource})
                       : result<>{};
        })
        .and_then([&] { return promote_here(with, resource, clone); });
}

result<> run_recipe_command::run(driver&) const {
    return setup::run_shell(command);
}

result<> await_added_service::run(driver& with) const {
    return first_start(*this, with).run();
}

} // namespace lockstep::daemon
