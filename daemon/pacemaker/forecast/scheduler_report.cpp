#include "daemon/pacemaker/forecast/scheduler_report.hpp"

#include <fmt/format.h>

#include "daemon/base/xml/xml.hpp"

namespace lockstep::forecast {

namespace {

using xml::elements;

std::string text_of(const xmlNode* element, const char* name) {
    return xml::attribute(element, name).value_or("");
}

bool has_flag(const xmlNode* element, const char* name) {
    return text_of(element, name) == "true";
}

std::string primitive_of(const std::string& instance) {
    return instance.substr(0, instance.find(':'));
}

std::vector<const xmlNode*> entries(const xmlNode* root, std::string_view list,
                                    std::string_view name) {
    const auto lists = elements(root, list);
    return lists.empty() ? lists : elements(lists.front(), name);
}

// libxml2 limits the depth of a document.
void add_instances(const xmlNode* element, bool is_disabled, scheduler_report& into) {
    is_disabled |= has_flag(element, "disabled") || text_of(element, "target_role") == "Stopped";
    if (xml::name_of(element) != "resource") {
        for (const xmlNode* each : elements(element, "")) {
            add_instances(each, is_disabled, into);
        }
        return;
    }
    const std::string role = text_of(element, "role");
    const auto nodes = elements(element, "node");
    scheduler_report::instance& made = into.instances.emplace_back();
    made.id = primitive_of(text_of(element, "id"));
    made.node = nodes.empty() ? "" : text_of(nodes.front(), "name");
    made.is_promoted = role == "Promoted" || role == "Master";
    made.is_working = !nodes.empty() && role != "Starting" && role != "Stopping" &&
                      role != "Stopped" &&
                      (!has_flag(element, "failed") || has_flag(element, "failure_ignored"));
    made.is_managed = text_of(element, "managed") != "false" && !has_flag(element, "maintenance");
    made.is_disabled = is_disabled;
    made.is_fencing_device = text_of(element, "resource_agent").starts_with("stonith:");
}

void add_nodes(const xmlNode* root, scheduler_report& into) {
    for (const xmlNode* each : entries(root, "nodes", "node")) {
        const std::string name = text_of(each, "name");
        if (has_flag(each, "online") && text_of(each, "type") == "member") {
            into.online.insert(name);
        }
        const char* const state = !has_flag(each, "online")       ? "is offline for Pacemaker"
                                  : has_flag(each, "standby")     ? "is in standby"
                                  : has_flag(each, "maintenance") ? "is in maintenance"
                                  : has_flag(each, "shutdown")    ? "is shutting down"
                                                                  : nullptr;
        if (state != nullptr) {
            into.restrictions.push_back({{}, name, fmt::format("{} {}", name, state)});
        }
    }
}

void add_bans_and_failures(const xmlNode* root, scheduler_report& into) {
    for (const xmlNode* each : entries(root, "bans", "ban")) {
        const std::string resource = text_of(each, "resource");
        const std::string node = text_of(each, "node");
        into.restrictions.push_back({resource, node,
                                     fmt::format("the constraint {} bans {} from {}",
                                                 text_of(each, "id"), resource, node)});
    }
    for (const xmlNode* node : entries(root, "node_history", "node")) {
        const std::string name = text_of(node, "name");
        for (const xmlNode* each : elements(node, "resource_history")) {
            const std::string resource = primitive_of(text_of(each, "id"));
            if (const std::string count = text_of(each, "fail-count"); !count.empty()) {
                into.restrictions.push_back(
                    {resource, name,
                     fmt::format("{} has the fail count {} on {}", resource, count, name)});
            }
        }
    }
    // A failed probe bans a resource without a fail count.
    for (const xmlNode* each : entries(root, "failures", "failure")) {
        const std::string key = text_of(each, "op_key");
        const std::string node = text_of(each, "node");
        if (const std::size_t end = key.rfind("_monitor_0"); end != std::string::npos) {
            const std::string resource = primitive_of(key.substr(0, end));
            into.restrictions.push_back({resource, node,
                                         fmt::format("the probe of {} on {} says \"{}\"", resource,
                                                     node, text_of(each, "exitstatus"))});
        }
    }
}

} // namespace

result<scheduler_report> parse_report(std::string_view text, const std::string& program) {
    if (text.size() > report_bytes_max) {
        return fail("its output is longer than 64 MiB", program);
    }
    return xml::parse(text, program)
        .and_then([&](const xml::document& document) -> result<scheduler_report> {
            const xmlNode* const root = xmlDocGetRootElement(document.get());
            if (elements(root, "nodes").empty()) {
                return fail("its output lists no nodes", program);
            }
            scheduler_report made;
            add_nodes(root, made);
            add_bans_and_failures(root, made);
            for (const xmlNode* each : elements(root, "resources")) {
                add_instances(each, false, made);
            }
            for (const xmlNode* each : entries(root, "summary", "cluster_options")) {
                made.is_in_maintenance = has_flag(each, "maintenance-mode");
            }
            return made;
        });
}

} // namespace lockstep::forecast
