#include "ocf/configuration.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "agent/config/local_address.hpp"
#include "agent/config/reader.hpp"
#include "agent/config/resolve.hpp"
#include "agent/drbdadm/last_valid.hpp"
#include "ocf/call.hpp"

namespace lockstep::ocf {

namespace {

std::string first_line(const std::string& text) {
    return text.substr(0, text.find('\n'));
}

std::string first_error(const config::diagnostics& found) {
    const auto& all = found.all();
    const auto error =
        std::ranges::find(all, config::severity::error, &config::diagnostic::severity);
    return error == all.end() ? std::string() : first_line(error->text);
}

configured_resource summary_of(const config::resource& configured) {
    configured_resource known;
    known.stacked = configured.stacked;
    known.is_mesh = configured.is_mesh();
    const config::option* const two =
        config::find_last_option(configured.net_options, "allow-two-primaries");
    known.two_primaries = two != nullptr && two->value.value_or("yes") != "no";
    for (const auto& host : configured.hosts) {
        if (host.get() != configured.me && configured.hosts.size() > 2 && !known.is_mesh) {
            known.peers_to_choose.insert(host->names.begin(), host->names.end());
        }
    }
    return known;
}

} // namespace

result<configured_resource> read_configuration(const std::string& file, const std::string& resource,
                                               const std::string& node) {
    config::document document;
    config::diagnostics found;
    config::reader reader(document, found);
    if (auto read = reader.read_file(file); !read) {
        return fail(first_line(read.error().what), {},
                    "put the file there, or name another one as drbdconf", code_installed);
    }
    if (found.usable()) {
        config::select_hosts(document, {node, config::have_local_address}, found);
        config::expand_common(document);
    }
    // What is wrong with other resources is no reason to fail this one.
    if (!found.usable() || document.find_unusable(resource) != nullptr) {
        return fail(fmt::format("{} is not valid: {}", file, first_error(found)), {},
                    fmt::format("drbdadm -c {} dump {} names each mistake", file, resource),
                    code_installed);
    }
    const config::resource* const configured = document.find_resource(resource);
    if (configured == nullptr || configured->ignored) {
        return fail(
            configured == nullptr
                ? fmt::format("there is no resource {} in {}", resource, file)
                : fmt::format("resource {} has no section for {} in {}", resource, node, file),
            {},
            "write it there, correct drbd_resource, or keep the resource away from this node "
            "by a location constraint",
            configured == nullptr ? code_configured : code_installed);
    }
    return summary_of(*configured);
}

std::optional<configured_resource>
read_last_valid(const std::string& file, const std::string& resource, const std::string& node) {
    drbdadm::last_valid_copies copies(node);
    const config::resource* const saved = copies.find(resource, file);
    return saved != nullptr ? std::optional(summary_of(*saved)) : std::nullopt;
}

} // namespace lockstep::ocf
