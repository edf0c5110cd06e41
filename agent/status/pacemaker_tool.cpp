#include "agent/status/pacemaker_tool.hpp"

#include <unistd.h>

#include <fmt/format.h>

namespace lockstep::status {

pacemaker_tool installed_pacemaker_tool() {
    const auto has = [](const std::string& name) {
        return ::access(("/usr/sbin/" + name).c_str(), X_OK) == 0 ||
               ::access(("/usr/bin/" + name).c_str(), X_OK) == 0;
    };
    return has("crm")   ? pacemaker_tool::crmsh
           : has("pcs") ? pacemaker_tool::pcs
                        : pacemaker_tool::plain;
}

static std::string creation_of(const char* scope, const std::string& element) {
    return fmt::format("cibadmin --create --scope {} --xml-text '<{}/>'", scope, element);
}

std::string pacemaker_commands::choose(std::string crmsh, std::string pcs,
                                       std::string plain) const {
    return std::move(tool == pacemaker_tool::crmsh ? crmsh
                     : tool == pacemaker_tool::pcs ? pcs
                                                   : plain);
}

std::string pacemaker_commands::status() const {
    return choose("crm status", "pcs status", "crm_mon -1");
}

std::string pacemaker_commands::standby(text node) const {
    return choose("crm node standby ", "pcs node standby ", "crm_standby --update on --node ") +
           node;
}

std::string pacemaker_commands::stop_cluster() const {
    return choose("crm cluster stop --all", "pcs cluster stop --all",
                  "crm_attribute --name stop-all-resources --update true");
}

std::string pacemaker_commands::join(text node) const {
    return choose(
        "run crm cluster join on " + node, "run pcs cluster node add --start " + node,
        fmt::format("add {} to corosync.conf on all nodes and start Pacemaker on it", node));
}

std::string pacemaker_commands::set_property(text name, text value) const {
    return choose(fmt::format("crm configure property {}={}", name, value),
                  fmt::format("pcs property set {}={}", name, value),
                  fmt::format("crm_attribute --name {} --update {}", name, value));
}

std::string pacemaker_commands::add_fence_device() const {
    return choose(
        "crm configure primitive fence-alpha stonith:fence_ipmilan params ..., one for each node; "
        "`crm ra list stonith` names the agents",
        "pcs stonith create fence-alpha fence_ipmilan ..., one for each node; `pcs stonith list` "
        "names the agents",
        "create a primitive of the class stonith for each node by cibadmin; `stonith_admin "
        "--list-installed` "
        "names the agents");
}

std::string pacemaker_commands::move(text clone, text node) const {
    return choose(
        fmt::format("crm resource move {0} {1}, and later crm resource clear {0}", clone,
                    node.empty() ? "force" : node),
        fmt::format("pcs resource move {} {}--promoted", clone, node.empty() ? "" : node + " "),
        fmt::format(
            "crm_resource --move --promoted --resource {0}{1}, and later crm_resource --clear "
            "--resource {0}",
            clone, node.empty() ? "" : " --node " + node));
}

std::string pacemaker_commands::restart() const {
    return choose("crm resource restart", "pcs resource restart",
                  "crm_resource --restart --resource") +
           ", with the name of the service";
}

std::string pacemaker_commands::demote(text clone) const {
    return tool == pacemaker_tool::crmsh ? "crm resource demote " + clone
                                         : set_meta(clone, "target-role", "Unpromoted");
}

std::string pacemaker_commands::unmanage(text clone) const {
    return choose("crm resource unmanage " + clone, "pcs resource unmanage " + clone,
                  set_meta(clone, "is-managed", "false"));
}

std::string pacemaker_commands::maintain(text clone) const {
    return tool == pacemaker_tool::crmsh ? fmt::format("crm resource maintenance {} on", clone)
                                         : set_meta(clone, "maintenance", "true");
}

std::string pacemaker_commands::stop_and_delete(text clone) const {
    return choose(fmt::format("crm --wait resource stop {}, and crm configure delete", clone),
                  fmt::format("pcs resource disable --wait {}, and pcs resource delete", clone),
                  set_meta(clone, "target-role", "Stopped") + ", and cibadmin --delete");
}

std::string pacemaker_commands::set_meta(text resource, text name, text value) const {
    return choose(
        fmt::format("crm resource meta {} set {} {}", resource, name, value),
        fmt::format("pcs resource meta {} {}={}", resource, name, value),
        fmt::format("crm_resource --resource {} --meta --set-parameter {} --parameter-value {}",
                    resource, name, value));
}

std::string pacemaker_commands::set_operations(text primitive, text operations) const {
    return choose(fmt::format("crm configure edit {}: {}", primitive, operations),
                  fmt::format("pcs resource update {} {}", primitive, operations),
                  fmt::format("give {} these by cibadmin --modify: {}", primitive, operations));
}

std::string pacemaker_commands::make_promotable(text clone, text primitive) const {
    constexpr const char* options = "notify=true clone-max=2";
    return choose(
        fmt::format("crm configure clone {} {} meta promotable=true {}", clone, primitive, options),
        fmt::format("pcs resource promotable {} {} {}", primitive, clone, options),
        fmt::format("put {} into a clone with promotable=true {} by cibadmin", primitive, options));
}

std::string pacemaker_commands::ban(text clone, text node) const {
    const std::string id = fmt::format("{}-not-on-{}", clone, node);
    return choose(
        fmt::format("crm configure location {} {} resource-discovery=never -inf: {}", id, clone,
                    node),
        fmt::format("pcs -- constraint location add {} {} {} -INFINITY resource-discovery=never",
                    id, clone, node),
        creation_of("constraints", fmt::format(R"(rsc_location id="{}" rsc="{}" node="{}" )"
                                               R"(score="-INFINITY" resource-discovery="never")",
                                               id, clone, node)));
}

std::string pacemaker_commands::colocate(text resource, text clone) const {
    return choose(
        fmt::format("crm configure colocation {0}-with-{1} inf: {0} {1}:Promoted", resource, clone),
        fmt::format("pcs constraint colocation add {} with Promoted {}", resource, clone),
        creation_of("constraints",
                    fmt::format(R"(rsc_colocation id="{0}-with-{1}" rsc="{0}" with-rsc="{1}" )"
                                R"(with-rsc-role="Promoted" score="INFINITY")",
                                resource, clone)));
}

std::string pacemaker_commands::order(text resource, text clone) const {
    return choose(
        fmt::format("crm configure order {0}-after-{1} Mandatory: {1}:promote {0}:start", resource,
                    clone),
        fmt::format("pcs constraint order promote {} then start {}", clone, resource),
        creation_of(
            "constraints",
            fmt::format(R"(rsc_order id="{0}-after-{1}" first="{1}" first-action="promote" )"
                        R"(then="{0}" then-action="start")",
                        resource, clone)));
}

std::string pacemaker_commands::delete_constraint(text id) const {
    return choose("crm configure delete " + id, "pcs constraint delete " + id,
                  fmt::format(R"(cibadmin --delete --xpath '//constraints/*[@id="{}"]')", id));
}

} // namespace lockstep::status
