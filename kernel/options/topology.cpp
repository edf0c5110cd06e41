#include "kernel/options/topology.hpp"

#include <array>

#include <fmt/format.h>

namespace lockstep::options {

constexpr std::array restriction_rows{
    restriction{"allow-two-primaries", topology::mesh_with_drbd_9, "no"},
    restriction{"after-sb-0pri", topology::mesh, "disconnect, discard-zero-changes"},
    restriction{"after-sb-1pri", topology::mesh,
                "disconnect, discard-secondary, consensus, call-pri-lost-after-sb"},
    restriction{"after-sb-2pri", topology::mesh, "disconnect, call-pri-lost-after-sb"},
    restriction{"rr-conflict", topology::mesh, "disconnect, retry-connect, call-pri-lost"},
    restriction{"after-sb-1pri", topology::mesh_with_drbd_9,
                "disconnect, discard-secondary, consensus"},
    restriction{"after-sb-2pri", topology::mesh_with_drbd_9, "disconnect"},
    restriction{"rr-conflict", topology::mesh_with_drbd_9, "disconnect, retry-connect"},
    restriction{"on-congestion", topology::mesh_with_drbd_9, "block"},
    restriction{"on-io-error", topology::mesh_with_drbd_9, "detach, call-local-io-error"},
};

template <class Options>
static result<> check_section(topology in, section where, const Options& given) {
    result<> judged;
    for (const restriction& row : restriction_rows) {
        if (judged && find(where, row.option) != nullptr) {
            judged = check_topology(in, row.option, get(given, row.option));
        }
    }
    return judged;
}

std::span<const restriction> restrictions() {
    return restriction_rows;
}

result<> check_topology(topology in, std::string_view option, std::string_view value) {
    for (const restriction& row : restriction_rows) {
        if (row.option == option && in >= row.from &&
            fmt::format(" {},", row.allowed).find(fmt::format(" {},", value)) ==
                std::string::npos) {
            return fail(
                fmt::format("{} {} is {}", option, value,
                            row.from == topology::mesh
                                ? "possible for a pair only, not with more hosts or with quorum"
                                : "not possible in a mesh with DRBD 9"),
                {}, fmt::format("remove the option, or set one of: {}", row.allowed));
        }
    }
    return {};
}

result<> check_topology(topology in, const net_options& net) {
    return check_section(in, section::net, net);
}

result<> check_topology(topology in, const disk_options& disk) {
    return check_section(in, section::disk, disk);
}

} // namespace lockstep::options
