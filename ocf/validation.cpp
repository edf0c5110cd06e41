#include "ocf/validation.hpp"
#include "agent/status/pacemaker_tool.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <string_view>

#include <fmt/format.h>

namespace lockstep::ocf {

namespace {

constexpr std::string_view signs_of_names = "-%+./:=@_";
constexpr int nodes_of_8 = 2;

bool is_name(std::string_view text) {
    return std::ranges::all_of(text, [](char each) {
        return std::isalnum(static_cast<unsigned char>(each)) != 0 ||
               signs_of_names.find(each) != std::string_view::npos;
    });
}

tl::unexpected<error> misconfigured(std::string what, std::string remedy) {
    return fail(std::move(what), {}, std::move(remedy), code_configured);
}

std::string text_of(const config::version_numbers& version) {
    return fmt::format("{}.{}.{}", version[0], version[1], version[2]);
}

std::optional<config::version_numbers> version_of(std::string_view text) {
    config::version_numbers version{};
    for (std::size_t field = 0; field < version.size(); ++field) {
        const char* const end = text.data() + text.size();
        const auto [rest, failed] = std::from_chars(text.data(), end, version[field]);
        const bool is_last = field + 1 == version.size();
        if (failed != std::errc{} || (is_last ? rest != end : rest == end || *rest != '.')) {
            return std::nullopt;
        }
        text.remove_prefix(static_cast<std::size_t>(rest - text.data()) + (is_last ? 0 : 1));
    }
    return version;
}

} // namespace

result<> check_names(const parameters& with) {
    if (with.resource.empty()) {
        return misconfigured("no resource is named", "set drbd_resource to its name in drbd.conf");
    }
    for (const auto& [parameter, value] :
         {std::pair{"drbd_resource", &with.resource}, std::pair{"drbdconf", &with.config_file}}) {
        if (!is_name(*value)) {
            return misconfigured(fmt::format("{} has invalid characters", parameter),
                                 fmt::format("use only letters, digits and {}", signs_of_names));
        }
    }
    return {};
}

result<> check_clone(const call& how, const config::version_numbers& driver, bool is_mesh) {
    const clone_facts& clone = how.clone;
    // Parameters are checked before there is a clone.
    const bool must_be_clone = how.by_pacemaker && how.what != action::validate_all;
    if (must_be_clone && !clone.clone_max) {
        return misconfigured("this is not a clone, and a replicated resource runs on two nodes",
                             status::installed_pacemaker_commands().make_promotable(
                                 how.instance + "-clone", how.instance));
    }
    if (clone.clone_node_max.value_or(1) != 1) {
        return misconfigured("a node can have one replica only", "set clone-node-max=1");
    }
    if (clone.promoted_node_max.value_or(1) != 1) {
        return misconfigured("a node can be promoted once only", "set promoted-node-max=1");
    }
    const int promoted = clone.promoted_max.value_or(1);
    if (promoted > nodes_of_8) {
        return misconfigured("more than two nodes can't be promoted", "set promoted-max=1");
    }
    const bool takes_more_nodes = (is_mesh || driver[0] >= 9) && promoted <= 1;
    if (!takes_more_nodes && clone.clone_max.value_or(nodes_of_8) > nodes_of_8) {
        return misconfigured("this resource has two replicas, but clone-max is larger",
                             "set clone-max=2");
    }
    if (!clone.notifies.value_or(!must_be_clone) && !how.with.ignore_missing_notifications) {
        return misconfigured("the clone has no notifications, from which a node learns what the "
                             "others do",
                             "set notify=true for the clone, or ignore_missing_notifications=true");
    }
    return {};
}

result<> check_driver(const parameters& with, const config::version_numbers& driver) {
    const auto from = version_of(with.version_from);
    const auto below = version_of(with.version_below);
    if (!from || !below) {
        return misconfigured(fmt::format("'{}' is no version of DRBD",
                                         from ? with.version_below : with.version_from),
                             "give three numbers, like 8.4.11");
    }
    if (driver < *from || driver >= *below) {
        return fail(
            fmt::format(
                "DRBD {} is installed, and the resource requires at least {} and less than {}",
                text_of(driver), text_of(*from), text_of(*below)),
            {},
            "install such a version, or correct require_drbd_module_version_ge and "
            "require_drbd_module_version_lt",
            code_installed);
    }
    return {};
}

result<> check_two_primaries(const call& how, const configured_resource& configured) {
    if (how.clone.promoted_max.value_or(1) > 1 && !configured.two_primaries) {
        return misconfigured(fmt::format("two nodes are to be promoted, and resource {} does not "
                                         "allow it",
                                         how.with.resource),
                             "set promoted-max=1, or allow-two-primaries in drbd.conf");
    }
    return {};
}

} // namespace lockstep::ocf
