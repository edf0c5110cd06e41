#include "faults.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::simulation {

volume_number faults::any_volume() {
    return static_cast<volume_number>(random_.below(world_.volumes()));
}

disk_faults& faults::data_faults(unsigned id) {
    return world_.nodes[id]->data_disk(any_volume()).faults;
}

std::span<const faults::kind> faults::all() {
    static constexpr auto kinds = std::to_array<kind>({
        {"crash", [](faults& self, unsigned id, unsigned) { self.machines_.power_off(id); }},
        {"crash of two",
         [](faults& self, unsigned id, unsigned other) {
             self.machines_.power_off(id);
             self.machines_.power_off(other);
         }},
        {"reboot",
         [](faults& self, unsigned id, unsigned) {
             self.machines_.power_off(id);
             self.machines_.power_on(id);
         }},
        {"power failure",
         [](faults& self, unsigned, unsigned) {
             for (unsigned each = 0; each < self.world_.size(); ++each) {
                 self.machines_.power_off(each);
             }
         }},
        {"kill", [](faults& self, unsigned id, unsigned) { self.machines_.kill_engine(id); }},
        {"engine stands still",
         [](faults& self, unsigned id, unsigned) {
             const instant time = self.random_.below(4 * second);
             self.world_.nodes[id]->stand_still(time);
             self.world_.run_for(time); // such a node takes no command and no request
         }},
        {"cut off", [](faults& self, unsigned id, unsigned) { self.world_.cut_off(id, true); }},
        {"cut", [](faults& self, unsigned id,
                   unsigned other) { self.world_.between(id, other).faults.cut = true; }},
        {"cut one way",
         [](faults& self, unsigned id, unsigned other) {
             self.world_.between(id, other).faults.cut_from.at(id < other ? 0 : 1) = true;
         }},
        {"flap",
         [](faults& self, unsigned id, unsigned other) {
             const instant time = self.random_.below(450 * millisecond);
             self.flap(id, other, time, self.random_.percent(60));
         }},
        {"break", [](faults& self, unsigned id,
                     unsigned other) { self.world_.between(id, other).break_connection(); }},
        {"hold up",
         [](faults& self, unsigned id, unsigned other) {
             self.world_.between(id, other).hold_up_one_channel(self.random_);
         }},
        {"link is slow",
         [](faults& self, unsigned id, unsigned other) {
             network_faults& link = self.world_.between(id, other).faults;
             link.delay_max = self.random_.between(20'000, 30 * millisecond);
             link.window_bytes = self.random_.percent(30) ? 16 * 1024 : link.window_bytes;
         }},
        {"disk dies",
         [](faults& self, unsigned id, unsigned) { self.data_faults(id).dead = true; }},
        {"metadata disk dies",
         [](faults& self, unsigned id, unsigned) {
             self.world_.nodes[id]->metadata_disk(self.any_volume()).faults.dead = true;
         }},
        {"disk errs",
         [](faults& self, unsigned id, unsigned) {
             disk_faults& disk = self.data_faults(id);
             disk.read_error_permille = disk.write_error_permille = 60;
         }},
        {"flushes fail", [](faults& self, unsigned id,
                            unsigned) { self.data_faults(id).flush_error_permille = 200; }},
        {"disk hangs",
         [](faults& self, unsigned id, unsigned) { self.data_faults(id).hung = true; }},
        {"disk is slow",
         [](faults& self, unsigned id, unsigned) {
             self.data_faults(id).latency_max = 60 * millisecond;
         }},
        {"flushes are slow",
         [](faults& self, unsigned id, unsigned) {
             const instant latency = self.random_.below(200 * millisecond);
             self.data_faults(id).flush_latency = latency;
         }},
    });
    return kinds;
}

void faults::cause(std::string_view name, unsigned id, unsigned other) {
    const auto found = std::ranges::find(all(), name, &kind::name);
    LOCKSTEP_CHECK(found != all().end());
    world_.say(fmt::format("== {} {} ({})", name, id, other));
    found->cause(*this, id, other);
}

void faults::cause_any() {
    const auto id = static_cast<unsigned>(random_.below(world_.size()));
    const auto other =
        static_cast<unsigned>((id + random_.between(1, world_.size() - 1)) % world_.size());
    if (const node& target = *world_.nodes[id];
        target.alive() && target.awake_at() <= world_.events.now()) {
        cause(all()[random_.below(all().size())].name, id, other);
    }
}

void faults::draw_timer_order() {
    world_.timers =
        random_.percent(50) ? timer_order::before_other_events : timer_order::after_other_events;
}

void faults::flap(unsigned id, unsigned other, instant time, bool breaks) {
    network& link = world_.between(id, other);
    link.faults.cut = true;
    world_.events.after(time, [&link, breaks] {
        if (breaks) {
            link.break_connection();
        }
        link.faults.cut = false;
    });
}

void faults::mend_links(unsigned id) {
    for (unsigned other = 0; other < world_.size(); ++other) {
        if (other != id) {
            network_faults& link = world_.between(id, other).faults;
            link.cut = false;
            link.cut_from = {};
            link.delay_max = network_faults{}.delay_max;
        }
    }
}

void faults::mend_disks(unsigned id) {
    for (volume_number volume = 0; volume < world_.volumes(); ++volume) {
        node& owner = *world_.nodes[id];
        owner.metadata_disk(volume).faults = {};
        owner.data_disk(volume).faults = {};
        owner.data_disk(volume).unhang();
    }
}

} // namespace lockstep::simulation
