#include <fmt/format.h>

#include "ocf/options.hpp"

namespace lockstep::ocf {

namespace {

// The schemas that clusters check it with differ. What satisfies them all: a title and a text for
// each parameter, a limit for each action, version 1.0 of the standard with the roles' names
// of 1.1.
constexpr const char* head = R"(<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="drbd" version="{}">
<version>1.0</version>
<longdesc lang="en">
Runs a replicated block device as a promotable clone: each node has a replica, and the promoted one
can use the device. Works with Lockstep, and with the DRBD of the kernel.

Configure fencing both in Pacemaker and in drbd.conf (fencing resource-and-stonith): this agent
alone cannot prevent a split brain.
</longdesc>
<shortdesc lang="en">Replicated block device (DRBD, Lockstep)</shortdesc>
)";

std::string_view word(parameter_type type) {
    switch (type) {
    case parameter_type::integer:
        return "integer";
    case parameter_type::boolean:
        return "boolean";
    case parameter_type::text:
        break;
    }
    return "string";
}

std::string text_of(const parameter& it) {
    return fmt::format(
        R"(<parameter name="{}" unique="{:d}" required="{:d}">
<longdesc lang="en">
{}
</longdesc>
<shortdesc lang="en">{}</shortdesc>
<content type="{}"{}/>
</parameter>
)",
        it.name, it.unique, it.required, it.about, it.title, word(it.type),
        it.initial.empty() ? std::string() : fmt::format(R"( default="{}")", it.initial));
}

std::string text_of(const action_entry& it) {
    std::string text = fmt::format(R"(<action name="{}" timeout="{}s")", it.name, it.limit.count());
    if (it.interval.count() != 0) {
        text += fmt::format(R"( interval="{}s")", it.interval.count());
    }
    if (!it.role.empty()) {
        text += fmt::format(R"( role="{}")", it.role);
    }
    return text + "/>\n";
}

} // namespace

std::string meta_data() {
    std::string text = fmt::format(head, LOCKSTEP_VERSION) + "<parameters>\n";
    for (const parameter& each : all_parameters()) {
        text += text_of(each);
    }
    text += "</parameters>\n<actions>\n";
    for (const action_entry& each : all_actions()) {
        if (each.advertised) {
            text += text_of(each);
        }
    }
    return text + "</actions>\n</resource-agent>\n";
}

} // namespace lockstep::ocf
