#include "kernel/replica/mesh/common/options.hpp"

#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

static outcome as_refusal(const result<>& judged) {
    return judged ? outcome{} : refused(code_invalid, judged.error().what, judged.error().remedy);
}

outcome check_options(const options::net_options& net, options::topology in) {
    return as_refusal(options::check_topology(in, net));
}

outcome check_options(const options::disk_options& disk, options::topology in) {
    if (disk.fencing != options::fencing::dont_care) {
        return refused(code_invalid,
                       "fencing as an option of the disk is possible for a pair only, not with "
                       "more hosts or with quorum",
                       "give it to net-options");
    }
    return as_refusal(options::check_topology(in, disk));
}

outcome not_with_drbd_9(std::string_view what, std::string remedy) {
    return refused(code_invalid, fmt::format("{} is not possible in a mesh with DRBD 9", what),
                   std::move(remedy));
}

} // namespace lockstep::replica::mesh
