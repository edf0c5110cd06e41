#include "daemon/cli/lockstep_setup/add_command.hpp"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <set>
#include <thread>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/status/cluster_status.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/lockstep_setup/add_copy.hpp"
#include "daemon/cli/lockstep_setup/add_server.hpp"
#include "daemon/cli/lockstep_setup/apply_command.hpp"
#include "daemon/cli/lockstep_setup/json_output.hpp"
#include "daemon/cli/recipe/service_texts.hpp"
#include "daemon/cli/setup/commissioning.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

constexpr std::chrono::seconds check_shown_after{15};
constexpr std::chrono::seconds examined_within{120};

status::cluster_status present_status() {
    return setup::present_status().value_or(status::cluster_status{});
}

// Empty once the lockstepd of `node` has examined the service there.
std::string reason_to_wait(const status::cluster_status::resource* resource,
                           const std::string& node, bool is_pacemakers) {
    if (resource == nullptr) {
        return "lockstepd does not know the resource";
    }
    if (is_pacemakers && (!resource->pacemaker || resource->pacemaker->runs_on != node)) {
        return "lockstepd has not seen the service in Pacemaker";
    }
    const auto its =
        std::ranges::find(resource->replicas, node, &status::cluster_status::replica::node);
    return its != resource->replicas.end() && its->primary ? its->unexamined
                                                           : node + " is not the Primary";
}

class addition {
public:
    addition(const add_plan& plan, const std::string& host)
        : plan_(plan), task_(plan.preparation), mount_(plan.service.mount()), host_(host) {}

    // The service keeps running until the resource is ready for its files, and no manager knows of
    // it before they are there.
    result<> carry_out() {
        if (plan_.is_configured) {
            return (plan_.is_for_pacemaker() ? result<>{} : apply(false)).and_then([this] {
                return await();
            });
        }
        return add_resource()
            .and_then([this] { return promote(); })
            .and_then([this] { return make_file_system(mount_, task_.resource); })
            .and_then([this] { return copy_data(plan_, [this] { return stop_service(); }); })
            .and_then([this] { return hand_over(); })
            .and_then([this] { return await(); })
            .map_error([this](error why) {
                why.remedy += way_back();
                return why;
            });
    }

    // Until Pacemaker has the clone, doctor takes its handlers for an error.
    result<> apply(bool is_dry_run, nlohmann::json* report = nullptr) const {
        return apply_files({.is_dry_run = is_dry_run,
                            .is_confirmed = true,
                            .is_forced = plan_.is_for_pacemaker(),
                            .report = report});
    }

private:
    enum class stage : std::uint8_t { untouched, stopped, handed_over, running }; // of the service

    result<> add_resource() const {
        if (task_.disk.empty()) {
            return {};
        }
        if (auto recorded =
                plan_.needs_record
                    ? setup::run_all({{"lockstep", "create", task_.resource, "--in-sync", host_}})
                    : result<>{};
            !recorded) {
            return recorded;
        }
        return (plan_.resource_text.empty() ? result<>{}
                                            : replace_file(setup::resource_file_of(plan_.replicas),
                                                           plan_.resource_text, {.mode = 0644}))
            .and_then([this] { return apply(false); })
            .and_then([this] {
                return run_task("Bringing the resource up on", {.action = task_.action,
                                                                .resource = task_.resource,
                                                                .nodes = task_.nodes,
                                                                .disk = task_.disk,
                                                                .minor = task_.minor,
                                                                .enabled = task_.enabled});
            });
    }

    result<> stop_service() {
        node_task task = task_;
        task.disk.clear();
        reached_ = stage::stopped;
        return run_task("Preparing", task);
    }

    std::string way_back() const {
        if (reached_ == stage::untouched || reached_ == stage::running || task_.disabled.empty()) {
            return {};
        }
        std::string text = "\nThe service is down. To get the old one back instead, with the data "
                           "that it had when it stopped:\n";
        if (reached_ == stage::handed_over) {
            text +=
                plan_.is_for_pacemaker()
                    ? fmt::format("  crm --wait resource stop {0}; crm configure delete {0} {1}\n",
                                  recipe::group_of(task_.resource), fmt::join(primitives(), " "))
                    : fmt::format("  remove the block 'services' of {} from {}, run lockstep "
                                  "apply, and wait until {} is unmounted\n",
                                  task_.resource, setup_files().lockstep, mount_.directory);
        }
        std::vector<std::string> files;
        for (const auto& [path, content] : task_.files) {
            files.push_back(path);
        }
        return text +
               fmt::format(
                   "  on {}: rm -f {}; systemctl daemon-reload\n  on {}: systemctl enable --now {}",
                   fmt::join(task_.nodes, " and "), fmt::join(files, " "), host_,
                   fmt::join(!plan_.units_before.empty() ? plan_.units_before
                             : !task_.required.empty()   ? task_.required
                                                         : task_.disabled,
                             " "));
    }

    std::vector<std::string> primitives() const {
        std::vector<std::string> all;
        while (all.size() < plan_.service.steps.size()) {
            all.push_back(recipe::primitive_name(plan_.service, task_.resource, all.size()));
        }
        return all;
    }

    result<> run_task(std::string_view doing, const node_task& task) const {
        std::cout << fmt::format("{} {}.", doing, fmt::join(task_.nodes, ", ")) << std::endl;
        return run_on_all_nodes(task).and_then([this](task_outcomes all) {
            for (const std::string& each : task_.nodes) {
                all.try_emplace(each, task_outcome{true, {"its daemon went offline"}});
            }
            return problems_in(all);
        });
    }

    std::string output_of(std::vector<std::string> words) const {
        words.push_back(task_.resource);
        return run_to_end({std::move(words), {}, {}}).output;
    }

    result<> promote() const {
        if (auto begun =
                task_.disk.empty() ? result<>{} : setup::begin_first_sync(plan_.replicas, false);
            !begun || output_of({"drbdadm", "role"}).starts_with("Primary")) {
            return begun;
        }
        if (plan_.is_for_pacemaker()) {
            return setup::run_all({{"drbdadm", "primary", task_.resource}});
        }
        const status::cluster_status cluster = present_status();
        const auto* const resource = cluster.find(task_.resource);
        return setup::run_all(
            {resource != nullptr && std::ranges::any_of(resource->replicas,
                                                        &status::cluster_status::replica::primary)
                 ? setup::command{"lockstep", "--wait", "3600", "evict", task_.resource, "--to",
                                  host_}
                 : setup::command{"lockstep", "--wait", "300", "promote", task_.resource}});
    }

    // lockstep.conf gets the services only together with the cluster. Left in the file by a failed
    // run, they would go with the next apply, and serve a copy that is old by then.
    result<> hand_over() {
        const std::string links = recipe::links_file_of(task_.resource);
        const std::string file =
            fmt::format("/etc/drbd.d/{}.crm", recipe::group_of(task_.resource));
        result<> done =
            plan_.is_for_pacemaker()
                ? replace_file(file, plan_.crm_text, {.mode = 0600}).and_then([&] {
                      return setup::run_all({{"crm", "configure", "load", "update", file}});
                  })
                : apply_files({.is_confirmed = true, .contents = added_files(links)});
        if (done || read_file_unchanged(setup_files().lockstep) == plan_.settings_text) {
            reached_ = stage::handed_over;
        }
        return done;
    }

    std::map<std::string, std::string> added_files(const std::string& links) const {
        std::map<std::string, std::string> all = {{setup_files().lockstep, plan_.settings_text}};
        if (!task_.links.empty()) {
            all[links] = task_.files.at(links);
        }
        return all;
    }

    // Empty: it does not run yet.
    result<std::string> place() const {
        if (plan_.is_for_pacemaker()) {
            const std::string last = primitives().back();
            const std::string said =
                run_to_end({{"crm_resource", "--locate", "--quiet", "--resource", last}, {}, {}})
                    .output;
            return said.substr(0, said.find('\n'));
        }
        const status::cluster_status cluster = present_status();
        const auto* const resource = cluster.find(task_.resource);
        for (const auto& each :
             resource != nullptr ? resource->replicas : decltype(resource->replicas){}) {
            if (each.primary && each.services == "running") {
                return each.node;
            }
            if (each.trouble_kind == "start-failed" && !each.able) {
                return fail(each.trouble, each.node, "see lockstep status, and the journal there");
            }
        }
        return std::string();
    }

    void show_health_checks() {
        for (const recipe::health_check& each : recipe::health_checks(plan_.service)) {
            if (const std::string failure = failure_of(each);
                !failure.empty() && shown_.insert(failure).second) {
                std::cout << fmt::format("  {} does not pass its health check yet: {}", each.unit,
                                         failure)
                          << std::endl;
            }
        }
    }

    result<> check_findings(const status::cluster_status& cluster, const std::string& node) const {
        for (const auto& each : cluster.faults) {
            if (each.resource == task_.resource && !each.kind.empty()) {
                return fail(fmt::format("{} runs on {}, but it is not safe: {}", task_.resource,
                                        node, each.text),
                            {}, each.remedy);
            }
        }
        return {};
    }

    // Whether its files are on the resource, and it listens at its address.
    result<> verify(const std::string& node) const {
        const auto deadline = std::chrono::steady_clock::now() + examined_within;
        for (;; std::this_thread::sleep_for(std::chrono::milliseconds(500))) {
            const status::cluster_status cluster = present_status();
            const auto* const resource = cluster.find(task_.resource);
            if (plan_.is_for_pacemaker() && resource != nullptr &&
                resource->promotion == "manual") {
                std::cout << "Warning: lockstepd checks the files and the address of the service "
                             "only with 'promotion pacemaker' in lockstep.conf."
                          << std::endl;
                return {};
            }
            const std::string reason = reason_to_wait(resource, node, plan_.is_for_pacemaker());
            if (reason.empty()) {
                return check_findings(cluster, node);
            }
            if (std::chrono::steady_clock::now() >= deadline) {
                return fail(fmt::format("{} runs on {}, but it could not be examined: {}",
                                        task_.resource, node, reason),
                            {}, "see lockstep status, and repeat the command");
            }
        }
    }

    result<> report(const std::string& node) {
        reached_ = stage::running;
        return verify(node).map([&] {
            fmt::print("{} runs on {}. It can fail over once drbdadm status shows all disks as "
                       "UpToDate.\n",
                       task_.resource, node);
        });
    }

    result<> await() {
        std::cout << "Waiting for the service." << std::endl;
        auto deadline = std::chrono::steady_clock::now();
        auto next_check = deadline + check_shown_after;
        for (const services::service_step& each : plan_.service.steps) {
            deadline += each.start_limit;
        }
        for (; std::chrono::steady_clock::now() < deadline;
             std::this_thread::sleep_for(std::chrono::seconds(2))) {
            if (const auto node = place(); !node || !node->empty()) {
                return node.and_then([this](const std::string& name) { return report(name); });
            }
            if (std::chrono::steady_clock::now() >= next_check) {
                show_health_checks();
                next_check = std::chrono::steady_clock::now() + check_shown_after;
            }
        }
        return fail("the service has not started", task_.resource,
                    plan_.is_for_pacemaker() ? "crm status says why" : "lockstep status says why");
    }

    const add_plan& plan_;
    const node_task& task_;
    const services::mount_step& mount_;
    const std::string& host_;
    stage reached_ = stage::untouched;
    std::set<std::string> shown_; // failures of the health checks
};

// The contents of the files are only in "text", which hides their secrets.
nlohmann::json json_of(const add_plan& plan) {
    const node_task& task = plan.preparation;
    std::vector<std::string> files;
    for (const auto& [path, content] : task.files) {
        files.push_back(path);
    }
    return {{"resource", task.resource},
            {"configured", plan.is_configured},
            {"manager", plan.is_for_pacemaker() ? "pacemaker" : "lockstepd"},
            {"nodes", task.nodes},
            {"disk", task.disk},
            {"files", files},
            {"links", task.links},
            {"enable", task.enabled},
            {"disable", task.disabled},
            {"warnings", plan.warnings},
            {"text", plan.text()}};
}

result<> confirm_addition() {
    std::cout << "\nDo that? [y/N] " << std::flush;
    std::string line;
    if (!std::getline(std::cin, line)) {
        return fail("nothing was changed, because nobody answered", {}, "add --yes in a script");
    }
    return line == "y" || line == "Y" || line == "yes" ? result<>{} : fail("nothing was changed");
}

} // namespace

// The dry run of apply shows edits that are not ours, and that would reach all nodes with ours.
result<> add_service(const add_options& how, const std::string& host) {
    if (::geteuid() != 0) {
        return fail("only root can add a service", {}, "run it as root");
    }
    return plan_addition(how, host).and_then([&](const add_plan& plan) -> result<> {
        addition work(plan, host);
        if (how.as_json) {
            nlohmann::json report = json_of(plan);
            result<> checked = work.apply(true, &report["apply"]);
            print_json(report);
            return checked;
        }
        std::cout << plan.text() << std::endl;
        return work.apply(true)
            .and_then([&] {
                std::fflush(stdout);
                return how.is_confirmed || how.is_dry_run ? result<>{} : confirm_addition();
            })
            .and_then([&] { return how.is_dry_run ? result<>{} : work.carry_out(); });
    });
}

} // namespace lockstep::daemon
