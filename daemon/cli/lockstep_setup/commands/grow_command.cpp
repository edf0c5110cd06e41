#include "daemon/cli/lockstep_setup/commands/grow_command.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/actions/replica_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/commands/replica_plan.hpp"

namespace lockstep::daemon {

namespace {

// The units are LVM's, for which G, GB and GiB are the same. A relative size is refused, because a
// repeated command would add it again. No size gives 0.
result<std::uint64_t> bytes_in_size(const std::string& size) {
    constexpr std::string_view units = "MGT";
    constexpr double mebibytes_max = 1U << 30U;
    if (size.empty()) {
        return 0;
    }
    double number = 0;
    const char* const last = size.data() + size.size();
    const auto [end, code] = std::from_chars(size.data(), last, number, std::chars_format::fixed);
    std::string suffix(end, last);
    std::ranges::transform(suffix, suffix.begin(), [](unsigned char each) {
        return static_cast<char>(std::toupper(each));
    });
    const std::size_t unit = suffix.empty() ? units.npos : units.find(suffix.front());
    if (code == std::errc() && unit != units.npos &&
        (suffix.size() == 1 || suffix.substr(1) == "B" || suffix.substr(1) == "IB")) {
        if (const double mebibytes = std::ldexp(number, 10 * static_cast<int>(unit));
            mebibytes >= 1 && mebibytes <= mebibytes_max) {
            return static_cast<std::uint64_t>(std::ceil(mebibytes)) << 20U;
        }
    }
    return fail("this is no size from 1M to 1024T", printable_line(size),
                "give the whole new size of each disk, as 500M, 20G or 1.5T");
}

class growth_planner {
public:
    growth_planner(const grow_options& how, const cluster_survey& survey,
                   const config::resource& resource)
        : how_(how), survey_(survey), resource_(resource), disks_(disks_of(resource)),
          primary_(primary_of(survey.cluster, resource.name)), wanted_{resource.name,
                                                                       nodes_in(disks_)} {}

    result<change_plan> plan() {
        const auto engine = check_resource().and_then([this] {
            return link_.ask_one(read_engine{resource_.name, true},
                                 primary_.empty() ? wanted_.nodes.at(0) : primary_);
        });
        const auto states = engine.and_then(
            [this](const auto&) { return link_.ask(read_disks{disks_}, wanted_.nodes); });
        return states.and_then([&](const disk_states& all) { return choose_sizes(all, *engine); })
            .and_then([&] { return steps_for(*engine); });
    }

private:
    result<> check_resource() const {
        for (const auto& host : resource_.hosts) {
            for (const config::volume& each : host->volumes) {
                for (const config::option_list* const options :
                     {&each.disk_options, &resource_.disk_options}) {
                    if (const config::option* const size = config::find_option(*options, "size")) {
                        return fail("the option size limits the device", size->at.text(),
                                    "remove it, run lockstep apply, and repeat the command");
                    }
                }
            }
        }
        const auto& volumes = resource_.hosts.at(0)->volumes;
        if (how_.volume ? resource_.hosts.at(0)->find_volume(*how_.volume) == nullptr
                        : volumes.size() != 1 && !how_.size.empty()) {
            return fail(how_.volume ? "it has no such volume" : "it has several volumes",
                        resource_.name, "name one of them by --volume");
        }
        return survey_.check_online(wanted_.nodes);
    }

    result<> choose_sizes(const disk_states& states, const read_engine::answer& engine) {
        const auto bytes = bytes_in_size(how_.size);
        if (!bytes || !engine.is_up) {
            return bytes ? fail("it is down", resource_.name, "start it first")
                         : tl::unexpected(bytes.error());
        }
        wanted_.device_bytes = engine.device_bytes;
        for (std::size_t at = 0; at < engine.device_bytes.size(); ++at) {
            const bool is_meant =
                !how_.volume || resource_.hosts[0]->volumes.at(at).number == *how_.volume;
            if (is_meant && *bytes != 0 && *bytes < engine.device_bytes[at]) {
                return fail(fmt::format("it has {} MiB already, and is never made smaller",
                                        engine.device_bytes[at] >> 20U),
                            resource_.name);
            }
            std::uint64_t room = UINT64_MAX;
            for (const auto& [node, its] : states) {
                if (its.size() != engine.device_bytes.size()) {
                    return fail("some of its volumes have no disk on " + node, resource_.name,
                                "enlarge the disks, and run drbdadm resize");
                }
                const auto then = growth_.require_bytes(node, disks_.at(node)[at], its[at],
                                                        is_meant ? *bytes : 0);
                if (!then) {
                    return tl::unexpected(then.error());
                }
                room = std::min(room,
                                usable_bytes(disks_.at(node)[at], its[at], *then, its[at].slots));
            }
            // Metadata with a striped activity log are larger than estimated.
            if (constexpr std::uint64_t least_growth = 1U << 20U;
                room >= engine.device_bytes[at] + least_growth) {
                wanted_.device_bytes[at] += least_growth / 2;
                sizes_.push_back(fmt::format("{} MiB", room >> 20U));
            }
        }
        return {};
    }

    // An earlier growth has ended after the device, or drbdadm resize has enlarged that.
    result<change_plan> steps_for_file_systems(const read_engine::answer& engine) {
        if (!engine.growth_problem.empty()) {
            return fail(engine.growth_problem, primary_);
        }
        const std::string names = fmt::to_string(fmt::join(engine.file_systems, ", "));
        wanted_.has_file_system = true;
        change_plan made{.summary = fmt::format("{} fills the device now.", names)};
        made.add({in_driver(fmt::format("Grow {} to the size of the device", names), wanted_),
                  {},
                  true});
        return made;
    }

    result<change_plan> steps_for(const read_engine::answer& engine) {
        change_plan made;
        if (sizes_.empty() && growth_.is_empty() && engine.has_unused_room) {
            return steps_for_file_systems(engine);
        }
        if (sizes_.empty()) {
            made.summary = fmt::format(
                "{} fills its smallest disk; a SIZE enlarges logical volumes.", resource_.name);
            return growth_.is_empty() ? result<change_plan>(made)
                                      : fail("its metadata have no room for a larger device",
                                             resource_.name, "enlarge the meta-disk first");
        }
        const auto& steps = survey_.settings.of(resource_.name).services;
        wanted_.has_file_system = !engine.file_systems.empty();
        if (!wanted_.has_file_system && std::ranges::any_of(steps, [](const auto& each) {
                return std::holds_alternative<services::mount_step>(each.what);
            })) {
            return fail(
                "no ext4, XFS or Btrfs is mounted on it", resource_.name,
                "start its service first; for another file system, see disks.md of the manual");
        }
        if (!engine.growth_problem.empty()) {
            return fail(engine.growth_problem, primary_);
        }
        if (auto tried = growth_.try_on_nodes(link_, made.notes); !tried) {
            return tl::unexpected(tried.error());
        }
        made.add({growth_.action(), {}, true});
        made.add(
            {in_driver(fmt::format("Grow {} to {}{}{}", resource_.name, fmt::join(sizes_, ", "),
                                   wanted_.has_file_system ? ", and then " : "",
                                   fmt::join(engine.file_systems, ", ")),
                       wanted_, wanted_.nodes),
             {},
             true});
        made.add(change::step{in_driver(
            "Wait for the sync of the new part",
            await_replicas{resource_.name, wanted_.nodes, await_replicas::purpose::last_step})});
        made.notes.emplace_back(
            "The service keeps running. It cannot fail over until the new part is in sync.");
        if (!wanted_.has_file_system) {
            made.notes.emplace_back(
                "No file system is mounted, so grow the content of the device yourself.");
        }
        made.summary = fmt::format("{} has grown to {}.", resource_.name, fmt::join(sizes_, ", "));
        return survey_.check_in_sync(resource_.name, wanted_.nodes).map([&made] { return made; });
    }

    const grow_options& how_;
    const cluster_survey& survey_;
    const config::resource& resource_;
    const cluster_link link_{};
    const disks_by_node disks_;
    const std::string primary_;
    grow_device wanted_;
    disk_growth growth_;
    std::vector<std::string> sizes_; // of the volumes that grow
};

} // namespace

result<> grow_resource(const grow_options& how, nlohmann::json& report) {
    return run_change(
        fmt::format("grow {}{}{}{}", how.resource, how.size.empty() ? "" : " ", how.size,
                    how.volume ? fmt::format(" --volume {}", *how.volume) : ""),
        how.change, report, [&how](const cluster_survey& survey, change_session&) {
            return survey.resource(how.resource).and_then([&](const config::resource* it) {
                return growth_planner(how, survey, *it).plan();
            });
        });
}

} // namespace lockstep::daemon
