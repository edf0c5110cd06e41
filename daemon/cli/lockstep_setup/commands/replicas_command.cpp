#include "daemon/cli/lockstep_setup/commands/replicas_command.hpp"

#include <algorithm>
#include <charconv>
#include <climits>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/editing/resource_edit.hpp"
#include "daemon/cli/lockstep_setup/actions/file_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/replica_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/service_files.hpp"
#include "daemon/cli/lockstep_setup/actions/service_wait.hpp"
#include "daemon/cli/lockstep_setup/commands/replica_plan.hpp"
#include "daemon/cli/lockstep_setup/joining/certificate_plan.hpp"
#include "daemon/cli/lockstep_setup/version_text.hpp"
#include "daemon/cli/setup/interview.hpp"

namespace lockstep::daemon {

namespace {

using editing::mesh_host;
using host_list = std::vector<mesh_host>;

bool is_among(const node_list& nodes, const std::string& node) {
    return std::ranges::count(nodes, node) != 0;
}

bool has_disks(const mesh_host& host) {
    return !std::ranges::all_of(host.volumes, &config::volume::diskless);
}

void make_diskless(mesh_host& host) {
    host.is_changed = true;
    for (config::volume& each : host.volumes) {
        each.disk = "none";
    }
}

bool has_fencing(const config::resource* common) {
    return common != nullptr && (config::find_option(common->disk_options, "fencing") != nullptr ||
                                 config::find_option(common->net_options, "fencing") != nullptr);
}

class replicas_planner {
public:
    replicas_planner(const replicas_options& how, const cluster_survey& survey,
                     const config::resource& resource, driver& with)
        : how_(how), survey_(survey), resource_(resource), name_(resource.name), driver_(with),
          old_disks_(disks_of(resource)), primary_(primary_of(survey.cluster, resource.name)) {}

    result<change_plan> plan() {
        result<> done = read_arguments();
        made_.summary = fmt::format("{} has its replicas on {}.", name_, fmt::join(wanted_, ", "));
        for (const auto part : {&replicas_planner::check_resource, &replicas_planner::check_moves,
                                &replicas_planner::choose_hosts, &replicas_planner::write_files,
                                &replicas_planner::plan_disks, &replicas_planner::plan_addition}) {
            done = done.and_then(
                [&] { return added_.empty() && removed_.empty() ? result<>{} : (this->*part)(); });
        }
        return done.map([this] {
            plan_removal();
            made_.add(hiding_step(name_, added_));
            return std::move(made_);
        });
    }

private:
    result<> read_arguments() {
        for (const std::string& each : how_.nodes) {
            const std::string node = each.substr(0, each.find(':'));
            const std::string disk = each.substr(std::min(node.size() + 1, each.size()));
            if (is_among(wanted_, node) ||
                (node != each &&
                 !(disk.starts_with("/dev/") && setup::consists_of(disk, "/._-:+=@", 255)))) {
                return fail("name each node once, as NODE or NODE:/dev/DISK", printable_line(each));
            }
            wanted_.push_back(node);
            named_disks_[node] = disk;
            if (!old_disks_.contains(node)) {
                added_.push_back(node);
            } else if (!disk.empty() && disk != old_disks_.at(node).at(0).disk) {
                return fail("this node has its replica on another disk", printable_line(each),
                            "to replace a disk, see disks.md of the manual");
            }
        }
        for (const auto& [node, disks] : old_disks_) {
            (is_among(wanted_, node) ? kept_ : removed_).push_back(node);
            if (survey_.is_online(node)) {
                sources_.push_back(node);
            }
        }
        return wanted_.size() >= 2
                   ? result<>{}
                   : fail("a resource needs at least two replicas", name_,
                          "name all nodes that are to have one; lockstep retire ends it");
    }

    result<> check_resource() {
        if (survey_.is_pacemakers(resource_)) {
            return fail("Pacemaker manages this resource", name_,
                        fmt::format("change its hosts as replicas.md of the manual shows, and its "
                                    "clone ms_{} in Pacemaker",
                                    name_));
        }
        const bool is_plain =
            std::ranges::all_of(resource_.connections, &config::connection::only_names_hosts) &&
            std::ranges::all_of(resource_.hosts, [](const auto& host) {
                return host->names.size() == 1 && !host->by_address && !host->proxy &&
                       host->stacked_on.empty() && host->address &&
                       (std::ranges::all_of(host->volumes, &config::volume::diskless) ||
                        std::ranges::none_of(host->volumes, &config::volume::diskless));
            });
        if (!is_plain) {
            return fail("it has sections 'connection', a proxy, or floating, stacked or partly "
                        "diskless hosts",
                        resource_.start.text(),
                        "change its hosts as replicas.md of the manual shows");
        }
        if (const auto* const known = survey_.cluster.find(name_);
            known == nullptr || !known->recorded || !known->protects) {
            return fail("lockstepd cannot fail this resource over", name_,
                        fmt::format("lockstep explain {} says what is missing", name_));
        }
        // A mesh can do without a dead host that is to be removed.
        return survey_.check_online(wanted_)
            .and_then([this] {
                return survey_.check_online(resource_.is_mesh() ? kept_ : nodes_in(old_disks_));
            })
            .and_then([this] {
                return sources_.empty()
                           ? fail("none of its replicas is online", name_)
                           : survey_.check_in_sync(
                                 name_, kept_.empty() || !resource_.is_mesh() ? sources_ : kept_);
            })
            .and_then([this] { return survey_.steps_for_first_version(how_.change, driver_); })
            .map([this](const auto& steps) { made_.add(steps); });
    }

    result<> check_moves() {
        const auto* const known = survey_.cluster.find(name_);
        for (const status::cluster_status::resource& other : survey_.cluster.resources) {
            const config::resource* const its = survey_.configured.drbd.find_resource(other.name);
            if (other.name == name_ || known->group.empty() || other.group != known->group ||
                its == nullptr) {
                continue;
            }
            const auto shared =
                std::ranges::count_if(wanted_, [disks = disks_of(*its)](const std::string& each) {
                    return disks.contains(each);
                });
            if (shared == 0) {
                return fail(
                    fmt::format("it runs with {}, which has no replica on these nodes", other.name),
                    name_, fmt::format("first add such replicas to {}", other.name));
            }
            if (shared == 1) {
                made_.notes.push_back(fmt::format("Warning: only one of these nodes has {} too, so "
                                                  "the two cannot fail over together.",
                                                  other.name));
            }
        }
        if (std::ranges::all_of(wanted_, [this](const auto& each) {
                return survey_.settings.of(name_).excludes(each);
            })) {
            return fail("lockstep.conf excludes all these nodes", name_,
                        "edit it, and run lockstep apply");
        }
        return is_among(removed_, primary_) ? check_may_move() : result<>{};
    }

    result<> check_may_move() const {
        return survey_.cluster.find(name_)->held
                   ? fail("the service would have to move, but the resource is on hold", name_,
                          "lockstep release " + name_)
                   : result<>{};
    }

    std::string free_node_id() const {
        unsigned id = 0;
        while (std::ranges::count(hosts_, std::to_string(id), &mesh_host::node_id) != 0 ||
               std::ranges::any_of(resource_.hosts, [id](const auto& host) {
                   return host->node_id == std::to_string(id);
               })) {
            ++id;
        }
        return std::to_string(id);
    }

    // A pair's peer keeps its bitmap only if it is connected first, so the old hosts come first.
    result<> choose_hosts() {
        for (const auto& each : resource_.hosts) {
            hosts_.push_back({each->names.front(), each->node_id.value_or(free_node_id()),
                              *each->address, each->volumes});
        }
        const mesh_host model = *std::ranges::find(hosts_, sources_.front(), &mesh_host::name);
        for (const std::string& node : added_) {
            if (auto joined =
                    is_among(hosts_of(resource_), node) ? result<>{} : add_host(node, model);
                !joined) {
                return joined;
            }
            mesh_host& host = *std::ranges::find(hosts_, node, &mesh_host::name);
            host.volumes = model.volumes;
            host.is_changed = true;
            if (!named_disks_.at(node).empty() && host.volumes.size() != 1) {
                return fail("it has several volumes, so a new node needs the same disks as " +
                                model.name,
                            name_);
            }
            if (!named_disks_.at(node).empty()) {
                host.volumes[0].disk = named_disks_.at(node);
            }
            std::ranges::transform(host.volumes, std::back_inserter(new_disks_[node]),
                                   replica_disk::of);
        }
        return {};
    }

    result<> add_host(const std::string& node, const mesh_host& model) {
        read_node question{model.address.host};
        std::from_chars(model.address.port.data(),
                        model.address.port.data() + model.address.port.size(), question.port);
        return link_.ask_one(question, node)
            .and_then([&](const read_node::answer& said) -> result<> {
                const auto* const listed = survey_.configured.corosync
                                               ? survey_.configured.corosync->find_node(node)
                                               : nullptr;
                const std::string address = !said.address_near.empty() || listed == nullptr
                                                ? said.address_near
                                                : listed->address;
                if (!is_among(said.addresses, address) || !said.port_problem.empty()) {
                    return fail(said.port_problem.empty()
                                    ? "it has no address in the network of " + model.address.host
                                    : said.port_problem,
                                node);
                }
                hosts_.push_back({node,
                                  free_node_id(),
                                  {address.find(':') != std::string::npos ? "ipv6" : "ipv4",
                                   address, model.address.port},
                                  {}});
                new_hosts_.push_back(node);
                return {};
            });
    }

    // The hosts with disks on just these nodes. Two disks need a tie-breaker.
    host_list hosts_with(const node_list& disks, const node_list& dispensable) const {
        host_list all = hosts_;
        std::stable_partition(all.begin(), all.end(), [&](const mesh_host& each) {
            return !is_among(dispensable, each.name) || survey_.is_online(each.name);
        });
        std::size_t left = all.size();
        for (auto each = all.rbegin(); each != all.rend(); ++each) {
            if (is_among(dispensable, each->name) && left > 3) {
                each->name.clear();
                --left;
            } else if (!is_among(disks, each->name) && has_disks(*each)) {
                make_diskless(*each);
            }
        }
        std::erase_if(all, [](const mesh_host& each) { return each.name.empty(); });
        return all;
    }

    result<apply::file_set> files_with(const host_list& hosts) const {
        return survey_.file_of(resource_).and_then([&](const std::string& path) {
            apply::file_set files = survey_.files;
            result<std::string> text = editing::with_hosts(files.at(path).content, name_, hosts);
            if (text && !resource_.is_mesh()) {
                text = editing::with_quorum(*text, name_,
                                            has_fencing(survey_.configured.drbd.common.get()) ||
                                                has_fencing(resource_.template_common.get()));
            }
            return text.map([&](const std::string& edited) {
                files.at(path).content = edited;
                return files;
            });
        });
    }

    result<> write_files() {
        final_hosts_ = hosts_with(wanted_, removed_);
        return (added_.empty() ? survey_.files : files_with(hosts_))
            .and_then([this](apply::file_set files) {
                widened_ = std::move(files);
                return resource_.is_mesh()
                           ? survey_.files
                           : files_with(hosts_with(nodes_in(old_disks_), new_hosts_));
            })
            .and_then([this](apply::file_set files) {
                restored_ = std::move(files);
                return files_with(final_hosts_);
            })
            .and_then([this](apply::file_set files) {
                final_ = std::move(files);
                made_.notes.insert(made_.notes.begin(), difference_text(survey_.files, final_));
                return try_on_nodes(final_, added_.empty() ? "" : name_);
            });
    }

    // After a conversion the device takes all room that its old disks then have.
    result<> plan_disks() {
        if (added_.empty()) {
            return {};
        }
        const auto states = link_.ask(read_disks{old_disks_}, sources_);
        const auto engine = states.and_then(
            [this](const auto&) { return link_.ask_one(read_engine{name_}, sources_.front()); });
        const auto fresh = engine.and_then(
            [this](const auto&) { return read_new_disks(link_, new_disks_, how_.overwrites); });
        if (!fresh) {
            return tl::unexpected(fresh.error());
        }
        choose_slots(*states);
        for (std::size_t volume = 0; volume < engine->device_bytes.size(); ++volume) {
            std::uint64_t room = UINT64_MAX;
            for (const auto& [node, its] : *states) {
                const auto fits = growth_.require_room(
                    node, old_disks_.at(node).at(volume), its.at(volume),
                    engine->device_bytes[volume],
                    is_among(converted_, node) ? slots_ : its.at(volume).slots);
                if (!fits) {
                    return tl::unexpected(fits.error());
                }
                room = std::min(room, *fits);
            }
            const bool may_grow = !converted_.empty() &&
                                  config::find_option(resource_.disk_options, "size") == nullptr;
            for (const auto& [node, its] : *fresh) {
                if (const auto fits = growth_.require_room(
                        node, new_disks_.at(node).at(volume), its.at(volume),
                        may_grow ? room : engine->device_bytes[volume], slots_);
                    !fits) {
                    return tl::unexpected(fits.error());
                }
            }
        }
        return converted_.empty()
                   ? result<>{}
                   : survey_.check_in_sync(name_, nodes_in(old_disks_)).and_then([this] {
                         return is_among(converted_, primary_) ? check_may_move() : result<>{};
                     });
    }

    void choose_slots(const disk_states& states) {
        const auto needed = static_cast<unsigned>(hosts_.size() - 1);
        unsigned fewest = UINT_MAX;
        for (const auto& [node, its] : states) {
            const unsigned own = std::ranges::min(its, {}, &disk_state::slots).slots;
            fewest = own >= needed ? std::min(fewest, own) : fewest;
            if (own < needed) {
                converted_.insert(node == primary_ ? converted_.end() : converted_.begin(), node);
            }
        }
        slots_ = fewest != UINT_MAX ? fewest : std::max(needed, 4U);
    }

    result<> plan_addition() {
        if (added_.empty()) {
            return {};
        }
        const auto certificates = growth_.try_on_nodes(link_, made_.notes).and_then([this] {
            return plan_certificates(link_, survey_.cluster,
                                     uses_tls(resource_) ? new_hosts_ : node_list{});
        });
        const auto service = certificates.and_then([this](const auto&) {
            return plan_service_copy(link_, name_, sources_.front(), added_, made_.notes);
        });
        if (!service) {
            return tl::unexpected(service.error());
        }
        made_.add(certificates->step());
        made_.add(change::step{growth_.action()});
        plan_conversions();
        made_.add(*service);
        plan_new_replicas();
        return {};
    }

    void plan_conversions() {
        for (const std::string& node : converted_) {
            made_.add(
                {in_driver(
                     fmt::format(
                         "Make room for {} peers in the metadata on {}; {}", slots_, node,
                         node == primary_
                             ? "the service moves away first, and then writes pause for a moment"
                             : "writes pause for a moment"),
                     convert_metadata{name_, node, old_disks_, slots_}, nodes_in(old_disks_)),
                 in_driver("Resume the writes", convert_metadata{name_, node})});
        }
    }

    void plan_new_replicas() {
        using change::if_offline;
        const std::string added = fmt::to_string(fmt::join(added_, ", "));
        const std::uint64_t uuid = new_device_uuid();
        const start_replica start{name_};
        const check_earlier_copy has_copy{name_, added_};
        // A pair that is put back stays a mesh, with its first new host as the tie-breaker.
        const bool keeps_one = !resource_.is_mesh();
        const node_list leaving(new_hosts_.begin() + (keeps_one ? 1 : 0), new_hosts_.end());
        made_.add({on_nodes(added_, "Create the metadata on " + added,
                            create_metadata{new_disks_, slots_, uuid}),
                   on_nodes(added_, "Erase the new disks of " + added,
                            drop_replica{{}, new_disks_, uuid}, if_offline::deferred)});
        edit_files restore = edit_files::between(widened_, restored_);
        restore.is_inverse = true;
        const edit_files widen = edit_files::between(survey_.files, widened_);
        const std::string applying = fmt::format("Apply {} with {}", name_, added);
        if (keeps_one) {
            made_.notes.push_back(fmt::format("Until {} is in sync, the quorum needs both {}: the "
                                              "loss of one stops the service until it is back.",
                                              new_hosts_.front(), fmt::join(sources_, " and ")));
            made_.add({{},
                       on_nodes({new_hosts_.front()}, "Start the tie-breaker",
                                start_replica{name_, true}, if_offline::deferred)});
            made_.add({in_driver(applying + ", as a mesh with quorum; writes pause for a moment",
                                 become_mesh{name_, sources_, widen}, sources_),
                       only_after(has_copy,
                                  in_driver(fmt::format("Keep {} as a tie-breaker without a disk",
                                                        new_hosts_.front()),
                                            become_mesh{name_, sources_, restore}))});
        } else {
            made_.add({in_driver(applying, widen),
                       only_after(has_copy, in_driver("Apply the earlier files", restore))});
        }
        made_.add({on_nodes(added_, fmt::format("Start {} on {}", name_, added), start),
                   only_after(has_copy, on_nodes(leaving,
                                                 fmt::format("Stop {} on {}", name_,
                                                             fmt::join(leaving, ", ")),
                                                 drop_replica{name_}, if_offline::deferred))});
        made_.add(
            {in_driver(fmt::format("Wait for the sync of {}", added),
                       await_replicas{name_, added_, await_replicas::purpose::new_replicas}),
             in_driver("Move the service back, if it has moved", move_primary{name_, sources_})});
    }

    void plan_removal() {
        if (removed_.empty()) {
            return;
        }
        node_list gone = removed_;
        for (const mesh_host& each : final_hosts_) {
            if (std::erase(gone, each.name) != 0) {
                made_.notes.push_back(
                    fmt::format("{} stays a host without a disk, and breaks ties{}.", each.name,
                                survey_.is_online(each.name) ? "" : " once it is back"));
            }
        }
        const std::string removed = fmt::to_string(fmt::join(removed_, ", "));
        made_.add(change::step{in_driver(
            is_among(removed_, primary_) || !converted_.empty()
                ? fmt::format(
                      "Move the service away from {}, if it runs there; it is restarted for that",
                      removed)
                : fmt::format("Make sure that the service does not run on {}", removed),
            move_primary{name_, wanted_})});
        const await_services running = await_service_of();
        made_.add(change::step{running.forward()});
        made_.add(change::step{
            in_driver(fmt::format("Make sure that {} are in sync", fmt::join(wanted_, ", ")),
                      await_replicas{name_, wanted_})});
        for (const change::action& each :
             {on_nodes(gone, fmt::format("Stop {} on {}", name_, fmt::join(gone, ", ")),
                       drop_replica{name_}, change::if_offline::deferred),
              in_driver(fmt::format("Apply {} without a disk on {}", name_, removed),
                        edit_files::between(widened_, final_))}) {
            made_.add({only_after(await_remaining{name_, wanted_}, each), {}, true});
        }
        // A change that stayed open here would refuse the commands that repair the service.
        made_.add(change::step{running.inverse()});
        made_.notes.push_back(fmt::format("The disks of {} keep their data.", removed));
    }

    await_services await_service_of() const {
        await_services all = await_services::of(survey_.cluster, survey_.settings);
        std::erase_if(all.nodes, [this](const auto& each) { return each.first != name_; });
        return all;
    }

    const replicas_options& how_;
    const cluster_survey& survey_;
    const config::resource& resource_;
    const std::string& name_;
    driver& driver_;
    const cluster_link link_{};
    const disks_by_node old_disks_;
    const std::string primary_;
    std::map<std::string, std::string> named_disks_;
    node_list wanted_, kept_, added_, removed_; // nodes with disks
    node_list sources_;                         // the old ones that are online
    node_list new_hosts_;                       // the added ones that were no hosts before
    node_list converted_;                       // their metadata lack slots; the Primary is last
    host_list hosts_, final_hosts_;             // with all old and new disks; at the end
    apply::file_set widened_, restored_, final_;
    disks_by_node new_disks_;
    disk_growth growth_;
    unsigned slots_ = 0;
    change_plan made_;
};

} // namespace

result<> change_replicas(const replicas_options& how, nlohmann::json& report) {
    return run_change(
        fmt::format("replicas {} {}", how.resource, fmt::join(how.nodes, " ")), how.change, report,
        [&how](const cluster_survey& survey, change_session& session) {
            return survey.resource(how.resource).and_then([&](const config::resource* it) {
                return replicas_planner(how, survey, *it, session.own_driver()).plan();
            });
        });
}

} // namespace lockstep::daemon
