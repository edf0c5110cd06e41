#include "daemon/lockstepd/resource_table.hpp"

#include <algorithm>
#include <cstdlib>

#include <optional>

#include "agent/config/local_address.hpp"
#include "agent/config/reader.hpp"
#include "agent/config/resolve.hpp"
#include "agent/config/sites.hpp"
#include "agent/drbdadm/last_valid.hpp"

namespace lockstep::daemon {

namespace {

bool says(const config::option_list& list, std::string_view option, std::string_view value) {
    const config::option* const found = config::find_last_option(list, option);
    return found != nullptr && found->value == value;
}

// Protocol C is what the engine takes where nothing is said.
bool protects(const config::resource& resource) {
    if (resource.is_mesh()) {
        return !config::sites_of(resource).empty() &&
               says(resource.resource_options, "quorum", "majority");
    }
    return !says(resource.net_options, "protocol", "A") &&
           !says(resource.net_options, "protocol", "B") &&
           says(resource.disk_options, "fencing", "resource-and-stonith");
}

bool has_disk(const config::host_section& host) {
    return std::ranges::none_of(host.volumes, &config::volume::diskless);
}

std::vector<configured_host> other_hosts(const config::resource& resource) {
    std::vector<configured_host> all;
    config::host_sites sites = config::sites_of(resource);
    for (const auto& host : resource.hosts) {
        if (resource.is_mesh() && host.get() != resource.me && host->node_id) {
            all.push_back({host->names,
                           static_cast<unsigned>(std::strtoul(host->node_id->c_str(), nullptr, 10)),
                           has_disk(*host), sites[host.get()]});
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

configured_resource summary_of(const config::resource& of) {
    std::map<unsigned, std::string> disks;
    for (const config::volume& each : of.me->volumes) {
        if (each.disk && !each.diskless()) {
            disks[each.number] = *each.disk;
        }
    }
    return {of.name,
            of.peer != nullptr ? of.peer->names : std::vector<std::string>{},
            protects(of),
            says(of.net_options, "allow-two-primaries", "yes"),
            other_hosts(of),
            has_disk(*of.me),
            of.is_mesh(),
            std::move(disks),
            config::sites_of(of)[of.me]};
}

// Each resource of this node, from the file or else from its last valid copy. An error: the file is
// unusable, and there is no copy.
template <class Visit>
result<> visit_as_handler(const std::string& file, const std::string& node_name, Visit visit) {
    const drbdadm::node_configuration present = drbdadm::read_as_handler(file, node_name);
    for (const auto& each : present.doc.resources) {
        if (present.find(each->name) != nullptr) {
            visit(*each);
        }
    }
    bool is_usable = present.found.usable();
    drbdadm::last_valid_copies copies(node_name);
    for (const std::string& name : drbdadm::last_valid_copies::resources()) {
        if (const auto* const saved =
                present.find(name) == nullptr ? copies.find(name, file) : nullptr) {
            visit(*saved);
            is_usable = true;
        }
    }
    return is_usable ? result<>{} : fail(present.found.text(config::severity::error), file);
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
        known.all.push_back(summary_of(*each));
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

result<configured_resources> read_resources_or_last_valid(const std::string& file,
                                                          const std::string& node_name) {
    auto read = read_resources(file, node_name);
    configured_resources known = read.value_or(configured_resources{});
    drbdadm::last_valid_copies copies(node_name);
    for (const std::string& name : drbdadm::last_valid_copies::resources()) {
        // An error between two sections is blamed on the first, and hides the second.
        const bool is_hidden = !known.errors.empty() && drbdadm::may_be_up(name) &&
                               std::ranges::count(known.all, name, &configured_resource::name) == 0;
        const config::resource* const saved =
            !read || known.unusable.contains(name) || is_hidden ? copies.find(name, file) : nullptr;
        if (saved != nullptr) {
            known.all.push_back(summary_of(*saved));
            known.unusable.erase(name);
        }
    }
    if (!read && known.all.empty()) {
        return read;
    }
    known.errors = read ? read->errors : read.error().text();
    return known;
}

result<std::set<std::string>> resources_with_handler(const std::string& file,
                                                     const std::string& node_name,
                                                     const std::string& handler) {
    std::set<std::string> all;
    return visit_as_handler(file, node_name,
                            [&](const config::resource& each) {
                                if (config::find_option(each.handlers, handler) != nullptr) {
                                    all.insert(each.name);
                                }
                            })
        .map([&all] { return all; });
}

on_io_error_table read_on_io_error(const std::string& file, const std::string& node_name) {
    on_io_error_table all;
    const auto visited = visit_as_handler(file, node_name, [&all](const config::resource& each) {
        for (const config::volume& disk : each.me->volumes) {
            if (!disk.diskless()) {
                all[{each.name, disk.number}] = on_io_error_of(each, disk);
            }
        }
    });
    return visited ? all : on_io_error_table{};
}

} // namespace lockstep::daemon
