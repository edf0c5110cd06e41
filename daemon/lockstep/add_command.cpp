#include "daemon/lockstep/add_command.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <thread>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/status/cluster_status.hpp"
#include "daemon/lockstep/apply_command.hpp"
#include "daemon/process/run_to_end.hpp"
#include "daemon/recipe/service_texts.hpp"
#include "daemon/setup/commissioning.hpp"
#include "kernel/base/file_replacement.hpp"

namespace lockstep::daemon {

namespace {

bool begins_with_zeroes(const std::string& device) {
    std::array<char, 4096> block{};
    std::ifstream from(device, std::ios::binary);
    return from.read(block.data(), block.size()) && block == decltype(block){};
}

class addition {
public:
    addition(const add_plan& plan, const std::string& host)
        : plan_(plan), task_(plan.preparation), mount_(plan.service.mount()), host_(host) {}

    // Until the last step, no manager knows of the service.
    result<> carry_out() const {
        result<> done;
        for (const auto step :
             {&addition::add_resource, &addition::prepare_nodes, &addition::promote,
              &addition::make_file_system, &addition::copy_data}) {
            done =
                done.and_then([&] { return plan_.is_configured ? result<>{} : (this->*step)(); });
        }
        return done.and_then([this] { return hand_over(); }).and_then([this] { return await(); });
    }

    // Until Pacemaker has the clone, doctor takes its handlers for an error.
    result<> apply(bool is_dry_run) const {
        return apply_files({0, is_dry_run, true, plan_.is_for_pacemaker()});
    }

private:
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
            .and_then([this] { return apply(false); });
    }

    result<> prepare_nodes() const {
        std::cout << fmt::format("Preparing {}.", fmt::join(task_.nodes, ", ")) << std::endl;
        return run_on_all_nodes(task_).and_then([this](task_outcomes all) {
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
        return setup::run_all(
            {output_of({"drbdsetup", "status"}).find("role:Primary") != std::string::npos
                 ? setup::command{"lockstep", "--wait", "3600", "evict", task_.resource, "--to",
                                  host_}
                 : setup::command{"lockstep", "--wait", "300", "promote", task_.resource}});
    }

    // An interrupted mkfs leaves data without a signature, so a note says that they are ours.
    result<> make_file_system() const {
        const std::string note =
            fmt::format("{}/mkfs-{}", setup_files().state_directory, task_.resource);
        std::error_code ignored; // a missing note is the usual case
        const auto make = [&](const std::set<std::string>& found) -> result<> {
            if (found.contains(mount_.type)) {
                return {};
            }
            if (!found.empty() ||
                !(begins_with_zeroes(mount_.device) || std::filesystem::exists(note, ignored))) {
                return fail(
                    fmt::format("it holds {}, which a new file system would overwrite",
                                found.empty() ? "unknown data" : *found.begin()),
                    mount_.device,
                    fmt::format("if nobody needs that: mkfs -t {} {}; then repeat the command",
                                mount_.type, mount_.device));
            }
            return replace_file(note, "").and_then([this] {
                return setup::run_all({{"mkfs", "-t", mount_.type, mount_.device}});
            });
        };
        return setup::signatures_on(mount_.device).and_then(make).map([&] {
            std::filesystem::remove(note, ignored);
        });
    }

    // The copies get their names only when they are complete.
    result<> copy_data() const {
        const std::string links = recipe::links_file_of(task_.resource);
        std::vector<setup::command> commands;
        if (!setup::is_mounted_at(mount_.device, mount_.directory)) {
            commands.push_back(
                {"mount", "--mkdir", "-t", mount_.type, mount_.device, mount_.directory});
        }
        commands.push_back({"drbdlinks", "-c", links, "initialize_shared_storage"});
        commands.push_back({"drbdlinks", "-c", links, "start"});
        result<> copied = setup::run_all(commands);
        for (const std::string& each : plan_.service.initializers) {
            copied = copied.and_then([&each] { return setup::run_shell(each); });
        }
        const result<> released =
            setup::is_mounted_at(mount_.device, mount_.directory)
                ? setup::run_all({{"drbdlinks", "-c", links, "stop"}, {"umount", mount_.directory}})
                : result<>{};
        return copied ? released : copied;
    }

    result<> hand_over() const {
        if (!plan_.is_for_pacemaker()) {
            return replace_file(std::filesystem::weakly_canonical(setup_files().lockstep),
                                plan_.settings_text)
                .and_then([this] { return apply(false); });
        }
        const std::string file =
            fmt::format("/etc/drbd.d/{}.crm", recipe::group_of(task_.resource));
        return plan_.is_configured
                   ? result<>{}
                   : replace_file(file, plan_.crm_text, {.mode = 0600}).and_then([&] {
                         return setup::run_all({{"crm", "configure", "load", "update", file}});
                     });
    }

    // Empty: it does not run yet.
    result<std::string> place() const {
        if (plan_.is_for_pacemaker()) {
            const std::string last = recipe::primitive_name(plan_.service, task_.resource,
                                                            plan_.service.steps.size() - 1);
            const std::string said =
                run_to_end({{"crm_resource", "--locate", "--quiet", "--resource", last}, {}, {}})
                    .output;
            return said.substr(0, said.find('\n'));
        }
        const auto cluster = status::parse_cluster_status(
            run_to_end({{"lockstep", "status", "--json"}, {}, {}}).output);
        const auto* const resource = cluster ? cluster->find(task_.resource) : nullptr;
        for (const auto& each :
             resource != nullptr ? resource->replicas : decltype(resource->replicas){}) {
            if (each.primary && each.services == "running") {
                return each.node;
            }
            if (each.trouble.find("could not be started") != std::string::npos && !each.able) {
                return fail(each.trouble, each.node, "see lockstep status, and the journal there");
            }
        }
        return std::string();
    }

    result<> await() const {
        std::cout << "Waiting for the service." << std::endl;
        auto deadline = std::chrono::steady_clock::now();
        for (const promoter::service_step& each : plan_.service.steps) {
            deadline += each.start_limit;
        }
        for (; std::chrono::steady_clock::now() < deadline;
             std::this_thread::sleep_for(std::chrono::seconds(2))) {
            if (const auto node = place(); !node || !node->empty()) {
                return node.map([this](const std::string& name) {
                    fmt::print(
                        "{} runs on {}. It can fail over once drbdadm status shows all disks "
                        "as UpToDate.\n",
                        task_.resource, name);
                });
            }
        }
        return fail("the service has not started", task_.resource,
                    plan_.is_for_pacemaker() ? "crm status says why" : "lockstep status says why");
    }

    const add_plan& plan_;
    const node_task& task_;
    const promoter::mount_step& mount_;
    const std::string& host_;
};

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
    return plan_addition(how, host).and_then([&](const add_plan& plan) {
        const addition work(plan, host);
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
