#include "agent/drbdadm/difference.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "agent/config/local_address.hpp"
#include "agent/config/reader.hpp"
#include "agent/config/resolve.hpp"
#include "agent/drbdadm/mesh_peers.hpp"
#include "kernel/options/table.hpp"

namespace lockstep::drbdadm {

namespace {

using config::option_list;
using options::option_row;

std::string_view value_in(const option_list& list, const option_row& row) {
    const config::option* found = config::find_last_option(list, row.name);
    return found == nullptr || !found->value ? row.default_text : std::string_view(*found->value);
}

bool same_option(const option_list& wanted, const option_list& running, const option_row& row) {
    return options::same_value(row, value_in(wanted, row), value_in(running, row));
}

// Of those that can change while the object lives.
bool same_section(options::section where, const option_list& wanted, const option_list& running) {
    const auto all = options::rows(where);
    return std::all_of(all.begin(), all.end(), [&](const option_row& row) {
        return !row.at_run_time || same_option(wanted, running, row);
    });
}

bool same_disk_option(const config::volume& wanted, const config::volume& running,
                      std::string_view name) {
    return same_option(wanted.disk_options, running.disk_options,
                       *options::find(options::section::disk, name));
}

std::optional<std::uint32_t> discard_granularity_of(const config::volume& row) {
    const config::option* given = config::find_last_option(row.disk_options, "discard-granularity");
    if (given == nullptr) {
        return std::nullopt;
    }
    return options::parse_discard_granularity(*given->value).value_or(0);
}

bool has_disk(const config::volume& row) {
    return row.disk && !row.diskless();
}

bool same_place(const config::volume& wanted, const config::volume& running) {
    if (!has_disk(wanted) || !has_disk(running)) {
        return has_disk(wanted) == has_disk(running);
    }
    if (wanted.disk != running.disk || wanted.internal_metadata() != running.internal_metadata()) {
        return false;
    }
    return wanted.internal_metadata() ||
           (wanted.meta_disk == running.meta_disk && wanted.meta_index == running.meta_index);
}

volume_difference compare_volume(const config::volume& wanted, const config::volume& running,
                                 bool shows_written) {
    volume_difference out;
    out.wanted = &wanted;
    out.running = &running;
    out.remove_minor = wanted.minor != running.minor;
    out.add_minor = out.remove_minor || (wanted.is_in_mesh && discard_granularity_of(wanted) !=
                                                                  discard_granularity_of(running));
    // The segment limit is fixed while attached.
    const bool attach_anew =
        !same_place(wanted, running) || out.remove_minor ||
        (has_disk(wanted) && !same_disk_option(wanted, running, "max-bio-bvecs"));
    if (attach_anew) {
        out.attach = has_disk(wanted);
        out.detach = has_disk(running);
        return out;
    }
    if (has_disk(wanted)) {
        out.resize = !same_disk_option(wanted, running, "size");
        out.disk_options =
            wanted.is_in_mesh
                ? !same_options(options::object::disk, wanted.disk_options, running.disk_options)
                : !same_section(options::section::disk, wanted.disk_options, running.disk_options);
        out.disk_options |= shows_written &&
                            !same_written(wanted.is_in_mesh ? options::rows(options::object::disk)
                                                            : options::rows(options::section::disk),
                                          wanted.disk_options, running.disk_options);
    }
    return out;
}

volume_difference new_volume(const config::volume& wanted) {
    volume_difference out;
    out.wanted = &wanted;
    out.add_minor = true;
    out.attach = has_disk(wanted);
    return out;
}

volume_difference old_volume(const config::volume& running) {
    volume_difference out;
    out.running = &running;
    out.detach = has_disk(running);
    out.remove_minor = true;
    return out;
}

// Both lists are sorted by number.
std::vector<volume_difference> compare_volumes(const std::vector<config::volume>& wanted,
                                               const std::vector<config::volume>& running,
                                               bool shows_written) {
    std::vector<volume_difference> out;
    auto left = wanted.begin();
    auto right = running.begin();
    while (left != wanted.end() || right != running.end()) {
        if (left == wanted.end() || (right != running.end() && right->number < left->number)) {
            out.push_back(old_volume(*right++));
        } else if (right == running.end() || left->number < right->number) {
            out.push_back(new_volume(*left++));
        } else {
            out.push_back(compare_volume(*left++, *right++, shows_written));
        }
    }
    return out;
}

const config::socket_address* peer_address(const config::resource& owner) {
    if (owner.me->proxy && owner.me->proxy->inside) {
        return &*owner.me->proxy->inside;
    }
    return owner.peer != nullptr && owner.peer->address ? &*owner.peer->address : nullptr;
}

bool same_endpoint(const config::socket_address* a, const config::socket_address* b) {
    if (a == nullptr || b == nullptr) {
        return a == b;
    }
    return config::same_address(*a, *b) && config::same_interface(*a, *b) && a->port == b->port;
}

bool same_endpoints(const config::resource& wanted, const config::resource& running) {
    if (running.peer == nullptr) {
        return wanted.peer == nullptr;
    }
    const auto own = [](const config::resource& owner) {
        return owner.me->address ? &*owner.me->address : nullptr;
    };
    return same_endpoint(own(wanted), own(running)) &&
           same_endpoint(peer_address(wanted), peer_address(running));
}

bool same_distant_options(const config::resource& wanted, const config::resource& running) {
    const auto rows = options::distant_rows();
    return std::ranges::all_of(rows,
                               [&](const option_row& row) {
                                   return same_option(wanted.net_options, running.net_options, row);
                               }) &&
           (!running.shows_written_defaults ||
            same_written(rows, wanted.net_options, running.net_options));
}

bool same_tls(const config::resource& wanted, const config::resource& running) {
    const config::option* const name = config::find_option(running.net_options, "_name");
    return config::has_tls(wanted.net_options)
               ? name != nullptr && config::has_tls(running.net_options) &&
                     wanted.peer != nullptr && name->value == wanted.peer->certificate_names()
               : !config::has_tls(running.net_options);
}

} // namespace

result<std::shared_ptr<config::document>> read_running(const std::string& what,
                                                       const std::string& text) {
    config::diagnostics found;
    std::shared_ptr<config::document> doc =
        config::parse_show("drbdsetup show " + what, text, found);
    if (!found.valid()) {
        return fail(fmt::format("the engine's answer cannot be read, nothing is changed\n{}",
                                found.text()));
    }
    const config::node_identity nobody{{}, [](const config::socket_address&) { return false; }};
    config::select_hosts(*doc, nobody, found);
    for (const auto& one : doc->resources) {
        config::select_peer(*one, std::nullopt, false, found);
    }
    return doc;
}

bool resource_difference::nothing() const {
    return !new_resource && !resource_options && !disconnect && !connect && !net_options &&
           std::all_of(volumes.begin(), volumes.end(), [](const volume_difference& row) {
               return !row.detach && !row.remove_minor && !row.add_minor && !row.attach &&
                      !row.disk_options && !row.resize;
           });
}

resource_difference compare(const config::resource& wanted, const config::resource* running) {
    resource_difference out;
    if (running == nullptr) {
        out.new_resource = true;
        out.connect = true;
        out.volumes = compare_volumes(wanted.me->volumes, {}, false);
        return out;
    }
    static const std::vector<config::volume> none;
    out.volumes =
        compare_volumes(wanted.me->volumes, running->me == nullptr ? none : running->me->volumes,
                        running->shows_written_defaults);
    if (wanted.is_mesh()) {
        out.resource_options = !same_options(options::object::resource, wanted.resource_options,
                                             running->resource_options);
        return out;
    }
    out.resource_options = !same_section(options::section::resource, wanted.resource_options,
                                         running->resource_options);
    if (config::has_auto_promote(wanted.resource_options) ||
        config::has_auto_promote(running->resource_options)) {
        for (const option_row& row : options::auto_promote_rows()) {
            out.resource_options |=
                !same_option(wanted.resource_options, running->resource_options, row);
        }
    }
    out.connect = running->me == nullptr || !same_endpoints(wanted, *running);
    out.disconnect = out.connect && running->me != nullptr && running->peer != nullptr;
    out.net_options =
        !out.connect && running->peer != nullptr &&
        (!same_section(options::section::net, wanted.net_options, running->net_options) ||
         !same_tls(wanted, *running) || !same_distant_options(wanted, *running));
    return out;
}

} // namespace lockstep::drbdadm
