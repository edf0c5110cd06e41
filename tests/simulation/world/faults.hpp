// The faults of machines, links and disks, for any number of nodes. Each random run draws from a
// part of them by default, so that its seeds keep their meaning, and from all with --all-faults.
#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "world.hpp"

namespace lockstep::simulation {

class faults {
public:
    // A run does these itself, because its daemons or its checker take part.
    struct machines {
        std::function<void(unsigned id)> power_off;
        std::function<void(unsigned id)> power_on;
        std::function<void(unsigned id)> kill_engine;
    };
    struct kind {
        std::string_view name;
        void (*cause)(faults& self, unsigned id, unsigned other);
    };

    faults(world& in, random_source& random, machines calls)
        : world_(in), random_(random), machines_(std::move(calls)) {}

    static std::span<const kind> all();
    // The fault hits the node `id`, whose engine runs, or its link to `other`.
    void cause(std::string_view name, unsigned id, unsigned other);
    // Draws the kind and the nodes.
    void cause_any();

    // Lets the seed decide whether timers run before or after other events.
    void draw_timer_order();

    // Cuts a link for that time; `breaks` also ends the connection then.
    void flap(unsigned id, unsigned other, instant time, bool breaks);
    void mend_links(unsigned id);
    // The engine still has to attach a disk that it has lost.
    void mend_disks(unsigned id);

private:
    volume_number any_volume();
    disk_faults& data_faults(unsigned id);

    world& world_;
    random_source& random_;
    machines machines_;
};

} // namespace lockstep::simulation
