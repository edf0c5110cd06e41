#include "daemon/cli/lockstep_setup/joining/invite_command.hpp"

#include <strings.h>

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/editing/corosync_edit.hpp"
#include "daemon/cli/lockstep_setup/actions/device_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/file_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/replica_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/service_files.hpp"
#include "daemon/cli/lockstep_setup/commands/corosync_steps.hpp"
#include "daemon/cli/lockstep_setup/commands/replica_plan.hpp"
#include "daemon/cli/lockstep_setup/joining/admission.hpp"
#include "daemon/cli/lockstep_setup/joining/certificate_plan.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "daemon/cli/setup/keys.hpp"
#include "daemon/cli/setup/survey.hpp"
#include "daemon/config/ip_address.hpp"
#include "kernel/base/drbd_mode.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

class invitation_planner {
public:
    invitation_planner(const invite_options& how, const cluster_survey& survey, driver& with)
        : how_(how), node_(how.node), survey_(survey), driver_(with) {}

    result<change_plan> plan() {
        const auto members =
            check_cluster().and_then([this] { return link_.ask(read_node{}, {}); });
        if (!members) {
            return tl::unexpected(members.error());
        }
        made_.summary = fmt::format("{} is a node of the cluster.", node_);
        if (members->contains(node_)) {
            made_.add(is_voter() ? change::step{} : vote());
            is_member_ = true;
            return plan_replicas().map([this] { return made_; });
        }
        return (listed_ != nullptr ? check_replacement() : plan_node_list(*members))
            .and_then([this] { return survey_.steps_for_first_version(how_.change, driver_); })
            .and_then([this](const std::vector<change::step>& first) {
                made_.steps.insert(made_.steps.begin(), first.begin(), first.end());
                if (!how_.change.is_dry_run) {
                    return await_guest();
                }
                made_.notes.push_back(node_ + " and its disks are checked when it joins.");
                plan_admission();
                return result<change_plan>(made_);
            });
    }

private:
    bool is_voter() const {
        return std::ranges::count(survey_.cluster.voters, node_,
                                  &status::cluster_status::voter::name) != 0;
    }

    change::step vote() const {
        const auto old =
            std::ranges::find(survey_.cluster.voters, node_, &status::cluster_status::voter::name);
        return {in_driver(fmt::format("Give {} its vote", node_),
                          change_record{"add-node",
                                        node_,
                                        {"--votes", std::to_string(is_voter() ? old->votes : 1)}}),
                {},
                true};
    }

    result<> check_cluster() {
        if (!setup::consists_of(node_, "._-", 64) ||
            !setup::consists_of(node_.substr(0, 1), "", 1)) {
            return fail("this is no host name", printable_line(node_),
                        "give what uname -n prints there");
        }
        if (survey_.has_pacemaker()) {
            return fail("Pacemaker manages this cluster", {},
                        fmt::format("{0}, start lockstepd there, and run lockstep add-node {1}",
                                    status::installed_pacemaker_commands().join(node_), node_));
        }
        if (!survey_.configured.corosync ||
            survey_.configured.corosync->find_node(survey_.places.node) == nullptr) {
            return fail("it cannot be read, or does not name this node", corosync_file_,
                        "see lockstep doctor");
        }
        for (const doctor::corosync_node& each : survey_.configured.corosync->nodes) {
            if (each.name != node_ && ::strcasecmp(each.name.c_str(), node_.c_str()) == 0) {
                return fail(
                    fmt::format("the cluster has a node {}, which differs only in case", each.name),
                    node_,
                    fmt::format("to replace that node, run lockstep invite {}; a new node needs "
                                "another name",
                                each.name));
            }
        }
        listed_ = survey_.configured.corosync->find_node(node_);
        return read_file_unchanged(corosync_file_).map([this](std::string text) {
            corosync_text_ = std::move(text);
        });
    }

    // The node must not hold the only current copy of anything.
    result<> check_replacement() {
        if (!how_.addresses.empty() && how_.addresses != listed_->addresses) {
            return fail("a replacement takes the addresses of the old node", "--address",
                        "leave the option out");
        }
        addresses_ = listed_->addresses;
        for (const auto& each : survey_.configured.drbd.resources) {
            if (disks_of(*each).contains(node_) && source_of(*each).empty()) {
                return fail(
                    fmt::format("no online node has current data of {}, so {} is still needed",
                                each->name, node_),
                    {},
                    fmt::format("lockstep explain {} says how to go on without it", each->name));
            }
        }
        if (is_voter()) {
            made_.add({in_driver(fmt::format("Remove the vote of the old {}", node_),
                                 change_record{"remove-node", node_}),
                       vote().forward});
        }
        return {};
    }

    std::string source_of(const config::resource& resource) const {
        const auto* const known = survey_.cluster.find(resource.name);
        if (known == nullptr) {
            return {};
        }
        for (const auto& each : known->replicas) {
            if (known->recorded ? each.current : each.is_up_to_date) {
                return each.node;
            }
        }
        return {};
    }

    result<> choose_addresses(const doctor::corosync_conf& conf) {
        const std::size_t links = conf.find_node(survey_.places.node)->addresses.size();
        addresses_ =
            how_.addresses.empty() ? node_list{setup::address_of_host(node_)} : how_.addresses;
        if (addresses_.size() != links ||
            !std::ranges::all_of(addresses_, [](const std::string& each) {
                return setup::consists_of(each, ".:", 64) && settings::ip_address::from_text(each);
            })) {
            return fail(fmt::format("it needs {} IP address{}", links,
                                    links == 1 ? "" : "es, one for each link of corosync"),
                        node_, "give --address");
        }
        for (const doctor::corosync_node& each : conf.nodes) {
            if (std::ranges::find_first_of(each.addresses, addresses_) != each.addresses.end()) {
                return fail(fmt::format("node {} has this address", each.name), node_,
                            "to replace that node, invite it by its name");
            }
        }
        return {};
    }

    // An offline node would return with a node list that lacks the new one.
    result<> plan_node_list(const std::map<std::string, read_node::answer>& members) {
        const doctor::corosync_conf& conf = *survey_.configured.corosync;
        if (conf.has_device) {
            return fail("lockstepd counts a quorum device only beside two nodes", corosync_file_,
                        "remove the device first: crm cluster remove --qdevice, or pcs quorum "
                        "device remove");
        }
        node_list nodes;
        std::uint32_t id = 0;
        for (const doctor::corosync_node& each : conf.nodes) {
            nodes.push_back(each.name);
            id = std::max(id, each.id);
        }
        for (const status::cluster_status::voter& each : survey_.cluster.voters) {
            id = std::max(id, each.id);
        }
        const auto edit = [&](const std::string& text) {
            return editing::with_node(text, node_, id + 1, addresses_,
                                      conf.consensus && *conf.consensus < conf.whole_token());
        };
        return choose_addresses(conf)
            .and_then([&] { return survey_.check_online(nodes); })
            .and_then([&] { return edit(corosync_text_); })
            .and_then([&](const std::string& own) {
                made_.notes.push_back(corosync_difference(corosync_text_, edit));
                corosync_text_ = own;
                return corosync_steps(members, fmt::format("Add {} to corosync.conf", node_), edit);
            })
            .map([this](const std::vector<change::step>& steps) { made_.add(steps); });
    }

    result<change_plan> await_guest() {
        const std::string own = setup::address_of_host(
            survey_.configured.corosync->find_node(survey_.places.node)->address);
        const auto reserved = reserve_invitation(node_);
        auto door =
            reserved.and_then([&own](const auto&) { return invitation::listener::open(own); });
        const result<> announced = door.and_then([this](invitation::listener& it) {
            return announce_invitation(it, node_, std::chrono::seconds(how_.valid_for_s));
        });
        if (!announced) {
            return tl::unexpected(announced.error());
        }
        std::optional<change_plan> accepted;
        while (!accepted && door->has_valid_invitation()) {
            auto guest = door->accept(std::chrono::milliseconds(500));
            if (!guest) {
                fmt::print("  {}\n", guest.error().what);
            } else if (*guest) {
                accepted = examine(std::make_shared<invitation::guest>(**std::move(guest)));
            }
            std::fflush(stdout);
        }
        withdraw_invitation(node_);
        return accepted ? result<change_plan>(*accepted)
                        : fail("the invitation has expired, and nothing was changed", node_,
                               "repeat the command");
    }

    // None: the guest may correct something, and use the invitation again.
    std::optional<change_plan> examine(const std::shared_ptr<invitation::guest>& guest) {
        using kind = invitation::message::kind;
        const change_plan before = made_;
        link_.guest = node_;
        link_.ask_guest = [guest](const std::string& task) {
            return guest->link.send({kind::task, task}).and_then([&guest] {
                return guest->link.expect(kind::outcome, guest_answers_within);
            });
        };
        const auto files =
            make_offer(*guest, {node_, addresses_}).and_then([this] { return files_for_guest(); });
        const result<> agreed = files
                                    .and_then([this](const auto&) {
                                        plan_admission();
                                        return plan_replicas();
                                    })
                                    .and_then([&] { return show_plan(*guest, made_.text()); });
        if (!agreed) {
            guest->link.refuse(agreed.error().text());
            fmt::print("  {} has not joined: {}\n", node_, printable(agreed.error().text()));
            made_ = before;
            return std::nullopt;
        }
        driver_.admit = [guest, granted = *files] { return grant_files(*guest, granted); };
        return made_;
    }

    result<std::vector<node_file>> files_for_guest() {
        const bool has_tls = std::ranges::any_of(survey_.configured.drbd.resources,
                                                 [](const auto& each) { return uses_tls(*each); });
        auto certificates =
            plan_certificates(link_, survey_.cluster, has_tls ? node_list{node_} : node_list{});
        const std::string key_file =
            editing::key_file_in(corosync_text_).value_or(setup::corosync_key);
        const auto key = certificates.and_then([&key_file](const auto&) {
            return key_file.empty() ? std::string() : read_file_unchanged(key_file);
        });
        if (!key) {
            return tl::unexpected(key.error());
        }
        std::vector<node_file> files = certificates->files.files[node_];
        certificates->files.files.erase(node_);
        made_.add(certificates->step());
        if (!key_file.empty()) {
            files.push_back({key_file, {*key}, 0400});
        }
        files.push_back({corosync_file_, {corosync_text_}, key_file.empty() ? 0600U : 0644U});
        std::error_code ignored; // a device without TLS has no keys
        for (const auto& each :
             std::filesystem::directory_iterator(device_key_directory, ignored)) {
            if (const auto content = read_file_unchanged(each.path());
                content && survey_.has_quorum_device()) {
                files.push_back({each.path(), {*content}});
            }
        }
        if (const auto mode = read_file_unchanged(drbd_mode_file)) {
            files.push_back({drbd_mode_file, {*mode}, 0644});
        }
        for (const auto& [path, file] : survey_.places.next_version(survey_.files).files) {
            files.push_back({path, {file.content}, file.mode});
        }
        return files;
    }

    void plan_admission() {
        made_.add(change::step{
            in_driver(fmt::format("Send {} the keys and the files", node_), admit_node{node_})});
        made_.add(change::step{
            in_driver(fmt::format("Wait for the daemons of {}", node_), await_node{node_})});
        if (survey_.has_quorum_device()) {
            made_.add(change::step{
                on_nodes({node_}, "Start corosync-qdevice on " + node_,
                         run_commands{{{"systemctl", "enable", "--now", "corosync-qdevice"}}})});
        }
        made_.add(vote());
    }

    // A replacement whose first invitation was put back may be online, but has no replicas.
    bool is_missing_on_member(const config::resource& resource) const {
        const auto engine = link_.ask_one(read_engine{resource.name}, node_);
        return engine && !engine->is_up && !source_of(resource).empty() &&
               (!disks_of(resource).contains(node_) || how_.overwrites ||
                !link_.ask_one(read_disks{disks_of(resource)}, node_));
    }

    // All replicas start before the first wait, so that they sync together.
    result<> plan_replicas() {
        std::vector<change::step> waits;
        for (const auto& each : survey_.configured.drbd.resources) {
            const bool has_disks = disks_of(*each).contains(node_);
            if (is_member_ && !is_missing_on_member(*each)) {
                continue;
            }
            if (auto planned = has_disks ? plan_disks(*each) : result<>{}; !planned) {
                return planned;
            }
            if (std::ranges::count(hosts_of(*each), node_) != 0) {
                made_.add(
                    change::step{on_nodes({node_}, fmt::format("Start {} on {}", each->name, node_),
                                          start_replica{each->name})});
            }
            if (has_disks) {
                waits.push_back({in_driver(fmt::format("Wait for the sync of {}", each->name),
                                           await_replicas{each->name,
                                                          {node_, source_of(*each)},
                                                          await_replicas::purpose::last_step})});
            }
        }
        made_.add(waits);
        return {};
    }

    // The guest sees the refusal too, and its join has no option --overwrite.
    result<disk_states> read_guest_disks(const disks_by_node& own) const {
        return read_new_disks(link_, own, how_.overwrites).map_error([&](error why) {
            if (!is_member_ && read_new_disks(link_, own, true)) {
                why.remedy = fmt::format(
                    "if nobody needs that, end the invitation on {0} by Ctrl-C, and run lockstep "
                    "invite {1} --overwrite there",
                    survey_.places.node, node_);
            }
            return why;
        });
    }

    result<> plan_disks(const config::resource& resource) {
        const std::string source = source_of(resource);
        const disks_by_node all = disks_of(resource);
        const disks_by_node own = {{node_, all.at(node_)}};
        const auto model = link_.ask_one(read_disks{all}, source);
        const auto engine = model.and_then(
            [&](const auto&) { return link_.ask_one(read_engine{resource.name}, source); });
        const auto states = engine.and_then([&](const auto&) { return read_guest_disks(own); });
        const auto service = states.and_then([&](const auto&) {
            return plan_service_copy(link_, resource.name, source, {node_}, made_.notes);
        });
        if (!service) {
            return tl::unexpected(service.error());
        }
        const unsigned slots = model->at(0).slots;
        disk_growth growth;
        for (std::size_t at = 0; at < std::min(engine->device_bytes.size(), own.at(node_).size());
             ++at) {
            if (const auto fits =
                    growth.require_room(node_, own.at(node_)[at], states->at(node_).at(at),
                                        engine->device_bytes[at], slots);
                !fits) {
                return tl::unexpected(fits.error());
            }
        }
        made_.add(change::step{growth.action()});
        made_.add(change::step{
            on_nodes({node_}, fmt::format("Create the metadata of {} on {}", resource.name, node_),
                     create_metadata{own, slots, new_device_uuid()})});
        made_.add(*service);
        made_.add(hiding_step(resource.name, {node_}));
        return {};
    }

    const invite_options& how_;
    const std::string& node_;
    const cluster_survey& survey_;
    driver& driver_;
    const std::string corosync_file_ = setup_files().corosync;
    cluster_link link_;
    const doctor::corosync_node* listed_ = nullptr; // the node that is replaced
    std::string corosync_text_;                     // for the guest
    node_list addresses_;
    bool is_member_ = false; // its daemon is online already
    change_plan made_;
};

} // namespace

// Pasting the invitation is the confirmation.
result<> invite_node(const invite_options& how, nlohmann::json& report) {
    change_options confirmed = how.change;
    confirmed.is_confirmed = true;
    return run_change("invite " + how.node, confirmed, report,
                      [&how](const cluster_survey& survey, change_session& session) {
                          return invitation_planner(how, survey, session.own_driver()).plan();
                      });
}

} // namespace lockstep::daemon
