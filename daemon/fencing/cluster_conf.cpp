#include "daemon/fencing/cluster_conf.hpp"

#include <cerrno>
#include <charconv>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/xml/xml.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::fencing {

namespace {

using xml::attribute;
using xml::elements;
using xml::name_of;
using xml::place_of;

class cluster_reader {
public:
    explicit cluster_reader(const std::string& file) : file_(file) {}

    result<cman_cluster> cluster(const xmlNode* root) {
        if (name_of(root) != "cluster") {
            return fail(
                fmt::format("this is '{}', not the configuration of a cluster", name_of(root)),
                place_of(root, file_), "cluster.conf begins with <cluster ...>");
        }
        cman_cluster made;
        made.name = attribute(root, "name").value_or("");
        for (const xmlNode* each : elements(root, "cman")) {
            made.two_node = attribute(each, "two_node") == "1";
            made.expected_votes = number(each, "expected_votes");
        }
        for (const xmlNode* list : elements(root, "fencedevices")) {
            for (const xmlNode* each : elements(list, "fencedevice")) {
                made.devices.push_back(device_of(each));
            }
        }
        std::chrono::seconds delay{};
        for (const xmlNode* each : elements(root, "fence_daemon")) {
            delay = std::chrono::seconds(number(each, "post_fail_delay").value_or(0));
        }
        for (const xmlNode* list : elements(root, "clusternodes")) {
            for (const xmlNode* each : elements(list, "clusternode")) {
                made.nodes.push_back(node(each));
                made.nodes.back().fencing.delay = delay;
            }
        }
        return checked(std::move(made));
    }

private:
    // What the methods say is resolved as in a plan.
    result<cman_cluster> checked(cman_cluster made) const {
        if (wrong_) {
            return tl::unexpected(*wrong_);
        }
        plan fencing;
        fencing.devices = std::move(made.devices);
        for (const cman_node& each : made.nodes) {
            fencing.nodes.push_back(each.fencing);
        }
        if (auto completed = complete(fencing); !completed) {
            return tl::unexpected(completed.error());
        }
        made.devices = std::move(fencing.devices);
        for (std::size_t at = 0; at < made.nodes.size(); ++at) {
            made.nodes[at].fencing = std::move(fencing.nodes[at]);
        }
        return made;
    }

    device device_of(const xmlNode* of) {
        device made{required(of, "name"), required(of, "agent"), options(of), place_of(of, file_)};
        made.options.erase("agent");
        return made;
    }

    cman_node node(const xmlNode* of) {
        cman_node made;
        made.name = required(of, "name");
        made.id = number(of, "nodeid");
        made.votes = number(of, "votes").value_or(1);
        made.fencing.name = made.name;
        made.fencing.where = place_of(of, file_);
        for (const xmlNode* fence : elements(of, "fence")) {
            for (const xmlNode* way : elements(fence, "method")) {
                method level{attribute(way, "name").value_or(""), {}};
                add_uses(way, level.uses);
                // Editors leave methods behind that were never filled.
                if (!level.uses.empty()) {
                    made.fencing.methods.push_back(std::move(level));
                }
            }
        }
        for (const xmlNode* unfence : elements(of, "unfence")) {
            add_uses(unfence, made.fencing.unfence);
        }
        return made;
    }

    void add_uses(const xmlNode* parent, std::vector<device_use>& to) {
        for (const xmlNode* use : elements(parent, "device")) {
            to.push_back({required(use, "name"), options(use), std::nullopt, place_of(use, file_)});
        }
    }

    static agent_options options(const xmlNode* of) {
        agent_options all;
        for (const xmlAttr* each = of->properties; each != nullptr; each = each->next) {
            const std::string name = reinterpret_cast<const char*>(each->name);
            if (name != "name") {
                all[name] = attribute(of, name.c_str()).value_or("");
            }
        }
        return all;
    }

    std::string required(const xmlNode* of, const char* name) {
        const auto found = attribute(of, name);
        if (!found || found->empty()) {
            note(fail(fmt::format("<{}> has no {}", name_of(of), name), place_of(of, file_),
                      fmt::format("add {}=\"...\"", name)));
        }
        return found.value_or("");
    }

    std::optional<std::uint32_t> number(const xmlNode* of, const char* name) {
        const auto text = attribute(of, name);
        if (!text) {
            return std::nullopt;
        }
        std::uint32_t read = 0;
        const char* const end = text->data() + text->size();
        const auto [at, code] = std::from_chars(text->data(), end, read);
        if (code != std::errc() || at != end) {
            note(fail(fmt::format("{} is a number, not '{}'", name, *text), place_of(of, file_)));
        }
        return read;
    }

    void note(const tl::unexpected<error>& what) {
        if (!wrong_) {
            wrong_ = what.value();
        }
    }

    const std::string& file_;
    std::optional<error> wrong_;
};

} // namespace

result<cman_cluster> parse_cluster_conf(std::string_view text, const std::string& file) {
    const auto document = xml::parse(text, file);
    if (!document) {
        return tl::unexpected(document.error());
    }
    return cluster_reader(file).cluster(xmlDocGetRootElement(document->get()));
}

result<cman_cluster> read_cluster_conf(const std::string& file) {
    return read_file_unchanged(file).and_then(
        [&](const std::string& text) { return parse_cluster_conf(text, file); });
}

} // namespace lockstep::fencing
