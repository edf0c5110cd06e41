#include "daemon/resource_table.hpp"

#include <algorithm>
#include <cstdlib>

#include <optional>

#include "agent/config/local_address.hpp"
#include "agent/config/reader.hpp"
#include "agent/config/resolve.hpp"

namespace lockstep::daemon {

namespace {

bool says(const config::option_list& list, std::string_view option, std::string_view value) {
    const config::option* const found = config::find_last_option(list, option);
    return found != nullptr && found->value == value;
}

// Protocol C is what the engine takes where nothing is said.
bool protects(const config::resource& resource) {
    const auto is_asynchronous = [](const config::option_list& net) {
        return says(net, "protocol", "A") || says(net, "protocol", "B");
    };
    const bool loses = is_asynchronous(resource.net_options);
    if (resource.is_mesh()) {
        return !loses &&
               std::ranges::none_of(resource.connections, is_asynchronous,
                                    &config::connection::net_options) &&
               says(resource.resource_options, "quorum", "majority");
    }
    return !loses && says(resource.disk_options, "fencing", "resource-and-stonith");
}

bool has_disk(const config::host_section& host) {
    return std::ranges::none_of(host.volumes, &config::volume::diskless);
}

std::vector<configured_host> other_hosts(const config::resource& resource) {
    std::vector<configured_host> all;
    for (const auto& host : resource.hosts) {
        if (resource.is_mesh() && host.get() != resource.me && host->node_id) {
            all.push_back({host->names,
                           static_cast<unsigned>(std::strtoul(host->node_id->c_str(), nullptr, 10)),
                           has_disk(*host)});
        }
    }
    return all;
}

// As this node sees it.
result<> read_for(const std::string& node_name, const std::string& file, config::document& into,
                  config::diagnostics& found) {
    config::reader reader(into, found);
    if (auto done = reader.read_file(file); !done) {
        return done;
    }
    config::select_hosts(into, {node_name, config::have_local_address}, found);
    config::expand_common(into);
    return {};
}

// The volume's word comes first.
std::string on_io_error_of(const config::resource& resource, const config::volume& disk) {
    for (const config::option_list* const each : {&disk.disk_options, &resource.disk_options}) {
        const config::option* const policy = config::find_last_option(*each, "on-io-error");
        if (policy != nullptr && policy->value) {
            return *policy->value;
        }
    }
    return "detach"; // as the engine takes it
}

} // namespace

result<configured_resources> read_resources(const std::string& file, const std::string& node_name) {
    config::document read;
    config::diagnostics found;
    if (auto done = read_for(node_name, file, read, found); !done) {
        return tl::unexpected(done.error());
    }
    configured_resources known;
    for (const auto& each : read.resources) {
        if (each->ignored || each->me == nullptr) {
            continue;
        }
        config::select_peer(*each, std::nullopt, false, found);
        const auto* const peer = each->peer;
        known.all.push_back({each->name, peer != nullptr ? peer->names : std::vector<std::string>{},
                             protects(*each), says(each->net_options, "allow-two-primaries", "yes"),
                             other_hosts(*each), has_disk(*each->me), each->is_mesh()});
    }
    if (!found.usable()) {
        return fail(found.text(), file, "drbdadm dump shows what is read");
    }
    for (const auto& each : read.unusable) {
        if (!each->ignored) {
            known.unusable.insert(each->name);
        }
    }
    known.errors = known.unusable.empty() ? std::string() : found.text();
    return known;
}

result<std::set<std::string>> resources_with_handler(const std::string& file,
                                                     const std::string& node_name,
                                                     const std::string& handler) {
    config::document read;
    config::diagnostics found;
    if (auto done = read_for(node_name, file, read, found); !done) {
        return tl::unexpected(done.error());
    }
    std::set<std::string> all;
    for (const auto& each : read.resources) {
        if (!each->ignored && each->me != nullptr &&
            config::find_option(each->handlers, handler) != nullptr) {
            all.insert(each->name);
        }
    }
    return all;
}

on_io_error_table read_on_io_error(const std::string& file, const std::string& node_name) {
    config::document read;
    config::diagnostics found;
    on_io_error_table all;
    if (!read_for(node_name, file, read, found)) {
        return all;
    }
    for (const auto& resource : read.resources) {
        if (resource->me == nullptr) {
            continue;
        }
        for (const config::volume& disk : resource->me->volumes) {
            if (!disk.diskless()) {
                all[{resource->name, disk.number}] = on_io_error_of(*resource, disk);
            }
        }
    }
    return all;
}

} // namespace lockstep::daemon
