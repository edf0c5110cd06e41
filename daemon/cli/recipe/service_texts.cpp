#include "daemon/cli/recipe/service_texts.hpp"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/editing/outline.hpp"
#include "daemon/services/steps/pacemaker_steps.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::recipe {

namespace {

using settings::statement;

std::string indented(const std::string& text) {
    std::string made;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        made += line.empty() ? "\n" : "    " + line + "\n";
    }
    return made;
}

const statement* section_in(const std::vector<statement>& document, const std::string& resource) {
    const auto found = std::ranges::find(document, std::vector<std::string>{"resource", resource},
                                         &statement::words);
    return found != document.end() ? &*found : nullptr;
}

bool has(const statement& section, std::string_view name) {
    return std::ranges::any_of(section.block,
                               [name](const statement& each) { return each.name() == name; });
}

struct primitive {
    std::string agent;
    std::vector<std::pair<std::string, std::string>> parameters{};
};

result<primitive> primitive_of(const services::service_step& step) {
    if (const auto* const mount = std::get_if<services::mount_step>(&step.what)) {
        primitive made{
            "ocf:heartbeat:Filesystem",
            {{"device", mount->device}, {"directory", mount->directory}, {"fstype", mount->type}}};
        if (!mount->options.empty()) {
            made.parameters.emplace_back("options", mount->options);
        }
        return made;
    }
    if (const auto* const links = std::get_if<services::links_step>(&step.what)) {
        return primitive{"ocf:lockstep:drbdlinks", {{"configfile", links->file}}};
    }
    if (const auto* const unit = std::get_if<services::unit_step>(&step.what)) {
        return primitive{"ocf:lockstep:service", {{"units", unit->unit}}};
    }
    if (const auto* const agent = std::get_if<services::agent_step>(&step.what)) {
        primitive made{fmt::format("ocf:{}:{}", agent->provider, agent->type), agent->parameters};
        std::erase_if(made.parameters, [&step](const auto& each) {
            return step.address && each.first == "noprefixroute"; // lockstepd sets the route
        });
        return made;
    }
    return fail("Pacemaker cannot run a step 'command'", step.where,
                "write a unit for it, and use ocf lockstep:service");
}

std::string crm_quoted(const std::string& value) {
    std::string made = "\"";
    for (const char each : value) {
        made += each == '"' || each == '\\' ? std::string{'\\', each} : std::string{each};
    }
    return made + "\"";
}

} // namespace

std::string links_file_of(const std::string& resource) {
    return fmt::format("/etc/drbdlinks-{}.conf", resource);
}

std::map<std::string, std::string> node_files(const recipe& what, const std::string& resource,
                                              bool is_for_pacemaker,
                                              const std::set<std::string>& mounted) {
    std::map<std::string, std::string> all = what.files;
    std::string& links = all[links_file_of(resource)];
    links = fmt::format("mountpoint('{}')\ncleanthisconfig(1)\n", what.mount().directory);
    std::string mounts;
    for (const std::string& each : what.links) {
        (mounted.contains(each) ? mounts : links) += fmt::format("link('{}')\n", each);
    }
    links += mounts.empty() ? "" : "usebindmount(1)\n" + mounts + "usebindmount(0)\n";
    // The scripts of a package may start even a disabled unit, on a node without the data.
    for (const std::string& unit : what.disabled) {
        all[fmt::format("/etc/systemd/system/{}.d/replicated.conf", unit)] =
            fmt::format("[Unit]\nConditionPathIsMountPoint={}\n", what.mount().directory);
    }
    if (const auto units = services::units_of(what.steps); is_for_pacemaker && !units.empty()) {
        all[fmt::format("/etc/systemd/system/pacemaker.service.d/{}.conf", resource)] =
            fmt::format("[Unit]\nAfter={}\n", fmt::join(units, " "));
    }
    return all;
}

std::string backup_advice(const recipe& what, const std::string& resource,
                          const std::set<std::string>& mounted) {
    const std::string& directory = what.mount().directory;
    std::string made = fmt::format(
        "Backups: all files of {} are in {}, on the node that runs it.\n", resource, directory);
    if (!mounted.empty()) {
        made += fmt::format("  That node also mounts them at {}; a backup with --one-file-system "
                            "must name these paths.\n",
                            fmt::join(mounted, ", "));
    }
    std::vector<std::string> symbolic = what.links;
    std::erase_if(symbolic, [&mounted](const auto& each) { return mounted.contains(each); });
    if (!symbolic.empty()) {
        made += fmt::format("  A backup of {} stores only a symbolic link: add {} to it.\n",
                            fmt::join(symbolic, ", "), directory);
    }
    return made + fmt::format("  A standby has none of the data. Begin an existing job with "
                              "'mountpoint -q {} &&', and install it on each replica.\n"
                              "  Or run it on any replica by: lockstep snapshot {} -- COMMAND\n",
                              directory, resource);
}

result<std::string> with_statements(const std::string& bytes, const std::string& file,
                                    const std::string& resource, const additions& wanted) {
    // Line feeds that are added to lines with CR alone would turn those into one line.
    const std::string settings = plain_text(bytes, file).value_or(bytes);
    const auto document = settings::parse_document(settings, file);
    if (!document) {
        return tl::unexpected(document.error());
    }
    const statement* const section = section_in(*document, resource);
    const auto lacks = [section](std::string_view name) {
        return section == nullptr || !has(*section, name);
    };
    const bool has_common_schedule = std::ranges::any_of(*document, [](const statement& each) {
        return each.name() == "common" && has(each, "rehearse");
    });
    const std::string added =
        std::string(!wanted.services.empty() && lacks("promotion") ? "    promotion self;\n" : "") +
        (wanted.rehearses && lacks("rehearse") && !has_common_schedule ? "    rehearse weekly;\n"
                                                                       : "") +
        (wanted.with.empty() ? "" : fmt::format("    with {};\n", fmt::join(wanted.with, " "))) +
        indented(wanted.services);
    if (added.empty() || section == nullptr) {
        return added.empty() ? bytes
                             : fmt::format("{}\nresource {} {{\n{}}}\n", settings, resource, added);
    }
    if (!lacks(wanted.services.empty() ? "rehearse" : "services")) {
        return fail("the services cannot be added to this section", section->where,
                    "remove its block 'services'");
    }
    const auto outline =
        editing::parse_outline(settings).value_or(std::vector<editing::statement>{});
    const auto found = std::ranges::find(outline, section->words, &editing::statement::words);
    if (found == outline.end() || found->body == 0) {
        return fail("the services cannot be added to this section", section->where,
                    fmt::format("write it as: resource {} {{ }}", resource));
    }
    const std::size_t brace = found->end - 1;
    return std::string(settings).insert(brace, (settings[brace - 1] == '\n' ? "" : "\n") + added);
}

// Other steps and comments may have the same words, so the parser judges each candidate.
recipe without_interface(recipe what, const std::string& resource) {
    std::string& text = what.services_text;
    for (std::size_t number = 0; number < what.steps.size(); ++number) {
        const std::string interface =
            what.steps[number].address.value_or(services::service_address{}).interface;
        for (std::size_t at = 0;
             !interface.empty() && (at = text.find(" " + interface, at)) != std::string::npos;
             ++at) {
            const std::string shorter = std::string(text).erase(at, interface.size() + 1);
            const auto steps = settings::parse_document(shorter, {}).and_then([&](const auto& all) {
                return services::parse_services(all.at(0), resource);
            });
            if (steps && steps->size() == what.steps.size() && (*steps)[number].address &&
                (*steps)[number].address->interface.empty()) {
                text = shorter;
                what.steps[number] = (*steps)[number];
                break;
            }
        }
    }
    return what;
}

std::string group_of(const std::string& resource) {
    return resource + "-service";
}

std::string primitive_name(const recipe& what, const std::string& resource, std::size_t step) {
    const std::string agent = primitive_of(what.steps.at(step)).value_or(primitive{}).agent;
    return fmt::format("{}-{}-{}", resource, step + 1, agent.substr(agent.rfind(':') + 1));
}

result<std::string> crm_text(const recipe& what, const std::string& resource,
                             const std::string& clone) {
    constexpr std::chrono::seconds action_limit_min{20}; // Pacemaker fences after a failed stop
    std::string text;
    std::vector<std::string> names;
    for (const services::service_step& step : what.steps) {
        const auto made = primitive_of(step);
        if (!made) {
            return tl::unexpected(made.error());
        }
        names.push_back(primitive_name(what, resource, names.size()));
        text += fmt::format("primitive {} {} \\\n    params", names.back(), made->agent);
        for (const auto& [name, value] : made->parameters) {
            text += fmt::format(" {}={}", name, crm_quoted(value));
        }
        if (const auto meta = services::meta_attributes_for(what.declared);
            names.size() == 1 && !meta.empty()) {
            text += " \\\n    meta";
            for (const auto& [name, value] : meta) {
                text += fmt::format(" {}={}", name, crm_quoted(value));
            }
        }
        text +=
            fmt::format(" \\\n    op start timeout={}s interval=0 op stop timeout={}s interval=0",
                        std::max(step.start_limit, action_limit_min).count(),
                        std::max(step.stop_limit, action_limit_min).count());
        text += step.monitor_interval.count() == 0
                    ? "\n"
                    : fmt::format(" \\\n    op monitor interval={}s timeout={}s\n",
                                  step.monitor_interval.count(), step.monitor_limit.count());
    }
    return text + fmt::format("group {0} {1}\n"
                              "colocation {0}-with-disk inf: {0} {2}:Promoted\n"
                              "order {0}-after-disk Mandatory: {2}:promote {0}:start\n",
                              group_of(resource), fmt::join(names, " "), clone);
}

} // namespace lockstep::recipe
