// Disks that become larger under a cluster, and `drbdadm resize`.
#include <algorithm>

#include <fmt/format.h>

#include "simulation/cluster/cluster_history.hpp"

namespace lockstep::simulation {

void cluster_history::resize(node_id id) {
    if (!engine(id).alive() || engine(id).awake_at() > world_.events.now()) {
        return;
    }
    engine(id).machine().resize(0, engine(id).properties_now(0), {},
                                [](const replica::outcome&) {});
}

// Mostly on both nodes, and mostly somebody says so.
void cluster_history::grow_devices() {
    // Less than the metadata takes, so that its old place and its new one overlap; or far.
    const std::uint64_t added =
        choices_.percent(40) ? 8 * choices_.between(1, 4) : 8 * choices_.between(16, 256);
    const node_id first = any_with_disk();
    const bool both = choices_.percent(75);
    for (const node_id id : {first, 3 - first}) {
        const std::uint64_t before = engine(id).data_disk(0).sectors();
        if ((id == first || both) && before < settings_.pair.node.device_sectors + 8192) {
            world_.say(id - 1, fmt::format("DEVICE GROWS BY {}", added));
            engine(id).grow_device(0, before + added);
        }
    }
    pause(20 * millisecond);
    if (choices_.percent(75)) {
        resize(any_with_disk());
    }
}

// Nothing is in the way any more: what both disks have room for is used.
void cluster_history::grow_at_last() {
    const auto resize_both = [this] {
        for (const node_id id : {1, 2}) {
            resize(id);
            world_.run_for(second);
            world_.run_until([this] { return rests(); }, 60 * second);
        }
    };
    resize_both();
    // A resize needs a Primary, and a `lockstep demote` of before may have come only now.
    if (going_on() && says(1, "held")) {
        come_to_rest();
        resize_both();
    }
    const std::uint64_t room = std::min(engine(1).data_sectors(0), engine(2).data_sectors(0));
    if (going_on() && (engine(1).device_size(0) != room || engine(2).device_size(0) != room)) {
        world_.fail_with(fmt::format("the devices have {} and {} sectors, not {}",
                                     engine(1).device_size(0), engine(2).device_size(0), room));
    }
}

} // namespace lockstep::simulation
