#include "mesh_constraint.hpp"
#include "kernel/replica/api/timers.hpp"

#include <algorithm>
#include <fmt/format.h>

namespace lockstep::simulation {

mesh_constraint::mesh_constraint(mesh_world& world) : world_(world), permitted_(all_disks()) {
    for (unsigned id = 0; id < world.size(); ++id) {
        node& own = *world.nodes[id];
        own.on_helper = [this, id, &own](const replica::helper_call& call) {
            if (!call.name.ends_with("fence-peer")) {
                return false;
            }
            const instant delay =
                world_.random.below(replica::milliseconds(world_.random.percent(20) ? 900 : 20));
            world_.events.after(delay, [this, id, &own,
                                        kept = std::make_shared<replica::helper_call>(call),
                                        life = own.incarnation()] {
                if (own.alive() && own.incarnation() == life) {
                    own.answer_helper(life, kept->id, answer(id, *kept));
                }
            });
            return true;
        };
    }
    if (world.settings.fencing == options::fencing::resource_and_stonith) {
        world.on_acknowledged = [this](unsigned id, const client_request&) { check_write(id); };
    }
}

int mesh_constraint::answer(unsigned id, const replica::helper_call& call) {
    const std::uint64_t current = call.up_to_date_nodes.value();
    if (!permits(id) || (current >> id & 1U) == 0) {
        return 1;
    }
    permitted_ = call.name == "fence-peer" ? permitted_ & current : current;
    world_.say(fmt::format("n{} {}: {:#x} may be promoted", id, call.name, permitted_));
    return 4;
}

void mesh_constraint::check_write(unsigned id) {
    for (unsigned other = 0; other < world_.settings.disks; ++other) {
        if (other != id && permits(other) &&
            world_.peer(id, other).state_of(0).connection < state::connection::wf_report_params &&
            world_.nodes[other]->alive() &&
            std::ranges::all_of(world_.nodes[other]->status().volumes,
                                [](const replica::volume_status& each) {
                                    return each.state.disk == state::disk::up_to_date;
                                }) &&
            world_.peer(other, id).state_of(0).connection < state::connection::wf_report_params) {
            world_.fail_with(fmt::format(
                "node {} writes, and node {} is neither connected nor fenced", id, other));
        }
    }
}

} // namespace lockstep::simulation
