#include "daemon/cli/lockstep_setup/add_plan.hpp"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/status/cluster_status.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/lockstep_setup/actions/add_copy.hpp"
#include "daemon/cli/lockstep_setup/add_server.hpp"
#include "daemon/cli/lockstep_setup/new_addresses.hpp"
#include "daemon/cli/recipe/address_choice.hpp"
#include "daemon/cli/recipe/needs.hpp"
#include "daemon/cli/recipe/recipe_reader.hpp"
#include "daemon/cli/recipe/service_texts.hpp"
#include "daemon/cli/setup/disks.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "daemon/cli/setup/network.hpp"
#include "daemon/cli/setup/plan.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "daemon/cli/transfer/data_links.hpp"
#include "daemon/cli/transfer/file_tree.hpp"
#include "daemon/config/resource_policy.hpp"
#include "daemon/config/secrets.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

// The administrator's own recipes take precedence.
result<std::string> recipe_file(const std::string& name) {
    if (name.find('/') != std::string::npos) {
        return name;
    }
    std::set<std::string> known;
    for (const char* const directory : {"/etc/lockstep/recipes", "/usr/share/lockstep/recipes"}) {
        std::error_code ignored; // a missing directory has no recipes
        for (const auto& each : std::filesystem::directory_iterator(directory, ignored)) {
            if (each.path().filename() == name + ".conf") {
                return each.path().string();
            }
            known.insert(each.path().stem());
        }
    }
    return fail("there is no such recipe", printable_line(name),
                fmt::format("give a path, or one of: {}", fmt::join(known, ", ")));
}

std::string first_free(const std::map<std::string, std::string>& taken, unsigned number) {
    while (taken.contains(std::to_string(number))) {
        ++number;
    }
    return std::to_string(number);
}

class add_planner {
public:
    add_planner(const add_options& how, const std::string& host)
        : how_(how), host_(host), configured_(read_setup(host, files_, ignored_)),
          here_(setup::survey_of(configured_)) {
        const auto found = std::ranges::find(configured_.drbd.resources, how.resource,
                                             [](const auto& each) { return each->name; });
        existing_ = found != configured_.drbd.resources.end() ? found->get() : nullptr;
    }

    result<add_plan> plan() {
        for (const auto step :
             {&add_planner::read_cluster, &add_planner::choose_device, &add_planner::read_address,
              &add_planner::read_recipe, &add_planner::compare_with_manager,
              &add_planner::examine_server, &add_planner::survey_nodes, &add_planner::check_disk,
              &add_planner::write_configuration, &add_planner::choose_certificates}) {
            if (const auto done = (this->*step)(); !done) {
                return tl::unexpected(done.error());
            }
        }
        return std::move(made_);
    }

private:
    node_task& task() { return made_.preparation; }

    result<> read_cluster() {
        auto said = setup::present_status();
        if (!said) {
            return tl::unexpected(said.error());
        }
        cluster_ = *std::move(said);
        return settings::read_document(files_.lockstep)
            .and_then(policies::read)
            .map([this](const policies& all) {
                policy_ = all.of(how_.resource);
                is_for_pacemaker_ = policy_.by == promotion::pacemaker ||
                                    (policy_.by == promotion::manual && here_.has_pacemaker);
            });
    }

    result<> choose_device() {
        task() = {"survey", how_.resource, {host_}, how_.disk, first_free(here_.minors, 0)};
        if (!setup::consists_of(how_.resource, "._-", 48) || how_.resource == "all" ||
            !setup::consists_of(how_.resource.substr(0, 1), "", 1)) {
            return fail("a name has up to 48 letters and digits, with . _ - between them",
                        printable_line(how_.resource));
        }
        if (existing_ == nullptr &&
            here_.file(files_.drbd).value_or("").find("drbd.d/*") == std::string::npos) {
            return fail("it would not read the file of a new resource", files_.drbd,
                        "add the line: include \"drbd.d/*.res\";");
        }
        if (existing_ == nullptr) {
            return how_.disk.starts_with("/dev/") && setup::consists_of(how_.disk, "/._-:+=@", 255)
                       ? result<>{}
                       : fail("a new resource needs a path below /dev", "--disk",
                              "name a disk that has this path on two or three nodes");
        }
        const config::host_section* const me = existing_->me;
        if (me == nullptr || me->volumes.size() != 1 || me->volumes[0].diskless() ||
            !me->volumes[0].minor || (!how_.disk.empty() && me->volumes[0].disk != how_.disk)) {
            return fail("drbd.conf has this resource, but not with one such disk on this node",
                        how_.resource, "take another name, or run this on a node with its disk");
        }
        task().minor = std::to_string(*me->volumes[0].minor);
        for (const auto& each : existing_->hosts) {
            if (each.get() != me && !each->volumes.empty() && !each->volumes[0].diskless()) {
                task().nodes.push_back(each->names.front());
            }
        }
        return {};
    }

    bool has_address_step() const { return !how_.address.empty() && how_.address_agent.empty(); }

    // The agent of a cloud needs no interface in the network of its address.
    result<> read_address() {
        if (how_.address.empty()) {
            return {};
        }
        const std::string interface =
            how_.interface.empty() && !has_address_step() ? "lo" : how_.interface;
        return setup::network_of(how_.address, interface)
            .map([this](const setup::service_network& it) {
                placeholders_ = {{"address", it.address},
                                 {"length", std::to_string(it.length)},
                                 {"network", it.network}};
                if (has_address_step() || !how_.interface.empty()) {
                    address_ = {"--address", how_.resource, it.address, it.length, it.interface};
                    placeholders_["interface"] = task().interface = it.interface;
                    task().network = how_.interface.empty() ? how_.address : "";
                    address_warning_ = it.warning;
                }
            });
    }

    result<std::string> recipe_text() {
        return recipe_file(how_.recipe)
            .and_then([this](const std::string& path) { return read_file_unchanged(file_ = path); })
            .and_then([this](const std::string& bytes) {
                return has_address_step()
                           ? bytes
                           : plain_text(bytes, file_).and_then([this](const std::string& text) {
                                 return recipe::without_address_steps(text, file_,
                                                                      how_.address_agent);
                             });
            })
            .and_then([this](const std::string& text) -> result<std::string> {
                if (has_address_step() && text.find("@address@") == std::string::npos &&
                    !file_.starts_with("/etc/") && how_.recipe.find('/') == std::string::npos) {
                    return fail("this recipe has no address", file_, "leave --address out");
                }
                return text;
            });
    }

    result<> read_recipe() {
        const std::string directory =
            how_.directory.empty() ? "/srv/" + how_.resource : how_.directory;
        if (!recipe::is_plain(directory) || !directory.starts_with('/')) {
            return fail("this is no whole path of plain characters", "--directory",
                        fmt::format("begin with /, and use only {}", recipe::plain_characters));
        }
        placeholders_.insert({{"resource", how_.resource},
                              {"device", "/dev/drbd" + task().minor},
                              {"directory", directory},
                              {"links", recipe::links_file_of(how_.resource)}});
        recipe::values chosen;
        for (const std::string& each : how_.variables) {
            const std::size_t equals = each.find('=');
            if (equals == std::string::npos) {
                return fail("this is not NAME=VALUE", "--set " + printable_line(each));
            }
            chosen[each.substr(0, equals)] = each.substr(equals + 1);
        }
        const auto check = [this](const std::vector<std::string>& needs) {
            return recipe::check_needs(task().packages = needs);
        };
        return recipe_text()
            .and_then([&](const std::string& text) {
                return recipe::read_recipe(text, file_, placeholders_, check, chosen);
            })
            .map([this](recipe::recipe read) { made_.service = std::move(read); });
    }

    const cib::collection* clone() const {
        return configured_.pacemaker ? configured_.pacemaker->clone_of(how_.resource) : nullptr;
    }

    // A recipe of another release may have another health check.
    bool is_recipe_of(const std::vector<services::service_step>& steps) const {
        const auto is_like = [&steps](const recipe::recipe& each) {
            return services::are_same(recipe::without_checks(steps),
                                      recipe::without_checks(each.steps));
        };
        return is_like(made_.service) ||
               is_like(recipe::without_interface(made_.service, how_.resource));
    }

    result<> compare_with_manager() {
        made_.is_configured =
            is_for_pacemaker_
                ? configured_.pacemaker && configured_.pacemaker->find_collection(
                                               recipe::group_of(how_.resource)) != nullptr
                : !policy_.services.empty();
        if (made_.is_configured) {
            return is_for_pacemaker_ || is_recipe_of(policy_.services)
                       ? result<>{}
                       : fail("lockstep.conf has other services for this resource", how_.resource,
                              "take another name, or edit that file and run lockstep apply");
        }
        if (is_for_pacemaker_ && !here_.has_pacemaker) {
            return fail("Pacemaker does not run on this node", {}, "systemctl start pacemaker");
        }
        if (auto free = has_address_step() ? check_new_address(configured_, address_) : result<>{};
            !free) {
            return free;
        }
        return check_directory().and_then([this] { return check_existing(); });
    }

    result<> check_directory() const {
        const std::string& directory = made_.service.mount().directory;
        std::error_code missing;
        return std::filesystem::is_empty(directory, missing) || missing ||
                       setup::is_mounted_at(made_.service.mount().device, directory)
                   ? result<>{}
                   : fail("the mount would hide the files in this directory", directory,
                          "choose an empty one by --directory");
    }

    result<> check_existing() const {
        const auto* const state = cluster_.find(how_.resource);
        if (existing_ == nullptr || (!how_.disk.empty() && clone() == nullptr)) {
            return {};
        }
        if (is_for_pacemaker_) {
            return run_to_end({{"drbdadm", "role", how_.resource}, {}, {}})
                           .output.starts_with("Primary")
                       ? result<>{}
                       : fail("this node is not its Primary", how_.resource,
                              "run the command on the promoted node, or move the resource here");
        }
        return state != nullptr && state->recorded && state->protects
                   ? result<>{}
                   : fail("lockstepd cannot fail this resource over", how_.resource,
                          "lockstep explain " + how_.resource + " says what is missing");
    }

    // The service must start after the resources that hold some of its data, and on their node.
    result<> follow_resources(std::set<std::string> others) {
        std::erase_if(others, [this](const std::string& each) {
            return std::ranges::count(policy_.with, each) != 0;
        });
        if (!others.empty() && (is_for_pacemaker_ || !policy_.with.empty())) {
            return fail(
                fmt::format("the server keeps data on the resource {}, which may move without it",
                            *others.begin()),
                how_.resource,
                is_for_pacemaker_ ? "move these data to a local directory, and repeat the command"
                                  : "name that resource by 'with' in lockstep.conf too");
        }
        made_.with = std::move(others);
        return {};
    }

    result<> examine_server() {
        recipe::recipe& service = made_.service;
        if (made_.is_configured) {
            return {};
        }
        made_.uses_copy = how_.uses_copy;
        return survey_server(service, how_.resource, file_, how_.uses_copy)
            .and_then([&](const server_survey& found) {
                service.links = found.links;
                made_.copies = found.copies;
                task().needs = found.needs;
                task().owners = found.has_own_users ? task().owners : owners_of(service.links);
                return follow_resources(found.other_resources);
            })
            .and_then([&] {
                return recipe::check_steps(service, "/dev/drbd" + task().minor, how_.resource);
            })
            .and_then([this] { return try_health_checks(); })
            .map([&] {
                std::set<std::string> mounted(service.links.begin(), service.links.end());
                std::erase_if(mounted, std::not_fn(transfer::suits_bind_mount));
                task().links = service.links;
                task().access = service.access;
                task().disabled = service.disabled;
                task().started = services::units_of(service.steps);
                task().required = recipe::required_units(service);
                task().files =
                    recipe::node_files(service, how_.resource, is_for_pacemaker_, mounted);
                made_.backup_advice = recipe::backup_advice(service, how_.resource, mounted);
            });
    }

    // A check of the service address, or of the new file system, cannot pass yet.
    result<> try_health_checks() const {
        for (const recipe::health_check& each : recipe::health_checks(made_.service)) {
            if ((!how_.address.empty() &&
                 each.command.find(placeholders_.at("address")) != std::string::npos) ||
                each.command.find(made_.service.mount().directory) != std::string::npos) {
                continue;
            }
            if (const std::string failure = failure_of(each); !failure.empty()) {
                return fail(
                    fmt::format("{} runs, but fails the health check: {}", each.unit, failure),
                    each.where,
                    "correct the server or the check. If the check needs what the recipe sets up, "
                    "stop the unit first");
            }
        }
        return {};
    }

    // The file system has its own needs, which the copy checks exactly.
    result<> check_disk() {
        if (made_.is_configured) {
            return {};
        }
        const std::string disk =
            existing_ != nullptr ? existing_->me->volumes[0].disk.value_or("") : how_.disk;
        std::uint64_t needed = 0;
        std::uint64_t files = 0;
        for (const std::string& each : made_.moved_paths()) {
            const transfer::file_tree tree =
                how_.uses_copy ? transfer::file_tree{}
                               : transfer::measure_tree(transfer::original_of(each));
            needed += tree.bytes;
            files += tree.files;
        }
        const std::uint64_t room = std::min(smallest_disk_bytes_, size_of_disk(disk));
        if (room != 0 && needed > room - room / 20) {
            return fail(
                fmt::format(
                    "the service's files take {} MiB, which do not fit a resource of {} MiB",
                    (needed >> 20U) + 1, room >> 20U),
                disk, "use a larger disk on each node");
        }
        const bool is_current =
            existing_ == nullptr || run_to_end({{"drbdadm", "dstate", how_.resource}, {}, {}})
                                        .output.starts_with("UpToDate");
        if (auto able =
                recipe::check_needs({"program mkfs." + made_.service.mount().type +
                                     (made_.service.mount().type == "xfs" ? " xfsprogs" : "")});
            !able && existing_ == nullptr) {
            return able;
        }
        return is_current ? has_file_system(disk, made_.service.mount(), how_.resource,
                                            existing_ == nullptr)
                                .and_then([&](bool has_one) {
                                    made_.has_file_system = has_one;
                                    return has_one ? result<>{}
                                                   : setup::check_inodes(made_.service.mount().type,
                                                                         room, files);
                                })
                          : result<>{};
    }

    // A node of 0.3.0 refuses the newer statements, and lacks the programs of the shipped recipes.
    static result<> check_releases(const task_outcomes& all, bool needs_newer) {
        for (const auto& [node, outcome] : all) {
            if (needs_newer && outcome.is_of_0_3) {
                return fail("this service needs Lockstep 0.4.0 on all nodes", node,
                            "upgrade this node first");
            }
        }
        return {};
    }

    result<> compare_nodes(const task_outcomes& all) {
        task_outcomes replicas = all;
        std::erase_if(replicas, [this](const auto& each) {
            return std::ranges::count(task().nodes, each.first) == 0;
        });
        bool names_differ = false;
        for (const auto& [node, outcome] : replicas) {
            if (!task().access.empty() && outcome.is_of_0_3) {
                return fail("this node would let all users read " + task().access.begin()->first,
                            node, "upgrade it to 0.4.0 or later");
            }
            names_differ |= !outcome.interface.empty() && outcome.interface != task().interface;
            if (outcome.disk_bytes != 0) {
                smallest_disk_bytes_ = std::min(smallest_disk_bytes_, outcome.disk_bytes);
            }
        }
        if (names_differ) {
            made_.service = recipe::without_interface(made_.service, how_.resource);
        }
        made_.warnings = differences_from(host_, replicas);
        if (!address_warning_.empty()) {
            made_.warnings.push_back(address_warning_);
        }
        if (how_.address.empty() && how_.address_agent.empty()) {
            made_.warnings.emplace_back(
                "Without --address, Lockstep moves no address for the clients of this service");
        }
        made_.surveys = replicas;
        made_.rehearses =
            std::ranges::none_of(all, [](const auto& each) { return each.second.is_of_0_3; });
        return problems_in(replicas).and_then([&] {
            const bool has_needs =
                std::ranges::any_of(task().packages, [](const std::string& each) {
                    return recipe::need::of(each).is != recipe::need::kind::package;
                });
            return check_releases(all,
                                  names_differ || has_needs ||
                                      made_.service.declared != services::service_declarations{});
        });
    }

    result<> survey_nodes() {
        if (made_.is_configured) {
            return {};
        }
        return run_on_all_nodes(task()).and_then([this](task_outcomes all) -> result<> {
            for (const doctor::corosync_node& each : here_.cluster) {
                if (!all.contains(each.name)) {
                    return fail("this node's daemon is offline", each.name,
                                "start corosync and lockstepd there");
                }
                if (existing_ == nullptr && each.name != host_ && all[each.name].has_disk) {
                    task().nodes.push_back(each.name);
                }
            }
            if (!how_.disk.empty() &&
                (!all[host_].has_disk || task().nodes.size() < 2 || task().nodes.size() > 3)) {
                return fail("this node and one or two others must have such a disk", how_.disk,
                            "create it there; for other layouts, see drbd.conf(5)");
            }
            return compare_nodes(all);
        });
    }

    // A new resource uses the networks and the encryption of an existing one.
    void choose_replicas() {
        setup::answers& it = made_.replicas;
        it = {how_.resource,
              task().minor,
              first_free(here_.ports, 7789),
              {},
              is_for_pacemaker_ ? "pacemaker" : "lockstepd",
              here_.has_certificate ? "yes" : "no"};
        it.nodes[2].name = "none";
        it.is_beside_lockstepd = policy_.by == promotion::pacemaker;
        it.has_spare_slots = !is_for_pacemaker_ && !made_.has_file_system &&
                             std::ranges::none_of(made_.surveys, [](const auto& each) {
                                 return each.second.is_of_0_3;
                             });
        for (std::size_t at = 0; at < task().nodes.size(); ++at) {
            const std::string& name = task().nodes[at];
            const auto listed =
                std::ranges::find(here_.cluster, name, &doctor::corosync_node::name);
            it.nodes.at(at) = {
                name, here_.address_of(listed != here_.cluster.end() ? listed->address : name),
                how_.disk};
            for (const auto& resource : configured_.drbd.resources) {
                for (const auto& host : resource->hosts) {
                    if (host->has_name(name) && host->address) {
                        it.nodes.at(at).replication_address = host->address->host;
                    }
                }
            }
            if (std::string& own = it.nodes.at(at).replication_address; own.empty() && at != 0) {
                own = cluster_link()
                          .ask_one(read_node{it.nodes[0].replication_address}, name)
                          .value_or(read_node::answer{})
                          .address_near;
            }
        }
    }

    result<> choose_certificates() {
        const bool needs_them = !made_.resource_text.empty() && made_.replicas.is_secure();
        return plan_certificates(cluster_link(), cluster_, needs_them ? task().nodes : node_list{})
            .map([this](certificate_plan plan) { made_.certificates = std::move(plan); });
    }

    result<> write_configuration() {
        task().action = "prepare";
        task().enabled = {"drbdlinksclean.service"};
        if (!is_for_pacemaker_ && !how_.disk.empty()) {
            task().enabled.emplace_back("drbd.service");
        }
        if (!how_.disk.empty() && !made_.is_configured) {
            choose_replicas();
            const auto* const state = cluster_.find(how_.resource);
            made_.needs_record = existing_ == nullptr && made_.replicas.has_daemons() &&
                                 (state == nullptr || !state->recorded);
            made_.resource_text = existing_ == nullptr ? setup::resource_text(made_.replicas) : "";
        }
        if (is_for_pacemaker_) {
            if (clone() == nullptr && how_.disk.empty()) {
                return fail("Pacemaker has no clone of this resource", how_.resource,
                            "load one as doc/pacemaker.md shows, or give --disk");
            }
            made_.clone = clone() != nullptr ? clone()->id : "ms_" + how_.resource;
            const auto text = recipe::crm_text(made_.service, how_.resource, made_.clone);
            if (!text) {
                return tl::unexpected(text.error());
            }
            made_.crm_text =
                (clone() != nullptr ? "" : setup::pacemaker_text(made_.replicas)) + *text;
        }
        const std::string settings = here_.file(files_.lockstep).value_or("");
        const recipe::additions wanted{is_for_pacemaker_ ? "" : made_.service.services_text,
                                       made_.rehearses, made_.with};
        return (made_.is_configured
                    ? settings
                    : recipe::with_statements(settings, files_.lockstep, how_.resource, wanted))
            .map([this](const std::string& text) { made_.settings_text = text; });
    }

    const add_options& how_;
    const std::string& host_;
    const setup_files files_{};
    doctor::findings ignored_; // the dry run of apply reports them
    const doctor::setup configured_;
    const setup::survey here_;
    const config::resource* existing_ = nullptr;
    status::cluster_status cluster_;
    resource_policy policy_;
    bool is_for_pacemaker_ = false;
    doctor::address_step address_;
    std::string address_warning_;
    recipe::values placeholders_;
    std::string file_; // of the recipe
    std::uint64_t smallest_disk_bytes_ = UINT64_MAX;
    add_plan made_;
};

} // namespace

std::vector<std::string> add_plan::moved_paths() const {
    std::vector<std::string> all = service.links;
    all.insert(all.end(), copies.begin(), copies.end());
    return all;
}

result<> check_majority_for_addition() {
    const auto said = setup::present_status();
    return said && said->majority
               ? result<>{}
               : fail("lockstepd does not run with a majority, and it carries the work to the "
                      "other nodes",
                      {},
                      "see lockstep status. In a new cluster: start lockstepd on all nodes, then "
                      "run lockstep init, and lockstep add-node for each other node");
}

result<add_plan> plan_addition(const add_options& how, const std::string& host) {
    return add_planner(how, host).plan();
}

} // namespace lockstep::daemon
