#include "daemon/cli/lockstep_setup/commands/retire_command.hpp"

#include <algorithm>
#include <filesystem>
#include <set>
#include <sstream>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/editing/outline.hpp"
#include "daemon/cli/editing/resource_edit.hpp"
#include "daemon/cli/lockstep_setup/actions/file_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/local_service.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/service_files.hpp"
#include "daemon/cli/lockstep_setup/actions/service_wait.hpp"
#include "daemon/cli/lockstep_setup/commands/cluster_survey.hpp"
#include "daemon/cli/lockstep_setup/version_text.hpp"
#include "daemon/cli/recipe/service_texts.hpp"
#include "daemon/cli/transfer/data_links.hpp"
#include "kernel/base/local_time.hpp"

namespace lockstep::daemon {

namespace {

// An `include` that names the file without a wildcard would fail without it.
bool is_named_in(const apply::file_set& files, const std::string& path) {
    return std::ranges::any_of(files, [name = path.substr(path.rfind('/') + 1)](const auto& file) {
        return std::ranges::any_of(
            editing::parse_outline(file.second.content).value_or(std::vector<editing::statement>{}),
            [&name](const editing::statement& each) {
                return each.words[0] == "include" && each.words.back().ends_with(name);
            });
    });
}

class retirement_planner {
public:
    retirement_planner(const retire_options& how, const cluster_survey& survey,
                       const config::resource& resource)
        : how_(how), survey_(survey), resource_(resource), name_(resource.name),
          steps_(survey.settings.of(resource.name).services), files_(survey.files) {}

    result<change_plan> plan(driver& with) {
        made_.summary = fmt::format(
            "{} is retired{}.", name_,
            how_.kept_on.empty() ? "" : ", and its service has local files on " + how_.kept_on);
        return check_resource()
            .and_then([&] { return survey_.steps_for_first_version(how_.change, with); })
            .map([this](const auto& steps) { made_.add(steps); })
            .and_then([this] { return read_service_files(); })
            .and_then([this] { return how_.kept_on.empty() ? result<>{} : plan_local_service(); })
            .and_then([this] { return plan_end(); })
            .map([this] { return std::move(made_); });
    }

private:
    result<> check_resource() const {
        if (survey_.is_pacemakers(resource_)) {
            return fail(
                "Pacemaker manages this resource", name_,
                fmt::format(
                    "run {0} for that clone and its services. Then give {1} 'promotion manual' in "
                    "lockstep.conf, apply that, and repeat the command",
                    status::installed_pacemaker_commands().stop_and_delete("ms_" + name_), name_));
        }
        for (const auto& [other, policy] : survey_.settings.named()) {
            for (const auto* const related : {&policy.with, &policy.after, &policy.apart}) {
                if (other != name_ && std::ranges::count(*related, name_) != 0) {
                    return fail(
                        fmt::format("resource {} has a relation to {}", other, name_),
                        survey_.places.settings,
                        fmt::format(
                            "first retire {}, or remove the relation and run lockstep apply",
                            other));
                }
            }
        }
        const auto* const known = survey_.cluster.find(name_);
        return known != nullptr && known->maintenance
                   ? fail("it is in maintenance", name_, "lockstep release " + name_)
                   : result<>{};
    }

    result<> read_service_files() {
        node_list holders =
            how_.kept_on.empty() ? nodes_in(disks_of(resource_)) : node_list{how_.kept_on};
        if (!how_.kept_on.empty() && !disks_of(resource_).contains(how_.kept_on)) {
            return fail(
                fmt::format("{} has no replica of it", how_.kept_on), name_,
                fmt::format("name one of {}", fmt::join(nodes_in(disks_of(resource_)), ", ")));
        }
        const auto online = std::ranges::find_if(
            holders, [this](const auto& each) { return survey_.is_online(each); });
        if (online == holders.end()) {
            return how_.kept_on.empty() ? result<>{} : survey_.check_online(holders);
        }
        return link_.ask_one(read_service{name_}, *online).map([this](node_task task) {
            units_.service = std::move(task);
        });
    }

    result<> read_steps() {
        for (const services::service_step& each : steps_) {
            const auto* const agent = std::get_if<services::agent_step>(&each.what);
            if (const auto* const mount = std::get_if<services::mount_step>(&each.what)) {
                if (!copy_.device.empty()) {
                    return fail("--keep-on takes a service with one step 'mount'", each.where);
                }
                copy_ = {name_,
                         mount->device,
                         mount->directory,
                         mount->type,
                         {},
                         fmt::format(".before-{:%Y%m%d-%H%M%S}", local_time(std::time(nullptr)))};
            } else if (const auto* const links = std::get_if<services::links_step>(&each.what)) {
                if (auto read = read_links(links->file); !read) {
                    return read;
                }
            } else if (each.address) {
                units_.addresses.push_back(
                    {fmt::format("{}/{}", each.address->address, each.address->prefix), "dev",
                     each.address->interface});
            } else if (services::units_of({&each, 1}).empty() &&
                       (agent == nullptr || agent->provider != "lockstep")) {
                made_.notes.push_back(fmt::format("Warning: the step '{}' is no unit of systemd, "
                                                  "so start it yourself afterwards.",
                                                  each.name));
            }
        }
        return copy_.device.empty()
                   ? fail("lockstep.conf has no step 'mount' for it, so its files are not known",
                          name_)
                   : result<>{};
    }

    result<> read_links(const std::string& file) {
        const finished_program listed = run_to_end({{"drbdlinks", "-c", file, "list"}, {}, {}});
        if (!listed.good()) {
            return fail(listed.end.text(), file, "run the command on the Primary");
        }
        std::istringstream lines(listed.output);
        for (std::string line; std::getline(lines, line);) {
            const std::size_t second = line.rfind(" " + copy_.directory + "/");
            if (second == std::string::npos) {
                return fail(fmt::format("a link leads outside {}: {}", copy_.directory, line),
                            file);
            }
            const std::size_t below = second + 1 + copy_.directory.size();
            copy_.links[line.substr(0, second)] = line.substr(below, line.rfind(' ') - below);
        }
        return {};
    }

    result<> check_room() const {
        const std::string primary = primary_of(survey_.cluster, name_);
        if (primary.empty() || survey_.cluster.find(name_)->held) {
            return fail("it has no Primary, or is on hold", name_,
                        "start its service first; lockstep explain says how");
        }
        return (primary == how_.kept_on ? result<>{} : survey_.check_in_sync(name_, {how_.kept_on}))
            .and_then([&] { return link_.ask_one(read_free_space{copy_}, primary); })
            .and_then([&](const auto& sizes) {
                return link_.ask_one(read_free_space{copy_, sizes}, how_.kept_on);
            })
            .map([](const auto&) {});
    }

    result<> plan_local_service() {
        const auto stopped =
            read_steps().and_then([this] { return check_room(); }).and_then([this] {
                return editing::without_services(files_.at(survey_.places.settings).content, name_);
            });
        if (!stopped) {
            return tl::unexpected(stopped.error());
        }
        const std::string& node = how_.kept_on;
        files_.at(survey_.places.settings).content = *stopped;
        await_services running = await_services::of(survey_.cluster, survey_.settings);
        std::erase_if(running.nodes, [this](const auto& each) { return each.first != name_; });
        if (primary_of(survey_.cluster, name_) != node) {
            made_.add(change::step{
                in_driver(fmt::format("Move the service to {}; it is restarted for that", node),
                          move_primary{name_, {node}}, {node})});
            made_.add(change::step{running.forward()});
        }
        made_.add({in_driver_on(node,
                                fmt::format("Copy {} to the disk of {}, while the service runs",
                                            copy_.directory, node),
                                copy_out_early{copy_}),
                   on_nodes({node}, "Remove the local copy", discard_local_copy{copy_},
                            change::if_offline::deferred)});
        made_.add({{}, running.inverse()});
        made_.add(
            editing_step(fmt::format("Stop the service of {}", name_), survey_.files, files_));
        made_.add({in_driver_on(node, "Copy the last differences", copy_out_rest{copy_}),
                   on_nodes({node}, "Remove the local copy", discard_local_copy{copy_},
                            change::if_offline::skipped)});
        made_.add(
            {on_nodes({node}, "Put the copy in place", switch_files{copy_}),
             on_nodes({node}, "Put the node's earlier files back", switch_files{copy_, true})});
        made_.add({{},
                   in_driver_on(node, "Copy what the local service has written back to " + name_,
                                return_local_copy{copy_})});
        made_.add({in_driver_on(node, fmt::format("Enable and start the service on {}", node),
                                start_local_service{units_}),
                   in_driver_on(node, "Stop the local service", stop_local_service{units_})});
        made_.notes.push_back(fmt::format("What {} has now at the linked paths is kept, as PATH{}.",
                                          node, copy_.old_suffix));
        if (!units_.addresses.empty()) {
            made_.notes.push_back(
                fmt::format("{} keeps the address of the service, by the unit {}.", node,
                            units_.address_unit()));
        }
        return {};
    }

    // The copy of the mount has the parents of the linked paths, whose content has gone elsewhere.
    // rmdir keeps a directory that has other files, and a repeated step finds some missing.
    change::action removal_of_empty_parents() const {
        std::set<std::string, std::greater<>> parents;
        for (const auto& [source, below] : copy_.links) {
            for (auto path = std::filesystem::path(below).parent_path(); path.has_relative_path();
                 path = path.parent_path()) {
                parents.insert(copy_.directory + path.string());
            }
        }
        command_words words = {"sh", "-c", R"(rmdir -- "$@" 2>/dev/null; true)", "sh"};
        words.insert(words.end(), parents.begin(), parents.end());
        return on_nodes(parents.empty() ? node_list{} : node_list{how_.kept_on},
                        "Remove the empty directories from " + copy_.directory,
                        run_commands{{words}}, change::if_offline::deferred);
    }

    result<apply::file_set> files_without_resource() const {
        apply::file_set files = files_;
        const auto path = survey_.file_of(resource_);
        for (const std::string& each : {path.value_or(""), survey_.places.settings}) {
            if (const auto file = files.find(each); file != files.end()) {
                const auto text = editing::without_resource(file->second.content, name_);
                if (!text) {
                    return fail(text.error().text(), each);
                }
                file->second.content = *text;
            }
        }
        files.erase(recipe::links_file_of(name_));
        return path.map([&](const std::string& own) {
            if (own != survey_.places.drbd_conf && !is_named_in(files, own) &&
                editing::parse_outline(files.at(own).content)
                    .value_or(std::vector<editing::statement>{})
                    .empty()) {
                files.erase(own);
            }
            return files;
        });
    }

    result<> plan_end() {
        using change::if_offline;
        const auto last = files_without_resource();
        return last.and_then([](const apply::file_set& files) { return try_on_nodes(files, {}); })
            .map([&] {
                const auto* const known = survey_.cluster.find(name_);
                node_list hosts = hosts_of(resource_);
                std::erase_if(hosts, [this](const std::string& each) {
                    return std::ranges::count(survey_.cluster.voters, each,
                                              &status::cluster_status::voter::name) == 0;
                });
                const bool keeps = !how_.kept_on.empty();
                made_.add({in_driver(keeps ? "Demote " + name_
                                           : fmt::format("Stop the service of {} for good", name_),
                                     stop_resources{{name_}}),
                           known != nullptr && known->held
                               ? change::action{}
                               : in_driver("Start it again", release_resources{{name_}}),
                           keeps});
                made_.add({on_nodes(hosts, fmt::format("Take {} down", name_), drop_replica{name_},
                                    if_offline::deferred),
                           {},
                           true});
                made_.add(
                    change::step{in_driver("Remove its record", change_record{"remove", name_})});
                made_.add(change::step{
                    in_driver("Apply the files without it", edit_files::between(files_, *last))});
                remove_service_files removal = remove_service_files::of(units_.service);
                removal.resource = name_;
                made_.add(change::step{on_nodes(hosts, "Remove the files of its recipe", removal,
                                                if_offline::deferred)});
                made_.add(change::step{removal_of_empty_parents()});
                node_list others;
                for (const status::cluster_status::voter& each : survey_.cluster.voters) {
                    if (std::ranges::count(hosts, each.name) == 0) {
                        others.push_back(each.name); // it may have had a replica
                    }
                }
                made_.add(change::step{
                    on_nodes(others, "Remove what the other nodes have of them",
                             remove_service_files{name_, {recipe::links_file_of(name_)}},
                             if_offline::deferred)});
                made_.notes.insert(made_.notes.begin(), difference_text(survey_.files, *last));
                made_.notes.emplace_back(
                    "The disks keep their data and metadata. To free one: wipefs --all DISK && "
                    "blkdiscard --zeroout --length 1M DISK");
                if (!units_.service.links.empty()) {
                    made_.notes.emplace_back("What a node had before lockstep add stays beside "
                                             "each linked path, as .NAME.drbdlinks-stale.");
                }
            });
    }

    const retire_options& how_;
    const cluster_survey& survey_;
    const config::resource& resource_;
    const std::string& name_;
    const std::vector<services::service_step>& steps_;
    const cluster_link link_{};
    apply::file_set files_; // as the steps so far leave them
    local_copy copy_;
    local_units units_;
    change_plan made_;
};

} // namespace

result<> retire_resource(const retire_options& how, nlohmann::json& report) {
    return run_change(
        fmt::format("retire {}{}{}", how.resource, how.kept_on.empty() ? "" : " --keep-on ",
                    how.kept_on),
        how.change, report,
        [&how](const cluster_survey& survey, change_session& session) -> result<change_plan> {
            const auto resource = survey.resource(how.resource);
            if (!resource && session.is_done()) {
                return change_plan{.summary = how.resource + " is retired."};
            }
            return resource.and_then([&](const config::resource* it) {
                return retirement_planner(how, survey, *it).plan(session.own_driver());
            });
        });
}

} // namespace lockstep::daemon
