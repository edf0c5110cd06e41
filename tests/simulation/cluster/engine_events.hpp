// What `drbdsetup events2` of a node says of its engine: made by the code of the engine and of
// drbdsetup, read by that of the daemon, and late in between.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "agent/drbdsetup/event_text.hpp"
#include "daemon/lockstepd/engines/resource_view.hpp"
#include "kernel/control/event_stream.hpp"
#include "simulation/world/world.hpp"

namespace lockstep::simulation {

class engine_events {
public:
    // `told` hears what the daemon makes of it.
    engine_events(world& in, unsigned side, std::function<void(const engines::engine_facts&)> told)
        : world_(in), side_(side), told_(std::move(told)) {}

    // A daemon listens from now on: first to what exists. Or it does not any more.
    void listen();
    void listen_no_more();
    // The daemon reads nothing meanwhile.
    void pause(bool paused);

    // To be called at each change, and when the engine has ended.
    void engine_changed();
    void helper_called(const replica::helper_call& made);
    void engine_ended();

private:
    control::snapshot look() const;
    void print(std::string lines);
    void read(const std::string& lines);
    void tell();

    node& engine() const { return *world_.nodes[side_]; }

    world& world_;
    const unsigned side_;
    const std::function<void(const engines::engine_facts&)> told_;
    control::event_stream changes_{control::with_statistics::no};
    std::vector<state::volume_state> seen_;
    drbdsetup::event_text text_{{}};
    engines::resource_view view_;
    std::uint64_t listener_ = 0; // 0: none
    std::uint64_t listeners_ = 0;
    std::uint64_t disk_call_ = 0;
    instant last_arrival_ = 0;
    bool paused_ = false;
    std::string unread_;
    bool tell_due_ = false;
};

} // namespace lockstep::simulation
