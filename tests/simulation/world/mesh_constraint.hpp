// The fence handlers of a mesh, as crm-fence-peer.9 has them: one set of nodes that may be
// promoted. It checks that no write is acknowledged while a node that misses it is in that set.
#pragma once

#include "mesh_world.hpp"

namespace lockstep::simulation {

class mesh_constraint {
public:
    explicit mesh_constraint(mesh_world& world);
    mesh_constraint(const mesh_constraint&) = delete;
    mesh_constraint& operator=(const mesh_constraint&) = delete;

    bool permits(unsigned id) const {
        return id >= world_.settings.disks || (permitted_ >> id & 1U) != 0;
    }
    bool permits_all() const { return permitted_ == all_disks(); }
    // By the administrator.
    void remove() { permitted_ = all_disks(); }

private:
    std::uint64_t all_disks() const { return (std::uint64_t{1} << world_.settings.disks) - 1; }
    int answer(unsigned id, const replica::helper_call& call);
    void check_write(unsigned id);

    mesh_world& world_;
    std::uint64_t permitted_;
};

} // namespace lockstep::simulation
